//! Building the PSBT that spends a contract's coins.

use bdk_wallet::{
    bitcoin::{
        Address, Amount, FeeRate, OutPoint, Psbt, ScriptBuf, Sequence, Transaction, TxIn, TxOut,
        Weight, Witness,
        absolute::LockTime,
        hashes::{hash160, ripemd160, sha256},
        relative,
        transaction::Version,
    },
    miniscript::{
        DefiniteDescriptorKey, hash256,
        plan::{AssetProvider, Plan},
        psbt::PsbtExt as _,
    },
};

use super::{Branch, Contract, ContractError, Secret};

/// Most coins that one transaction takes out.
pub const MAX_CONTRACT_INPUTS: usize = 100;
/// Most outputs with a given amount in one transaction.
pub const MAX_CONTRACT_SHARES: usize = 100;

/// An unspent output of a contract.
#[derive(Debug, Clone)]
pub struct ContractCoin {
    /// The transaction that made it.
    pub previous: Transaction,
    /// The number of its output.
    pub vout: u32,
    /// The height of its block; `None` in the mempool.
    pub height: Option<u32>,
    /// The median time before its block (Unix seconds), from which delays in time count; `None` if it was not fetched.
    pub median_time_before: Option<u64>,
}

impl ContractCoin {
    /// Returns its place.
    pub fn outpoint(&self) -> OutPoint {
        OutPoint::new(self.previous.compute_txid(), self.vout)
    }

    /// Returns its amount; zero where there is no such output.
    pub fn amount(&self) -> Amount {
        self.output().map_or(Amount::ZERO, |output| output.value)
    }

    fn output(&self) -> Option<&TxOut> {
        self.previous.output.get(usize::try_from(self.vout).ok()?)
    }
}

/// A transaction that takes coins out.
#[derive(Debug, Clone)]
pub struct SpendPlan<'a> {
    /// The way out.
    pub branch: &'a Branch,
    /// The coins, at most [`MAX_CONTRACT_INPUTS`].
    pub coins: &'a [ContractCoin],
    /// Where the rest goes, in the first output; the fee comes out of it.
    pub to: &'a Address,
    /// The further outputs, with given amounts; at most [`MAX_CONTRACT_SHARES`].
    pub shares: &'a [TxOut],
    /// The fee rate.
    pub fee_rate: FeeRate,
    /// What unconfirmed ancestors lack to reach that rate.
    pub ancestor_fee: Amount,
    /// The secrets that the branch needs.
    pub secrets: &'a [Secret],
    /// The height of the chain.
    pub height: u32,
}

impl Contract {
    /// Builds the transaction of a branch. The caller checks whether its timelocks have expired ([`Branch::waits`]).
    ///
    /// # Errors
    /// When there are no coins or too many, or they do not pay the shares and the fee.
    pub fn spend(&self, plan: &SpendPlan<'_>) -> Result<Psbt, ContractError> {
        self.describe(self.transaction(plan)?, plan)
    }

    /// As [`Self::spend`], without what signers need.
    ///
    /// # Errors
    /// As [`Self::spend`].
    pub fn transaction(&self, plan: &SpendPlan<'_>) -> Result<Transaction, ContractError> {
        if plan.coins.is_empty() || plan.coins.len() > MAX_CONTRACT_INPUTS {
            return Err(ContractError::Coins);
        }
        let shares_sat = sum_of_shares(plan.shares)?;
        let sum: u64 = plan.coins.iter().map(|coin| coin.amount().to_sat()).sum();
        let mut transaction = unsigned(plan, Amount::from_sat(sum));
        let witnesses = self.witness_weight(plan.branch)? * plan.coins.len() as u64;
        // Two units for the marker and flag of a witness transaction.
        let weight = transaction.weight() + Weight::from_wu(witnesses + 2);
        let fee = plan.fee_rate.fee_vb(weight.to_vbytes_ceil());
        let fee = fee
            .and_then(|own| own.checked_add(plan.ancestor_fee))
            .unwrap_or(Amount::MAX_MONEY);
        let script = plan.to.script_pubkey();
        let (sum_sat, fee_sat) = (sum, fee.to_sat());
        let left = sum.checked_sub(fee_sat.saturating_add(shares_sat));
        let left = left
            .map(Amount::from_sat)
            .filter(|left| *left >= script.minimal_non_dust());
        transaction.output[0].value = left.ok_or(match shares_sat {
            0 => ContractError::FeeAboveCoins { sum_sat, fee_sat },
            _ => ContractError::SharesAboveCoins {
                sum_sat,
                shares_sat,
                fee_sat,
            },
        })?;
        Ok(transaction)
    }

    /// Returns the weight that the witness of a branch has, at most, in weight units.
    pub(crate) fn witness_weight(&self, branch: &Branch) -> Result<u64, ContractError> {
        let script = self.descriptor.explicit_script()?.len() as u64;
        let stack = self.plan(branch)?.witness_size() as u64;
        // The length of a script takes three bytes from 253 on.
        Ok(stack + script + if script < 253 { 1 } else { 3 })
    }

    fn plan(&self, branch: &Branch) -> Result<Plan, ContractError> {
        let planned = self.descriptor.clone().plan(&OneBranch(branch));
        planned.map_err(|_| ContractError::Malleable)
    }

    /// Adds to the transaction all that signers need: coins, script, keys with their places, secrets.
    fn describe(&self, unsigned: Transaction, plan: &SpendPlan<'_>) -> Result<Psbt, ContractError> {
        let broken = |reason: String| ContractError::Malformed(reason);
        let psbt = Psbt::from_unsigned_tx(unsigned);
        let mut psbt = psbt.map_err(|error| broken(error.to_string()))?;
        for (index, coin) in plan.coins.iter().enumerate() {
            let input = &mut psbt.inputs[index];
            input.witness_utxo = coin.output().cloned();
            input.non_witness_utxo = Some(coin.previous.clone());
            let described = psbt.update_input_with_descriptor(index, &self.descriptor);
            described.map_err(|error| broken(error.to_string()))?;
        }
        plan.branch.show_secrets(plan.secrets, &mut psbt);
        Ok(psbt)
    }
}

/// Returns the sum of valid shares in satoshis.
fn sum_of_shares(shares: &[TxOut]) -> Result<u64, ContractError> {
    if shares.len() > MAX_CONTRACT_SHARES {
        return Err(ContractError::TooManyShares);
    }
    shares.iter().try_fold(0, |sum: u64, share| {
        let (share_sat, limit_sat) = (
            share.value.to_sat(),
            share.script_pubkey.minimal_non_dust().to_sat(),
        );
        if share_sat < limit_sat {
            return Err(ContractError::DustShare {
                share_sat,
                limit_sat,
            });
        }
        Ok(sum.saturating_add(share_sat))
    })
}

fn unsigned(plan: &SpendPlan<'_>, sum: Amount) -> Transaction {
    let older = plan.branch.older.map(Sequence::from);
    let sequence = older.unwrap_or(Sequence::ENABLE_RBF_NO_LOCKTIME);
    let input = |coin: &ContractCoin| TxIn {
        previous_output: coin.outpoint(),
        script_sig: ScriptBuf::new(),
        sequence,
        witness: Witness::new(),
    };
    let now = LockTime::from_height(plan.height).unwrap_or(LockTime::ZERO);
    let rest = TxOut {
        value: sum,
        script_pubkey: plan.to.script_pubkey(),
    };
    Transaction {
        version: Version::TWO,
        lock_time: plan.branch.after.map_or(now, LockTime::from),
        input: plan.coins.iter().map(input).collect(),
        output: [&[rest], plan.shares].concat(),
    }
}

/// What there is when exactly one branch is used.
struct OneBranch<'b>(&'b Branch);

impl OneBranch<'_> {
    fn has_hash(&self, text: &str) -> bool {
        self.0.hashes().iter().any(|hash| hash == text)
    }
}

impl AssetProvider<DefiniteDescriptorKey> for OneBranch<'_> {
    fn provider_lookup_ecdsa_sig(&self, key: &DefiniteDescriptorKey) -> bool {
        self.0.keys().contains(key)
    }

    fn provider_lookup_sha256(&self, hash: &sha256::Hash) -> bool {
        self.has_hash(&format!("SHA256 {hash}"))
    }

    fn provider_lookup_hash256(&self, hash: &hash256::Hash) -> bool {
        self.has_hash(&format!("HASH256 {hash}"))
    }

    fn provider_lookup_ripemd160(&self, hash: &ripemd160::Hash) -> bool {
        self.has_hash(&format!("RIPEMD160 {hash}"))
    }

    fn provider_lookup_hash160(&self, hash: &hash160::Hash) -> bool {
        self.has_hash(&format!("HASH160 {hash}"))
    }

    fn check_older(&self, delay: relative::LockTime) -> bool {
        let given = self.0.older.map(relative::LockTime::from);
        given.is_some_and(|given| delay.is_implied_by(given))
    }

    fn check_after(&self, from: LockTime) -> bool {
        let given = self.0.after.map(LockTime::from);
        given.is_some_and(|given| from.is_implied_by(given))
    }
}

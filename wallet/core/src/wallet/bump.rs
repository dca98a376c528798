//! Fee bumping and cancellation of unconfirmed payments (replace-by-fee).

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Amount, FeeRate, Psbt, ScriptBuf, Transaction, TxOut, Txid},
};

use super::{
    BuildError, TransactionCost, Wallet,
    assemble::{Fee, Parts, shuffle},
    build::{OFFERED, tip_lock},
    records::is_record,
    references::Required,
    view::{CanonicalTransaction, Coin},
};
use crate::{references, stake::StakeProgram};

/// What a node requires for its own relaying on top of all fees that a replacement takes away, in satoshis per
/// virtual byte (Bitcoin Core 28: `incrementalrelayfee`).
const RELAY_SAT_PER_VB: u64 = 1;

/// The replacement of an unconfirmed payment.
#[derive(Debug, Clone, Copy)]
pub struct Replacement {
    /// The payment.
    pub txid: Txid,
    /// The new fee rate.
    pub fee_rate: FeeRate,
    /// Whether later payments that spend its change may be cancelled with it; else they are named and nothing is built.
    pub cancels_later: bool,
    /// Whether the only recipient may get less, where neither change nor other coins can bear the fee.
    pub fee_from_amount: bool,
}

impl Replacement {
    /// Raises the fee rate of a payment that no other builds on, at the wallet's expense only.
    pub fn new(txid: Txid, fee_rate: FeeRate) -> Self {
        Self {
            txid,
            fee_rate,
            cancels_later: false,
            fee_from_amount: false,
        }
    }
}

/// What is replaced, with what goes with it.
struct Replaced<'w> {
    known: &'w CanonicalTransaction,
    /// Later payments that spend its outputs, parents before children.
    later: Vec<&'w CanonicalTransaction>,
}

impl Wallet {
    /// Builds the replacement of an unconfirmed payment of this wallet at a higher fee rate. The recipients get the same;
    /// the fee comes out of the change, then out of other coins, then out of the amount where that may be.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_bump(&self, wanted: &Replacement) -> Result<Psbt, BuildError> {
        let replaced = self.replaced(wanted)?;
        let references = Required::of_transaction(&replaced.known.transaction);
        references.check(self.raise_fee(wanted, &replaced)?)
    }

    fn raise_fee(&self, wanted: &Replacement, replaced: &Replaced<'_>) -> Result<Psbt, BuildError> {
        let transaction = &replaced.known.transaction;
        // Correctness: what stake is depends on the order of outputs, which a replacement changes.
        let mut outputs = transaction.output.iter();
        if outputs.any(|output| StakeProgram::of_script(&output.script_pubkey).is_some()) {
            return Err(BuildError::NotReplaceable(wanted.txid));
        }
        let outputs = transaction.output.iter();
        let (data, paid): (Vec<_>, Vec<_>) = outputs.partition(|it| references::is_data(it));
        let paid = paid.into_iter().map(|it| &it.script_pubkey);
        let paid: Vec<&ScriptBuf> = paid.filter(|script| !self.is_change(script)).collect();
        if paid.is_empty() {
            return self.build_to_one(wanted, replaced, None, &[]);
        }
        let mut kept = transaction.output.clone();
        if let Some(change) = kept
            .iter()
            .rposition(|it| self.is_change(&it.script_pubkey))
        {
            kept.remove(change);
        }
        // Nodes reject a replacement that adds unconfirmed inputs (BIP125, rule 2).
        let (mut coins, timelock) = (self.spendable_coins(&[]), self.timelock_of(transaction));
        coins.retain(|coin| coin.height.is_some() && self.blocks_left(coin, timelock) == 0);
        coins.truncate(OFFERED);
        let change = self.change_of(transaction)?;
        let built = self.assemble_replacement(transaction, wanted.fee_rate, coins, kept, change);
        match (built, paid.as_slice()) {
            (Err(BuildError::InsufficientFunds { .. }), [only]) => {
                let place = self.graph.index.index_of_spk(ScriptBuf::clone(only));
                if !wanted.fee_from_amount && place.is_none() {
                    return Err(BuildError::NoChange(wanted.txid));
                }
                self.build_to_one(wanted, replaced, Some(ScriptBuf::clone(only)), &data)
            }
            (built, _) => self.check_fee(built?, replaced),
        }
    }

    /// As [`Self::build_bump`], but an only recipient pays the whole increase: the inputs and the change stay as they are.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_bump_from_amount(&self, wanted: &Replacement) -> Result<Psbt, BuildError> {
        let replaced = self.replaced(wanted)?;
        let outputs = replaced.known.transaction.output.iter();
        let (change, paid): (Vec<&TxOut>, Vec<&TxOut>) =
            outputs.partition(|it| self.is_change(&it.script_pubkey));
        let [only] = paid[..] else {
            return self.build_bump(wanted);
        };
        self.build_to_one(wanted, &replaced, Some(only.script_pubkey.clone()), &change)
    }

    /// Builds the replacement of an unconfirmed payment of this wallet by one to the wallet itself.
    ///
    /// # Errors
    /// See [`BuildError`].
    pub fn build_cancel(&self, wanted: &Replacement) -> Result<Psbt, BuildError> {
        let replaced = self.replaced(wanted)?;
        let mut inputs = replaced.known.transaction.input.iter();
        if inputs.any(|input| self.graph.index.txout(input.previous_output).is_none()) {
            return Err(BuildError::NotReplaceable(wanted.txid));
        }
        self.build_to_one(wanted, &replaced, None, &[])
    }

    /// Spends the same coins to the outputs in `kept` and one that bears the fee: to a script, or to change.
    fn build_to_one(
        &self,
        wanted: &Replacement,
        replaced: &Replaced<'_>,
        to: Option<ScriptBuf>,
        kept: &[&TxOut],
    ) -> Result<Psbt, BuildError> {
        let transaction = &replaced.known.transaction;
        let to = to.map_or_else(|| self.change_of(transaction), Ok)?;
        let outputs = kept.iter().copied().cloned().collect();
        let built =
            self.assemble_replacement(transaction, wanted.fee_rate, Vec::new(), outputs, to);
        let psbt = self.check_fee(built?, replaced)?;
        // Coin selection drops an output that the fee has reduced to dust.
        if psbt.outputs.len() == kept.len() {
            return Err(BuildError::Dust(0));
        }
        Ok(psbt)
    }

    /// Finds what is to be replaced, and refuses what cannot be.
    fn replaced(&self, wanted: &Replacement) -> Result<Replaced<'_>, BuildError> {
        let txid = wanted.txid;
        let known = self.view().get(txid);
        let known = known.ok_or(BuildError::UnknownTransaction(txid))?;
        if known.height.is_some() {
            return Err(BuildError::Confirmed(txid));
        }
        if known.is_unsent {
            return Err(BuildError::NotSent(txid));
        }
        if !self.spends_own_coins(&known.transaction) {
            return Err(BuildError::NotReplaceable(txid));
        }
        let later = self.view().descendants(txid);
        if !later.is_empty() && !wanted.cancels_later {
            return Err(BuildError::LaterPayments {
                txid,
                later: later.iter().map(|known| known.txid).collect(),
            });
        }
        Ok(Replaced { known, later })
    }

    /// Spends the coins of a transaction, and `optional` ones as needed, to some outputs. The script `change` gets the rest.
    fn assemble_replacement(
        &self,
        replaced: &Transaction,
        rate: FeeRate,
        optional: Vec<&Coin>,
        outputs: Vec<TxOut>,
        change: ScriptBuf,
    ) -> Result<Psbt, BuildError> {
        if !replaced.is_explicitly_rbf() {
            return Err(BuildError::NotReplaceable(replaced.compute_txid()));
        }
        let unknown = || {
            BuildError::Other("the wallet does not know all coins that the transaction spends, so it cannot compute the fee".to_owned())
        };
        let (mut spent, mut foreign) = (Vec::new(), Vec::new());
        for input in &replaced.input {
            match self.spent_coin(input) {
                Some(coin) => spent.push(coin),
                None => foreign.push(self.weighted_foreign(input).ok_or_else(unknown)?),
            }
        }
        let fee = self.graph.graph().calculate_fee(replaced);
        let fee = fee.map_err(|_| unknown())?;
        let least = (fee / replaced.weight()).to_sat_per_kwu() + RELAY_SAT_PER_VB * 250;
        if rate.to_sat_per_kwu() < least {
            return Err(BuildError::FeeTooLow(least * 4));
        }
        let parts = Parts {
            required: spent.iter().collect(),
            foreign,
            optional,
            outputs,
            change,
            fee: Fee::Replacement(rate),
        };
        let mut transaction = self.unsigned(parts, false, self.timelock_of(replaced))?;
        (transaction.version, transaction.lock_time) = (replaced.version, tip_lock(self.height()));
        // Correctness: the first input is a record's author.
        if is_record(replaced) {
            let author = replaced.input.first().map(|it| it.previous_output);
            transaction
                .input
                .sort_by_key(|it| Some(it.previous_output) != author);
        } else {
            shuffle(&mut transaction);
        }
        self.describe(transaction)
    }

    /// Returns where change goes: where that of the replaced payment went, or to a new address.
    fn change_of(&self, transaction: &Transaction) -> Result<ScriptBuf, BuildError> {
        let mut scripts = transaction.output.iter().map(|it| &it.script_pubkey);
        match scripts.find(|script| self.is_change(script)) {
            Some(script) => Ok(script.clone()),
            None => Ok(self.change_address()?.1),
        }
    }

    /// Returns whether a script is one of the change addresses.
    pub fn is_change(&self, script: &ScriptBuf) -> bool {
        let place = self.graph.index.index_of_spk(script.clone());
        place.is_some_and(|(keychain, _)| *keychain == KeychainKind::Internal)
    }

    /// Nodes take a replacement only when it pays for all that it replaces, and for being relayed itself.
    fn check_fee(&self, psbt: Psbt, replaced: &Replaced<'_>) -> Result<Psbt, BuildError> {
        let graph = self.graph.graph();
        let fees = replaced.later.iter().chain([&replaced.known]);
        let fees = fees.filter_map(|known| graph.calculate_fee(&known.transaction).ok());
        let unsigned = &psbt.unsigned_tx;
        let weight = self.signed_weight(unsigned.input.len(), &unsigned.output)?;
        let size = self.signed_size(unsigned.input.len(), &unsigned.output)?;
        let least = fees.map(Amount::to_sat).sum::<u64>() + size * RELAY_SAT_PER_VB;
        let fee = psbt.fee().map_err(|e| BuildError::Other(e.to_string()))?;
        if fee.to_sat() >= least {
            return Ok(psbt);
        }
        // Rates have this unit: the next lower one would not suffice.
        let sat_per_kwu = (least * 1000).div_ceil(weight.max(1));
        Err(BuildError::FeeTooLow(sat_per_kwu * 4))
    }
}

/// Checks the fee of a replacement whose original is known through the explorer only; both have the same size.
///
/// # Errors
/// [`BuildError::FeeTooLow`] with a rate that suffices.
pub fn check_replacement_fee(
    psbt: Psbt,
    rate: FeeRate,
    replaced: &TransactionCost,
) -> Result<Psbt, BuildError> {
    // Signatures differ in length, by less than a virtual byte for each input.
    let size_vb = replaced.size_vb + psbt.inputs.len() as u64;
    let least = replaced.fee_sat + size_vb * RELAY_SAT_PER_VB;
    let fee = psbt.fee().map_err(|e| BuildError::Other(e.to_string()))?;
    let sat_per_kwu = rate.to_sat_per_kwu();
    let needed = if fee.to_sat() < least {
        least.saturating_mul(sat_per_kwu) / fee.to_sat().max(1) + 1
    } else {
        // Added inputs raise the fee, but the rate has to rise too.
        let before = replaced.fee_sat * 250 / replaced.size_vb.max(1);
        before + RELAY_SAT_PER_VB * 250
    };
    if sat_per_kwu < needed {
        return Err(BuildError::FeeTooLow(needed * 4));
    }
    Ok(psbt)
}

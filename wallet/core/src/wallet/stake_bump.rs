//! Fee bumping of stake transactions, whose meaning depends on the order of their outputs.

use bdk_wallet::bitcoin::{FeeRate, Psbt, ScriptBuf, Transaction, TxIn};

use super::{BuildError, StakeAction, StakePlan, Wallet, ancestry::Ancestry, view::Coin};
use crate::stake::{
    Registration, StakeCoin, StakeKind, StakeOwner, StakeProgram, StakeTag, StakeTerms,
};

/// An unconfirmed stake transaction that is to be replaced.
#[derive(Debug, Clone)]
pub struct StakeReplacement {
    /// The signed transaction.
    pub transaction: Transaction,
    /// The stake outputs that it spends.
    pub coins: Vec<StakeCoin>,
    /// The wallet's owner of stake.
    pub owner: StakeOwner,
    /// The network's terms of stake.
    pub terms: StakeTerms,
}

/// Returns how a signed input spends stake. The witness of such an input is signature, key and tag.
pub fn stake_tag(input: &TxIn) -> Option<StakeTag> {
    match input.witness.last() {
        Some(&[byte]) if input.witness.len() == 3 => StakeTag::of_byte(byte),
        _ => None,
    }
}

/// Returns whether a signed transaction creates or spends stake.
pub fn is_stake_transaction(transaction: &Transaction) -> bool {
    let (mut inputs, mut outputs) = (transaction.input.iter(), transaction.output.iter());
    inputs.any(|input| stake_tag(input).is_some())
        || outputs.any(|output| StakeProgram::of_script(&output.script_pubkey).is_some())
}

impl StakeReplacement {
    /// Reads from the transaction what it does.
    fn action(&self) -> Option<StakeAction> {
        let (outputs, coins) = (&self.transaction.output, self.coins.clone());
        let first = outputs.first()?;
        let registration = Registration::of_outputs(outputs);
        let kept = outputs.iter().find_map(|output| {
            let program = StakeProgram::of_script(&output.script_pubkey)?;
            (program.kind == StakeKind::Bonded).then_some(output.value)
        });
        let delegate = StakeProgram::of_script(&first.script_pubkey).map(|it| it.delegate);
        Some(
            match (
                self.transaction.input.iter().find_map(stake_tag),
                registration,
            ) {
                (Some(StakeTag::Unbond), _) => match kept {
                    Some(kept) => StakeAction::UnbondPart(coins, kept),
                    None => StakeAction::Unbond(coins),
                },
                (Some(StakeTag::Withdraw), _) => match kept {
                    Some(kept) => StakeAction::WithdrawPart(coins, kept),
                    None => StakeAction::Withdraw(coins),
                },
                (Some(StakeTag::Redelegate), _) => StakeAction::Redelegate {
                    coins,
                    delegate: delegate?,
                },
                (Some(StakeTag::Renew), registration) => StakeAction::Renew {
                    coin: coins.into_iter().next()?,
                    registration: registration?,
                },
                (None, Some(registration)) => StakeAction::Bond {
                    registration,
                    amount: outputs.get(1)?.value,
                },
                (None, None) => StakeAction::Delegate {
                    delegate: delegate?,
                    amount: first.value,
                },
            },
        )
    }
}

impl Wallet {
    /// Builds the same stake transaction from the same coins at another fee rate.
    ///
    /// # Errors
    /// [`BuildError::NotReplaceable`] unless this wallet's `stake` commands could have built it; see [`BuildError`].
    pub fn build_stake_bump(
        &self,
        replaced: &StakeReplacement,
        fee_rate: FeeRate,
    ) -> Result<Psbt, BuildError> {
        let transaction = &replaced.transaction;
        let refused = || BuildError::NotReplaceable(transaction.compute_txid());
        let inputs = transaction.input.iter();
        let inputs = inputs.filter(|input| stake_tag(input).is_none());
        let spent: Option<Vec<Coin>> = inputs.map(|input| self.spent_coin(input)).collect();
        let spent = spent.ok_or_else(refused)?;
        let plan = StakePlan {
            action: replaced.action().ok_or_else(refused)?,
            owner: replaced.owner.clone(),
            terms: replaced.terms.clone(),
            fee_rate,
            reserved: Vec::new(),
        };
        // Nodes reject a replacement that adds unconfirmed inputs (BIP125, rule 2).
        let mut others = self.spendable_coins(&[]);
        others.retain(|coin| coin.height.is_some());
        let required: Vec<&Coin> = spent.iter().collect();
        // The rate of a replacement already includes the ancestor fee.
        let psbt = self.build_stake_from(&plan, &required, &others, Ancestry::default())?;
        if self.payees(&psbt.unsigned_tx) != self.payees(transaction) {
            return Err(refused());
        }
        Ok(psbt)
    }

    /// Returns whether a signed input spends stake that this wallet owns.
    pub(super) fn spends_own_stake(&self, input: &TxIn) -> bool {
        let is_signer =
            |owner: StakeOwner| input.witness.nth(1) == Some(&owner.key().to_bytes()[..]);
        stake_tag(input).is_some() && self.descriptors.stake_owner().is_ok_and(is_signer)
    }

    /// Returns the coin that an input of an unconfirmed transaction spends, if it is the wallet's.
    pub(super) fn spent_coin(&self, input: &TxIn) -> Option<Coin> {
        let outpoint = input.previous_output;
        let ((keychain, index), output) = self.graph.index.txout(outpoint)?;
        let parent = self.view().get(outpoint.txid)?;
        Some(Coin {
            outpoint,
            output: output.clone(),
            keychain,
            index,
            height: parent.height,
            is_coinbase: parent.transaction.is_coinbase(),
            is_own: true,
            is_unsent: false,
        })
    }

    /// Returns the scripts of all outputs but change, in order.
    fn payees<'t>(&self, transaction: &'t Transaction) -> Vec<&'t ScriptBuf> {
        let scripts = transaction.output.iter().map(|it| &it.script_pubkey);
        scripts.filter(|script| !self.is_change(script)).collect()
    }
}

//! Builds the transactions after which stake stays bonded. Another coin pays their fees.

use synod_ledger::StakeTag;
use synod_primitives::{OutPoint, Transaction, TxIn, TxOut};
use synod_seal::{Anchor, DelegateHash, StakeCoin, StakeProgram};
use synod_testkit::Owner;

use super::{Network, output, owner};
use crate::base_chain::FEE_SAT;
use crate::plan::stake::StakeStep;

impl Network {
    /// Returns the renewal of a node's first key. Before the amendment its fee comes from the bond.
    pub(in crate::network) fn funded_renewal(&mut self, at: u32) -> Option<Transaction> {
        if !self.spec().terms().latest().has_stake_history {
            return self.renewal(at, None);
        }
        let delegate = self.first_delegate(at)?;
        let (&outpoint, bond) = self
            .node(at)?
            .chain()
            .engine()
            .stake_table()?
            .registration(&delegate)?;
        if let Some(renewal) = self.stake.renewals.get(&outpoint) {
            return Some(renewal.clone());
        }
        let bond = bond.clone();
        let anchor = Anchor {
            delegate,
            anchor: bond.anchor?,
        };
        let outputs = vec![
            output(
                anchor.registration_script(bond.candidate.as_deref().unwrap_or_default(), 0),
                0,
            ),
            output(bond.program.script(), bond.amount.sat()),
        ];
        let funding = self
            .spend_change_of_renewal(outpoint)
            .or_else(|| self.spare_payment())?;
        let renewal = self.funded_move(outpoint, &bond, outputs, StakeTag::Renew, &funding)?;
        self.stake.renewals.insert(outpoint, renewal.clone());
        Some(renewal)
    }

    /// Spends the change of the renewal that created a registration, so that a long time in jail uses up no payment's coin.
    fn spend_change_of_renewal(&self, registration: OutPoint) -> Option<Transaction> {
        let mut renewals = self.stake.renewals.values();
        let previous = renewals.find(|it| it.txid() == registration.txid)?;
        let input = TxIn {
            prevout: previous.outpoint(2),
            ..previous.inputs()[1].clone()
        };
        let change = &previous.outputs()[2];
        let rest = output(change.script_pubkey.clone(), change.value.sat() - FEE_SAT);
        Some(Transaction::new(2, vec![input], vec![rest], 0))
    }

    /// Redelegates the largest delegation to a node's first key, or unbonds half of it.
    pub(super) fn move_delegation(&mut self, at: u32, step: StakeStep) -> Option<()> {
        let bonds = self
            .node(at)?
            .chain()
            .engine()
            .bonds_of(&self.first_delegate(at)?);
        let (outpoint, coin) = bonds
            .into_iter()
            .filter(|(_, coin)| coin.anchor.is_none())
            .max_by_key(|(_, coin)| coin.amount)?;
        let sat = coin.amount.sat();
        let (outputs, tag) = if step == StakeStep::Redelegate {
            let delegate = self.first_delegate((at + 1) % self.count())?;
            let program = StakeProgram {
                delegate,
                ..coin.program
            };
            (vec![output(program.script(), sat)], StakeTag::Redelegate)
        } else {
            let leaving = output(coin.program.unbonding().script(), sat / 2);
            (
                vec![output(coin.program.script(), sat - sat / 2), leaving],
                StakeTag::Unbond,
            )
        };
        let funding = self.spare_payment()?;
        let transaction = self.funded_move(outpoint, &coin, outputs, tag, &funding)?;
        self.send_stake(at, &transaction, 0)
    }

    pub(super) fn owner_of(&self, coin: &StakeCoin) -> Option<Owner> {
        self.machines
            .iter()
            .filter_map(|machine| machine.keys.first())
            .map(|key| owner(*key, coin.anchor.is_some()))
            .find(|owner| owner.hash() == coin.program.owner)
    }

    fn first_delegate(&self, at: u32) -> Option<DelegateHash> {
        Some(
            self.machines[at as usize]
                .signers
                .first()?
                .public
                .delegate_hash(),
        )
    }

    fn funded_move(
        &self,
        outpoint: OutPoint,
        coin: &StakeCoin,
        mut outputs: Vec<TxOut>,
        tag: StakeTag,
        funding: &Transaction,
    ) -> Option<Transaction> {
        let (fee_input, change) = (&funding.inputs()[0], &funding.outputs()[0]);
        outputs.push(change.clone());
        let spent = [
            (outpoint, output(coin.program.script(), coin.amount.sat())),
            (fee_input.prevout, change.clone()),
        ];
        let mut inputs = self
            .owner_of(coin)?
            .spend(&spent, &outputs, tag)
            .inputs()
            .to_vec();
        inputs[1] = TxIn {
            sequence: inputs[1].sequence,
            ..fee_input.clone()
        };
        Some(Transaction::new(2, inputs, outputs, 0))
    }
}

//! The documented operator actions that a pos or dpos node needs to rejoin after a fault.

use std::sync::Arc;

use synod_engine::ValidatorStatus;
use synod_ledger::StakeTag;
use synod_primitives::{Amount, Transaction, TxOut};
use synod_seal::{Anchor, Candidacy};
use synod_testkit::Owner;

use super::Network;
use crate::base_chain::FEE_SAT;
use crate::packet::Packet;
use crate::plan::Step;

impl Network {
    /// Restarts the nodes that were started with a clock far ahead, once it is corrected, and renews the
    /// registrations of jailed delegates.
    pub(super) fn run_operators(&mut self) {
        self.restore_quorum();
        self.rebroadcast_payments();
        for at in 0..self.count() {
            let needs_trust = self.node(at).and_then(|it| it.chain().needs_trust());
            if needs_trust.is_some() && self.machines[at as usize].clock_ahead == 0 {
                self.close(at);
                self.apply(&Step::Start(vec![at]));
            }
            if self.is_jailed(at)
                && let Some(renewal) = self.funded_renewal(at).map(Arc::new)
            {
                self.stake.jailed.insert(at);
                self.admit(at, None, &renewal);
                // The last attempt may have been lost.
                self.broadcast(at, None, &Packet::Transaction(renewal));
            }
        }
    }

    /// Jailing a healthy delegate can leave the nodes that stay down with a third of the seats, and a handover then
    /// needs them. So they are started if the run has not ended long after its last step.
    fn restore_quorum(&mut self) {
        let last_step = self.setup.plan.0.last().map_or(0, |(at, _)| *at);
        if self.spec().terms().founding().has_handover
            && self.now > last_step + self.setup.timeout / 2
            && self.stake.jailed.iter().any(|at| self.node(*at).is_some())
        {
            self.apply(&Step::Start(vec![Step::ALL]));
            // Their final blocks may be older than the trust period by now.
            for node in self
                .machines
                .iter_mut()
                .filter_map(|machine| machine.node.as_mut())
            {
                node.chain_mut().trust_stored_chain();
            }
        }
    }

    fn is_jailed(&self, at: u32) -> bool {
        let (Some(node), Some(key)) = (self.node(at), self.machines[at as usize].signers.first())
        else {
            return false;
        };
        let overview = node.chain().engine().validators(self.clock(at));
        let mut validators = overview.into_iter().flat_map(|it| it.validators);
        validators.any(|it| {
            matches!(it.state, ValidatorStatus::Jailed(_))
                && it.delegate == key.public.delegate_hash()
        })
    }

    /// Builds what `synod-wallet stake renew` sends for a node's delegate, with a new anchor or the present one;
    /// `None` while the node is down or the delegate is not registered.
    #[must_use]
    pub fn renewal(&self, at: u32, anchor: Option<[u8; 32]>) -> Option<Transaction> {
        let machine = &self.machines[at as usize];
        let delegate = machine.signers.first()?.public.delegate_hash();
        let (&outpoint, bond) = self
            .node(at)?
            .chain()
            .engine()
            .stake_table()?
            .registration(&delegate)?;
        let anchor = anchor.or(bond.anchor)?;
        let candidacy = Candidacy::new(Anchor { delegate, anchor }, bond.candidate.as_ref()?);
        let output = |script_pubkey, sat| TxOut {
            value: Amount::from_sat(sat),
            script_pubkey,
        };
        let spent = output(bond.program.script(), bond.amount.sat());
        let outputs = [
            output(candidacy?.script(), 0),
            output(bond.program.script(), bond.amount.sat() - FEE_SAT),
        ];
        let owner = Owner::new(*machine.keys.first()?);
        Some(owner.spend(&[(outpoint, spent)], &outputs, StakeTag::Renew))
    }
}

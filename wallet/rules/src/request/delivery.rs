//! Whether a stored transaction is submitted, waits, or has failed.

use synod_wallet_core::{
    bitcoin::{Transaction, Txid},
    wallet::Obstacle,
};

use super::Instruction;

/// What is known about a transaction that the network lacks.
#[derive(Debug)]
pub struct Undelivered {
    /// What keeps it from confirming.
    pub obstacle: Option<Obstacle>,
    /// A parent that the network lacks too.
    pub parent: Option<Txid>,
    /// An unexplained spend that may have paid the same request.
    pub payer: Option<Txid>,
}

/// What is done with an undelivered transaction.
#[derive(Debug, PartialEq, Eq)]
pub enum Step<'a> {
    /// Send it.
    Submit,
    /// Keep it until this spend is claimed or dismissed.
    Hold(Txid),
    /// Keep it until this parent is delivered.
    Wait(Txid),
    /// Take it out of the balance until this ancestor returns.
    Requeue(&'a Transaction),
    /// End it, because of this conflict or else a stale block.
    Exclude(Option<Txid>),
}

impl Undelivered {
    /// Returns what is done with it.
    pub fn step(&self) -> Step<'_> {
        match (&self.obstacle, self.payer, self.parent) {
            (Some(Obstacle::Conflict(winner)), ..) => Step::Exclude(Some(*winner)),
            (Some(Obstacle::StaleCoinbase(_)), ..) => Step::Exclude(None),
            (Some(Obstacle::MissingAncestor(ancestor)), ..) => Step::Requeue(ancestor),
            (None, Some(payer), _) => Step::Hold(payer),
            (None, None, Some(parent)) => Step::Wait(parent),
            (None, None, None) => Step::Submit,
        }
    }
}

/// A node's refusal of a transaction.
#[derive(Debug)]
pub struct Refusal<'a> {
    /// The node's reason.
    pub reason: &'a str,
    /// Whether no node can have it from an earlier submission.
    pub is_first_submission: bool,
    /// Whether it pays payouts.
    pub is_batch: bool,
    /// Whether the wallet's chain has reached the transaction's lock time.
    pub is_due: bool,
}

impl Refusal<'_> {
    /// Returns whether the transaction has failed, so that it is not sent again.
    pub fn is_final(&self) -> bool {
        let may_be_orphan =
            self.reason.contains("missingorspent") || self.reason.contains("missing-inputs");
        let is_node_behind = self.reason.contains("non-final") && self.is_due;
        // A batch has no caller to retry it.
        self.is_first_submission && !self.is_batch && !may_be_orphan && !is_node_behind
    }
}

/// What is known about a transaction that has lost to a conflict.
#[derive(Debug)]
pub struct Conflicted {
    /// Those of its payment or its payouts; empty if a retry has taken these over.
    pub instructions: Vec<Instruction>,
    /// Whether a node has had it.
    pub was_accepted: bool,
    /// Whether the network has it again.
    pub is_back: bool,
    /// Whether a conflict is final or deep.
    pub is_excluded: bool,
    /// Whether it has an obstacle, or a transaction that took its place can still confirm.
    pub is_blocked: bool,
}

/// What is done with a conflicted transaction.
#[derive(Debug, PartialEq, Eq)]
pub enum Revival {
    /// Follow it like any other.
    Reinstate,
    /// Never send it again.
    End,
    /// Examine it again after the next sync.
    Wait,
    /// Send it again.
    Resend,
}

impl Conflicted {
    /// Returns what is done with it.
    pub fn revival(&self) -> Revival {
        let is_wanted = !self.instructions.is_empty()
            && self.instructions.iter().all(|it| *it == Instruction::Pay);
        if self.is_back {
            Revival::Reinstate
        } else if !is_wanted || !self.was_accepted || self.is_excluded {
            Revival::End
        } else if self.is_blocked {
            Revival::Wait
        } else {
            Revival::Resend
        }
    }
}

#[cfg(test)]
mod tests {
    use synod_wallet_core::bitcoin::{Network, constants::genesis_block};

    use super::{
        Instruction::{Cancel, Pay},
        *,
    };
    use crate::request::tests::txid;

    #[test]
    fn a_transaction_is_submitted_unless_it_is_obstructed_or_may_be_paid() {
        let (a, b) = (txid(1), txid(2));
        let deposit = genesis_block(Network::Regtest).txdata.remove(0);
        let (conflict, missing) = (
            Obstacle::Conflict(a),
            Obstacle::MissingAncestor(deposit.clone().into()),
        );
        for (obstacle, parent, payer, expected) in [
            (None, None, None, Step::Submit),
            (None, Some(a), None, Step::Wait(a)),
            (None, None, Some(b), Step::Hold(b)),
            (None, Some(a), Some(b), Step::Hold(b)),
            (Some(conflict), None, Some(b), Step::Exclude(Some(a))),
            (
                Some(Obstacle::StaleCoinbase(1)),
                None,
                None,
                Step::Exclude(None),
            ),
            (Some(missing), Some(a), None, Step::Requeue(&deposit)),
        ] {
            let facts = Undelivered {
                obstacle,
                parent,
                payer,
            };
            assert_eq!(facts.step(), expected, "{facts:?}");
        }
    }

    #[test]
    fn a_refusal_is_final_only_if_no_node_has_the_payment_and_a_caller_can_retry() {
        for (reason, words, expected) in [
            ("min relay fee not met", "first", true),
            ("min relay fee not met", "", false),
            ("min relay fee not met", "first batch", false),
            ("bad-txns-inputs-missingorspent", "first", false),
            ("missing-inputs", "first", false),
            ("non-final", "first", true),
            ("non-final", "first due", false),
        ] {
            let refusal = Refusal {
                reason,
                is_first_submission: words.contains("first"),
                is_batch: words.contains("batch"),
                is_due: words.contains("due"),
            };
            assert_eq!(refusal.is_final(), expected, "{refusal:?}");
        }
    }

    #[test]
    fn a_conflicted_transaction_is_sent_again_only_if_all_of_it_is_still_wanted() {
        for (instructions, words, expected) in [
            (vec![Pay, Pay], "accepted", Revival::Resend),
            (vec![Pay], "accepted blocked", Revival::Wait),
            (vec![Pay], "accepted blocked excluded", Revival::End),
            (vec![Pay], "", Revival::End),
            (vec![Pay, Cancel], "accepted", Revival::End),
            (vec![], "accepted", Revival::End),
            (vec![Cancel], "accepted back", Revival::Reinstate),
        ] {
            let facts = Conflicted {
                instructions,
                was_accepted: words.contains("accepted"),
                is_back: words.contains("back"),
                is_excluded: words.contains("excluded"),
                is_blocked: words.contains("blocked"),
            };
            assert_eq!(facts.revival(), expected, "{facts:?}");
        }
    }
}

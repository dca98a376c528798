//! Which spends a restore has lost, which requests they block, and which of them a payout claims.

use synod_wallet_core::bitcoin::Txid;

use crate::{
    matching::{match_payment, match_payout, suspect},
    request::{
        Purpose,
        lost_spend::{LostSpend, Wanted, wanted},
    },
};

/// What the wallet has stored about a spend, or about the payment that the spend continues.
#[derive(Debug, Clone, Copy)]
pub enum Record {
    /// No request.
    Nothing,
    /// A sweep that a reconciliation has inferred from the recipient. A payment or payout can still claim the spend.
    PresumedSweep,
    /// A request other than a batch.
    Request,
    /// A batch.
    Batch {
        /// Whether this copy of the wallet has built the spend.
        is_built_here: bool,
        /// Whether the spend has a recipient that is none of the batch's payouts.
        has_unclaimed_output: bool,
    },
}

impl Record {
    /// Returns whether a request may be missing for the spend. With `since_backup` that includes every batch that another copy
    /// has built, because payouts of other batches can still claim its outputs.
    pub fn is_lost(self, since_backup: bool) -> bool {
        match self {
            Self::Nothing | Self::PresumedSweep => true,
            Self::Request => false,
            Self::Batch { is_built_here, .. } if since_backup => !is_built_here,
            // A batch of another copy that spends the same coin is taken for a fee bump of this wallet's batch. If it also
            // pays other recipients, their requests are lost.
            Self::Batch {
                has_unclaimed_output,
                ..
            } => has_unclaimed_output,
        }
    }
}

/// Returns a spend that may have paid a request. `outputs` are those of its transaction without change, if that was built.
pub fn find_payer(
    spends: &[LostSpend],
    purpose: &Purpose,
    outputs: &[Wanted],
    fee_from_amount: bool,
) -> Option<Txid> {
    let found = match purpose {
        Purpose::Payment(payees) => suspect(spends, &wanted(payees), fee_from_amount),
        Purpose::Batch(_) => outputs.iter().find_map(|it| match_payout(spends, it)),
        // Any stake transaction matches, because a repeated request has other outputs: unbonding 10 of 40 coins leaves 30 bonded,
        // and repeating it leaves 20.
        Purpose::Stake(_) => spends.iter().find(|it| it.is_stake),
        _ if outputs.is_empty() => None,
        _ => match_payment(spends, outputs, false),
    };
    found.map(|it| it.txid)
}

/// Returns the spend that a payout claims. `taken` has a txid for each output that an equal payout has claimed, and `attempt`
/// is the number of the payout's failed batch.
pub fn claim<'s>(
    spends: &'s [LostSpend],
    output: &Wanted,
    taken: &[Txid],
    attempt: Option<i64>,
) -> Option<&'s LostSpend> {
    let claimable = || spends.iter().filter(|it| !it.is_displaced);
    let exact = claimable().find(|spend| {
        let taken = taken.iter().filter(|it| **it == spend.txid).count();
        Some(taken) < spend.count(output)
            && (attempt.is_none() || spend.recovered_batch() != attempt)
    });
    exact.or_else(|| {
        claimable().find(|it| it.count(output) == Some(0) && it.recovered_batch().is_none())
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::HashMap;

    use synod_wallet_core::{
        NETWORK,
        bitcoin::{Address, Amount, Script},
    };

    use super::*;
    use crate::{
        matching::is_contested,
        request::{BatchRequest, Payee, tests::txid},
    };

    /// Reads recipients with their amounts, such as "a50 b60".
    pub(crate) fn payees(text: &str) -> Vec<Payee> {
        Vec::from_iter(text.split_whitespace().map(|word| {
            let (name, sat) = word.split_at(1);
            let address = Address::p2wsh(Script::from_bytes(name.as_bytes()), NETWORK);
            (address.to_string(), sat.parse().ok())
        }))
    }

    /// Reads spends, such as "a50 z1,!b60": `z` is change, `s` stake, and `!` a conflict. Each has a fee of 5, and its index as its txid.
    pub(crate) fn spends(text: &str) -> Vec<LostSpend> {
        Vec::from_iter((0..).zip(text.split(',')).map(|(index, text)| {
            let mut outputs = HashMap::<_, Vec<_>>::new();
            for (script, amount) in wanted(&payees(text.trim_start_matches('!'))) {
                outputs.entry(script).or_default().extend(amount);
            }
            LostSpend {
                txid: txid(index),
                payment_id: txid(index),
                outputs,
                references: Default::default(),
                incidental: vec![wanted(&payees("z")).remove(0).0],
                fee: Amount::from_sat(5),
                is_displaced: text.starts_with('!'),
                is_stake: text.contains('s'),
                is_batch: false,
                is_remainder: true,
                batch: None,
            }
        }))
    }

    #[test]
    fn a_spend_is_lost_while_a_recipient_has_no_request() {
        let batch = |is_built_here, has_unclaimed_output| Record::Batch {
            is_built_here,
            has_unclaimed_output,
        };
        for case @ (record, since_backup, expected) in [
            (Record::Nothing, false, true),
            (Record::PresumedSweep, false, true),
            (Record::Request, true, false),
            (batch(false, false), false, false),
            (batch(false, true), false, true),
            (batch(false, false), true, true),
            (batch(true, false), true, false),
        ] {
            assert_eq!(record.is_lost(since_backup), expected, "{case:?}");
        }
    }

    #[test]
    fn a_spend_holds_only_the_requests_that_it_may_have_paid() {
        for case @ (kind, recipients, lost, expected) in [
            ("payment", "a50", "b50 z1,a50 z1", Some(1)),
            ("payment", "a50", "a49 z1", None),
            ("payment", "a50", "!a50 z1", Some(0)),
            ("payment", "a50 b60", "b60 c70", Some(0)),
            ("payment less fee", "a50", "a45 z1", Some(0)),
            ("payment less fee", "a50", "a44 z1", None),
            ("batch", "a50 b60", "b60 c70", Some(0)),
            ("batch", "a50 b60", "a60 b50", None),
            ("stake", "s20", "a20 z1,s30 z1", Some(1)),
            ("stake", "", "s30", Some(0)),
            ("stake", "s20", "a20 z1", None),
            ("other", "a50", "a50 z1", Some(0)),
            ("other", "a50 b60", "a50 z1", None),
            ("other", "", "z1", None),
        ] {
            let purpose = match kind {
                "batch" => Purpose::Batch(BatchRequest::default()),
                "stake" => Purpose::Stake(String::new()),
                "other" => Purpose::External,
                _ => Purpose::Payment(payees(recipients)),
            };
            let outputs = wanted(&payees(recipients));
            let found = find_payer(&spends(lost), &purpose, &outputs, kind.ends_with("fee"));
            assert_eq!(found, expected.map(txid), "{case:?}");
        }
    }

    #[test]
    fn a_spend_without_a_fee_matches_a_request_that_would_take_the_fee_from_its_amount() {
        let mut lost = spends("a49 z1,a50 z1");
        for spend in &mut lost {
            spend.fee = Amount::ZERO;
        }
        let found = match_payment(&lost, &wanted(&payees("a50")), true);
        assert_eq!(found.map(|it| it.txid), Some(txid(1)));
    }

    #[test]
    fn an_output_is_contested_if_two_requests_need_it() {
        for case @ (paid, claimable, others, expected) in [
            ("a50", "a50 a50", "", true),
            ("a50 a60", "a50 a50", "", true),
            ("a49", "a50 a40", "", true),
            ("a49", "a50 a", "", true),
            ("a50", "a50", "a50", true),
            ("a50 b60", "b60", "a50 a50", false),
            ("a50 a50", "a50 a50", "", false),
            ("a50 a40", "a50", "a40", false),
            ("a49", "a50", "", false),
        ] {
            let [paid, claimable, others] = [paid, claimable, others].map(|it| wanted(&payees(it)));
            assert_eq!(
                is_contested(&paid, &claimable, &others),
                expected,
                "{case:?}"
            );
        }
    }

    #[test]
    fn each_output_pays_one_payout() {
        let output = wanted(&payees("a50")).remove(0);
        for case @ (lost, taken, expected) in [
            ("a50,a50", &[][..], Some(0)),
            ("a50,a50", &[0], Some(1)),
            ("a50 a50", &[0], Some(0)),
            ("a50 a50", &[0, 0], None),
            ("!a50", &[], None),
            ("a47", &[], Some(0)),
            ("a47,a50", &[], Some(1)),
            ("a47 z1", &[], None),
        ] {
            let taken = Vec::from_iter(taken.iter().copied().map(txid));
            let found = claim(&spends(lost), &output, &taken, None).map(|it| it.txid);
            assert_eq!(found, expected.map(txid), "{case:?}");
        }
    }
}

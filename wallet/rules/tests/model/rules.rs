//! The calls of the real rules. A rule is removed by hiding the facts that it checks.

use std::collections::HashMap;

use synod_wallet_core::{
    NETWORK,
    bitcoin::{Address, Amount, Script, Txid, hashes::Hash as _},
    references::References,
};
use synod_wallet_rules::{
    claims::{claim, find_payer},
    decide::{Cancel, Intent, IssueAddress, Repeat, Resend, Sign, UseToken, decide},
    matching::{match_file, match_payment, match_payout},
    request::{
        BatchRequest, Purpose, Request,
        lost_spend::{LostSpend, Wanted, wanted},
    },
    restore::{Cause, Restore, Stored},
    witness::{Age, Custody, Keys, Marking, Sighting, Version, cause, is_copy},
};

use crate::{
    wallet::{Database, Listing, Slot},
    world::{Order, Route, Transactions},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    Marker,
    SpendIsEvidence,
    AddressIsEvidence,
    SpendBlocksKey,
    SpendBlocksCancellation,
    FileRepeatsPayment,
    FileRepeatsSpend,
    OrderWaits,
    OrderWaitsForMove,
    CancellationWaitsForMove,
    QueueWaits,
    UnsentWaits,
    AddressWaits,
    TokenIsListed,
}

impl Rule {
    pub(crate) const ALL: [Self; 14] = [
        Self::Marker,
        Self::SpendIsEvidence,
        Self::AddressIsEvidence,
        Self::SpendBlocksKey,
        Self::SpendBlocksCancellation,
        Self::FileRepeatsPayment,
        Self::FileRepeatsSpend,
        Self::OrderWaits,
        Self::OrderWaitsForMove,
        Self::CancellationWaitsForMove,
        Self::QueueWaits,
        Self::UnsentWaits,
        Self::AddressWaits,
        Self::TokenIsListed,
    ];
}

pub(crate) struct Rules {
    pub(crate) removed: Option<Rule>,
    /// By order: its request, and its one output.
    orders: Vec<(Request, Wanted)>,
}

impl Rules {
    pub(crate) fn without(removed: Option<Rule>) -> Self {
        let orders = Order::ALL.map(|order| {
            let address = Address::p2wsh(Script::from_bytes(&[order as u8]), NETWORK);
            let payees = vec![(address.to_string(), Some(50_000))];
            let output = wanted(&payees).remove(0);
            let request = match order {
                Order::Key => Request::new(Some("key".to_owned()), Purpose::Payment(payees)),
                Order::File | Order::Keyless => Request::new(None, Purpose::Payment(payees)),
                Order::Payout => Request::new(None, Purpose::Batch(BatchRequest::default())),
            };
            (request, output)
        });
        Self {
            removed,
            orders: orders.into(),
        }
    }

    fn has(&self, rule: Rule) -> bool {
        self.removed != Some(rule)
    }

    fn spends(&self, transactions: Transactions, is_remainder: bool) -> Vec<LostSpend> {
        Vec::from_iter(transactions.orders().map(|order| {
            let (script, amount) = self.orders[order as usize].1.clone();
            let txid = Txid::from_byte_array([order as u8; 32]);
            LostSpend {
                txid,
                payment_id: txid,
                outputs: HashMap::from([(script, Vec::from_iter(amount))]),
                references: References::default(),
                incidental: Vec::new(),
                fee: Amount::from_sat(200),
                is_displaced: false,
                is_stake: false,
                is_batch: order == Order::Payout,
                is_remainder,
                batch: None,
            }
        }))
    }

    pub(crate) fn is_copy(&self, marking: Marking) -> bool {
        self.has(Rule::Marker) && is_copy(marking, Age::Marked, Version::default())
    }

    pub(crate) fn cause(
        &self,
        sighting: Sighting,
        restore: Restore,
        is_served: bool,
    ) -> Option<Cause> {
        let keys = Keys {
            custody: Custody::Keystore,
            is_used_elsewhere: false,
            is_served,
        };
        let rule = match sighting {
            Sighting::Spend | Sighting::EarlierSpend => Rule::SpendIsEvidence,
            Sighting::Address => Rule::AddressIsEvidence,
        };
        cause(sighting, restore, keys).filter(|_| self.has(rule))
    }

    pub(crate) fn may_sign(&self, order: Order, route: Route, database: &Database) -> bool {
        let (request, output) = self.orders[order as usize].clone();
        let restore = match order {
            Order::Payout if !self.has(Rule::QueueWaits) => Restore::None,
            _ => database.restore,
        };
        let mut sign = Sign {
            request: Request {
                is_psbt: route == Route::Psbt,
                ..request
            },
            intent: match (order, route) {
                (Order::File, _) => Intent::PayeeFile,
                (_, Route::Repetition) => Intent::Repetition,
                _ => Intent::Plain,
            },
            outputs: vec![output],
            pays_itself: !self.has(Rule::OrderWaits),
            is_moved: database.is_moved() || !self.has(Rule::OrderWaitsForMove),
            ..Sign::default()
        };
        let compared = sign.compared_spends(restore);
        if self.has(Rule::SpendBlocksKey) {
            for (is_compared, is_remainder) in
                [(compared.since_copy, false), (compared.unexplained, true)]
            {
                let spends = self.spends(database.unexplained, is_remainder);
                sign.spends
                    .extend(spends.into_iter().filter(|_| is_compared));
            }
        }
        if order == Order::File {
            let is_paid = database.slot(order) == Slot::Paid && self.has(Rule::FileRepeatsPayment);
            sign.repeats
                .extend(is_paid.then(|| Repeat::Pending(Txid::all_zeros())));
            let spent = match_file(&self.spends(database.foreign, false), &sign.request, false);
            sign.repeats.extend(
                spent
                    .filter(|_| self.has(Rule::FileRepeatsSpend))
                    .map(Repeat::Spent),
            );
        }
        decide(&sign, restore).is_ok()
    }

    /// Returns whether a repeated request finds the spend that has paid it.
    pub(crate) fn may_claim(&self, order: Order, database: &Database) -> bool {
        let (spends, output) = (
            self.spends(database.unexplained, false),
            &self.orders[order as usize].1,
        );
        match order {
            Order::Payout => claim(&spends, output, &[], None).is_some(),
            _ => match_payment(&spends, std::slice::from_ref(output), false).is_some(),
        }
    }

    pub(crate) fn may_resend(&self, database: &Database) -> bool {
        let purpose = &self.orders[Order::Key as usize].0.purpose;
        let is_held = database.is_unconfirmed[Order::Key as usize] && self.has(Rule::UnsentWaits);
        let facts = Resend {
            payer: find_payer(
                &self.spends(database.unexplained, true),
                purpose,
                &[],
                false,
            ),
            unconfirmed: is_held.then_some(Stored::Payment(0)),
        };
        decide(&facts, database.restore).is_ok()
    }

    pub(crate) fn may_cancel(&self, database: &Database) -> bool {
        let facts = Cancel {
            is_cancelled: false,
            is_moved: database.is_moved() || !self.has(Rule::CancellationWaitsForMove),
        };
        let spends = self.spends(database.unexplained, true);
        let payer = match_payout(&spends, &self.orders[Order::Payout as usize].1);
        decide(&facts, database.restore).is_ok()
            && (payer.is_none() || !self.has(Rule::SpendBlocksCancellation))
    }

    pub(crate) fn may_issue(&self, lacks_index: bool, restore: Restore) -> bool {
        let facts = IssueAddress {
            custody: Custody::Keystore,
            lacks_index: lacks_index && self.has(Rule::AddressWaits),
        };
        decide(&facts, restore).is_ok()
    }

    pub(crate) fn may_use(&self, token: Listing) -> bool {
        let facts = UseToken {
            is_listed: token == Listing::Valid || !self.has(Rule::TokenIsListed),
            is_revoked: false,
        };
        decide(&facts, Restore::None).is_ok()
    }
}

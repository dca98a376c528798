//! Conflicting transactions: replacements and double spends.

use synod_explorer_index::explore::{Conflict, TxStatus};
use synod_explorer_index::text;

use crate::pages::frame::html::{self, Html};
use crate::texts::Texts;
use crate::views::transactions::page::TransactionView;
use crate::views::transactions::replacement;

/// One of them, in the order of time.
pub(crate) struct ConflictRow {
    pub(crate) when: Html,
    pub(crate) link: Html,
    pub(crate) fee: String,
    pub(crate) rate: String,
    pub(crate) state: Html,
}

/// All of them, and what became of the transaction that is looked at.
pub(crate) struct Conflicts {
    /// Nothing where there is no other.
    pub(crate) rows: Vec<ConflictRow>,
    /// Words for a transaction that is gone.
    pub(crate) fate: Option<Html>,
}

impl Conflicts {
    pub(crate) fn of(found: &TransactionView, now: i64, t: &Texts) -> Self {
        let (view, rivals) = (&found.tx.view, &found.rivals);
        let txid = view.transaction.txid();
        let next = |index: usize| rivals.get(index + 1);
        let link = |txid: synod_primitives::Txid| html::link("tx", &txid.to_string());
        let fate = match (view.status, replacement(view, rivals)) {
            (TxStatus::Confirmed { .. } | TxStatus::Mempool { .. }, _) => None,
            (_, Some(by)) => Some(html::sentence(t.state_replaced, &[("by", link(by))])),
            (_, None) => found
                .lost_parent
                .map(|by| html::sentence(t.state_dropped_with, &[("by", link(by))])),
        };
        let if_known =
            |rival: &Conflict, text: String| match rival.txid != txid || view.has_known_fee() {
                true => text,
                false => "–".to_owned(),
            };
        let rows = rivals.iter().enumerate().map(|(index, rival)| ConflictRow {
            when: age(rival, now, t),
            link: match rival.txid == txid {
                true => html::badge("quiet", t.this_one),
                false => link(rival.txid),
            },
            fee: if_known(rival, html::sats(rival.fee_sat)),
            rate: if_known(rival, text::rate(rival.fee_rate())),
            state: state(rival, next(index).is_some(), t),
        });
        let rows = match rivals.len() {
            0 | 1 => Vec::new(),
            _ => rows.collect(),
        };
        Self { rows, fate }
    }
}

/// When it was seen first, as far as that is known.
fn age(rival: &Conflict, now: i64, t: &Texts) -> Html {
    match rival.status {
        TxStatus::Confirmed { time, .. } => html::age(i64::from(time), now, t),
        TxStatus::Mempool { seen_at } | TxStatus::Left { seen_at, .. } => {
            html::age(seen_at, now, t)
        }
        TxStatus::Stale => html::text("–"),
    }
}

fn state(rival: &Conflict, has_next: bool, t: &Texts) -> Html {
    match rival.status {
        TxStatus::Confirmed { number, .. } => {
            html::labeled(t.confirmed, html::height_link(number.height()))
        }
        TxStatus::Mempool { .. } => html::badge("pending", t.in_mempool),
        TxStatus::Stale | TxStatus::Left { .. } if has_next => html::badge("quiet", t.replaced),
        TxStatus::Stale => html::badge("stale", t.stale),
        TxStatus::Left { .. } => html::badge("stale", t.dropped_gone),
    }
}

//! The head of a transaction's page: who gets what, and for a replaced transaction, whether they still do.

use askama::Template;
use synod_explorer_index::explore::{
    OutputSettlement, Settlement, SettlementStatus, TxStatus, TxView,
};

use super::counterparties::change_and_paid;
use super::html::{self, Html};
use super::inputs_outputs::holder;
use super::summary;
use super::texts::Texts;
use crate::http::state::Explorer;

/// The outputs that are shown; a link counts the others.
const MAX_LINES: usize = 5;

struct Line {
    who: Html,
    amount: Html,
    is_change: bool,
    /// Whether the payee does not get the amount.
    is_short: bool,
    outcome: Option<Html>,
}

#[derive(Template)]
#[template(path = "_receipt.html")]
struct Receipt<'a> {
    t: &'a Texts,
    operations: Vec<Html>,
    sender: Option<Html>,
    lines: Vec<Line>,
    omitted: usize,
    fee: Option<String>,
    progress: Html,
}

pub(super) fn is_gone(view: &TxView) -> bool {
    matches!(view.status, TxStatus::Stale | TxStatus::Left { .. })
}

/// Lists the indexes of the spendable outputs from the largest, each with whether it is known to be change; those come last.
fn spendable(view: &TxView, explorer: &Explorer) -> Vec<(bool, usize)> {
    let (change, _) = change_and_paid(view, &explorer.names);
    let mut change = change.into_iter().peekable();
    let mut found: Vec<_> = (view.transaction.outputs().iter().enumerate())
        .filter(|(_, output)| !synod_script::is_unspendable(output.script_pubkey.as_bytes()))
        .map(|(vout, output)| (change.next_if_eq(&output).is_some(), vout))
        .collect();
    let outputs = view.transaction.outputs();
    found.sort_by_key(|&(is_change, vout)| (is_change, -outputs[vout].value.sat()));
    found
}

pub(super) fn draw(
    view: &TxView,
    settlement: &Settlement,
    progress: Html,
    explorer: &Explorer,
    t: &Texts,
) -> Html {
    let (outputs, is_coinbase) = (spendable(view, explorer), view.transaction.is_coinbase());
    let line = |&(is_change, vout): &(bool, usize)| {
        let output = &view.transaction.outputs()[vout];
        Line {
            who: holder(output, Some(is_coinbase), explorer, t),
            amount: html::amount(output.value.sat()),
            is_change,
            is_short: !is_change && settlement.outputs[vout].amount_sat < output.value.sat(),
            outcome: (is_gone(view) && !is_change).then(|| outcome(&settlement.outputs[vout], t)),
        }
    };
    Html::of(&Receipt {
        t,
        operations: summary::operations(view, explorer, t),
        sender: match is_coinbase {
            true => Some(html::text(t.reward)),
            false => summary::sender(view, &explorer.names, t),
        },
        lines: outputs.iter().take(MAX_LINES).map(line).collect(),
        omitted: outputs.len().saturating_sub(MAX_LINES),
        fee: (!is_coinbase).then(|| html::sats(view.fee_sat)),
        progress,
    })
}

/// The badge of an output of a transaction that is gone. It links to the transaction that pays.
pub(super) fn outcome(output: &OutputSettlement, t: &Texts) -> Html {
    let badge = match output.status {
        SettlementStatus::Paid => html::badge("ok", t.lists.paid_instead),
        SettlementStatus::Pending => html::badge("pending", t.lists.pending_instead),
        SettlementStatus::Reduced => html::badge(
            "pending",
            &t.lists
                .reduced
                .replace("{amount}", &html::sats(output.amount_sat)),
        ),
        SettlementStatus::Unpaid => html::badge("stale", t.not_paid),
    };
    match &output.txid {
        Some(txid) => html::linked(&format!("/tx/{txid}"), badge),
        None => badge,
    }
}

/// The badge of a transaction that is gone. It never says "paid": a reduced output may be change or a cheated recipient.
pub(super) fn overall(
    view: &TxView,
    settlement: &Settlement,
    explorer: &Explorer,
    t: &Texts,
) -> Html {
    if !settlement.is_replaced {
        return html::badge("stale", t.not_paid);
    }
    let (mut has_unpaid, mut has_reduced, mut has_repeated) = (false, false, false);
    for (_, vout) in spendable(view, explorer)
        .into_iter()
        .filter(|(is_change, _)| !is_change)
    {
        let output = &settlement.outputs[vout];
        has_unpaid |= output.status == SettlementStatus::Unpaid;
        has_reduced |= output.status == SettlementStatus::Reduced;
        has_repeated |= output.amount_sat == view.transaction.outputs()[vout].value.sat();
    }
    match (has_unpaid, has_repeated) {
        (false, false) if has_reduced => html::badge("pending", t.lists.replaced_with_less),
        (false, _) => html::badge("quiet", t.replaced),
        (true, true) => html::badge("pending", t.lists.partly_replaced),
        (true, false) => html::badge("stale", t.lists.double_spent),
    }
}

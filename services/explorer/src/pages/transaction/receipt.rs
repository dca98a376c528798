//! The head of a transaction's page: who gets what, and for a replaced transaction, whether they still do.

use askama::Template;
use synod_explorer_index::explore::{
    OutputSettlement, Settlement, SettlementStatus, TxStatus, TxView,
};
use synod_references::Reference;

use super::inputs_outputs::holder;
use super::summary;
use crate::pages::frame::html::{self, Html};
use crate::pages::records::describe_write;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::transactions::counterparties::change_and_paid;
use crate::views::transactions::{references, timestamp_hash};

/// The outputs that are shown; a link counts the others.
const MAX_LINES: usize = 5;

struct Line {
    who: Html,
    reference: Option<Reference>,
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
    /// Whether it writes records. Its outputs are then not presented as payments.
    is_write: bool,
    /// The same for a timestamp.
    is_timestamp: bool,
    sender: Option<Html>,
    lines: Vec<Line>,
    omitted: usize,
    fee: Option<String>,
    progress: Html,
}

pub(crate) fn is_gone(view: &TxView) -> bool {
    matches!(view.status, TxStatus::Stale | TxStatus::Left { .. })
}

/// Lists the indexes of the spendable outputs from the largest, each with whether it is known to be change; those come last.
fn spendable(view: &TxView, explorer: &Views) -> Vec<(bool, usize)> {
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

pub(crate) fn draw(
    view: &TxView,
    settlement: &Settlement,
    progress: Html,
    explorer: &Views,
    t: &Texts,
) -> Html {
    let (mut outputs, is_coinbase) = (spendable(view, explorer), view.transaction.is_coinbase());
    let fate = Fate::of(view, settlement, explorer);
    let is_short = |vout: usize| {
        settlement.outputs[vout].amount_sat < view.transaction.outputs()[vout].value.sat()
    };
    let references = references(&view.transaction);
    outputs.sort_by_key(|&(is_change, vout)| {
        let is_unpaid = settlement.outputs[vout].status == SettlementStatus::Unpaid;
        (
            is_change,
            is_unpaid == fate.went_to_fee,
            fate.is_double_spend() && !is_short(vout),
            !references.contains_key(&vout),
        )
    });

    let line = |&(is_change, vout): &(bool, usize)| {
        let output = &view.transaction.outputs()[vout];
        Line {
            who: holder(output, Some(is_coinbase), explorer, t),
            reference: references.get(&vout).cloned(),
            amount: html::amount(output.value.sat()),
            is_change,
            is_short: !is_change && is_short(vout),
            outcome: (is_gone(view) && !is_change)
                .then(|| outcome(&settlement.outputs[vout], fate, t)),
        }
    };
    Html::of(&Receipt {
        t,
        operations: match view.reward() {
            // The lines do not show the reward if it accrues, or if other coins are paid with it.
            Some(reward) if reward.sat() > 0 && reward.sat() != view.output_sat() => {
                vec![summary::describe_coinbase(&reward, &explorer.names, t)]
            }
            _ => summary::operations(view, explorer, t),
        },
        is_write: describe_write(view, t).is_some(),
        is_timestamp: timestamp_hash(view).is_some(),
        sender: match summary::coinbase_label(view, t) {
            Some(label) => Some(html::text(label)),
            None => summary::sender(view, explorer, t),
        },
        lines: outputs.iter().take(MAX_LINES).map(line).collect(),
        omitted: outputs.len().saturating_sub(MAX_LINES),
        fee: (!is_coinbase && view.has_known_fee()).then(|| html::sats(view.fee_sat)),
        progress,
    })
}

/// What became of the outputs that are not known to be change.
#[derive(Clone, Copy, Default)]
pub(crate) struct Fate {
    has_unpaid: bool,
    has_reduced: bool,
    has_repeated: bool,
    /// The replacement repeats some outputs, and adds the others to its fee, as a bump does with small change.
    went_to_fee: bool,
}

impl Fate {
    pub(crate) fn of(view: &TxView, settlement: &Settlement, explorer: &Views) -> Self {
        let (mut fate, mut unpaid_sat) = (Self::default(), 0);
        for (_, vout) in spendable(view, explorer)
            .into_iter()
            .filter(|(is_change, _)| !is_change)
        {
            let output = &settlement.outputs[vout];
            fate.has_unpaid |= output.status == SettlementStatus::Unpaid;
            fate.has_reduced |= output.status == SettlementStatus::Reduced;
            let owed_sat = view.transaction.outputs()[vout].value.sat();
            fate.has_repeated |= output.amount_sat == owed_sat;
            unpaid_sat += (owed_sat - output.amount_sat).max(0);
        }
        // Security: a payer who cheats in this way loses the amount all the same.
        fate.went_to_fee =
            fate.has_unpaid && fate.has_repeated && unpaid_sat <= settlement.added_fee_sat;
        fate
    }

    /// Returns whether the replacement does more than a fee bump, which reduces the change and repeats the other outputs.
    fn is_double_spend(self) -> bool {
        (self.has_unpaid && !self.went_to_fee) || (self.has_reduced && !self.has_repeated)
    }
}

/// The badge of an output of a transaction that is gone. It links to the transaction that pays.
pub(crate) fn outcome(output: &OutputSettlement, fate: Fate, t: &Texts) -> Html {
    let badge = match output.status {
        // Security: this may be the payer's change, and a payee who sees green hands over the goods.
        SettlementStatus::Paid if fate.is_double_spend() => {
            html::badge("quiet", t.lists.in_replacement)
        }
        SettlementStatus::Paid => html::badge("ok", t.lists.paid_instead),
        SettlementStatus::Pending => html::badge("pending", t.lists.pending_instead),
        SettlementStatus::Reduced => html::badge(
            "pending",
            &t.lists
                .reduced
                .replace("{amount}", &html::sats(output.amount_sat)),
        ),
        SettlementStatus::Unpaid if fate.went_to_fee => html::badge("quiet", t.lists.went_to_fee),
        SettlementStatus::Unpaid => html::badge("stale", t.not_paid),
    };
    match &output.txid {
        Some(txid) => html::linked(&format!("/tx/{txid}"), badge),
        None => badge,
    }
}

/// The badge of a transaction that is gone. It never says "paid": a reduced output may be change or a cheated recipient.
pub(crate) fn overall(view: &TxView, settlement: &Settlement, explorer: &Views, t: &Texts) -> Html {
    if !settlement.is_replaced {
        return html::badge("stale", t.not_paid);
    }
    let fate = Fate::of(view, settlement, explorer);
    match (fate.has_unpaid, fate.has_repeated) {
        (false, false) if fate.has_reduced => html::badge("pending", t.lists.replaced_with_less),
        (false, _) => html::badge("quiet", t.replaced),
        (true, true) => html::badge("pending", t.lists.partly_replaced),
        (true, false) => html::badge("stale", t.lists.double_spent),
    }
}

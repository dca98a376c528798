//! A transaction in one sentence: recipients, fee and confirmation status.
//!
//! Correctness: an output is called change only where the transaction also spends from its script or named wallet.
//! A wallet's change usually goes to a new address, which is indistinguishable from a payment; the sentence
//! then says that it has the sum of the outputs.

use std::collections::HashSet;
use std::sync::Arc;

use synod_explorer_index::explore::{NamedWallet, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::reward::{Origin, Reward};
use synod_explorer_index::text;
use synod_primitives::TxOut;

use super::inputs_outputs::{owner, script_owner};
use crate::pages::frame::html::{self, Html};
use crate::pages::records::describe_write;
use crate::pages::stake::operation;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::transactions::counterparties::{change_and_paid, payer, senders};
use crate::views::transactions::{ListedTx, Stage, has_stake, timestamp_hash};

/// Describes a transaction's confirmation status.
pub(crate) fn state(stage: Stage, t: &Texts) -> Html {
    match stage {
        Stage::Final => html::text(t.state_final),
        Stage::Confirmed(1) => html::text(t.state_one),
        Stage::Confirmed(depth) => counted(t.state_many, depth.into()),
        Stage::Projected(0) => html::text(t.state_next_block),
        Stage::Projected(block) => counted(t.state_in_blocks, block as u64 + 1),
        Stage::Waiting => html::text(t.state_waiting),
        Stage::Halted => html::text(t.state_halted),
        Stage::Stale => html::text(t.state_stale),
        Stage::Dropped => html::text(t.state_dropped),
    }
}

/// The same words; those of a confirmed transaction lead to its block.
pub(crate) fn linked_state(tx: &ListedTx, t: &Texts) -> Html {
    match tx.view.number() {
        Some(number) => html::linked(&format!("/block/{}", number.height()), state(tx.stage, t)),
        None => state(tx.stage, t),
    }
}

/// The whole sentence, which ends with the confirmation status.
pub(crate) fn sentence(view: &TxView, state: Html, explorer: &Views, t: &Texts) -> Html {
    let values = [
        ("payment", payment_with_sum(view, explorer, t)),
        ("fee", html::text(&html::sats(view.fee_sat))),
        ("state", state),
    ];
    let pattern = if view.transaction.is_coinbase() || !view.has_known_fee() {
        t.in_short_no_fee
    } else {
        t.in_short
    };
    html::sentence(pattern, &values)
}

fn counted(pattern: &str, count: u64) -> Html {
    html::sentence(pattern, &[("count", html::text(&text::grouped(count)))])
}

/// What a transaction does, as far as its bytes and the named wallets show.
struct Effects<'v> {
    /// The named wallet that all inputs belong to.
    payer: Option<Arc<NamedWallet>>,
    /// Stake operations and record writes.
    operations: Vec<Html>,
    is_write: bool,
    paid: Vec<&'v TxOut>,
    /// What goes back to the payer, or to a script that the transaction spends from.
    change: Vec<&'v TxOut>,
}

impl<'v> Effects<'v> {
    fn new(view: &'v TxView, explorer: &Views, t: &Texts) -> Self {
        let mut operations = match has_stake(explorer) && !view.transaction.is_coinbase() {
            true => operation::describe(view, &explorer.names, t),
            false => Vec::new(),
        };
        let is_described =
            |output: &TxOut| !operations.is_empty() && operation::program(output).is_some();
        let payer = payer(view, &explorer.names);
        let (mut change, mut paid) = change_and_paid(view, &explorer.names);
        change.retain(|output| !is_described(output));
        paid.retain(|output| !is_described(output));
        let write = describe_write(view, t);
        let is_write = write.is_some();
        operations.extend(write);
        operations.extend(
            timestamp_hash(view)
                .map(|hash| html::sentence(t.explain.timestamps, &[("hash", html::short(&hash))])),
        );
        Self {
            payer,
            operations,
            is_write,
            paid,
            change,
        }
    }

    /// One of several receivers may be the payer's change, which cannot be determined.
    fn may_hide_change(&self) -> bool {
        self.change.is_empty() && receivers(&self.paid) > 1
    }

    /// Says who is paid how much; `None` if the operations say everything.
    fn transfer(&self, view: &TxView, names: &Names, t: &Texts) -> Option<Html> {
        if let Some(reward) = view.reward() {
            return Some(describe_coinbase(&reward, names, t));
        }
        let outputs = view.transaction.outputs().iter();
        let mut scripts = outputs.map(|it| it.script_pubkey.as_bytes());
        let has_data = scripts
            .any(|it| synod_script::is_unspendable(it) && !synod_references::is_data_script(it));
        Some(match (&*self.change, &*self.paid) {
            // The other outputs of a write are usually the writer's change, and must not be summarized as a payment.
            _ if self.is_write => return None,
            (_, []) if !self.operations.is_empty() => return None,
            // Without ordinary coins among the inputs, there is no change.
            ([], paid) if !self.operations.is_empty() && spends_only_stake(view) => {
                amount_to(t.pays, paid, names, t)
            }
            ([], paid) if !self.operations.is_empty() => amount_to(t.pays_or_keeps, paid, names, t),
            ([], []) => html::text(t.pays_only_data),
            // Beside data, the only output is usually the change.
            ([], paid @ [_]) if has_data => amount_to(t.pays_or_keeps, paid, names, t),
            (change, []) => amount_to(t.pays_itself, change, names, t),
            (_, [first, second]) if receivers(&self.paid) == 2 => {
                let values = [
                    ("first", amount_to(t.pays, &[first], names, t)),
                    ("second", amount_to(t.pays, &[second], names, t)),
                ];
                html::sentence(t.pays_both, &values)
            }
            (_, paid) if self.may_hide_change() => amount_to(t.pays_many, paid, names, t),
            (_, paid) => amount_to(t.pays, paid, names, t),
        })
    }

    fn describe(&self, view: &TxView, names: &Names, t: &Texts) -> Html {
        let clauses = self.operations.iter().cloned();
        let payment = join(clauses.chain(self.transfer(view, names, t)), t).unwrap_or_default();
        match &self.payer {
            Some(wallet) => {
                let wallet = crate::pages::accounts::wallet::link(&wallet.name);
                html::sentence(t.paid_by, &[("wallet", wallet), ("payment", payment)])
            }
            None => payment,
        }
    }
}

fn spends_only_stake(view: &TxView) -> bool {
    let mut prevouts = view.prevouts.iter();
    prevouts.all(|it| it.as_ref().and_then(operation::program).is_some())
}

fn join(clauses: impl Iterator<Item = Html>, t: &Texts) -> Option<Html> {
    clauses
        .reduce(|first, second| html::sentence(t.clauses, &[("first", first), ("second", second)]))
}

/// Says what a coinbase pays of each origin, and what it leaves in the reward pool.
pub(crate) fn describe_coinbase(reward: &Reward<'_>, names: &Names, t: &Texts) -> Html {
    let patterns = [
        (Origin::FirstBalance, t.lists.pays_first),
        (Origin::PoolPayment, t.lists.pays_accrued),
        (Origin::BlockReward, t.pays_new),
    ];
    let paid = patterns.into_iter().filter_map(|(origin, pattern)| {
        let mut outputs = reward.paid(origin);
        outputs.retain(|output| output.value.sat() > 0);
        (!outputs.is_empty()).then(|| amount_to(pattern, &outputs, names, t))
    });
    let credited_sat = reward.sat() - reward.paid_sat(Origin::BlockReward);
    let credited = (credited_sat > 0)
        .then(|| html::sentence(t.lists.accrues, &[("amount", html::amount(credited_sat))]));
    join(paid.chain(credited), t).unwrap_or_else(|| html::text(t.lists.no_reward))
}

pub(crate) fn origin_label(origin: Origin, t: &Texts) -> &'static str {
    match origin {
        Origin::FirstBalance => t.lists.first_balance,
        Origin::BlockReward => t.reward,
        Origin::PoolPayment => t.lists.pool_payment,
    }
}

/// Names what a coinbase pays beside its block reward, or else that reward; `None` for other transactions.
pub(crate) fn coinbase_label(view: &TxView, t: &Texts) -> Option<&'static str> {
    let reward = view.reward()?;
    let origin = [Origin::FirstBalance, Origin::PoolPayment]
        .into_iter()
        .find(|origin| reward.paid_sat(*origin) > 0);
    Some(origin_label(origin.unwrap_or(Origin::BlockReward), t))
}

/// Describes a transaction's stake operations, record writes and timestamp.
pub(crate) fn operations(view: &TxView, explorer: &Views, t: &Texts) -> Vec<Html> {
    Effects::new(view, explorer, t).operations
}

/// Names the paying wallet, or else the largest sender and the number of others; `None` for a coinbase.
pub(crate) fn sender(view: &TxView, explorer: &Views, t: &Texts) -> Option<Html> {
    if let Some(wallet) = payer(view, &explorer.names) {
        return Some(crate::pages::accounts::wallet::link(&wallet.name));
    }
    let senders = senders(view);
    let script = senders.first()?.script;
    let spent = view
        .prevouts
        .iter()
        .flatten()
        .find(|it| it.script_pubkey == *script)?;
    let largest = operation::name_output(spent, None, explorer, t)
        .unwrap_or_else(|| script_owner(script, &explorer.names, t));
    Some(with_others(largest, senders.len(), t))
}

/// Summarizes a transaction for the page of the wallet with these scripts, which knows its own change.
pub(crate) fn payment_of_wallet(
    view: &TxView,
    scripts: &HashSet<&[u8]>,
    explorer: &Views,
    t: &Texts,
) -> Html {
    let is_own = |output: &TxOut| scripts.contains(output.script_pubkey.as_bytes());
    let mut effects = Effects::new(view, explorer, t);
    if view.prevouts.iter().flatten().any(is_own) {
        effects
            .change
            .extend(effects.paid.extract_if(.., |output| is_own(output)));
    }
    effects.describe(view, &explorer.names, t)
}

/// Summarizes a transaction for a list that has a column for the [`sender`].
pub(crate) fn payment_without_payer(view: &TxView, explorer: &Views, t: &Texts) -> Html {
    let effects = Effects {
        payer: None,
        ..Effects::new(view, explorer, t)
    };
    effects.describe(view, &explorer.names, t)
}

/// Summarizes a transaction's payments, stake operations and record writes.
pub(crate) fn payment(view: &TxView, explorer: &Views, t: &Texts) -> Html {
    Effects::new(view, explorer, t).describe(view, &explorer.names, t)
}

/// The same, with the sum where it may have change in it and is not named yet.
fn payment_with_sum(view: &TxView, explorer: &Views, t: &Texts) -> Html {
    let effects = Effects::new(view, explorer, t);
    let payment = effects.describe(view, &explorer.names, t);
    let is_plain = !view.transaction.is_coinbase() && effects.operations.is_empty();
    if !is_plain || !effects.may_hide_change() || effects.paid.len() > 2 {
        return payment;
    }
    let amount = html::amount(sum(&effects.paid));
    html::sentence(t.with_sum, &[("payment", payment), ("amount", amount)])
}

fn sum(outputs: &[&TxOut]) -> i64 {
    outputs.iter().map(|output| output.value.sat()).sum()
}

fn receivers(outputs: &[&TxOut]) -> usize {
    let scripts = outputs.iter().map(|output| output.script_pubkey.as_bytes());
    scripts.collect::<HashSet<_>>().len()
}

/// The sum of outputs, and whose they are: the greatest one's owner, and how many more.
fn amount_to(pattern: &str, outputs: &[&TxOut], names: &Names, t: &Texts) -> Html {
    let greatest = outputs.iter().max_by_key(|output| output.value.sat());
    let first = greatest.map_or_else(Html::default, |output| owner(output, names, t));
    let to = with_others(first, receivers(outputs), t);
    let amount = html::amount(sum(outputs));
    html::sentence(pattern, &[("amount", amount), ("to", to)])
}

/// The first of `count` parties, and how many more there are.
fn with_others(first: Html, count: usize, t: &Texts) -> Html {
    if count < 2 {
        return first;
    }
    let count = html::text(&text::grouped(count as u64 - 1));
    html::sentence(t.and_others, &[("first", first), ("count", count)])
}

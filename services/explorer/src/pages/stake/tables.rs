//! The columns and cells of the lists about stake.

use askama::Template;
use synod_api::node::ValidatorDetails;
use synod_api::{HashHex, KeyHashHex};
use synod_explorer_index::names::Names;
use synod_explorer_index::stake::{
    CommissionChange, Delegator, DelegatorReward, MissedSlot, OwnedStake, OwnedStakeKind,
    StakeEvent, StakeEventKind, StakeRelease, Staker, ValidatorBlock,
};
use synod_explorer_index::text;
use synod_primitives::{OutPoint, Txid};
use synod_service::page::Page;

use super::validators::{amount, rate};
use super::{owner_link, standing, validator_link};
use crate::pages::frame::html::{self, Html};
use crate::pages::transaction::inputs_outputs::output_link;
use crate::texts::Texts;
use crate::views::Views;

pub(super) struct Column {
    pub(super) title: &'static str,
    pub(super) class: &'static str,
}

fn left(title: &'static str) -> Column {
    Column { title, class: "" }
}

fn right(title: &'static str) -> Column {
    Column {
        title,
        class: "num",
    }
}

pub(super) struct Table {
    pub(super) title: &'static str,
    pub(super) columns: Vec<Column>,
    pub(super) rows: Page<Vec<Html>>,
}

impl Table {
    fn new<T, const N: usize>(
        title: &'static str,
        columns: [Column; N],
        page: Page<T>,
        cells: impl Fn(&T) -> [Html; N],
    ) -> Self {
        Self {
            title,
            columns: columns.into(),
            rows: Page {
                items: page
                    .items
                    .iter()
                    .map(|item| Vec::from(cells(item)))
                    .collect(),
                next_cursor: page.next_cursor,
            },
        }
    }
}

fn number(value: impl Into<u64>) -> Html {
    html::text(&text::grouped(value.into()))
}

fn tx_link(txid: HashHex) -> Html {
    html::link("tx", &txid.to_string())
}

fn beside(first: Html, second: Html) -> Html {
    html::sentence("{first} {second}", &[("first", first), ("second", second)])
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"{{ paid }}<br><small><span class="faint">{{ label }}</span> {{ accrued }}</small>"#
)]
struct WithAccrued {
    paid: Html,
    label: &'static str,
    accrued: Html,
}

/// Returns whether a commission applies only after the next block.
pub(super) fn is_announced(change: &CommissionChange, tip: u32) -> bool {
    change.from_height > Some(tip + 1)
}

pub(crate) fn operation_label(kind: StakeEventKind, t: &Texts) -> &'static str {
    let words = &t.staking;
    match kind {
        StakeEventKind::Withdraw => words.withdrawal,
        StakeEventKind::Bond => t.bond,
        StakeEventKind::Delegate => words.delegation,
        StakeEventKind::Renew => words.renewal,
        StakeEventKind::RedelegateOut => words.moved_out,
        StakeEventKind::RedelegateIn => words.moved_in,
        StakeEventKind::Unbond => words.unbonding,
        StakeEventKind::Slash => words.slashing,
    }
}

/// Makes the tables in one language.
pub(super) struct Tables<'a> {
    t: &'static Texts,
    names: &'a Names,
    now: i64,
}

impl<'a> Tables<'a> {
    pub(super) fn new(explorer: &'a Views, t: &'static Texts) -> Self {
        Self {
            t,
            names: &explorer.names,
            now: explorer.clock.now(),
        }
    }

    fn age(&self, time: i64) -> Html {
        html::age(time, self.now, self.t)
    }

    fn validator(&self, delegate: Option<KeyHashHex>) -> Html {
        match delegate {
            Some(delegate) => validator_link(delegate, self.names),
            None => html::text("–"),
        }
    }

    /// Links to an output's validator, with its state while the output is bonded.
    fn backed_validator(
        &self,
        output: &OwnedStake,
        validators: Option<&[ValidatorDetails]>,
    ) -> Html {
        let link = self.validator(output.delegate);
        let (Some(validators), None) = (validators, output.release) else {
            return link;
        };
        let listed = validators
            .iter()
            .find(|details| Some(details.delegate) == output.delegate);
        let Some(details) = listed else {
            return beside(link, html::badge("quiet", self.t.staking.unregistered));
        };
        let is_online = details
            .history
            .as_ref()
            .and_then(|history| history.is_online);
        beside(link, standing::badge(details, is_online, self.t))
    }

    fn release(&self, release: StakeRelease) -> Html {
        let (words, height) = (&self.t.staking, ("height", number(release.height)));
        match release.estimated_time {
            _ if release.is_released => html::badge("ok", words.released),
            Some(time) => html::sentence(
                words.release_date,
                &[height, ("time", html::text(&text::utc_time(time)))],
            ),
            None => html::sentence(words.release_block, &[height]),
        }
    }

    pub(super) fn blocks(&self, page: Page<ValidatorBlock>) -> Table {
        let t = self.t;
        let columns = [
            left(t.block),
            left(t.time),
            right(t.reward),
            right(t.staking.to_delegators),
        ];
        Table::new(t.blocks, columns, page, |block| {
            [
                html::height_link(block.height),
                self.age(block.time),
                amount(block.reward_sat),
                amount(block.shared_sat),
            ]
        })
    }

    pub(super) fn missed_slots(&self, page: Page<MissedSlot>) -> Table {
        let t = self.t;
        let columns = [left(t.slot), left(t.time), right(t.staking.next_block)];
        Table::new(t.staking.missed_slots, columns, page, |missed| {
            [
                number(missed.slot),
                self.age(missed.time),
                html::height_link(missed.next_height),
            ]
        })
    }

    pub(super) fn commissions(&self, page: Page<CommissionChange>, tip: u32) -> Table {
        let (t, words) = (self.t, &self.t.staking);
        let columns = [
            t.commission,
            words.applies_from,
            words.declared_in,
            t.transaction,
        ];
        Table::new(words.commissions, columns.map(left), page, |change| {
            let from = match change.from_height {
                Some(height) if is_announced(change, tip) => {
                    beside(number(height), html::badge("pending", words.announced))
                }
                Some(height) => number(height),
                None => html::badge("quiet", words.replaced),
            };
            [
                html::text(&rate(Some(change.percent))),
                from,
                html::height_link(change.height),
                tx_link(change.txid),
            ]
        })
    }

    pub(super) fn delegators(&self, page: Page<Delegator>) -> Table {
        let t = self.t;
        let columns = [
            left(t.stake_owner),
            left(t.since_block),
            right(t.stake),
            right(t.staking.rewards),
        ];
        Table::new(t.staking.delegators, columns, page, |delegator| {
            let mut owner = owner_link(delegator.owner, self.names);
            if delegator.bond_sat > 0 {
                owner = beside(owner, html::badge("quiet", t.bond));
            }
            // A bond's share goes to the payout address.
            let rewards = match (delegator.bond_sat, delegator.rewards_sat) {
                (1.., 0) => html::text("–"),
                (_, sat) => amount(sat),
            };
            let rewards = match delegator.accrued_sat {
                Some(sat @ 1..) => Html::of(&WithAccrued {
                    paid: rewards,
                    label: t.staking.accrued,
                    accrued: amount(sat),
                }),
                _ => rewards,
            };
            [
                owner,
                html::height_link(delegator.since_height),
                amount(delegator.bonded_sat),
                rewards,
            ]
        })
    }

    pub(super) fn slashings(&self, page: Page<StakeEvent>) -> Table {
        let t = self.t;
        let columns = [
            left(t.stake_owner),
            left(t.time),
            left(t.transaction),
            right(t.staking.lost),
        ];
        Table::new(t.staking.slashings, columns, page, |event| {
            [
                owner_link(event.owner, self.names),
                self.age(event.time),
                tx_link(event.txid),
                amount(event.amount_sat),
            ]
        })
    }

    /// Lists the operations of `staker`, each with the other party.
    pub(super) fn events(&self, page: Page<StakeEvent>, staker: Staker) -> Table {
        let (t, words) = (self.t, &self.t.staking);
        let is_owner = matches!(staker, Staker::Owner(_));
        let party = if is_owner { t.validator } else { t.stake_owner };
        let columns = [
            left(t.transaction),
            left(t.time),
            left(party),
            right(words.amount),
        ];
        Table::new(words.operations, columns, page, |event| {
            let kind = operation_label(event.kind, t);
            let party = if is_owner {
                self.validator(event.delegate)
            } else {
                owner_link(event.owner, self.names)
            };
            [
                html::named_link("tx", &event.txid.to_string(), Some(kind)),
                self.age(event.time),
                party,
                match event.kind {
                    StakeEventKind::Slash => html::change(-event.amount_sat.cast_signed()),
                    _ => amount(event.amount_sat),
                },
            ]
        })
    }

    pub(super) fn outputs(
        &self,
        page: Page<OwnedStake>,
        unbonding_blocks: u32,
        validators: Option<&[ValidatorDetails]>,
    ) -> Table {
        let (t, words) = (self.t, &self.t.staking);
        let columns = [
            left(words.kind),
            left(t.validator),
            left(t.transaction),
            right(words.amount),
            right(words.release),
        ];
        Table::new(words.outputs, columns, page, |output| {
            let kind = match output.kind {
                OwnedStakeKind::Bond => t.bond,
                OwnedStakeKind::Delegation => words.delegation,
                OwnedStakeKind::Vote => words.vote,
                OwnedStakeKind::Unbonding => words.unbonding,
                OwnedStakeKind::Remainder => words.remainder,
            };
            let release = match output.release {
                Some(release) => self.release(release),
                None if output.kind == OwnedStakeKind::Vote => html::text(words.any_time),
                None => html::sentence(
                    words.after_unbonding,
                    &[("count", number(unbonding_blocks))],
                ),
            };
            let outpoint = OutPoint::new(Txid::from_bytes(output.txid.to_internal()), output.vout);
            [
                html::text(kind),
                self.backed_validator(output, validators),
                output_link(outpoint),
                amount(output.amount_sat),
                release,
            ]
        })
    }

    pub(super) fn rewards(&self, page: Page<DelegatorReward>) -> Table {
        let (t, words) = (self.t, &self.t.staking);
        let columns = [
            left(t.block),
            left(t.time),
            left(t.validator),
            right(words.amount),
            right(words.release),
        ];
        Table::new(words.reward_list, columns, page, |reward| {
            [
                html::height_link(reward.height),
                self.age(reward.time),
                self.validator(Some(reward.delegate)),
                amount(reward.amount_sat),
                self.release(reward.release),
            ]
        })
    }
}

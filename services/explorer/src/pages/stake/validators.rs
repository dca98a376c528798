//! `GET /validators`.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use serde::Deserialize;
use synod_api::node::{Turn, ValidatorDetails, ValidatorHistory, ValidatorPage};
use synod_explorer_index::names::Names;
use synod_explorer_index::text;

use super::keys::{KeyGroups, handover_keys};
use super::{
    StakeError, compact, node_unreachable_page, percent, share, slot_time, standing,
    validator_link, validator_name,
};
use crate::pages::block::proposers;
use crate::pages::frame::failure::{PageQuery, error_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::{Columns, coins, download, optional, plain, untrusted, variant};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::encode;
use crate::views::stake::roster::{PAGE, roster};
use crate::views::stake::state::{ValidatorList, next_turns};
use crate::views::stake::{
    Order, RankingQuery, add_histories, find_validators, has_validators, ranked_validators, weight,
};

/// Slots to come that are listed.
const TURNS: usize = 16;

/// Which part of the list is asked for.
#[derive(Deserialize)]
pub(crate) struct ListCursor {
    cursor: Option<String>,
    #[serde(default)]
    sort: Order,
}

/// A validator in the list.
struct Row {
    rank: u32,
    whose: Html,
    /// The key hash, if `whose` is a name, which anyone can copy.
    hash: Option<Html>,
    standing: Html,
    stake: Html,
    commission: String,
    annual_yield: String,
    weight: String,
    share: u64,
    /// Its sealed slots and all its slots.
    slots: String,
    uptime: String,
    incomes: [(&'static str, Html); 3],
}

/// A slot to come.
pub(super) struct SlotRow {
    pub(super) slot: String,
    pub(super) when: Html,
    pub(super) whose: Html,
}

/// All validators in a few numbers.
#[derive(Default)]
struct Summary {
    engine: String,
    count: String,
    seats: String,
    bonded: Html,
    turnout: String,
    slot: String,
    epoch: String,
    final_height: Option<String>,
}

/// The list.
#[derive(Template)]
#[template(path = "validators.html")]
struct Validators {
    page: Page,
    has_validators: bool,
    summary: Summary,
    share_label: &'static str,
    handover: Option<KeyGroups>,
    rows: Vec<Row>,
    turns: Vec<SlotRow>,
    /// The last slots, and whose they were.
    slots: Html,
    unattributed: Option<String>,
    later: Option<String>,
    order: Order,
}

impl Validators {
    fn orders(&self) -> [(Order, &'static str); 7] {
        let t = self.page.t;
        [
            (Order::Stake, t.stake),
            (Order::Yield, t.annual_yield),
            (Order::Commission, t.commission),
            (Order::Uptime, t.staking.uptime),
            (Order::Day, t.staking.income_1d),
            (Order::Week, t.staking.income_7d),
            (Order::Month, t.staking.income_31d),
        ]
    }
}

/// Lists the validators, by default the largest stake first.
pub(crate) async fn validators(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(from): PageQuery<ListCursor>,
) -> Response {
    let page = if has_validators(&explorer) {
        let query = RankingQuery {
            cursor: from.cursor.clone(),
            sort: Some(from.sort),
            limit: Some(PAGE),
        };
        match ranked_validators(&explorer, query).await {
            // The cursor is invalid, or its validator has left.
            Err(error) if from.cursor.is_some() && matches!(error.status(), Some(400 | 410)) => {
                return Redirect::to("/validators").into_response();
            }
            listed => listed.map_err(StakeError::from),
        }
    } else {
        Err(StakeError::NoStake)
    };
    match page {
        Ok(page) => match ValidatorList::around(&explorer, page).await {
            Ok(list) => respond(StatusCode::OK, &full(&explorer, &visit, &list, from.sort)),
            Err(error) => error_page(&explorer, &visit, error),
        },
        Err(StakeError::NoStake) => respond(StatusCode::OK, &without(&explorer, &visit)),
        Err(StakeError::NodeUnreachable) => node_unreachable_page(&explorer, &visit),
    }
}

fn frame(explorer: &Views, visit: &Visit, has_stake: bool) -> Page {
    let t = visit.language.texts();
    Page::new(explorer, visit, t.validators)
        .in_section("validators")
        .api_if(has_stake, "/v1/validators")
}

fn without(explorer: &Views, visit: &Visit) -> Validators {
    Validators {
        page: frame(explorer, visit, false),
        has_validators: false,
        summary: Summary::default(),
        share_label: "",
        handover: None,
        rows: Vec::new(),
        turns: Vec::new(),
        slots: Html::default(),
        unattributed: None,
        later: None,
        order: Order::Stake,
    }
}

fn full(explorer: &Views, visit: &Visit, list: &ValidatorList, order: Order) -> Validators {
    let (t, found, names) = (visit.language.texts(), &list.page, &explorer.names);
    let schedule = super::step::schedule(explorer, found, &list.past_turns, t);
    let rows = found.validators.iter();
    let cursor = found.next_cursor.as_deref().map(encode);
    Validators {
        page: frame(explorer, visit, true),
        has_validators: true,
        summary: Summary::of(explorer, found),
        share_label: standing::share_label(&found.engine, t),
        handover: list.handover.as_ref().map(|it| handover_keys(it, names, t)),
        rows: rows.map(|it| Row::of(it, found, names, t)).collect(),
        turns: turns(&found.turns, TURNS, explorer, t),
        slots: proposers::slots(&list.seals, &schedule, &roster(found), names, t).strip,
        unattributed: unattributed_note(list.unattributed_slots, t),
        later: cursor.map(|cursor| format!("/validators?cursor={cursor}&sort={}", order.name())),
        order,
    }
}

impl Summary {
    fn of(explorer: &Views, found: &ValidatorPage) -> Self {
        let (totals, last) = (&found.totals, explorer.final_height());
        Self {
            engine: found.engine.clone(),
            count: text::grouped(totals.validators),
            seats: text::grouped(u64::from(found.seats)),
            bonded: compact(totals.bonded_sat.to_sat()),
            turnout: percent(u64::from(totals.turnout_ppm), 1_000_000),
            slot: text::grouped(found.slot),
            epoch: text::grouped(found.epoch),
            final_height: last.map(|height| text::grouped(u64::from(height))),
        }
    }
}

/// `GET /validators.csv`: all of them.
pub(crate) async fn table(
    State(explorer): State<Views>,
    visit: Visit,
    PageQuery(query): PageQuery<ListCursor>,
) -> Response {
    match write_table(&explorer, query.sort).await {
        Ok(response) => response,
        Err(StakeError::NoStake) => respond(StatusCode::NOT_FOUND, &without(&explorer, &visit)),
        Err(StakeError::NodeUnreachable) => node_unreachable_page(&explorer, &visit),
    }
}

/// `GET /slots.csv`: the slots to come, and whose they are.
pub(crate) async fn slots_table(State(explorer): State<Views>, visit: Visit) -> Response {
    let turns = match next_turns(&explorer).await.map_err(StakeError::from) {
        Ok(turns) => turns,
        Err(StakeError::NoStake) => Vec::new(),
        Err(StakeError::NodeUnreachable) => return node_unreachable_page(&explorer, &visit),
    };
    download(
        "slots",
        &turns,
        &[
            ("slot", &|turn| plain(turn.slot)),
            ("unix_time", &|turn| plain(turn.time)),
            ("delegate", &|turn| plain(turn.delegate)),
            ("name", &|turn| {
                validator_name(turn.delegate, &explorer.names)
            }),
        ],
    )
}

fn history(details: &ValidatorDetails) -> ValidatorHistory {
    details.history.clone().unwrap_or_default()
}

fn stake_sat(details: &ValidatorDetails) -> u64 {
    details
        .bond_sat
        .to_sat()
        .saturating_add(details.delegated_sat.to_sat())
}

fn weight_in(details: &ValidatorDetails, page: &ValidatorPage) -> (u64, u64) {
    let (active, bonded) = (page.totals.active_sat, page.totals.bonded_sat);
    weight(details, &page.engine, active.to_sat(), bonded.to_sat())
}

fn in_coins(sat: u64) -> String {
    coins(i64::try_from(sat).unwrap_or(i64::MAX))
}

const COLUMNS: Columns<'_, ValidatorDetails> = &[
    ("rank", &|row| plain(row.rank)),
    ("delegate", &|row| plain(row.delegate)),
    ("name", &|row| optional(row.name.as_deref().map(untrusted))),
    ("status", &|row| variant(row.status)),
    ("bond_btc", &|row| in_coins(row.bond_sat.to_sat())),
    ("delegated_btc", &|row| in_coins(row.delegated_sat.to_sat())),
    ("active_btc", &|row| in_coins(row.active_sat.to_sat())),
    ("sealed", &|row| plain(row.sealed)),
    ("missed", &|row| plain(row.missed)),
    ("state", &|row| plain(row.state.name())),
    ("commission_percent", &|row| {
        optional(row.commission_percent)
    }),
    ("yield_percent", &|row| optional(row.yield_percent)),
    ("is_online", &|row| optional(history(row).is_online)),
    ("total_blocks", &|row| plain(history(row).blocks)),
    ("total_missed", &|row| plain(history(row).missed_slots)),
    ("total_rewards_btc", &|row| {
        in_coins(history(row).rewards_sat)
    }),
    ("income_1d_sat", &|row| plain(history(row).income_1d_sat)),
    ("income_7d_sat", &|row| plain(history(row).income_7d_sat)),
    ("income_31d_sat", &|row| plain(history(row).income_31d_sat)),
    ("is_outvoted", &|row| plain(row.is_outvoted)),
    ("stake_sat", &|row| plain(stake_sat(row))),
    ("next_commission_percent", &|row| {
        optional(row.next_commission_percent)
    }),
    ("next_commission_height", &|row| {
        optional(row.next_commission_height)
    }),
    ("is_voter", &|row| optional(row.is_voter)),
    ("votes_above_height", &|row| {
        optional(row.votes_above_height)
    }),
    ("total_slots", &|row| {
        plain(history(row).blocks + history(row).missed_slots)
    }),
    ("uptime_percent", &|row| {
        uptime(&history(row)).replace([' ', '%', '–'], "")
    }),
];

async fn write_table(explorer: &Views, order: Order) -> Result<Response, StakeError> {
    let mut found = find_validators(explorer, |_| true).await?;
    add_histories(explorer, &mut found)
        .await
        .map_err(|_| StakeError::NodeUnreachable)?;
    order.sort(&mut found.validators);
    let share = |row: &ValidatorDetails| {
        let (own, total) = weight_in(row, &found);
        percent(own, total).replace(" %", "")
    };
    let last: Columns<'_, ValidatorDetails> = &[("share_percent", &share)];
    Ok(download(
        "validators",
        &found.validators,
        &[COLUMNS, last].concat(),
    ))
}

/// The next slots, each with whose it is.
pub(super) fn turns(turns: &[Turn], limit: usize, explorer: &Views, t: &Texts) -> Vec<SlotRow> {
    let row = |turn: &Turn| SlotRow {
        slot: text::grouped(turn.slot),
        when: slot_time(i64::from(turn.time), explorer.clock.now(), t),
        whose: validator_link(turn.delegate, &explorer.names),
    };
    turns.iter().take(limit).map(row).collect()
}

/// The share of its slots that a validator has sealed.
pub(super) fn uptime(history: &ValidatorHistory) -> String {
    match history.blocks + history.missed_slots {
        0 => "–".to_owned(),
        slots => percent(history.blocks, slots),
    }
}

/// The note that uptimes leave out some empty slots.
pub(super) fn unattributed_note(slots: u64, t: &Texts) -> Option<String> {
    (slots > 0).then(|| {
        t.staking
            .unattributed
            .replace("{count}", &text::grouped(slots))
    })
}

/// Satoshis of the wire as coins.
pub(super) fn amount(sat: u64) -> Html {
    html::amount(i64::try_from(sat).unwrap_or(i64::MAX))
}

/// A percentage, or a dash if the node reports none.
pub(super) fn rate(percent: Option<impl std::fmt::Display>) -> String {
    percent.map_or_else(|| "–".to_owned(), |percent| format!("{percent} %"))
}

/// The commission in force, and an increase that is announced.
pub(super) fn commission(details: &ValidatorDetails, t: &Texts) -> String {
    let now = rate(details.commission_percent);
    let Some(height) = details.next_commission_height else {
        return now;
    };
    t.commission_rises
        .replace("{now}", &now)
        .replace("{next}", &rate(details.next_commission_percent))
        .replace("{height}", &height.to_string())
}

impl Row {
    fn of(details: &ValidatorDetails, page: &ValidatorPage, names: &Names, t: &Texts) -> Self {
        let (weight, total) = weight_in(details, page);
        let history = details.history.clone().unwrap_or_default();
        Self {
            rank: details.rank,
            whose: validator_link(details.delegate, names),
            hash: details
                .name
                .is_some()
                .then(|| html::short(&details.delegate.to_string())),
            standing: standing::badge(details, history.is_online, t),
            commission: commission(details, t),
            annual_yield: rate(details.yield_percent),
            stake: compact(stake_sat(details)),
            weight: percent(weight, total),
            share: share(weight, total),
            slots: format!(
                "{} / {}",
                text::grouped(history.blocks),
                text::grouped(history.blocks + history.missed_slots)
            ),
            uptime: uptime(&history),
            incomes: [
                (t.staking.income_1d, compact(history.income_1d_sat)),
                (t.staking.income_7d, compact(history.income_7d_sat)),
                (t.staking.income_31d, compact(history.income_31d_sat)),
            ],
        }
    }
}

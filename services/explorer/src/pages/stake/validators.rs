//! `GET /validators`.

use askama::Template;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use serde::Deserialize;
use synod_api::KeyHashHex;
use synod_api::node::{
    Handover, Turn, ValidatorDetails, ValidatorHistory, ValidatorPage, ValidatorsQuery,
};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::text;

use super::keys::{KeyGroups, handover_keys};
use super::{
    StakeError, compact, node_unreachable_page, percent, share, slot_time, standing, validator_link,
};
use crate::pages::block::proposers;
use crate::pages::frame::failure::{PageQuery, error_page};
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::page::{Page, Visit, respond};
use crate::pages::frame::table::{Columns, coins, download, optional, plain, untrusted, variant};
use crate::state::Explorer;
use crate::texts::Texts;
use crate::views::paths::encode;
use crate::views::stake::roster::{PAGE, roster};
use crate::views::stake::{
    Order, RankingQuery, add_histories, apply_names, find_validators, has_validators,
    ranked_validators, weight,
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
    State(explorer): State<Explorer>,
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
        Ok(mut found) => match read_index(&explorer, &mut found, visit.language.texts()).await {
            Ok(indexed) => {
                let handover = explorer
                    .node
                    .finality()
                    .await
                    .ok()
                    .and_then(|it| it.handover);
                let view = full(
                    &explorer,
                    &visit,
                    &found,
                    indexed,
                    handover.as_ref(),
                    from.sort,
                );
                respond(StatusCode::OK, &view)
            }
            Err(error) => error_page(&explorer, &visit, error),
        },
        Err(StakeError::NoStake) => respond(StatusCode::OK, &without(&explorer, &visit)),
        Err(StakeError::NodeUnreachable) => node_unreachable_page(&explorer, &visit),
    }
}

/// What the index knows about slots.
struct IndexedSlots {
    strip: Html,
    unattributed: u64,
}

/// Adds the validators' names, and draws the last slots.
async fn read_index(
    explorer: &Explorer,
    found: &mut ValidatorPage,
    t: &Texts,
) -> Result<IndexedSlots, ExploreError> {
    apply_names(explorer, found);
    let mut snapshot = explorer.snapshot().await?;
    let seals = snapshot.seals(proposers::MAX_SQUARES).await?;
    let unattributed = snapshot.reader.unattributed_slots().await?;
    let turns = snapshot.reader.recent_turns(proposers::MAX_SQUARES).await?;
    let schedule = super::step::schedule(explorer, found, &turns, t);
    Ok(IndexedSlots {
        strip: proposers::slots(&seals, &schedule, &roster(found), &explorer.names, t).strip,
        unattributed,
    })
}

fn frame(explorer: &Explorer, visit: &Visit, has_stake: bool) -> Page {
    let t = visit.language.texts();
    Page::new(explorer, visit, t.validators)
        .in_section("validators")
        .api_if(has_stake, "/v1/validators")
}

fn without(explorer: &Explorer, visit: &Visit) -> Validators {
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

fn full(
    explorer: &Explorer,
    visit: &Visit,
    found: &ValidatorPage,
    slots: IndexedSlots,
    handover: Option<&Handover>,
    order: Order,
) -> Validators {
    let (t, now) = (visit.language.texts(), explorer.clock.now());
    let rows = found.validators.iter();
    let cursor = found.next_cursor.as_deref().map(encode);
    Validators {
        page: frame(explorer, visit, true),
        has_validators: true,
        summary: Summary::of(explorer, found),
        share_label: standing::share_label(&found.engine, t),
        handover: handover.map(|it| handover_keys(it, &roster(found), t)),
        rows: rows.map(|it| Row::of(it, found, t)).collect(),
        turns: turns(found, TURNS, now, t),
        slots: slots.strip,
        unattributed: unattributed_note(slots.unattributed, t),
        later: cursor.map(|cursor| format!("/validators?cursor={cursor}&sort={}", order.name())),
        order,
    }
}

fn name_of(found: &ValidatorPage, delegate: KeyHashHex) -> Option<&str> {
    let mut validators = found.validators.iter();
    validators
        .find(|it| it.delegate == delegate)?
        .name
        .as_deref()
}

impl Summary {
    fn of(explorer: &Explorer, found: &ValidatorPage) -> Self {
        let (totals, last) = (&found.totals, explorer.follower.final_height());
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
    State(explorer): State<Explorer>,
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
pub(crate) async fn slots_table(State(explorer): State<Explorer>, visit: Visit) -> Response {
    let found = explorer.node.validators(&ValidatorsQuery::default()).await;
    let turns = match found.map_err(StakeError::from) {
        Ok(found) => found.turns,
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
        ],
    )
}

fn history(details: &ValidatorDetails) -> ValidatorHistory {
    details.history.clone().unwrap_or_default()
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
];

async fn write_table(explorer: &Explorer, order: Order) -> Result<Response, StakeError> {
    let mut found = find_validators(explorer, |_| true).await?;
    add_histories(explorer, &mut found)
        .await
        .map_err(|_| StakeError::NodeUnreachable)?;
    order.sort(&mut found.validators);
    Ok(download("validators", &found.validators, COLUMNS))
}

/// The next slots, each with whose it is.
pub(super) fn turns(found: &ValidatorPage, limit: usize, now: i64, t: &Texts) -> Vec<SlotRow> {
    let turns = found.turns.iter().take(limit);
    turns
        .map(|turn| SlotRow::new(turn, name_of(found, turn.delegate), now, t))
        .collect()
}

impl SlotRow {
    pub(super) fn new(turn: &Turn, name: Option<&str>, now: i64, t: &Texts) -> Self {
        Self {
            slot: text::grouped(turn.slot),
            when: slot_time(i64::from(turn.time), now, t),
            whose: validator_link(turn.delegate, name),
        }
    }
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
    fn of(details: &ValidatorDetails, page: &ValidatorPage, t: &Texts) -> Self {
        let stake = details.bond_sat.to_sat();
        let stake = stake.saturating_add(details.delegated_sat.to_sat());
        let (active, bonded) = (page.totals.active_sat, page.totals.bonded_sat);
        let (weight, total) = weight(details, &page.engine, active.to_sat(), bonded.to_sat());
        let history = details.history.clone().unwrap_or_default();
        Self {
            rank: details.rank,
            whose: validator_link(details.delegate, details.name.as_deref()),
            hash: details
                .name
                .is_some()
                .then(|| html::short(&details.delegate.to_string())),
            standing: standing::badge(details, history.is_online, t),
            commission: commission(details, t),
            annual_yield: rate(details.yield_percent),
            stake: compact(stake),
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

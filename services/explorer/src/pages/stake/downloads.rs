//! The lists of a validator and of an owner as CSV files.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use synod_api::KeyHashHex;
use synod_explorer_index::names::Names;
use synod_explorer_index::stake::{
    DelegatorReward, MissedSlot, OwnedStake, StakeEvent, Staker, ValidatorBlock,
};
use synod_explorer_index::text::iso_time;

use super::tables::is_announced;
use super::{history_error_page, validator_name};
use crate::pages::frame::failure::{PageQuery, not_found_page};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{
    Columns, download, name, name_of, optional, plain, stream, variant,
};
use crate::views::Views;
use crate::views::filter::Dates;
use crate::views::paging::Batches;
use crate::views::stake::lists::Accrued;
use crate::views::stake::state::current_validators;
use crate::views::stake::{History, HistoryError, commission_rules};

const BLOCKS: Columns<'_, ValidatorBlock> = &[
    ("time", &|row| iso_time(row.time)),
    ("height", &|row| plain(row.height)),
    ("hash", &|row| plain(row.hash)),
    ("slot", &|row| plain(row.slot)),
    ("reward_sat", &|row| plain(row.reward_sat)),
    ("shared_sat", &|row| plain(row.shared_sat)),
    ("fees_sat", &|row| plain(row.fees_sat)),
];

const MISSED_SLOTS: Columns<'_, MissedSlot> = &[
    ("time", &|row| iso_time(row.time)),
    ("slot", &|row| plain(row.slot)),
    ("next_height", &|row| plain(row.next_height)),
];

const EVENTS: Columns<'_, (StakeEvent, Arc<Names>)> = &[
    ("time", &|(row, _)| iso_time(row.time)),
    ("height", &|(row, _)| plain(row.height)),
    ("txid", &|(row, _)| plain(row.txid)),
    ("kind", &|(row, _)| plain(row.kind.name())),
    ("owner", &|(row, _)| plain(row.owner)),
    ("delegate", &|(row, _)| optional(row.delegate)),
    ("amount_sat", &|(row, _)| plain(row.amount_sat)),
    ("owner_name", &|(row, names)| {
        name(names.of(&row.owner.to_string()))
    }),
    ("validator_name", &|(row, names)| {
        optional(row.delegate.map(|it| validator_name(it, names)))
    }),
];

const REWARDS: Columns<'_, (DelegatorReward, Arc<Names>)> = &[
    ("time", &|(row, _)| iso_time(row.time)),
    ("height", &|(row, _)| plain(row.height)),
    ("delegate", &|(row, _)| plain(row.delegate)),
    ("amount_sat", &|(row, _)| plain(row.amount_sat)),
    ("release_height", &|(row, _)| plain(row.release.height)),
    ("validator_name", &|(row, names)| {
        validator_name(row.delegate, names)
    }),
    ("is_released", &|(row, _)| plain(row.release.is_released)),
    ("release_time", &|(row, _)| {
        optional(row.release.estimated_time.map(iso_time))
    }),
];

/// `GET /validator/{validator}/{list}.csv` and `/owner/{owner}/{list}.csv`.
pub(crate) async fn staker_table(
    State(explorer): State<Views>,
    visit: Visit,
    Path((key, file)): Path<(String, String)>,
    PageQuery(dates): PageQuery<Dates>,
) -> Response {
    let staker = if visit.path.starts_with("/owner/") {
        key.parse().ok().map(Staker::Owner)
    } else {
        key.parse().ok().map(Staker::Validator)
    };
    let t = visit.language.texts();
    let outcome = match staker.zip(file.strip_suffix(".csv")) {
        Some((staker, list)) => Box::pin(write(&explorer, staker, list, &dates)).await,
        None => Ok(None),
    };
    match outcome {
        Ok(Some(response)) => response,
        Ok(None) => not_found_page(&explorer, &visit, t.not_found, t.not_found_text),
        Err(error) => history_error_page(&explorer, &visit, error),
    }
}

/// Returns `None` for an unknown list.
async fn write(
    explorer: &Views,
    staker: Staker,
    list: &str,
    dates: &Dates,
) -> Result<Option<Response>, HistoryError> {
    macro_rules! all {
        ($method:ident($subject:expr)) => {{
            let read = move |mut history: History, window| async move {
                history.$method($subject, window).await
            };
            History::open(explorer)
                .await?
                .all(explorer, dates, read)
                .await?
        }};
    }
    Ok(Some(match (staker, list) {
        (_, "events") => stream(list, EVENTS, with_names(all!(events(staker)), explorer)),
        (Staker::Validator(key), "blocks") => stream(list, BLOCKS, all!(blocks(key))),
        (Staker::Validator(key), "missed-slots") => {
            stream(list, MISSED_SLOTS, all!(missed_slots(key)))
        }
        (Staker::Validator(key), "slashings") => {
            stream(list, EVENTS, with_names(all!(slashings(key)), explorer))
        }
        (Staker::Validator(key), "delegators") => delegators(explorer, key).await?,
        (Staker::Validator(key), "commissions") => commissions(explorer, key, dates).await?,
        (Staker::Owner(key), "rewards") => {
            stream(list, REWARDS, with_names(all!(rewards(key)), explorer))
        }
        (Staker::Owner(key), "outputs") => outputs(explorer, key).await?,
        _ => return Ok(None),
    }))
}

fn with_names<R: Send + 'static>(rows: Batches<R>, explorer: &Views) -> Batches<(R, Arc<Names>)> {
    let names = Arc::clone(&explorer.names);
    rows.map(move |row| (row, Arc::clone(&names)))
}

async fn delegators(explorer: &Views, delegate: KeyHashHex) -> Result<Response, HistoryError> {
    let accrued = Accrued::read(explorer, delegate).await;
    let rows = History::open(explorer)
        .await?
        .delegators(delegate, &accrued)
        .await?;
    Ok(download(
        "delegators",
        &rows,
        &[
            ("owner", &|row| plain(row.owner)),
            ("bonded_sat", &|row| plain(row.bonded_sat)),
            ("bond_sat", &|row| plain(row.bond_sat)),
            ("rewards_sat", &|row| plain(row.rewards_sat)),
            ("since_height", &|row| plain(row.since_height)),
            ("owner_name", &|row| name_of(explorer, row.owner)),
            ("accrued_sat", &|row| optional(row.accrued_sat)),
        ],
    ))
}

async fn commissions(
    explorer: &Views,
    delegate: KeyHashHex,
    dates: &Dates,
) -> Result<Response, HistoryError> {
    let rules = commission_rules(explorer).await?;
    let mut history = History::open(explorer).await?;
    let (heights, tip) = (history.heights(dates).await?, history.tip_height());
    let rows = history.commissions(delegate, rules, heights).await?;
    Ok(download(
        "commissions",
        &rows,
        &[
            ("height", &|row| plain(row.height)),
            ("txid", &|row| plain(row.txid)),
            ("percent", &|row| plain(row.percent)),
            ("from_height", &|row| optional(row.from_height)),
            ("is_announced", &|row| plain(is_announced(row, tip))),
        ],
    ))
}

async fn outputs(explorer: &Views, owner: KeyHashHex) -> Result<Response, HistoryError> {
    let validators = current_validators(explorer).await.unwrap_or_default();
    let rows = History::open(explorer).await?.outputs(owner).await?;
    let validator = |row: &OwnedStake| {
        validators
            .iter()
            .find(|it| Some(it.delegate) == row.delegate)
    };
    Ok(download(
        "outputs",
        &rows,
        &[
            ("kind", &|row| variant(row.kind)),
            ("txid", &|row| plain(row.txid)),
            ("vout", &|row| plain(row.vout)),
            ("height", &|row| plain(row.height)),
            ("delegate", &|row| optional(row.delegate)),
            ("amount_sat", &|row| plain(row.amount_sat)),
            ("release_height", &|row| {
                optional(row.release.map(|release| release.height))
            }),
            ("validator_name", &|row| {
                optional(row.delegate.map(|it| validator_name(it, &explorer.names)))
            }),
            ("validator_state", &|row| {
                optional(validator(row).map(|it| it.state.name()))
            }),
            ("is_online", &|row| {
                optional(validator(row).and_then(|it| it.history.as_ref()?.is_online))
            }),
            ("is_released", &|row| {
                optional(row.release.map(|it| it.is_released))
            }),
            ("release_time", &|row| {
                optional(row.release.and_then(|it| it.estimated_time).map(iso_time))
            }),
        ],
    ))
}

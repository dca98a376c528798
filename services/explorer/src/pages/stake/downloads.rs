//! The lists of a validator and of an owner as CSV files.

use axum::extract::{Path, State};
use axum::response::Response;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::stake::{
    CommissionChange, Delegator, DelegatorReward, MissedSlot, OwnedStake, StakeEvent, Staker,
    ValidatorBlock, Window,
};
use synod_explorer_index::text::iso_time;

use super::history_error_page;
use crate::pages::frame::failure::{PageQuery, not_found_page};
use crate::pages::frame::page::Visit;
use crate::pages::frame::table::{BATCH, Columns, download, optional, plain, stream, variant};
use crate::state::Explorer;
use crate::views::filter::Dates;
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

const EVENTS: Columns<'_, StakeEvent> = &[
    ("time", &|row| iso_time(row.time)),
    ("height", &|row| plain(row.height)),
    ("txid", &|row| plain(row.txid)),
    ("kind", &|row| plain(row.kind.name())),
    ("owner", &|row| plain(row.owner)),
    ("delegate", &|row| optional(row.delegate)),
    ("amount_sat", &|row| plain(row.amount_sat)),
];

const REWARDS: Columns<'_, DelegatorReward> = &[
    ("time", &|row| iso_time(row.time)),
    ("height", &|row| plain(row.height)),
    ("delegate", &|row| plain(row.delegate)),
    ("amount_sat", &|row| plain(row.amount_sat)),
    ("release_height", &|row| plain(row.release.height)),
];

const DELEGATORS: Columns<'_, Delegator> = &[
    ("owner", &|row| plain(row.owner)),
    ("bonded_sat", &|row| plain(row.bonded_sat)),
    ("bond_sat", &|row| plain(row.bond_sat)),
    ("rewards_sat", &|row| plain(row.rewards_sat)),
    ("since_height", &|row| plain(row.since_height)),
];

const COMMISSIONS: Columns<'_, CommissionChange> = &[
    ("height", &|row| plain(row.height)),
    ("txid", &|row| plain(row.txid)),
    ("percent", &|row| plain(row.percent)),
    ("from_height", &|row| optional(row.from_height)),
];

const OUTPUTS: Columns<'_, OwnedStake> = &[
    ("kind", &|row| variant(row.kind)),
    ("txid", &|row| plain(row.txid)),
    ("vout", &|row| plain(row.vout)),
    ("height", &|row| plain(row.height)),
    ("delegate", &|row| optional(row.delegate)),
    ("amount_sat", &|row| plain(row.amount_sat)),
    ("release_height", &|row| {
        optional(row.release.map(|release| release.height))
    }),
];

/// `GET /validator/{validator}/{list}.csv` and `/owner/{owner}/{list}.csv`.
pub(crate) async fn staker_table(
    State(explorer): State<Explorer>,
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
    explorer: &Explorer,
    staker: Staker,
    list: &str,
    dates: &Dates,
) -> Result<Option<Response>, HistoryError> {
    if let (Staker::Validator(key), "commissions") = (staker, list) {
        let rules = commission_rules(explorer).await?;
        let mut snapshot = explorer.snapshot().await?;
        let heights = dates.heights(&mut snapshot).await?;
        let rows = snapshot.reader.commissions(key, rules, heights).await?;
        return Ok(Some(download(list, &rows, COMMISSIONS)));
    }
    let History {
        mut snapshot,
        terms,
        reward_blocks,
    } = History::open(explorer).await?;
    let first = dates
        .restrict(Window::new(None, BATCH as usize), &mut snapshot)
        .await?;
    macro_rules! paged {
        ($columns:ident, $method:ident($($argument:expr),*)) => {{
            let read = move |mut snapshot: Snapshot, window: Window| async move {
                let page = snapshot.reader.$method($($argument,)* window).await?;
                let cursor = page.next_cursor.and_then(|cursor| cursor.parse().ok());
                Ok((page.items, cursor.map(|_| Window { cursor, ..window })))
            };
            stream(explorer, list, $columns, (snapshot, first), read).await?
        }};
    }
    Ok(Some(match (staker, list) {
        (_, "events") => paged!(EVENTS, stake_events(staker)),
        (Staker::Validator(key), "blocks") => paged!(BLOCKS, validator_blocks(key)),
        (Staker::Validator(key), "missed-slots") => paged!(MISSED_SLOTS, missed_slots(key)),
        (Staker::Validator(key), "slashings") => paged!(EVENTS, slashings(key)),
        (Staker::Validator(key), "delegators") => download(
            list,
            &snapshot.reader.delegators(key, terms).await?,
            DELEGATORS,
        ),
        (Staker::Owner(key), "rewards") => paged!(REWARDS, delegator_rewards(key, reward_blocks)),
        (Staker::Owner(key), "outputs") => download(
            list,
            &snapshot.reader.owned_stake(key, terms).await?,
            OUTPUTS,
        ),
        _ => return Ok(None),
    }))
}

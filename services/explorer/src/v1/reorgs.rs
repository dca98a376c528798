//! `GET /v1/reorgs`.

use axum::extract::State;
use serde::{Deserialize, Serialize};
use synod_api::{HashHex, NumberHex};
use synod_explorer_index::explore::DroppedTxStatus;
use synod_service::page::Paged;
use synod_service::{ApiError, Query};
use utoipa::{IntoParams, ToSchema};

use crate::state::refusal::Refusal;
use crate::views::Views;
use crate::views::filter::{Dates, Renamed};
use crate::views::reorgs::{self, Reorg};

/// Reorganizations in one response: unless asked otherwise, and at most.
const DEFAULT_PAGE: u32 = 50;
const MAX_PAGE: u32 = 100;
/// Dropped transactions that are listed with one reorganization.
const MAX_DROPPED: u32 = 200;

/// Which page of the log.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReorgQuery {
    /// The id of the last reorganization seen.
    #[serde(alias = "cursor")]
    before: Option<i64>,
    /// Reorganizations to list, 1 to 100.
    limit: Option<u32>,
}

/// A page of the log.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReorgPage {
    /// The reorganizations, the newest first.
    items: Vec<ReorgBody>,
    /// The value of `before` for the next page; null on the last.
    next_before: Option<i64>,
}

/// A reorganization: the active chain switched to another branch.
#[derive(Serialize, ToSchema)]
#[schema(as = Reorg)]
pub(crate) struct ReorgBody {
    /// Increases by one with each reorganization.
    id: i64,
    /// When the explorer saw it, in Unix seconds.
    time: i64,
    /// The height of the last common block.
    fork_height: u32,
    /// Blocks that left the active chain.
    depth: u32,
    /// The tip before.
    old_tip: TipBody,
    /// The tip after.
    new_tip: TipBody,
    /// Whether the explorer moved to a node that has another branch. Then no node need have reorganized, and the new
    /// branch may have less work.
    node_changed: bool,
    /// The number of disconnected transactions, excluding coinbases.
    dropped_count: u32,
    /// The first 200 of them.
    dropped: Vec<DroppedBody>,
}

/// The tip of a branch.
#[derive(Serialize, ToSchema)]
#[schema(as = ReorgTip)]
pub(crate) struct TipBody {
    /// Its hash.
    hash: HashHex,
    /// Its height.
    height: u32,
    /// Its chainwork.
    chainwork: NumberHex,
}

/// A transaction that left the active chain.
#[derive(Serialize, ToSchema)]
#[schema(as = DroppedTx)]
pub(crate) struct DroppedBody {
    /// Its id.
    txid: HashHex,
    /// The stale block that holds it.
    block: HashHex,
    /// Its current status.
    #[serde(flatten)]
    fate: DroppedTxStatusBody,
}

/// The current status of a transaction that left the active chain.
#[derive(Serialize, ToSchema)]
#[serde(tag = "fate", rename_all = "snake_case")]
#[schema(as = Fate)]
pub(crate) enum DroppedTxStatusBody {
    /// It is in another block.
    Confirmed {
        /// That block's height.
        height: u32,
    },
    /// It is in the mempool.
    Mempool,
    /// Another transaction spends one of its inputs.
    Replaced {
        /// That transaction.
        by: HashHex,
    },
    /// It is neither in a block nor in the mempool.
    Gone,
}

/// List the reorganizations that the explorer saw
///
/// With the current status of the transactions that left the active chain.
#[utoipa::path(
    get,
    path = "/v1/reorgs",
    operation_id = "listReorgs",
    tag = "synod",
    params(ReorgQuery, ("cursor" = Option<String>, Query, description = "The `next_cursor` of the previous page, in place of `before`."), Renamed<Dates>),
    responses(
        (status = 200, description = "A page of the log.", body = ReorgPage),
    ),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(query): Query<ReorgQuery>,
    Query(dates): Query<Dates>,
) -> Result<axum::Json<Paged<ReorgPage>>, ApiError> {
    let limit = query.limit.unwrap_or(DEFAULT_PAGE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(ApiError::bad_request("`limit` must be 1 to 100.").with("field", "limit"));
    }
    let (found, next_before) = reorgs::list(&explorer, &dates, query.before, limit, MAX_DROPPED)
        .await
        .map_err(Refusal::from)?;
    let items = found.iter().map(body).collect();
    Ok(axum::Json(Paged {
        body: ReorgPage { items, next_before },
        next_cursor: next_before.map(|it| it.to_string()),
    }))
}

fn body(Reorg { record, dropped }: &Reorg) -> ReorgBody {
    let dropped = dropped.iter().map(|(it, status)| DroppedBody {
        txid: HashHex::from_internal(it.txid.to_bytes()),
        block: HashHex::from_internal(it.block.to_bytes()),
        fate: DroppedTxStatusBody::of(*status),
    });
    ReorgBody {
        id: record.id,
        time: record.time,
        fork_height: record.fork_height,
        depth: record.depth,
        old_tip: TipBody {
            hash: HashHex::from_internal(record.old_tip.to_bytes()),
            height: record.old_height,
            chainwork: NumberHex::from_bytes(record.old_work.to_be_bytes()),
        },
        new_tip: TipBody {
            hash: HashHex::from_internal(record.new_tip.to_bytes()),
            height: record.new_height,
            chainwork: NumberHex::from_bytes(record.new_work.to_be_bytes()),
        },
        node_changed: record.is_node_change,
        dropped_count: record.dropped,
        dropped: dropped.collect(),
    }
}

impl DroppedTxStatusBody {
    fn of(fate: DroppedTxStatus) -> Self {
        match fate {
            DroppedTxStatus::Confirmed { height } => Self::Confirmed { height },
            DroppedTxStatus::Mempool => Self::Mempool,
            DroppedTxStatus::Replaced { by } => Self::Replaced {
                by: HashHex::from_internal(by.to_bytes()),
            },
            DroppedTxStatus::Gone => Self::Gone,
        }
    }
}

//! `GET /v1/miners`.

use axum::extract::State;
use serde::Serialize;
use synod_primitives::hex;
use synod_service::page::{ALL, CursorGone, PageQuery, Paged};
use synod_service::{ApiError, Json, Query};
use utoipa::ToSchema;

use crate::state::refusal::read_error;
use crate::views::Views;
use crate::views::blocks::miner_shares::shares;
use crate::views::filter::{Dates, Renamed};
use crate::views::period::Span;
use crate::views::scripts::address_of;

/// A page of miners.
#[derive(Serialize, ToSchema)]
pub(crate) struct MinerPage {
    /// The number of blocks in the period.
    block_count: u32,
    /// The miners, in the order of their scripts, which new blocks do not change.
    items: Vec<MinerTotals>,
}

/// The blocks of a miner.
#[derive(Serialize, ToSchema)]
pub(crate) struct MinerTotals {
    /// Its payout script in hex.
    script: String,
    /// Null for a script without an address.
    address: Option<String>,
    /// The name that the pages show; null if it has none.
    name: Option<String>,
    /// The number of its blocks.
    block_count: u32,
    /// How many of them have only a coinbase.
    empty_block_count: u32,
    /// The fees in its blocks.
    fees_sat: i64,
    /// The height of its latest block.
    last_height: u32,
}

/// List the miners of a period
///
/// A block counts for the largest output of its reward. Founding blocks have none, and are left out.
#[utoipa::path(
    get,
    path = "/v1/miners",
    operation_id = "listMiners",
    tag = "synod",
    params(Span, PageQuery, Renamed<Dates>),
    responses((status = 200, description = "The miners.", body = MinerPage), CursorGone),
)]
pub(crate) async fn list(
    State(explorer): State<Views>,
    Query(span): Query<Span>,
    Query(dates): Query<Dates>,
    Query(query): Query<PageQuery>,
) -> Result<Json<Paged<MinerPage>>, ApiError> {
    let (block_count, mut miners) = shares(&explorer, span.period()?, &dates)
        .await
        .map_err(read_error)?;
    miners.sort_by(|a, b| a.script.as_bytes().cmp(b.script.as_bytes()));
    let totals = miners.iter().map(|miner| {
        let address = address_of(miner.script.as_bytes());
        MinerTotals {
            script: hex::encode(miner.script.as_bytes()),
            name: address
                .as_deref()
                .and_then(|address| explorer.names.of(address)),
            address,
            block_count: miner.blocks,
            empty_block_count: miner.empty,
            fees_sat: miner.fees_sat,
            last_height: miner.last_height,
        }
    });
    let page = query.select(totals, ALL, |miner| miner.script.clone())?;
    Ok(Json(
        page.into_body(|items| MinerPage { block_count, items }),
    ))
}

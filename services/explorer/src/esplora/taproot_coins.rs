//! `GET /taproot-coins`: an extension to Esplora, for private proofs of reserves.

use axum::extract::{Query, State};
use serde::Deserialize;
use synod_api::taproot_coins::{TaprootCoin, TaprootCoinPage};
use synod_api::{AmountSat, HashHex};
use synod_explorer_index::store::{TaprootOutput, UnspentCursor};
use synod_primitives::hex;
use utoipa::IntoParams;

use super::reply::{CachePolicy, HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The default and the maximum of `limit`.
const MAX_PAGE: u32 = 1000;

/// Which coins.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct CoinQuery {
    /// The smallest amount in satoshis; 0 by default.
    min_sat: Option<u64>,
    /// The number of unspent outputs to examine, 1 to 1000; 1000 by default.
    #[param(minimum = 1, maximum = 1000)]
    limit: Option<u32>,
    /// The `next_cursor` of the previous page.
    cursor: Option<String>,
}

/// List unspent taproot outputs by amount
///
/// Confirmed outputs that neither a block nor the mempool spends, in no particular order. Outputs of other types count
/// toward `limit`, so a page may be short or empty: read until `next_cursor` is null.
#[utoipa::path(
    get,
    path = "/taproot-coins",
    operation_id = "listTaprootCoins",
    tag = "synod",
    params(CoinQuery),
    responses((status = 200, description = "A page of the coins.", body = TaprootCoinPage)),
)]
pub(crate) async fn taproot_coins(
    State(explorer): State<Explorer>,
    Query(query): Query<CoinQuery>,
) -> HandlerResult {
    let limit = query.limit.unwrap_or(MAX_PAGE);
    if !(1..=MAX_PAGE).contains(&limit) {
        return Err(Refusal::bad("limit must be 1 to 1000"));
    }
    let after = query.cursor.as_deref().map(str::parse::<UnspentCursor>);
    let after = after.transpose().map_err(|()| {
        Refusal::bad("invalid cursor; send the next_cursor of the previous page unchanged")
    })?;
    let min_sat = i64::try_from(query.min_sat.unwrap_or(0)).unwrap_or(i64::MAX);
    let mut snapshot = explorer.snapshot().await?;
    let (mut outputs, next) = snapshot
        .reader
        .taproot_outputs(min_sat, after.unwrap_or_default(), limit)
        .await?;
    outputs.retain(|output| snapshot.pool.spender(&output.outpoint).is_none());
    let page = TaprootCoinPage {
        items: outputs.iter().map(body).collect::<Result<_, _>>()?,
        next_cursor: next.map(|cursor| cursor.to_string()),
    };
    Reply::json(&page, CachePolicy::Revalidate)
}

fn body(output: &TaprootOutput) -> Result<TaprootCoin, Refusal> {
    Ok(TaprootCoin {
        txid: HashHex::from_internal(output.outpoint.txid.to_bytes()),
        vout: output.outpoint.vout,
        key: hex::encode(output.key),
        amount_sat: AmountSat::new(output.value_sat).map_err(Refusal::internal)?,
        height: output.height,
    })
}

//! `GET /v1/outputs/stats`.

use axum::extract::State;
use serde::Deserialize;
use synod_api::HashHex;
use synod_api::node::BlockRef;
use synod_api::node::coins::UtxoSetStats;
use synod_ledger::{Coin, MuHash, coin_element};
use synod_primitives::{OutPoint, Sha256d};
use synod_service::{ApiError, Json, Query};
use synod_sqlite::StoreError;

use crate::http::{error, render};
use crate::state::AppState;

#[derive(Debug, Deserialize)]
pub(crate) struct StatsQuery {
    #[serde(default)]
    muhash: bool,
}

/// Measures and hashes the UTXO set.
#[utoipa::path(
    get, path = "/v1/outputs/stats", tag = "transactions", operation_id = "getUtxoSetStats",
    summary = "Measure the UTXO set",
    description = "The figures of Bitcoin Core's `gettxoutsetinfo`. The node writes its cache of \
                   coins and reads them all; `/v1/state` has their number and sum without a scan.",
    security(("bearer" = [])),
    params(("muhash" = Option<bool>, Query, description = "Whether `hash` is the MuHash3072; false by default")),
    responses((status = 200, description = "The figures", body = UtxoSetStats))
)]
pub(crate) async fn get_utxo_set_stats(
    State(state): State<AppState>,
    Query(query): Query<StatsQuery>,
) -> Result<Json<UtxoSetStats>, ApiError> {
    state
        .long_reads
        .scans
        .run(measure(state.clone(), query))
        .await
}

async fn measure(state: AppState, query: StatsQuery) -> Result<Json<UtxoSetStats>, ApiError> {
    state
        .chain
        .run(|node, _| node.flush())
        .await
        .map_err(error::unavailable)?;
    let (mut serialized, mut muhash) = (Sha256d::new(), query.muhash.then(MuHash::new));
    let (mut coins, mut transactions, mut last_txid) = (0, 0, None);
    let (mut total_sat, mut script_bytes, mut stored_bytes) = (0, 0, 0);
    let scan = state.reader.scan_coins(|outpoint, bytes| {
        let coin = Coin::decode(bytes)
            .map_err(|cause| StoreError::Inconsistent(format!("coin {outpoint}: {cause}")))?;
        coins += 1;
        transactions += u64::from(last_txid.replace(outpoint.txid) != Some(outpoint.txid));
        total_sat += coin.value.to_sat_unsigned();
        script_bytes += coin.script_pubkey.as_bytes().len() as u64;
        stored_bytes += (OutPoint::SIZE + bytes.len()) as u64;
        match &mut muhash {
            Some(muhash) => muhash.insert_coin(&outpoint, &coin),
            None => serialized.update(&coin_element(&outpoint, &coin)),
        }
        Ok(())
    });
    let tip = scan
        .await
        .map_err(error::store)?
        .ok_or_else(|| ApiError::internal("the block of the coins table is not known"))?;
    let height = state
        .reader
        .header(tip)
        .await
        .map_err(error::store)?
        .height
        .0;
    let hash = muhash.map_or_else(|| serialized.finalize(), |muhash| muhash.finalize());
    let tip = BlockRef {
        height,
        hash: render::block_hash(tip),
    };
    let mut stats = UtxoSetStats::new(
        tip,
        HashHex::from_internal(hash),
        render::satoshis(total_sat),
    );
    (stats.coins, stats.transactions) = (coins, transactions);
    (stats.script_bytes, stats.stored_bytes) = (script_bytes, stored_bytes);
    Ok(Json(stats))
}

//! `POST /v1/outputs/scan`.

use std::collections::BTreeSet;

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use synod_api::node::BlockRef;
use synod_api::node::coins::{CoinScan, MAX_SCANNED_COINS, ScanCoins, ScannedCoin};
use synod_ledger::Coin;
use synod_node_core::{Chain, StorageError};
use synod_primitives::{BlockHash, OutPoint};
use synod_service::{ApiError, Json, cancel_on_disconnect};
use synod_sqlite::StoreError;

use crate::http::problems::ScanProblem;
use crate::http::{error, render};
use crate::state::AppState;

/// The most coins whose blocks the chain thread looks up without serving other requests.
const COINS_PER_QUERY: usize = 1_000;

/// Searches the UTXO set for scripts.
#[utoipa::path(
    post, path = "/v1/outputs/scan", tag = "transactions", operation_id = "scanCoins",
    summary = "Search the UTXO set",
    description = "Finds the confirmed unspent outputs with one of the scripts. The node has no \
                   index of scripts, so it writes its cache of coins and reads them all; the \
                   explorer looks up an address at once.",
    security(("bearer" = [])),
    request_body = ScanCoins,
    responses((status = 200, description = "The coins", body = CoinScan), ScanProblem)
)]
pub(crate) async fn scan_coins(
    State(state): State<AppState>,
    Json(request): Json<ScanCoins>,
) -> Result<Response, ApiError> {
    let scanned = state.long_reads.scans.run(scan(state.clone(), request));
    cancel_on_disconnect(scanned).await
}

async fn scan(state: AppState, request: ScanCoins) -> Result<Response, ApiError> {
    let scripts: BTreeSet<Vec<u8>> = request.scripts.into_iter().map(|it| it.0).collect();
    let flushed = state.chain.run(|node, _| node.flush());
    flushed.await.map_err(error::unavailable)?;
    let (mut scanned, mut found) = (0, Vec::new());
    let scan = state.reader.scan_coins(|outpoint, bytes| {
        let damaged = |cause| StoreError::Inconsistent(format!("coin {outpoint}: {cause}"));
        let coin = Coin::decode(bytes).map_err(damaged)?;
        scanned += 1;
        if found.len() <= MAX_SCANNED_COINS && scripts.contains(coin.script_pubkey.as_bytes()) {
            found.push((outpoint, coin));
        }
        Ok(())
    });
    let tip = scan.await.map_err(error::store)?;
    if found.len() > MAX_SCANNED_COINS {
        let detail = format!("More than {MAX_SCANNED_COINS} coins match; scan for fewer scripts.");
        return Err(ScanProblem::TooMany.error(detail));
    }
    let unknown = || ApiError::internal("the block of the coins table is not known");
    let tip = tip.ok_or_else(unknown)?;
    let mut coins = Vec::with_capacity(found.len());
    for chunk in found.chunks(COINS_PER_QUERY).map(<[_]>::to_vec) {
        let located = state
            .chain
            .query(move |node, _| locate(node.chain(), tip, &chunk));
        coins.extend(
            located
                .await
                .map_err(error::unavailable)?
                .ok_or_else(unknown)?,
        );
    }
    let header = state.reader.header(tip).await.map_err(error::store)?;
    Ok(Json(CoinScan {
        tip: BlockRef {
            height: header.height.0,
            hash: render::block_hash(tip),
        },
        scanned,
        coins,
    })
    .into_response())
}

/// Adds the blocks of the branch that was scanned, which may no longer be active.
fn locate(
    chain: &Chain,
    tip: BlockHash,
    found: &[(OutPoint, Coin)],
) -> Result<Option<Vec<ScannedCoin>>, StorageError> {
    let (tree, fork) = (chain.tree(), chain.fork_height(tip)?);
    let coins = found.iter().map(|(outpoint, coin)| {
        let block = if coin.height <= fork {
            chain.active_hash(coin.height)?
        } else {
            tree.find(tip)
                .map(|id| tree.entry(tree.ancestor(id, coin.height)).record.hash)
        };
        Ok(block.map(|block| ScannedCoin {
            txid: render::txid(outpoint.txid),
            vout: outpoint.vout,
            block_hash: render::block_hash(block),
            coin: render::coin(coin),
        }))
    });
    coins.collect()
}

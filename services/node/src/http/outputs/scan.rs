//! `POST /v1/outputs/scan`.

use std::collections::BTreeSet;

use axum::extract::State;
use synod_api::node::BlockRef;
use synod_api::node::coins::{CoinScan, MAX_SCANNED_COINS, ScanCoins, ScannedCoin};
use synod_ledger::Coin;
use synod_node_core::BlockTree;
use synod_primitives::{BlockHash, OutPoint};
use synod_service::{ApiError, Json};
use synod_sqlite::StoreError;

use crate::http::problems::ScanProblem;
use crate::http::{error, render};
use crate::state::AppState;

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
) -> Result<Json<CoinScan>, ApiError> {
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
    let located = state.chain.query(move |node, _| {
        Ok(tip.and_then(|tip| locate(node.chain().tree(), tip, scanned, &found)))
    });
    let scan = located.await.map_err(error::unavailable)?;
    let unknown = || ApiError::internal("the block of the coins table is not known");
    scan.map(Json).ok_or_else(unknown)
}

/// Adds the blocks of the branch that was scanned, which may no longer be active.
fn locate(
    tree: &BlockTree,
    tip: BlockHash,
    scanned: u64,
    found: &[(OutPoint, Coin)],
) -> Option<CoinScan> {
    let id = tree.find(tip)?;
    let coins = found.iter().map(|(outpoint, coin)| ScannedCoin {
        txid: render::txid(outpoint.txid),
        vout: outpoint.vout,
        block_hash: render::block_hash(tree.entry(tree.ancestor(id, coin.height)).record.hash),
        coin: render::coin(coin),
    });
    Some(CoinScan {
        tip: BlockRef {
            height: tree.entry(id).record.height.0,
            hash: render::block_hash(tip),
        },
        scanned,
        coins: coins.collect(),
    })
}

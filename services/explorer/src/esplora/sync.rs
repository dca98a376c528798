//! `POST /scripthashes/sync`: an extension to Esplora, for wallets with many scripts.

use std::collections::HashSet;

use axum::extract::State;
use synod_api::HashHex;
use synod_api::node::BlockRef;
use synod_api::sync::{
    ConfirmedTransaction, MAX_KNOWN, MAX_SCRIPTS, PendingTransaction, SyncAnswer, SyncBlock,
    SyncRequest,
};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::pool::PoolEntry;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::StoreError;
use synod_primitives::BlockHash;
use synod_service::{ApiError, Json, body_limit, routes};
use utoipa_axum::router::OpenApiRouter;

use crate::state::Explorer;
use crate::state::refusal::Refusal;

/// The most bytes of a request: each list at its limit, with white space.
const MAX_BODY_BYTES: usize = 4 * 1024 * 1024;

pub(super) fn routes() -> OpenApiRouter<Explorer> {
    OpenApiRouter::new()
        .routes(routes!(sync))
        .layer(body_limit(MAX_BODY_BYTES))
}

/// Get new transactions of many scripts
///
/// The raw transactions of a wallet's scripts: those confirmed after a block that the wallet knows, and all unconfirmed
/// ones. A response ends at a block boundary after a few thousand transactions: while `covered` is below `tip`, repeat
/// the request with `covered` as a known block.
#[utoipa::path(
    post,
    path = "/scripthashes/sync",
    operation_id = "syncScriptHashes",
    tag = "synod",
    request_body = SyncRequest,
    responses(
        (status = 200, description = "The new transactions.", body = SyncAnswer),
    ),
)]
pub(crate) async fn sync(
    State(explorer): State<Explorer>,
    Json(request): Json<SyncRequest>,
) -> Result<axum::Json<SyncAnswer>, ApiError> {
    check(&request)?;
    let mut snapshot = explorer.snapshot().await.map_err(Refusal::from)?;
    let changes = collect_changes(&mut snapshot, request)
        .await
        .map_err(Refusal::from)?;
    let network = explorer.follower.network();
    Ok(axum::Json(SyncAnswer {
        coinbase_maturity: network.and_then(|network| network.coinbase_maturity),
        ..changes
    }))
}

fn check(request: &SyncRequest) -> Result<(), ApiError> {
    for (name, count, most) in [
        ("scripthashes", request.scripthashes.len(), MAX_SCRIPTS),
        ("known_blocks", request.known_blocks.len(), MAX_KNOWN),
        ("known_txids", request.known_txids.len(), MAX_KNOWN),
    ] {
        if count > most {
            let detail = format!("`{name}` has {count} items; the limit is {most}.");
            return Err(ApiError::bad_request(detail));
        }
    }
    Ok(())
}

async fn collect_changes(
    snapshot: &mut Snapshot,
    request: SyncRequest,
) -> Result<SyncAnswer, ExploreError> {
    let known = request.known_blocks.iter();
    let known = known.map(|it| (it.height, BlockHash::from_bytes(it.hash.to_internal())));
    let common = snapshot.highest_common(known.collect()).await?;
    let scripts = request.scripthashes.iter().map(|it| it.to_bytes());
    let scripts: Vec<[u8; 32]> = scripts.collect();
    let from = common.map_or(0, |common| common.height + 1);
    let found = snapshot.confirmed_since(&scripts, from).await?;
    let mut heights: Vec<u32> = found
        .transactions
        .iter()
        .map(|(number, _)| number.height())
        .chain([found.covered, snapshot.tip.height])
        .collect();
    heights.dedup();
    let stamps = snapshot.reader.stamps(&heights).await?;
    let block = |height: u32| {
        let (hash, time) = stamps
            .get(&height)
            .ok_or_else(|| StoreError::bad_row("blocks", "height", height))?;
        let hash = HashHex::from_internal(hash.to_bytes());
        Ok::<_, ExploreError>(SyncBlock {
            height,
            hash,
            time: *time,
        })
    };
    let confirmed = found.transactions.iter().map(|(number, raw)| {
        Ok(ConfirmedTransaction {
            block: block(number.height())?,
            raw: raw[..].into(),
        })
    });
    let confirmed = confirmed.collect::<Result<Vec<_>, ExploreError>>()?;
    let (covered, tip) = (block(found.covered)?, block(snapshot.tip.height)?);
    let pending = if covered.height == tip.height {
        pending(&snapshot.pending(&scripts), request.known_txids)
    } else {
        Vec::new()
    };
    Ok(SyncAnswer {
        state: snapshot.state.clone(),
        common: common.map(|common| BlockRef {
            height: common.height,
            hash: HashHex::from_internal(common.hash.to_bytes()),
        }),
        confirmed,
        covered,
        tip,
        coinbase_maturity: None,
        pending,
    })
}

fn pending(entries: &[&PoolEntry], known: Vec<HashHex>) -> Vec<PendingTransaction> {
    let known: HashSet<HashHex> = known.into_iter().collect();
    let body = |entry: &&PoolEntry| {
        let txid = HashHex::from_internal(entry.transaction.txid().to_bytes());
        let is_known = known.contains(&txid);
        PendingTransaction {
            txid,
            raw: (!is_known).then(|| entry.transaction.raw()[..].into()),
        }
    };
    entries.iter().map(body).collect()
}

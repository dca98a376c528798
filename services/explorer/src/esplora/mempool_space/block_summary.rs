//! `GET /api/v1/block/{hash}/summary` and `/audit-summary`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::explore::TxView;
use synod_explorer_index::index::MissingTx;
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// A transaction summary.
#[derive(Clone, Serialize, ToSchema)]
#[schema(as = StrippedTx)]
pub(crate) struct StrippedBody {
    /// Its id.
    txid: String,
    /// Its fee in satoshis.
    fee: i64,
    /// Its virtual bytes.
    vsize: i64,
    /// The sum of its outputs in satoshis.
    value: i64,
    /// Its fee rate in sat/vB.
    rate: f64,
}

impl From<&TxView> for StrippedBody {
    fn from(view: &TxView) -> Self {
        let vsize = view.transaction.weight().vsize();
        Self {
            txid: view.transaction.txid().to_string(),
            fee: view.fee_sat,
            vsize: i64::try_from(vsize).unwrap_or(i64::MAX),
            value: view.output_sat(),
            rate: view.fee_rate(),
        }
    }
}

impl From<&MissingTx> for StrippedBody {
    fn from(missing: &MissingTx) -> Self {
        Self {
            txid: missing.txid.to_string(),
            fee: missing.fee_sat,
            vsize: missing.vsize,
            value: missing.output_sat,
            rate: missing.fee_sat as f64 / missing.vsize.max(1) as f64,
        }
    }
}

/// List the transaction summaries of a block
#[utoipa::path(
    get,
    path = "/block/{hash}/summary",
    operation_id = "getBlockSummary",
    tag = "mempool-v1",
    params(("hash" = String, Path, description = "The block's hash in hex.")),
    responses((status = 200, description = "The transactions.", body = Vec<StrippedBody>), NotFound),
)]
pub(crate) async fn summary(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    let views = snapshot.block_txs(&record, 0, u32::MAX).await?;
    let bodies: Vec<StrippedBody> = views.iter().map(Into::into).collect();
    Reply::json(&bodies, CachePolicy::Revalidate)
}

/// A block audit: the projected block compared with the actual one.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = AuditSummary)]
pub(crate) struct AuditBody {
    /// The block's height.
    height: u32,
    /// Its hash.
    id: String,
    /// Its time in Unix seconds.
    timestamp: u32,
    /// The transactions of the projected block.
    template: Vec<StrippedBody>,
    /// Txids that were expected but are not in the block.
    missing_txs: Vec<String>,
    /// Txids in the block that were projected for a later one.
    added_txs: Vec<String>,
    /// Txids in the block that were never seen in the mempool.
    fresh_txs: Vec<String>,
    /// The percentage of expected transactions that the block contains.
    match_rate: f64,
    /// The fees that were expected, in satoshis.
    expected_fees: i64,
    /// The weight that was expected.
    expected_weight: i64,
}

/// Get the audit of a block
#[utoipa::path(
    get,
    path = "/block/{hash}/audit-summary",
    operation_id = "getAuditSummary",
    tag = "mempool-v1",
    params(("hash" = String, Path, description = "The block's hash in hex.")),
    responses((status = 200, description = "The audit.", body = AuditBody), NotFound),
)]
pub(crate) async fn audit(
    State(explorer): State<Explorer>,
    Path(hash): Path<String>,
) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let record = parse::block(&mut snapshot, &hash).await?;
    let audit = snapshot.reader.audit(record.hash).await?;
    let audit = audit.ok_or_else(|| Refusal::missing("This block has not been audited."))?;
    let views = snapshot.block_txs(&record, 0, u32::MAX).await?;
    let named = |positions: &[u32]| {
        let views = positions.iter().filter_map(|at| views.get(*at as usize));
        views
            .map(|view| view.transaction.txid().to_string())
            .collect()
    };
    let is_expected = |at: &u32| !audit.early.contains(at) && !audit.unseen.contains(at);
    let expected = (0..).zip(&views).skip(1).filter(|(at, _)| is_expected(at));
    let template = expected.map(|(_, view)| view.into());
    let body = AuditBody {
        height: record.height,
        id: record.hash.to_string(),
        timestamp: record.header.time,
        template: template
            .chain(audit.missing.iter().map(Into::into))
            .collect(),
        missing_txs: audit.missing.iter().map(|it| it.txid.to_string()).collect(),
        added_txs: named(&audit.early),
        fresh_txs: named(&audit.unseen),
        match_rate: audit.match_rate(),
        expected_fees: audit.expected_fees_sat,
        expected_weight: audit.expected_weight,
    };
    Reply::json(&body, CachePolicy::Revalidate)
}

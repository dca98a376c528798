//! `GET /api/v1/cpfp/{txid}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::pool::{PoolEntry, PoolView};
use synod_script::{Flags, transaction_sigop_cost};
use utoipa::ToSchema;

use crate::esplora::reply::{CachePolicy, HandlerResult, NotFound, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// Virtual bytes that a signature operation counts for at least.
const VSIZE_BY_SIGOP: u64 = 5;

/// Child-pays-for-parent (CPFP) data of a transaction.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Cpfp)]
pub(crate) struct CpfpBody {
    /// Its unconfirmed ancestors, or those in the same block.
    ancestors: Vec<RelativeBody>,
    /// The descendant with the highest fee rate; null when there is none.
    best_descendant: Option<RelativeBody>,
    /// Its descendants.
    descendants: Vec<RelativeBody>,
    /// Its effective fee rate in sat/vB.
    effective_fee_per_vsize: f64,
    /// Its signature operation cost.
    sigops: u64,
    /// Its own fee in satoshis.
    fee: i64,
    /// Its virtual size, adjusted for signature operations.
    adjusted_vsize: u64,
}

/// An ancestor or descendant.
#[derive(Clone, Serialize, ToSchema)]
#[schema(as = Relative)]
pub(crate) struct RelativeBody {
    /// Its id.
    txid: String,
    /// Its fee in satoshis.
    fee: i64,
    /// Its weight units.
    weight: u64,
}

/// Get the CPFP data of a transaction
///
/// Within the mempool, or within its block once it is confirmed.
#[utoipa::path(
    get,
    path = "/cpfp/{txid}",
    operation_id = "getCpfp",
    tag = "mempool-v1",
    params(("txid" = String, Path, description = "The transaction's id in hex.")),
    responses(
        (status = 200, description = "Ancestors, descendants and effective fee rate.", body = CpfpBody),
        NotFound,
    ),
)]
pub(crate) async fn cpfp(
    State(explorer): State<Explorer>,
    Path(txid): Path<String>,
) -> HandlerResult {
    let txid = parse::txid(&txid)?;
    let mut snapshot = explorer.snapshot().await?;
    let context = snapshot.cpfp_context(txid).await?;
    let body = context.and_then(|context| CpfpBody::of(&context, &txid));
    let body = body.ok_or_else(|| Refusal::missing("Transaction not found"))?;
    Reply::json(&body, CachePolicy::Revalidate)
}

impl CpfpBody {
    /// Describes a transaction of a view.
    pub(super) fn of(context: &PoolView, txid: &synod_primitives::Txid) -> Option<Self> {
        let entry = context.get(txid)?;
        let list = |entries: &[std::sync::Arc<PoolEntry>]| {
            entries.iter().map(|it| RelativeBody::of(it)).collect()
        };
        let descendants = context.descendants(*txid);
        let rate = |it: &PoolEntry| it.fee_rate();
        let best = descendants
            .iter()
            .max_by(|a, b| rate(a).total_cmp(&rate(b)));
        let place = context.projection().place_of(txid);
        let prevouts = entry.prevouts.as_slice();
        let sigops = transaction_sigop_cost(&entry.transaction, prevouts, Flags::STANDARD);
        Some(Self {
            ancestors: list(&context.ancestors(*txid)),
            best_descendant: best.map(|it| RelativeBody::of(it)),
            descendants: list(&descendants),
            effective_fee_per_vsize: place.map_or_else(|| entry.fee_rate(), |place| place.rate),
            sigops,
            fee: entry.fee_sat,
            adjusted_vsize: entry.vsize().max(sigops * VSIZE_BY_SIGOP),
        })
    }
}

impl RelativeBody {
    fn of(entry: &PoolEntry) -> Self {
        Self {
            txid: entry.transaction.txid().to_string(),
            fee: entry.fee_sat,
            weight: entry.transaction.weight().0,
        }
    }
}

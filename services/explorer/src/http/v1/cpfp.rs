//! `GET /api/v1/cpfp/{txid}`.

use axum::extract::{Path, State};
use serde::Serialize;
use synod_explorer_index::pool::{PoolEntry, PoolView};
use synod_script::{Flags, transaction_sigop_cost};
use utoipa::ToSchema;

use crate::http::esplora::parse;
use crate::http::reply::{Answer, CachePolicy, NotFound, Refusal, Reply};
use crate::http::state::Explorer;

/// Virtual bytes that a signature operation counts for at least.
const VSIZE_BY_SIGOP: u64 = 5;

/// What a transaction is worth to a miner together with those that it depends on.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Cpfp)]
pub(crate) struct CpfpBody {
    /// Transactions that it needs and that are, or were, mined together with it.
    ancestors: Vec<RelativeBody>,
    /// The descendant with the highest fee rate; null when there is none.
    best_descendant: Option<RelativeBody>,
    /// Transactions that need it.
    descendants: Vec<RelativeBody>,
    /// The fee rate in sat/vB with which a miner chooses it.
    effective_fee_per_vsize: f64,
    /// What its signature operations cost.
    sigops: u64,
    /// Its own fee in satoshis.
    fee: i64,
    /// Its virtual bytes, more where it has very many signature operations.
    adjusted_vsize: u64,
}

/// A transaction that another one depends on, or that depends on it.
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

/// Get the relatives and effective fee rate of a transaction
///
/// Of the mempool, or of a transaction's block once it is confirmed.
#[utoipa::path(
    get,
    path = "/cpfp/{txid}",
    operation_id = "getCpfp",
    tag = "mempool-v1",
    params(("txid" = String, Path, description = "The transaction's id in hex.")),
    responses(
        (status = 200, description = "Relatives and effective fee rate.", body = CpfpBody),
        NotFound,
    ),
)]
pub(crate) async fn cpfp(State(explorer): State<Explorer>, Path(txid): Path<String>) -> Answer {
    let txid = parse::txid(&txid)?;
    let mut snapshot = explorer.snapshot().await?;
    let company = snapshot.company(txid).await?;
    let body = company.and_then(|company| CpfpBody::of(&company, &txid));
    let body = body.ok_or_else(|| Refusal::missing("Transaction not found"))?;
    Reply::json(&body, CachePolicy::Revalidate)
}

impl CpfpBody {
    /// Describes a transaction of a view.
    pub(super) fn of(company: &PoolView, txid: &synod_primitives::Txid) -> Option<Self> {
        let entry = company.get(txid)?;
        let list = |entries: &[std::sync::Arc<PoolEntry>]| {
            entries.iter().map(|it| RelativeBody::of(it)).collect()
        };
        let descendants = company.descendants(*txid);
        let rate = |it: &PoolEntry| it.fee_rate();
        let best = descendants
            .iter()
            .max_by(|a, b| rate(a).total_cmp(&rate(b)));
        let place = company.projection().place_of(txid);
        let prevouts = entry.prevouts.as_slice();
        let sigops = transaction_sigop_cost(&entry.transaction, prevouts, Flags::STANDARD);
        Some(Self {
            ancestors: list(&company.ancestors(*txid)),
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

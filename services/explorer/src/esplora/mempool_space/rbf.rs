//! `GET /api/v1/tx/{txid}/rbf`.

use axum::extract::{Path, State};
use serde::Serialize;
use serde_json::{Value, json};
use synod_explorer_index::explore::{TxStatus, TxView};
use synod_explorer_index::pool::is_replaceable;
use synod_explorer_index::snapshot::Snapshot;
use utoipa::ToSchema;

use crate::esplora::reply::{HandlerResult, Reply};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse;

/// The replacement history of a transaction.
#[derive(Serialize, ToSchema)]
#[schema(as = Replacements)]
pub(crate) struct ReplacementsBody {
    /// The latest replacement, with the tree of transactions that it replaced; null if there was no replacement.
    replacements: Option<ReplacementBody>,
    /// The transaction that it replaced; null if there is none.
    replaces: Option<Vec<String>>,
}

/// A transaction with those that it replaced.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Replacement)]
pub(crate) struct ReplacementBody {
    /// The transaction.
    tx: ReplacingTxBody,
    /// When it was first seen, in Unix seconds; 0 where it is not known.
    time: i64,
    /// Seconds until it was replaced itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    interval: Option<i64>,
    /// True when one of the replaced transactions did not signal BIP125 (full RBF).
    full_rbf: bool,
    /// True when it is in a block.
    mined: bool,
    /// What it replaced.
    #[schema(no_recursion)]
    replaces: Vec<ReplacementBody>,
}

/// A summary of a transaction in a replacement tree.
#[derive(Serialize, ToSchema)]
#[schema(as = ReplacingTx)]
pub(crate) struct ReplacingTxBody {
    /// Its id.
    txid: String,
    /// Its fee in satoshis.
    fee: i64,
    /// Its virtual bytes.
    vsize: u64,
    /// The sum of its outputs in satoshis.
    value: i64,
    /// Its fee rate in sat/vB.
    rate: f64,
    /// True when it signals replaceability (BIP125).
    rbf: bool,
}

/// Get the replacement history of a transaction
///
/// Up to 25 transactions, with `X-Truncated: true` if there are more. The explorer keeps the last 5,000 that left
/// the mempool unconfirmed.
#[utoipa::path(
    get,
    path = "/tx/{txid}/rbf",
    operation_id = "getReplacements",
    tag = "mempool-v1",
    params(("txid" = String, Path, description = "The transaction's id in hex.")),
    responses((status = 200, description = "The replacements.", body = ReplacementsBody)),
)]
pub(crate) async fn rbf(
    State(explorer): State<Explorer>,
    Path(txid): Path<String>,
) -> HandlerResult {
    let txid = parse::txid(&txid)?;
    let mut snapshot = explorer.snapshot().await?;
    let (views, is_truncated) = snapshot.replacements(txid).await?;
    let own = views
        .iter()
        .position(|view| view.transaction.txid() == txid);
    let replaced = own.and_then(|own| own.checked_sub(1));
    let body = ReplacementsBody {
        replacements: tree(&views),
        replaces: replaced.map(|it| vec![views[it].transaction.txid().to_string()]),
    };
    Reply::capped(&body, is_truncated)
}

/// List the latest replacements
///
/// Up to 25, newest first, each with the tree of transactions that it replaced. `X-Truncated: true` means that there
/// may be older ones.
#[utoipa::path(
    get,
    path = "/replacements",
    operation_id = "listReplacements",
    tag = "mempool-v1",
    responses((status = 200, description = "The replacements.", body = Vec<ReplacementBody>)),
)]
pub(crate) async fn replacements(State(explorer): State<Explorer>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let (trees, is_truncated) = latest(&mut snapshot, false).await?;
    Reply::capped(&trees, is_truncated)
}

/// List the latest full-RBF replacements
///
/// Like `/api/v1/replacements`, but only those where a replaced transaction did not signal BIP125.
#[utoipa::path(
    get,
    path = "/fullrbf/replacements",
    operation_id = "listFullRbfReplacements",
    tag = "mempool-v1",
    responses((status = 200, description = "The replacements.", body = Vec<ReplacementBody>)),
)]
pub(crate) async fn full_replacements(State(explorer): State<Explorer>) -> HandlerResult {
    let mut snapshot = explorer.snapshot().await?;
    let (trees, is_truncated) = latest(&mut snapshot, true).await?;
    Reply::capped(&trees, is_truncated)
}

/// Lists the latest replacements, the newest first, and returns whether older ones may be omitted.
pub(super) async fn latest(
    snapshot: &mut Snapshot,
    is_full: bool,
) -> Result<(Vec<ReplacementBody>, bool), Refusal> {
    let (chains, is_truncated) = snapshot.latest_replacements().await?;
    let mut trees = chains
        .iter()
        .filter_map(|views| tree(views))
        .collect::<Vec<_>>();
    trees.retain(|tree| !is_full || tree.full_rbf);
    Ok((trees, is_truncated))
}

/// Joins transactions that replaced each other, the oldest first, into one that has all others in it.
fn tree(views: &[TxView]) -> Option<ReplacementBody> {
    let mut views = views.iter();
    let first = ReplacementBody::of(views.next()?, None);
    Some(views.fold(first, |earlier, view| {
        ReplacementBody::of(view, Some(earlier))
    }))
}

impl ReplacementBody {
    /// The transaction and its last rival, in a line; nothing where there was none.
    pub(super) fn in_short(&self) -> Option<Value> {
        let replaced = self.replaces.first()?;
        Some(json!({
            "txid": self.tx.txid, "mined": self.mined, "fullRbf": self.full_rbf,
            "oldFee": replaced.tx.fee, "oldVsize": replaced.tx.vsize,
            "newFee": self.tx.fee, "newVsize": self.tx.vsize,
        }))
    }

    /// Describes a transaction that replaced an earlier one.
    fn of(view: &TxView, earlier: Option<Self>) -> Self {
        let time = match view.status {
            TxStatus::Mempool { seen_at } | TxStatus::Left { seen_at, .. } => seen_at,
            TxStatus::Confirmed { .. } | TxStatus::Stale => 0,
        };
        let interval = |earlier: &Self| (time > 0).then(|| (time - earlier.time).max(0));
        let earlier = earlier.map(|mut earlier| {
            earlier.interval = interval(&earlier);
            earlier
        });
        Self {
            tx: ReplacingTxBody::of(view),
            time,
            interval: None,
            full_rbf: earlier.as_ref().is_some_and(|it| !it.tx.rbf),
            mined: matches!(view.status, TxStatus::Confirmed { .. }),
            replaces: earlier.into_iter().collect(),
        }
    }
}

impl ReplacingTxBody {
    fn of(view: &TxView) -> Self {
        Self {
            txid: view.transaction.txid().to_string(),
            fee: view.fee_sat,
            vsize: view.transaction.weight().vsize(),
            value: view.output_sat(),
            rate: view.fee_rate(),
            rbf: is_replaceable(&view.transaction),
        }
    }
}

//! `GET /v1/transactions/{txid}`.

use axum::extract::State;
use serde::Serialize;
use synod_explorer_index::explore::{OutputSettlement, Outspend, TxStatus, TxView};
use synod_explorer_index::names::Names;
use synod_primitives::{Txid, hex};
use synod_service::{ApiError, Json, Path};
use utoipa::ToSchema;

use crate::state::Explorer;
use crate::state::refusal::read_error;
use crate::texts::ENGLISH;
use crate::views::transactions::{Counterparty, TransactionSummary, find, references, replacement};

synod_service::problems! {
    /// Why a transaction cannot be shown.
    TransactionProblem {
        /// The explorer has no transaction with this id
        NotFound = 404 => "transaction-not-found",
    }
}

/// A transaction with all its inputs and outputs.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionDetails {
    #[serde(flatten)]
    summary: TransactionSummary,
    /// The transaction that replaced a stale or dropped one, or the last of several; otherwise null.
    replaced_by: Option<String>,
    /// The block in which an unconfirmed transaction is expected; 0 is the next one.
    projected_block: Option<usize>,
    /// Its inputs; empty for a coinbase.
    inputs: Vec<TransactionInput>,
    /// Its outputs.
    outputs: Vec<TransactionOutput>,
    /// The serialized transaction.
    hex: String,
}

/// An input.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionInput {
    /// The transaction of the spent output.
    txid: String,
    /// The index of the spent output.
    vout: u32,
    /// The spent output; null if it has left the chain.
    prevout: Option<Counterparty>,
}

/// An output.
#[derive(Serialize, ToSchema)]
pub(crate) struct TransactionOutput {
    #[serde(flatten)]
    recipient: Counterparty,
    /// The confirmed or unconfirmed transaction that spends it; null if there is none.
    spent_by: Option<String>,
    /// Whether it is paid, by this transaction or by one that replaced it.
    settlement: OutputSettlement,
    /// The reference that the payer has attached, which is untrusted text; absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
}

/// Get a transaction
///
/// With its finality, the proposer of its block, and the spender of each output. Unlike `/api/tx/{txid}`, it also
/// finds replaced and disconnected transactions, so check each output's `settlement`.
#[utoipa::path(
    get,
    path = "/v1/transactions/{txid}",
    operation_id = "getTransaction",
    tag = "synod",
    params(("txid" = String, Path, description = "The transaction id.", example = "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b")),
    responses((status = 200, description = "The transaction.", body = TransactionDetails), TransactionProblem),
)]
pub(crate) async fn show(
    State(explorer): State<Explorer>,
    Path(txid): Path<String>,
) -> Result<Json<TransactionDetails>, ApiError> {
    let txid: Txid = txid.parse().map_err(|_| {
        ApiError::bad_request("`txid` must be 64 hexadecimal digits.").with("field", "txid")
    })?;
    let mut snapshot = explorer.snapshot().await.map_err(read_error)?;
    let dropped = snapshot.reader.last_drop(txid).await.map_err(read_error)?;
    let found = find(&mut snapshot, txid, dropped)
        .await
        .map_err(read_error)?;
    let view = found.ok_or_else(|| {
        TransactionProblem::NotFound
            .error(format!(
                "Transaction {txid} is neither in the chain nor in the mempool."
            ))
            .with_hint(ENGLISH.lists.retention)
    })?;
    let conflicts = match view.status {
        TxStatus::Stale | TxStatus::Left { .. } => {
            snapshot.rivals(&view).await.map_err(read_error)?
        }
        _ => Vec::new(),
    };
    let spends = snapshot.outspends(&view).await.map_err(read_error)?;
    let settlement = snapshot.settlement(&view).await.map_err(read_error)?;
    let mut summaries =
        TransactionSummary::complete(&explorer, &mut snapshot, std::slice::from_ref(&view))
            .await
            .map_err(read_error)?;
    let pool = &snapshot.pool;
    Ok(Json(TransactionDetails {
        summary: summaries.remove(0),
        replaced_by: replacement(&view, &conflicts).map(|txid| txid.to_string()),
        projected_block: pool
            .get(&txid)
            .and_then(|_| pool.projection().block_of(&txid)),
        inputs: inputs(&view, &explorer.names),
        outputs: outputs(&view, &spends, settlement.outputs, &explorer.names),
        hex: hex::encode(view.transaction.raw()),
    }))
}

fn inputs(view: &TxView, names: &Names) -> Vec<TransactionInput> {
    let inputs = view.transaction.inputs().iter().zip(&view.prevouts);
    inputs
        .filter(|(input, _)| !input.prevout.is_null())
        .map(|(input, prevout)| TransactionInput {
            txid: input.prevout.txid.to_string(),
            vout: input.prevout.vout,
            prevout: prevout
                .as_ref()
                .map(|output| Counterparty::new(&output.script_pubkey, output.value.sat(), names)),
        })
        .collect()
}

fn outputs(
    view: &TxView,
    spends: &[Option<Outspend>],
    settlements: Vec<OutputSettlement>,
    names: &Names,
) -> Vec<TransactionOutput> {
    let outputs = view.transaction.outputs().iter().zip(spends);
    let references = references(&view.transaction);
    outputs
        .zip(settlements)
        .enumerate()
        .map(|(vout, ((output, spend), settlement))| TransactionOutput {
            reference: references.get(&vout).map(ToString::to_string),
            settlement,
            recipient: Counterparty::new(&output.script_pubkey, output.value.sat(), names),
            spent_by: spend.map(|spend| spend.txid.to_string()),
        })
        .collect()
}

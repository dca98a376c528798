//! A transaction with all its inputs and outputs, for `/v1` and for CSV files.

use serde::Serialize;
use synod_explorer_index::explore::{ExploreError, OutputSettlement, Outspend, TxStatus, TxView};
use synod_explorer_index::names::Names;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::{Txid, hex};
use utoipa::ToSchema;

use super::{Counterparty, TransactionSummary, find, references, replacement};
use crate::views::Views;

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

impl TransactionDetails {
    pub(crate) async fn load(explorer: &Views, txid: Txid) -> Result<Option<Self>, ExploreError> {
        let mut snapshot = explorer.snapshot().await?;
        let Some((view, spends)) = find_spends(&mut snapshot, txid).await? else {
            return Ok(None);
        };
        let conflicts = match view.status {
            TxStatus::Stale | TxStatus::Left { .. } => snapshot.rivals(&view).await?,
            _ => Vec::new(),
        };
        let settlement = snapshot.settlement(&view).await?;
        let mut summaries =
            TransactionSummary::complete(explorer, &mut snapshot, std::slice::from_ref(&view))
                .await?;
        let pool = &snapshot.pool;
        Ok(Some(Self {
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
}

/// A transaction, and the spender of each output.
type WithSpends = (TxView, Vec<Option<Outspend>>);

pub(crate) async fn with_spends(
    explorer: &Views,
    txid: Txid,
) -> Result<Option<WithSpends>, ExploreError> {
    find_spends(&mut explorer.snapshot().await?, txid).await
}

async fn find_spends(
    snapshot: &mut Snapshot,
    txid: Txid,
) -> Result<Option<WithSpends>, ExploreError> {
    let dropped = snapshot.reader.last_drop(txid).await?;
    let Some(view) = find(snapshot, txid, dropped).await? else {
        return Ok(None);
    };
    let spends = snapshot.outspends(&view).await?;
    Ok(Some((view, spends)))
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

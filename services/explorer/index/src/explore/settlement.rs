//! Whether the outputs of a replaced, dropped or disconnected transaction are paid by the transactions that won.

use std::collections::{HashMap, HashSet};

use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_primitives::Transaction;
use utoipa::ToSchema;

use super::{ExploreError, TxStatus, TxView};
use crate::snapshot::Snapshot;

/// Whether the script gets the output's amount: in a block, once a transaction of the mempool confirms, only in part, or not.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum SettlementStatus {
    /// A confirmed transaction pays it.
    Paid,
    /// An unconfirmed one does.
    Pending,
    /// The script gets less, as the change of a fee bump does.
    Reduced,
    /// The script gets nothing.
    Unpaid,
}

/// What an output's script gets from its transaction, or from the one that has spent the same coins instead.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OutputSettlement {
    /// The result.
    pub status: SettlementStatus,
    /// The transaction that pays, whose finality counts; null if none does.
    pub txid: Option<String>,
    /// What that transaction's output pays.
    pub amount_sat: i64,
}

/// What became of a transaction's outputs.
#[derive(Debug)]
pub struct Settlement {
    /// Whether another transaction of the chain or the mempool spends one of its inputs.
    pub is_replaced: bool,
    /// One for each output.
    pub outputs: Vec<OutputSettlement>,
}

impl OutputSettlement {
    fn new(owed_sat: i64, payment: Option<(i64, &TxView)>) -> Self {
        Self {
            status: match payment {
                None => SettlementStatus::Unpaid,
                Some((sat, _)) if sat < owed_sat => SettlementStatus::Reduced,
                Some((_, view)) if view.number().is_some() => SettlementStatus::Paid,
                Some(_) => SettlementStatus::Pending,
            },
            txid: payment.map(|(_, view)| view.transaction.txid().to_string()),
            amount_sat: payment.map_or(0, |(sat, _)| sat),
        }
    }
}

/// Pairs each output with at most one of the winners to the same script: equal amounts first, then the largest with the largest.
fn match_outputs(lost: &Transaction, winners: &[TxView]) -> Vec<OutputSettlement> {
    let mut offered: HashMap<&[u8], Vec<(i64, &TxView)>> = HashMap::new();
    for winner in winners {
        for output in winner.transaction.outputs() {
            offered
                .entry(output.script_pubkey.as_bytes())
                .or_default()
                .push((output.value.sat(), winner));
        }
    }
    for payments in offered.values_mut() {
        payments.sort_by_key(|(sat, _)| *sat);
    }
    let mut pairs = Vec::new();
    for output in lost.outputs() {
        let payments = offered.entry(output.script_pubkey.as_bytes()).or_default();
        let equal = payments.binary_search_by_key(&output.value.sat(), |(sat, _)| *sat);
        pairs.push((output, equal.ok().map(|index| payments.remove(index))));
    }
    let mut open: Vec<_> = pairs
        .iter_mut()
        .filter(|(_, payment)| payment.is_none())
        .collect();
    open.sort_by_key(|(output, _)| -output.value.sat());
    for (output, payment) in open {
        *payment = offered
            .get_mut(output.script_pubkey.as_bytes())
            .and_then(Vec::pop);
    }
    pairs
        .into_iter()
        .map(|(output, payment)| OutputSettlement::new(output.value.sat(), payment))
        .collect()
}

impl Snapshot {
    /// Finds out which outputs of a transaction are paid.
    ///
    /// Correctness: only a direct conflict counts. What replaces an ancestor repeats the ancestor's payments, not these.
    pub fn settlement<'s>(
        &'s mut self,
        view: &'s TxView,
    ) -> BoxFuture<'s, Result<Settlement, ExploreError>> {
        Box::pin(async move {
            if !matches!(view.status, TxStatus::Stale | TxStatus::Left { .. }) {
                let amounts = view
                    .transaction
                    .outputs()
                    .iter()
                    .map(|output| output.value.sat());
                let outputs = amounts
                    .map(|sat| OutputSettlement::new(sat, Some((sat, view))))
                    .collect();
                return Ok(Settlement {
                    is_replaced: false,
                    outputs,
                });
            }
            let (mut winners, mut explained) = (Vec::new(), HashSet::new());
            for input in view.transaction.inputs() {
                if !explained.contains(&input.prevout)
                    && let Some(txid) = self.spender_of(input.prevout).await?
                    && let Some(winner) = self.tx(txid).await?
                {
                    explained.extend(
                        winner
                            .transaction
                            .inputs()
                            .iter()
                            .map(|input| input.prevout),
                    );
                    winners.push(winner);
                }
            }
            Ok(Settlement {
                is_replaced: !winners.is_empty(),
                outputs: match_outputs(&view.transaction, &winners),
            })
        })
    }
}

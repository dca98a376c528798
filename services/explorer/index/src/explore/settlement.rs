//! Whether the outputs of a replaced, dropped or disconnected transaction are paid by the transactions that won.

use std::cmp::max_by_key;
use std::collections::{HashMap, HashSet};

use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_primitives::{OutPoint, Transaction};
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
    /// What the script gets for this output.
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
    fn new(owed_sat: i64, payment: Option<Payment<'_>>) -> Self {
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

/// An amount for a script, and the transaction that pays it.
type Payment<'v> = (i64, &'v TxView);

/// Takes up to `owed_sat` from the last payments. Of several transactions, it names the one that becomes final last.
fn draw<'v>(payments: &mut Vec<Payment<'v>>, owed_sat: i64) -> Option<Payment<'v>> {
    let (mut sum_sat, mut payer) = payments.pop()?;
    while sum_sat < owed_sat
        && let Some((sat, view)) = payments.pop()
    {
        sum_sat += sat;
        payer = max_by_key(payer, view, |it| (it.number().is_none(), it.number()));
    }
    if sum_sat > owed_sat {
        payments.push((sum_sat - owed_sat, payer));
    }
    Some((sum_sat.min(owed_sat), payer))
}

fn coins(transaction: &Transaction) -> impl Iterator<Item = OutPoint> {
    transaction.inputs().iter().map(|input| input.prevout)
}

/// Divides what the winners pay to each script among the lost outputs: equal amounts first, then from the largest down.
fn match_outputs(lost: &[Transaction], winners: &[TxView]) -> Vec<OutputSettlement> {
    let mut offered: HashMap<&[u8], Vec<Payment<'_>>> = HashMap::new();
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
    for output in lost.iter().flat_map(Transaction::outputs) {
        let payments = offered.entry(output.script_pubkey.as_bytes()).or_default();
        let equal = payments.binary_search_by_key(&output.value.sat(), |(sat, _)| *sat);
        pairs.push((output, equal.ok().map(|index| payments.remove(index))));
    }
    let mut open: Vec<_> = pairs
        .iter_mut()
        .filter(|(_, payment)| payment.is_none())
        .collect();
    open.sort_by_key(|(output, _)| -output.value.sat());
    for (output, payment) in &mut open {
        let payments = offered.entry(output.script_pubkey.as_bytes()).or_default();
        *payment = draw(payments, output.value.sat());
    }
    // The largest output gets any surplus.
    for (output, payment) in open {
        if let Some((sat, payer)) = payment
            && let Some(rest) = offered.remove(output.script_pubkey.as_bytes())
        {
            let surplus = rest
                .iter()
                .filter(|(_, view)| view.transaction.txid() == payer.transaction.txid());
            *sat += surplus.map(|(extra_sat, _)| extra_sat).sum::<i64>();
        }
    }
    pairs
        .into_iter()
        .map(|(output, payment)| OutputSettlement::new(output.value.sat(), payment))
        .collect()
}

impl Snapshot {
    /// Lists a transaction and the others that its winners evicted from the mempool, by txid, with one version of each.
    ///
    /// Security: one output of a winner must not settle two separate payments.
    async fn replaced_together(
        &mut self,
        lost: &Transaction,
        winners: &[TxView],
    ) -> Result<Vec<Transaction>, ExploreError> {
        let mut spent: HashSet<OutPoint> = coins(lost).collect();
        let others: Vec<OutPoint> = winners
            .iter()
            .flat_map(|winner| coins(&winner.transaction))
            .filter(|coin| !spent.contains(coin))
            .collect();
        let mut rivals = self.reader.left_spenders(&others).await?;
        rivals.sort_by_key(|rival| rival.txid);
        let mut found = vec![lost.clone()];
        for rival in rivals {
            if let Some((_, transaction, _)) = self.reader.left_transaction(rival.txid).await?
                && coins(&transaction).all(|coin| !spent.contains(&coin))
            {
                spent.extend(coins(&transaction));
                found.push(transaction);
            }
        }
        found.sort_by_key(Transaction::txid);
        Ok(found)
    }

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
                    explained.extend(coins(&winner.transaction));
                    winners.push(winner);
                }
            }
            let lost = self.replaced_together(&view.transaction, &winners).await?;
            let earlier = lost
                .iter()
                .take_while(|it| it.txid() != view.transaction.txid());
            let mut outputs = match_outputs(&lost, &winners)
                .split_off(earlier.map(|it| it.outputs().len()).sum());
            outputs.truncate(view.transaction.outputs().len());
            Ok(Settlement {
                is_replaced: !winners.is_empty(),
                outputs,
            })
        })
    }
}

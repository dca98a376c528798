//! Whether the outputs of a replaced, dropped or disconnected transaction are paid by the transactions that won.

mod credit;

use std::cmp::max_by_key;
use std::collections::{HashMap, HashSet};

use futures_util::future::BoxFuture;
use serde::Serialize;
use synod_primitives::{OutPoint, Transaction, TxOut};
use synod_references::Reference;
use utoipa::ToSchema;

use self::credit::{Claim, credit_coins};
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
    /// How much more fee a replacement pays that spends exactly the same coins; otherwise 0.
    pub added_fee_sat: i64,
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

/// Divides the payments to one script, given from the smallest, among the amounts that it was owed: equal amounts first, then from the largest down.
fn divide<'v>(owed: &[i64], mut payments: Vec<Payment<'v>>) -> Vec<Option<Payment<'v>>> {
    let mut shares = Vec::new();
    for owed_sat in owed {
        let equal = payments.binary_search_by_key(owed_sat, |(sat, _)| *sat);
        shares.push(equal.ok().map(|index| payments.remove(index)));
    }
    let mut open: Vec<usize> = (0..owed.len()).filter(|&it| shares[it].is_none()).collect();
    open.sort_by_key(|&index| -owed[index]);
    for &index in &open {
        shares[index] = draw(&mut payments, owed[index]);
    }
    // The largest output gets any surplus.
    if let Some(&largest) = open.first()
        && let Some((sat, payer)) = &mut shares[largest]
    {
        payments.retain(|(_, view)| view.transaction.txid() == payer.transaction.txid());
        *sat += payments.iter().map(|(extra_sat, _)| extra_sat).sum::<i64>();
    }
    shares
}

/// The amounts that a transaction pays to each script, in the order of its outputs.
fn amounts(transaction: &Transaction) -> HashMap<&[u8], Vec<i64>> {
    let mut found: HashMap<_, Vec<_>> = HashMap::new();
    for output in transaction.outputs() {
        found
            .entry(output.script_pubkey.as_bytes())
            .or_default()
            .push(output.value.sat());
    }
    found
}

/// The reference that a transaction gives to each script.
fn references(transaction: &Transaction) -> HashMap<&[u8], Reference> {
    let outputs = transaction.outputs();
    let found = synod_references::read(outputs.iter().map(|it| it.script_pubkey.as_bytes()));
    found
        .into_iter()
        .map(|(vout, it)| (outputs[vout].script_pubkey.as_bytes(), it))
        .collect()
}

/// Security: a payer who replaces INV-1 by INV-2 has not paid both.
fn remove_other_references(
    shares: &mut HashMap<&[u8], Vec<i64>>,
    own: &Transaction,
    winner: &Transaction,
) {
    let given = references(winner);
    for (script, reference) in references(own) {
        if given.get(script).is_some_and(|it| *it != reference) {
            shares.remove(script);
        }
    }
}

/// Returns the part of each script's payments from `winner` that belongs to the coins of `own`, which is one of `replaced`.
fn share_of<'w>(
    own: &Transaction,
    winner: &'w Transaction,
    replaced: &[Transaction],
) -> HashMap<&'w [u8], Vec<i64>> {
    let spent: HashSet<OutPoint> = coins(winner).collect();
    let shared = |it: &Transaction| Vec::from_iter(coins(it).filter(|coin| spent.contains(coin)));
    let (own_coins, all_coins) = (shared(own), Vec::from_iter(replaced.iter().map(shared)));
    let mut claims: HashMap<&[u8], Vec<Claim<'_>>> = HashMap::new();
    for (transaction, coins) in replaced.iter().zip(&all_coins) {
        let has_other_coins = coins.len() < transaction.inputs().len();
        for (script, amounts) in amounts(transaction) {
            claims.entry(script).or_default().push(Claim {
                coins,
                has_other_coins,
                amounts,
            });
        }
    }
    let (mut paid, owed) = (amounts(winner), amounts(own));
    paid.retain(|script, outputs| {
        let Some(claims) = claims.remove(script) else {
            return false;
        };
        let credits = credit_coins(claims, outputs);
        let share_sat: i64 = own_coins.iter().filter_map(|coin| credits.get(coin)).sum();
        if share_sat == outputs.iter().sum::<i64>() {
            return true;
        }
        // Outputs that are repeated exactly take none of the surplus.
        let repeated = owed.get(script).filter(|owed| {
            owed.iter().sum::<i64>() <= share_sat && owed.iter().all(|sat| outputs.contains(sat))
        });
        *outputs = repeated.cloned().unwrap_or_else(|| vec![share_sat]);
        share_sat > 0
    });
    paid
}

fn match_outputs(
    lost: &Transaction,
    mut offered: HashMap<&[u8], Vec<Payment<'_>>>,
) -> Vec<OutputSettlement> {
    let mut shares = HashMap::new();
    for (script, owed) in amounts(lost) {
        let mut payments = offered.remove(script).unwrap_or_default();
        payments.sort_by_key(|(sat, _)| *sat);
        shares.insert(script, divide(&owed, payments).into_iter());
    }
    let settle = |output: &TxOut| {
        let share = shares
            .get_mut(output.script_pubkey.as_bytes())
            .and_then(|it| it.next()?);
        OutputSettlement::new(output.value.sat(), share)
    };
    lost.outputs().iter().map(settle).collect()
}

impl Snapshot {
    /// Lists what a transaction has replaced in the mempool or in stale blocks, by txid.
    async fn replaced_through(
        &mut self,
        winner: &Transaction,
    ) -> Result<Vec<Transaction>, ExploreError> {
        let spent: Vec<OutPoint> = coins(winner).collect();
        let mut replaced = self.reader.stale_spenders(&spent).await?;
        for left in self.reader.left_spenders(&spent).await? {
            let found = self.reader.left_transaction(left.txid).await?;
            replaced.extend(found.map(|(_, transaction, _)| transaction));
        }
        replaced.retain(|it| it.txid() != winner.txid());
        replaced.sort_by_key(Transaction::txid);
        replaced.dedup_by_key(|it| it.txid());
        Ok(replaced)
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
                    added_fee_sat: 0,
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
            let mut offered: HashMap<_, Vec<_>> = HashMap::new();
            for winner in &winners {
                let replaced = self.replaced_through(&winner.transaction).await?;
                let mut shares = share_of(&view.transaction, &winner.transaction, &replaced);
                remove_other_references(&mut shares, &view.transaction, &winner.transaction);
                for (script, share) in shares {
                    offered
                        .entry(script)
                        .or_default()
                        .extend(share.into_iter().map(|sat| (sat, winner)));
                }
            }
            let own: HashSet<OutPoint> = coins(&view.transaction).collect();
            let bump = winners
                .first()
                .filter(|_| explained == own && winners.len() == 1 && view.has_known_fee());
            Ok(Settlement {
                is_replaced: !winners.is_empty(),
                added_fee_sat: bump.map_or(0, |it| (it.fee_sat - view.fee_sat).max(0)),
                outputs: match_outputs(&view.transaction, offered),
            })
        })
    }
}

//! Whether the outputs of a replaced, dropped or disconnected transaction are paid by the transactions that won.

use std::cmp::{Reverse, max_by_key};
use std::collections::{BTreeMap, HashMap, HashSet};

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

/// The outputs of a transaction to one script.
struct Claim<'t> {
    transaction: &'t Transaction,
    vouts: Vec<usize>,
}

impl Claim<'_> {
    fn amounts(&self) -> impl Iterator<Item = i64> {
        let outputs = self.transaction.outputs();
        self.vouts.iter().map(|&vout| outputs[vout].value.sat())
    }
}

fn claims(transaction: &Transaction) -> HashMap<&[u8], Claim<'_>> {
    let mut found = HashMap::new();
    for (vout, output) in transaction.outputs().iter().enumerate() {
        let claim = found
            .entry(output.script_pubkey.as_bytes())
            .or_insert(Claim {
                transaction,
                vouts: Vec::new(),
            });
        claim.vouts.push(vout);
    }
    found
}

/// What the winners pay to one script, and the other lost payments that it must cover.
#[derive(Default)]
struct Account<'t> {
    payments: Vec<Payment<'t>>,
    rivals: Vec<Claim<'t>>,
}

impl Account<'_> {
    /// Settles each output of a claim. Of equal claims, the one with the lowest txid is paid first.
    fn settle(self, own: &Claim<'_>) -> Vec<OutputSettlement> {
        let Self {
            mut payments,
            mut rivals,
        } = self;
        payments.sort_by_key(|(sat, _)| *sat);
        // Security: one version of each rival counts, the one that takes most. A cancellation must not hide the payment.
        let is_repeated = |sat: &i64| payments.binary_search_by_key(sat, |it| it.0).is_ok();
        rivals.sort_by_cached_key(|it| {
            let repeated_sat: i64 = it.amounts().filter(is_repeated).sum();
            (
                Reverse((repeated_sat, it.amounts().sum::<i64>())),
                it.transaction.txid(),
            )
        });
        // A rival is ahead if any version of it could win a tie.
        let is_lower = |it: &Claim<'_>| it.transaction.txid() < own.transaction.txid();
        let ahead: HashSet<OutPoint> = rivals
            .iter()
            .filter(|it| is_lower(it) && it.amounts().any(|sat| is_repeated(&sat)))
            .flat_map(|it| coins(it.transaction))
            .collect();
        let (mut spent, mut earlier, mut later) = (HashSet::new(), Vec::new(), Vec::new());
        for rival in &rivals {
            if coins(rival.transaction).all(|coin| !spent.contains(&coin)) {
                spent.extend(coins(rival.transaction));
                match is_lower(rival) || coins(rival.transaction).any(|coin| ahead.contains(&coin))
                {
                    true => earlier.extend(rival.amounts()),
                    false => later.extend(rival.amounts()),
                }
            }
        }
        let first = earlier.len();
        let owed = [earlier, own.amounts().collect(), later].concat();
        own.amounts()
            .zip(divide(&owed, payments).split_off(first))
            .map(|(sat, share)| OutputSettlement::new(sat, share))
            .collect()
    }
}

/// Security: one output of a winner must not settle two separate payments, so `lost` shares with its rivals.
fn match_outputs(
    lost: &Transaction,
    rivals: &[Transaction],
    winners: &[TxView],
) -> Vec<OutputSettlement> {
    let mut accounts: HashMap<&[u8], Account<'_>> = HashMap::new();
    for winner in winners {
        for output in winner.transaction.outputs() {
            let account = accounts.entry(output.script_pubkey.as_bytes()).or_default();
            account.payments.push((output.value.sat(), winner));
        }
    }
    for (script, claim) in rivals.iter().flat_map(claims) {
        accounts.entry(script).or_default().rivals.push(claim);
    }
    let mut settled = BTreeMap::new();
    for (script, own) in claims(lost) {
        let outputs = accounts.remove(script).unwrap_or_default().settle(&own);
        settled.extend(own.vouts.into_iter().zip(outputs));
    }
    settled.into_values().collect()
}

impl Snapshot {
    /// Lists the separate payments that a transaction's winners also replaced, in the mempool or in stale blocks.
    async fn replaced_together(
        &mut self,
        lost: &Transaction,
        winners: &[TxView],
    ) -> Result<Vec<Transaction>, ExploreError> {
        let spent: HashSet<OutPoint> = coins(lost).collect();
        let others: Vec<OutPoint> = winners
            .iter()
            .flat_map(|winner| coins(&winner.transaction))
            .filter(|coin| !spent.contains(coin))
            .collect();
        let mut rivals = self.reader.stale_spenders(&others).await?;
        for rival in self.reader.left_spenders(&others).await? {
            let found = self.reader.left_transaction(rival.txid).await?;
            rivals.extend(found.map(|(_, transaction, _)| transaction));
        }
        rivals.retain(|rival| coins(rival).all(|coin| !spent.contains(&coin)));
        Ok(rivals)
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
            let rivals = self.replaced_together(&view.transaction, &winners).await?;
            Ok(Settlement {
                is_replaced: !winners.is_empty(),
                outputs: match_outputs(&view.transaction, &rivals, &winners),
            })
        })
    }
}

//! Running a consolidation. Each transaction is an ordinary payment and the plan is not stored, so a run can stop anywhere,
//! and the next one plans with the coins that are left.

use std::collections::VecDeque;

use serde_json::json;
use synod_api::wallet::{ConsolidationReport, ConsolidationTransaction, TokenName};
use synod_wallet_core::{
    bitcoin::{FeeRate, Transaction},
    psbt::{
        FEE_SHARE_FLOOR_SAT, Finding, MAX_FEE_SAT, MAX_FEE_SHARE_PERCENT, Overrides, PsbtError,
        Signer, encode_base64,
    },
    wallet::{Consolidation, Merge},
};

use crate::{
    explorer::Explorer,
    hot::{HotError, HotWallet, Order, Paid, Plan},
    request::{Purpose, Request},
    responses::txid_hex,
    store::{Envelope, RequestKey},
};

/// A consolidation in progress.
#[derive(Debug)]
pub struct ConsolidationRun<'w> {
    wallet: &'w HotWallet,
    fee_rate: FeeRate,
    overrides: Overrides,
    remaining: VecDeque<Merge>,
    report: ConsolidationReport,
    /// The key under which the report so far is stored with each transaction.
    pub response_key: Option<RequestKey>,
    /// The wallet token that is recorded with each transaction.
    pub token: Option<TokenName>,
}

/// # Errors
/// When a safety rule or the network refuses, or the database fails.
impl<'w> ConsolidationRun<'w> {
    /// Plans the transactions; nothing is stored.
    pub async fn plan(
        wallet: &'w HotWallet,
        explorer: Option<&Explorer>,
        wanted: &Consolidation,
        overrides: Overrides,
    ) -> Result<Self, HotError> {
        let mut merges = wallet
            .read_recent(|it| it.plan_consolidation(wanted))
            .await??;
        if !overrides.high_fee {
            skip_costly(&mut merges);
        }
        wallet.check_fee_rate(explorer, wanted.fee_rate).await?;
        let mut report = ConsolidationReport::default();
        report.remaining_coins = merges.iter().map(|merge| merge.coins.len()).sum();
        report.remaining_transactions = merges.len();
        report.remaining_fee_sat = merges.iter().map(|merge| merge.fee.to_sat()).sum();
        Ok(Self {
            wallet,
            fee_rate: wanted.fee_rate,
            overrides,
            remaining: merges.into(),
            report,
            response_key: None,
            token: None,
        })
    }

    /// Applies the fee limit of a payment to the sum of what is done and the next `count` transactions.
    pub fn check_fees(&self, count: usize) -> Result<(), HotError> {
        let done = self.report.transactions.iter().chain(&self.report.psbts);
        let next = self.remaining.iter().take(count).map(|it| it.fee.to_sat());
        let fee_sat: u64 = done.map(|it| it.fee_sat).chain(next).sum();
        if fee_sat > MAX_FEE_SAT && !self.overrides.high_fee {
            return Err(PsbtError::Refused(vec![Finding::FeeTooHigh(fee_sat)]).into());
        }
        Ok(())
    }

    /// Abandons the PSBTs of all consolidations, and returns their payment numbers.
    pub async fn release_all(wallet: &HotWallet) -> Result<Vec<i64>, HotError> {
        let mut locked = wallet.lock_recent().await?;
        let (released, revision) = wallet.store.release_consolidations().await?;
        locked.committed(Some(revision));
        Ok(released)
    }

    /// Returns the planned transactions that are left.
    pub fn remaining(&self) -> &VecDeque<Merge> {
        &self.remaining
    }

    /// Returns the progress so far.
    pub fn report(&self) -> &ConsolidationReport {
        &self.report
    }

    /// Ends the run.
    pub fn into_report(self) -> ConsolidationReport {
        self.report
    }

    /// Signs and sends the next transaction; `None` if its coins are no longer available.
    pub async fn send_next(
        &mut self,
        keys: &impl Signer,
        explorer: Option<&Explorer>,
        deadline: impl Future<Output = ()>,
    ) -> Result<Option<Paid>, HotError> {
        let order = self.next_order(false);
        let paid = self
            .wallet
            .pay_order(keys, explorer, &order, deadline)
            .await;
        if let (Err(HotError::Explorer(_)), Some(key)) = (&paid, &self.response_key)
            && self.report.transactions.is_empty()
        {
            // The network has rejected the only transaction, so the request can be tried again.
            self.wallet.responses().delete(key).await?;
        }
        let paid = self.advance(paid)?;
        if let Some(paid) = &paid {
            self.report
                .transactions
                .push(describe(&paid.transaction, paid.payment, paid.fee_sat));
        }
        Ok(paid)
    }

    /// Creates the PSBT of the next transaction, unless its coins are no longer available.
    pub async fn draft_next(&mut self) -> Result<(), HotError> {
        let drafted = self.wallet.draft_order(None, &self.next_order(true)).await;
        if let Some((preview, row)) = self.advance(drafted)? {
            let psbt = preview.review.psbt();
            let mut draft = describe(&psbt.unsigned_tx, row.id, preview.review.fee_sat);
            draft.psbt = Some(encode_base64(psbt));
            self.report.psbts.push(draft);
        }
        Ok(())
    }

    /// Releases the last PSBT because it could not be handed over. The run must end then.
    pub async fn release_last(&mut self) -> Result<(), HotError> {
        if let Some(draft) = self.report.psbts.pop() {
            self.wallet.release(draft.payment).await?;
            self.report.remaining_coins += draft.coins;
            self.report.remaining_transactions += 1;
            self.report.remaining_fee_sat += draft.fee_sat;
        }
        Ok(())
    }

    fn next_order(&self, as_psbt: bool) -> Order {
        let coins = self
            .remaining
            .front()
            .map(|merge| merge.coins.clone())
            .unwrap_or_default();
        let request = Request {
            label: Some("consolidation".to_owned()),
            token: self.token.clone(),
            ..Request::new(None, Purpose::Consolidation)
        };
        let plan = Plan::Consolidation(coins, self.fee_rate);
        let mut order = Order::new(request, plan, self.overrides);
        order.response_key = self
            .response_key
            .as_ref()
            .and_then(|key| Some(key.within(self.next_report(as_psbt)?)));
        order
    }

    /// Returns the response that a repeated request gets if this run is interrupted just after the next transaction is stored.
    fn next_report(&self, as_psbt: bool) -> Option<Envelope> {
        let (report, merge) = (&self.report, self.remaining.front()?);
        let mut body = json!(report);
        body["remaining_coins"] = (report.remaining_coins - merge.coins.len()).into();
        body["remaining_transactions"] = (report.remaining_transactions - 1).into();
        body["remaining_fee_sat"] = (report.remaining_fee_sat - merge.fee.to_sat()).into();
        let mut next = json!({"txid": null, "payment": null, "coins": null, "fee_sat": null});
        let (status, name) = if as_psbt {
            next["psbt"] = json!(null);
            (200, "psbts")
        } else {
            (202, "transactions")
        };
        let list = body[name].as_array_mut()?;
        let slot = format!("/{name}/{}", list.len());
        list.push(next);
        Some(Envelope { status, body, slot })
    }

    fn advance<T>(&mut self, result: Result<T, HotError>) -> Result<Option<T>, HotError> {
        let done = match result {
            Err(error) if error.code() == "nothing-to-spend" => None,
            result => Some(result?),
        };
        if let Some(merge) = self.remaining.pop_front() {
            self.report.remaining_coins -= merge.coins.len();
            self.report.remaining_transactions -= 1;
            self.report.remaining_fee_sat -= merge.fee.to_sat();
        }
        Ok(done)
    }
}

/// Removes the transactions whose fee is too large a share of their amount. The safety check would refuse the first of them, and
/// no run would reach the later coins. They stay if their fees together are small enough to be exempt from that check.
fn skip_costly(merges: &mut Vec<Merge>) {
    let is_costly = |it: &Merge| it.fee > it.amount * MAX_FEE_SHARE_PERCENT / 100;
    let costly = merges.iter().filter(|it| is_costly(it));
    if costly.map(|it| it.fee.to_sat()).sum::<u64>() > FEE_SHARE_FLOOR_SAT {
        merges.retain(|it| !is_costly(it));
    }
}

fn describe(
    transaction: &Transaction,
    payment: i64,
    fee_sat: Option<u64>,
) -> ConsolidationTransaction {
    ConsolidationTransaction::new(
        txid_hex(transaction.compute_txid()),
        payment,
        transaction.input.len(),
        fee_sat.unwrap_or(0),
    )
}

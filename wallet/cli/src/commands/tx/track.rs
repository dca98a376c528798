//! `tx status` and `tx wait`. If the explorer lacks a transaction, they follow the fee bumps that a wallet knows.

use std::time::Duration;

use serde_json::json;
use synod_api::wallet::{FullWalletPayment, PaymentDirection, WalletPaymentState};
use synod_wallet_core::bitcoin::Txid;
use synod_wallet_hot::hot::HotWallet;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use super::{StatusArgs, WaitArgs};
use crate::commands::{
    HotSession,
    attempts::{self, to_txid},
    explorer_failure, failure, obstacle,
};

/// Pause between two requests to the explorer.
const POLL: Duration = Duration::from_millis(250);

/// Whether and where a transaction is confirmed.
pub(super) struct TransactionStatus {
    pub(super) txid: Txid,
    pub(super) height: Option<u32>,
    confirmations: u32,
    /// Its block can never be reverted.
    is_final: bool,
    block: Option<String>,
}

/// Follows a payment from one of its transactions.
struct Tracker<'a> {
    hot: &'a HotSession,
    txid: Txid,
    /// The wallets that know the transaction, opened when the explorer first lacks it.
    wallets: Option<Vec<HotWallet>>,
    /// The newest attempt, while the explorer has none of them.
    missing: Option<FullWalletPayment>,
}

impl<'a> Tracker<'a> {
    fn new(hot: &'a HotSession, txid: Txid) -> Self {
        Self {
            hot,
            txid,
            wallets: None,
            missing: None,
        }
    }

    /// Returns the status of the attempt that the network has.
    async fn poll(&mut self) -> Result<Option<TransactionStatus>, Failure> {
        let found = match look_up(self.hot, self.txid).await? {
            None => self.other_attempt().await?,
            found => found,
        };
        if found.is_some() {
            self.missing = None;
        }
        Ok(found)
    }

    async fn other_attempt(&mut self) -> Result<Option<TransactionStatus>, Failure> {
        if self.wallets.is_none() {
            self.wallets = Some(attempts::wallets_with(self.hot, self.txid).await);
        }
        for wallet in self.wallets.iter().flatten() {
            let mut known = attempts::of(wallet, self.txid).await.map_err(failure)?;
            // Only a sync finds the fee bump of a sender.
            if known
                .iter()
                .any(|it| it.direction == PaymentDirection::Incoming)
                && let Some(explorer) = self.hot.network()
                && wallet.refresh(explorer).await.is_ok()
            {
                known = attempts::of(wallet, self.txid).await.map_err(failure)?;
            }
            for txid in known
                .iter()
                .map(|it| to_txid(it.txid))
                .filter(|it| *it != self.txid)
            {
                if let Some(status) = look_up(self.hot, txid).await? {
                    return Ok(Some(status));
                }
            }
            self.missing = known.into_iter().next();
        }
        Ok(None)
    }

    /// Adds what the wallet knows about a payment that the network lacks.
    fn explain(&self, failure: Failure) -> Failure {
        let Some(payment) = &self.missing else {
            return failure;
        };
        failure.hint(match (payment.replaced_by, payment.state) {
            (Some(other), _) => format!("it was cancelled or double-spent by {other}"),
            (None, WalletPaymentState::Unsent) => {
                "do not pay again: it is signed and stored, and `synod-wallet sync` sends it"
                    .to_owned()
            }
            (None, _) => format!(
                "`synod-wallet tx list --payment-id {}` shows its state",
                payment.payment_id
            ),
        })
    }
}

/// Returns the attempt of the same payment that the network has in place of a transaction.
pub(crate) async fn other_attempt(hot: &HotSession, txid: Txid) -> Option<Txid> {
    Some(Tracker::new(hot, txid).other_attempt().await.ok()??.txid)
}

pub(super) async fn status(hot: &HotSession, args: &StatusArgs) -> Result<Output, Failure> {
    let txid = args.txid.anywhere(hot).await?;
    Ok(output(txid, &find(hot, txid).await?))
}

/// Returns the status of a transaction, or of the fee bump that the network has in its place.
pub(super) async fn find(hot: &HotSession, txid: Txid) -> Result<TransactionStatus, Failure> {
    let mut tracker = Tracker::new(hot, txid);
    let status = tracker.poll().await?;
    status.ok_or_else(|| {
        let message = format!("transaction {txid} not found");
        tracker.explain(Failure::new(Exit::NotFound, "tx-unknown", message))
    })
}

pub(super) async fn wait(hot: &HotSession, args: &WaitArgs) -> Result<Output, Failure> {
    let txid = args.txid.anywhere(hot).await?;
    let mut tracker = Tracker::new(hot, txid);
    let mut last = None;
    let reached = async {
        loop {
            last = tracker.poll().await?;
            if let Some(status) = last.as_ref().filter(|it| it.confirmations >= args.conf) {
                return Ok(output(txid, status));
            }
            tokio::time::sleep(POLL).await;
        }
    };
    if let Ok(outcome) = tokio::time::timeout(Duration::from_secs(args.timeout), reached).await {
        return outcome;
    }
    let message = format!(
        "{txid} did not reach {} confirmations within {} s",
        args.conf, args.timeout
    );
    let failure = Failure::new(Exit::Timeout, "wait-timeout", message);
    let Some(status) = last else {
        return Err(tracker.explain(failure.hint("the explorer has not found this transaction")));
    };
    let cause = obstacle::find(hot, false).await;
    Err(failure.hint(cause.unwrap_or_else(|| match status.confirmations {
        0 => format!(
            "it is in the mempool; if blocks come without it, its sender can raise the fee with `synod-wallet bump {}`",
            status.txid
        ),
        count => format!("it has {count} so far; --timeout allows more time"),
    })))
}

async fn look_up(hot: &HotSession, txid: Txid) -> Result<Option<TransactionStatus>, Failure> {
    let explorer = &hot.explorer;
    let Some(status) = explorer
        .status(txid)
        .await
        .map_err(|e| explorer_failure(&e))?
    else {
        return Ok(None);
    };
    let height = status.block_height.filter(|_| status.confirmed);
    let confirmations = match height {
        Some(height) => {
            (explorer.height().await.map_err(|e| explorer_failure(&e))? + 1).saturating_sub(height)
        }
        None => 0,
    };
    let is_final = match height {
        Some(height) => Some(height) <= explorer.final_height().await,
        None => false,
    };
    Ok(Some(TransactionStatus {
        txid,
        height,
        is_final,
        confirmations,
        block: status.block_hash.map(|hash| hash.to_string()),
    }))
}

fn output(requested: Txid, status: &TransactionStatus) -> Output {
    let txid = status.txid;
    let data = json!({
        "txid": txid, "confirmed": status.height.is_some(), "confirmations": status.confirmations,
        "height": status.height, "block_hash": status.block, "final": status.is_final,
        "requested_txid": requested,
    });
    let text = match status.height {
        Some(height) if status.is_final => format!("{txid}  height {height}, final"),
        Some(height) => format!(
            "{txid}  height {height}, {} confirmations",
            status.confirmations
        ),
        None => format!("{txid}  unconfirmed"),
    };
    Output::new(data, text).warn_all(replacement_warning(requested, txid))
}

pub(super) fn replacement_warning(requested: Txid, txid: Txid) -> Option<String> {
    (txid != requested)
        .then(|| format!("{requested} was replaced by {txid}, which makes the same payment"))
}

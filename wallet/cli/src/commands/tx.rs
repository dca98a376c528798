//! `tx broadcast|status|wait|proof`, which need no wallet, and `tx show|list|drop`.

mod proof;
mod show;
pub(crate) mod track;

use std::{collections::BTreeSet, future::pending};

use clap::{Args, Subcommand};
use serde_json::json;
use synod_api::wallet::{FullWalletPayment, PaymentDirection, WalletPaymentState};
use synod_wallet_core::{
    bitcoin::{Transaction, Txid, consensus::deserialize, hex::FromHex},
    dates::utc,
    psbt::{self, PsbtError},
};
use synod_wallet_hot::{
    explorer::{ExplorerError, Fee},
    hot::{HotError, HotWallet, PageRange, PaymentFilter},
    store::{MAX_PAYMENTS_LISTED, Store},
};
use synod_wallet_offline::{
    commands::psbt::{final_transaction, read_batch_file},
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    HotSession, explorer_failure, failure,
    row_limit::{RowLimit, SCREEN},
};
use crate::resolve::TxidPrefix;

/// The transaction commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum TxCommand {
    /// Send a transaction (hex, or a fully signed PSBT) to the network
    Broadcast(BroadcastArgs),
    /// Show whether a transaction, or its fee bump, is confirmed
    Status(StatusArgs),
    /// Wait until a transaction, or its fee bump, has a number of confirmations
    Wait(WaitArgs),
    /// Explain a payment: its recipients, fee, state and fee bumps
    Show(show::ShowArgs),
    /// Write the proof of a confirmed payment, for `synod-node check-payment`
    Proof(proof::ProofArgs),
    /// List this wallet's payments and their states, including rejected and lost ones
    List(ListArgs),
    /// Abandon a signed payment that has not reached the network
    Drop(DropArgs),
}

/// Options of `tx broadcast`.
#[derive(Debug, Clone, Args)]
pub(crate) struct BroadcastArgs {
    /// The transaction, or a batch with one PSBT per line; - for standard input
    file: String,
    /// Allow paying a contract whose timed branch is already open, or opens much sooner than it seems to
    #[arg(long)]
    allow_weak_timelock: bool,
    /// Allow a fee above 10,000 sat/vB in a transaction that no wallet here has created
    #[arg(long)]
    allow_high_fee: bool,
}

impl BroadcastArgs {
    /// Returns whether a transaction's fee is allowed by the option, or was reviewed by the wallet that created its PSBT.
    async fn fee(&self, wallets: &[HotWallet], transaction: &Transaction) -> Fee {
        let mut is_checked = self.allow_high_fee;
        for wallet in wallets {
            is_checked = is_checked || wallet.has_reviewed(transaction).await;
        }
        if is_checked {
            Fee::Checked
        } else {
            Fee::Unchecked
        }
    }
}

/// Options of `tx status`.
#[derive(Debug, Clone, Args)]
pub(crate) struct StatusArgs {
    /// The transaction id, or its first 8 digits
    txid: TxidPrefix,
}

/// Options of `tx wait`.
#[derive(Debug, Clone, Args)]
pub(crate) struct WaitArgs {
    /// The transaction id, or its first 8 digits
    txid: TxidPrefix,
    /// Confirmations to wait for; 0 waits until it is in the mempool
    #[arg(long, value_name = "N", default_value_t = 1)]
    conf: u32,
    /// Timeout, such as 90s or 10m
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = synod_service::seconds_in(1..=604_800_u64))]
    timeout: u64,
}

/// Options of `tx list`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ListArgs {
    /// Maximum number of payments, newest first [default: 50 on a terminal; all in a pipe or as JSON]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// Only payments in this state: draft, unsent, pending, confirmed, replaced, dropped, failed or released
    #[arg(long, value_name = "STATE", value_parser = parse_state::<WalletPaymentState>)]
    state: Option<WalletPaymentState>,
    /// Only the attempts with this idempotency key
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Only the attempts with this stable id, which is the txid of the first one
    #[arg(long, value_name = "ID")]
    payment_id: Option<TxidPrefix>,
}

/// Parses a state by its name in the REST API.
pub(super) fn parse_state<T: serde::de::DeserializeOwned>(
    name: &str,
) -> Result<T, serde_json::Error> {
    serde_json::from_value(json!(name))
}

/// Options of `tx drop`.
#[derive(Debug, Clone, Args)]
pub(crate) struct DropArgs {
    /// The payment's transaction id, as `tx list` shows it
    txid: TxidPrefix,
}

pub(crate) async fn run(hot: &HotSession, command: &TxCommand) -> Result<Output, Failure> {
    match command {
        TxCommand::Broadcast(args) => broadcast(hot, args).await,
        TxCommand::Status(args) => track::status(hot, args).await,
        TxCommand::Wait(args) => track::wait(hot, args).await,
        TxCommand::Show(args) => show::run(hot, args).await,
        TxCommand::Proof(args) => proof::run(hot, args).await,
        TxCommand::List(args) => list(hot, args).await,
        TxCommand::Drop(args) => give_up(hot, &args.txid).await,
    }
}

async fn find_payments(
    hot: &HotSession,
    wallet: &HotWallet,
    args: &ListArgs,
    payment_id: Option<Txid>,
    limit: RowLimit,
) -> Result<Vec<FullWalletPayment>, HotError> {
    let has_id = args.request_id.is_some() || args.payment_id.is_some();
    if !has_id && args.state.is_none() {
        return stored_payments(hot, wallet, limit).await;
    }
    let filter = PaymentFilter {
        state: args.state,
        request_id: args.request_id.clone(),
        payment_id,
        is_own: !has_id,
        ..PaymentFilter::default()
    };
    let (mut payments, mut from) = (Vec::new(), None);
    while let missing @ 1.. = limit.missing(payments.len()) {
        let limit = missing.min(MAX_PAYMENTS_LISTED as usize);
        let page = wallet.list_payments(&filter, PageRange { from, limit }, hot.network());
        let page = page.await?;
        payments.extend(page.items);
        from = page.next;
        if from.is_none() {
            break;
        }
    }
    Ok(payments)
}

/// Lists the payments that the wallet has made, newest first.
async fn stored_payments(
    hot: &HotSession,
    wallet: &HotWallet,
    limit: RowLimit,
) -> Result<Vec<FullWalletPayment>, HotError> {
    let (mut payments, mut seen, mut before) = (Vec::new(), BTreeSet::new(), None);
    while let missing @ 1.. = limit.missing(payments.len()) {
        let count = u32::try_from(missing).unwrap_or(MAX_PAYMENTS_LISTED);
        let rows = wallet.payments(before, count).await?;
        let Some(last) = rows.last() else { break };
        before = Some(last.id);
        let mut txids: Vec<Txid> = rows.iter().map(|row| row.txid).collect();
        // A PSBT that was created twice has two rows.
        txids.retain(|txid| seen.insert(*txid));
        payments.extend(wallet.describe_payments(&txids, hot.network()).await?);
    }
    Ok(payments)
}

async fn list(hot: &HotSession, args: &ListArgs) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let payment_id = match &args.payment_id {
        Some(id) => Some(id.in_wallet(&wallet).await?),
        None => None,
    };
    let limit = RowLimit::new(hot, args.limit, SCREEN);
    let mut payments = find_payments(hot, &wallet, args, payment_id, limit)
        .await
        .map_err(failure)?;
    let more = limit.cut(&mut payments);
    let lines = payments.iter().map(|it| {
        let id = it.request_id.as_ref().map(|id| format!("  request {id}"));
        let error = it.error.as_ref().map(|error| format!("  {error}"));
        let (id, error) = (id.unwrap_or_default(), error.unwrap_or_default());
        let (date, state) = (it.created_at.map(utc).unwrap_or_default(), json!(it.state));
        let state = state.as_str().unwrap_or_default();
        let first = (it.payment_id != it.txid).then(|| format!("  payment {}", it.payment_id));
        let first = first.unwrap_or_default();
        format!("{date}  {}  {state}{id}{first}{error}", it.txid)
    });
    let text = lines.collect::<Vec<_>>().join("\n");
    Ok(Output::new(payments, text).warn_all(more))
}

async fn give_up(hot: &HotSession, txid: &TxidPrefix) -> Result<Output, Failure> {
    if hot.offline && !hot.session.yes {
        let message = "cannot check offline whether the payment has reached the network";
        return Err(Failure::new(Exit::Refused, "payment-maybe-sent", message)
            .hint("--yes abandons it anyway; if it has reached the network, it stays paid"));
    }
    let wallet = hot.wallet().await?;
    let txid = txid.in_wallet(&wallet).await?;
    if let Err(error) = wallet.deliveries().give_up(txid, hot.network()).await {
        let refused = failure(error);
        if matches!(refused.exit(), Exit::NotFound | Exit::Refused)
            && can_be_cancelled(hot, &wallet, txid).await
        {
            return Err(refused.hint(format!(
                "the network has this payment; `synod-wallet cancel {txid}` cancels it"
            )));
        }
        return Err(refused);
    }
    let text = "The payment was abandoned and its coins were released.";
    Ok(Output::new(json!({"dropped": txid}), text))
}

/// Returns whether a transaction is a payment of the wallet that waits in the mempool.
async fn can_be_cancelled(hot: &HotSession, wallet: &HotWallet, txid: Txid) -> bool {
    let Some(explorer) = hot.network() else {
        return false;
    };
    let known = wallet.describe_payments(&[txid], None).await;
    matches!(known.as_deref(), Ok([it]) if it.direction != PaymentDirection::Incoming)
        && matches!(explorer.status(txid).await, Ok(Some(it)) if !it.confirmed)
}

async fn broadcast(hot: &HotSession, args: &BroadcastArgs) -> Result<Output, Failure> {
    let transactions = Box::pin(read_transactions(hot, &args.file)).await?;
    let opened = super::psbt::check_sendable(hot, &transactions).await?;
    if !args.allow_weak_timelock {
        Box::pin(super::contract::check_broadcast(hot, &transactions)).await?;
    }
    let (home, public) = (&hot.session.home, hot.session.public_wallet().ok());
    let name = public.as_ref().map(|it| it.name.as_str());
    let has_database = name.is_some_and(|it| Store::path(home.dir(), it).exists());
    let mut fees = Vec::new();
    for transaction in &transactions {
        fees.push(args.fee(&opened, transaction).await);
    }
    let mut wallet = opened.into_iter().find(|it| Some(it.name()) == name);
    for transaction in &transactions {
        let guard = super::contract::publication(hot);
        guard.release(transaction).await.map_err(failure)?;
    }
    let (mut txids, mut failures) = (Vec::new(), Vec::new());
    for (transaction, fee) in transactions.iter().zip(fees) {
        // A batch can be repeated after some of it has confirmed.
        let sent = match transactions.len() {
            1 => hot.explorer.broadcast(transaction, fee).await,
            _ => hot.explorer.deliver(transaction, fee, pending()).await,
        };
        if let Err(error) = sent {
            failures.push(broadcast_failure(hot, transaction.compute_txid(), &error).await);
            if matches!(error, ExplorerError::Rejected(_)) {
                continue;
            }
            break;
        }
        if has_database && wallet.is_none() {
            wallet = hot.wallet().await.ok();
        }
        if let Some(wallet) = &wallet {
            wallet.deliveries().record_broadcast(transaction).await;
        }
        txids.push(transaction.compute_txid().to_string());
    }
    let (data, text) = (json!({"txids": txids}), txids.join("\n"));
    match (failures.into_iter().next(), transactions.len()) {
        (None, 1) => Ok(Output::new(json!({"txid": text}), text).of_payment()),
        (None, _) => Ok(Output::new(data, text).of_payment()),
        (Some(failure), 1) => Err(failure),
        (Some(failure), all) => {
            let hint = format!(
                "{} of {all} were sent; it is safe to repeat this command",
                txids.len()
            );
            Err(failure.hint(hint).with_output(data, text))
        }
    }
}

/// Explains a failed broadcast. Nodes also reject a transaction that is confirmed, which must not look like a failed payment.
async fn broadcast_failure(hot: &HotSession, txid: Txid, error: &ExplorerError) -> Failure {
    let failure = explorer_failure(error);
    let is_rejected = matches!(error, ExplorerError::Rejected(_));
    if is_rejected && matches!(hot.explorer.status(txid).await, Ok(Some(_))) {
        return failure.hint(format!("the network already has {txid}: do not pay again"));
    }
    failure
}

async fn read_transactions(hot: &HotSession, file: &str) -> Result<Vec<Transaction>, Failure> {
    let bytes = read_batch_file(file)?;
    match psbt::decode_batch(&bytes) {
        Ok(mut psbts) => {
            super::psbt::complete(hot, &mut psbts).await?;
            let is_batch = psbts.len() > 1;
            return psbts
                .into_iter()
                .enumerate()
                .map(|(index, it)| final_transaction(file, it, is_batch.then_some(index + 1)))
                .collect();
        }
        Err(PsbtError::NoMagic) => {}
        Err(error) => return Err(error.into()),
    }
    let text = synod_input::decode(&bytes).unwrap_or_default();
    let raw = Vec::<u8>::from_hex(text.trim()).ok();
    let transaction = raw.and_then(|raw| deserialize(&raw).ok());
    transaction.map(|it| vec![it]).ok_or_else(|| {
        Failure::new(
            Exit::InvalidData,
            "tx-malformed",
            "invalid transaction (expected hex or a PSBT)",
        )
    })
}

//! The methods that build, sign and broadcast a payment.

use std::collections::BTreeSet;

use bitcoin::absolute::LockTime;
use bitcoin::transaction::Version;
use bitcoin::{Amount, Transaction, TxOut, Txid};
use serde_json::{Value, json};
use synod_api::{AmountSat, ClientError};

use super::builder::Funding;
use super::entry::{Entry, Note};
use super::fees::FeeOptions;
use super::funding::fund;
use super::options::{self, Options, address_script};
use super::scan::now;
use super::{INSUFFICIENT_FUNDS, WALLET_ERROR, Wallet, invalid, object, refuse_avoid_reuse};
use crate::call::Call;
use crate::error::{Result, RpcError};
use crate::json::Object;
use crate::methods::unsigned_transaction;
use crate::psbt;
use crate::render::encode_transaction;

pub(super) async fn sendtoaddress(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    refuse_avoid_reuse(call)?;
    let output = output(&call.get::<String>("address")?, call.get("amount")?)?;
    let payers = BTreeSet::from_iter(call.get_or("subtractfeefromamount", false)?.then_some(0));
    pay(call, wallet, vec![output], payers, call.get("comment_to")?).await
}

pub(super) async fn sendmany(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    if !call.get_or("dummy", String::new())?.is_empty() {
        return Err(invalid("Dummy value must be set to \"\""));
    }
    let subtracted = BTreeSet::from_iter(call.get_or("subtractfeefrom", Vec::<String>::new())?);
    let (mut outputs, mut payers, mut scripts) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for (address, amount) in call.get::<Object>("amounts")?.members() {
        let output = output(address, amount.get()?)?;
        if !scripts.insert(output.script_pubkey.clone()) {
            return Err(invalid(format!(
                "Invalid parameter, duplicated address: {address}"
            )));
        }
        payers.extend(subtracted.contains(address).then_some(outputs.len()));
        outputs.push(output);
    }
    pay(call, wallet, outputs, payers, None).await
}

fn output(address: &str, amount: AmountSat) -> Result<TxOut> {
    Ok(TxOut {
        value: Amount::from_sat(amount.to_sat()),
        script_pubkey: address_script(address)?,
    })
}

/// Core reports every failure to build such a payment as -6.
async fn pay(
    call: &Call,
    wallet: &mut Wallet,
    output: Vec<TxOut>,
    fee_payers: BTreeSet<usize>,
    to: Option<String>,
) -> Result<Value> {
    if wallet.ledger.flags.watch_only {
        return Err(WALLET_ERROR.error("Error: Private keys are disabled for this wallet"));
    }
    let (settings, is_verbose) = (
        &call.context.wallet_settings,
        call.get_or("verbose", false)?,
    );
    let [comment, to] = [call.get::<Option<String>>("comment")?, to]
        .map(|text| text.filter(|text| !text.is_empty()));
    let rate = FeeOptions::read(|name| call.get(name))?;
    let rate = rate.choose(call, wallet, INSUFFICIENT_FUNDS).await?;
    let funding = Funding {
        fee_payers,
        is_replaceable: call.get_or("replaceable", settings.is_replaceable)?,
        ..Funding::new(settings, rate.sat_kvb)
    };
    let lock_time = LockTime::from_consensus(wallet.ledger.height);
    let transaction = Transaction {
        version: Version::TWO,
        lock_time,
        input: Vec::new(),
        output,
    };
    let signed = wallet
        .fund(transaction, &funding)
        .and_then(|funded| wallet.ledger.sign_fully(funded.transaction))
        .map_err(|error| INSUFFICIENT_FUNDS.error(error.message))?;
    let txid = wallet
        .broadcast(
            &signed,
            Note {
                comment,
                to,
                replaces: None,
            },
        )
        .await?;
    Ok(if is_verbose {
        json!({"txid": txid, "fee_reason": rate.reason})
    } else {
        json!(txid)
    })
}

pub(super) async fn send(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let options = Options::read_current(call, options::FUND)?;
    let rate = FeeOptions::from_either(call, &options)?;
    let transaction = unsigned_transaction(
        options.0.get("inputs")?,
        call.get("outputs")?,
        options.get_or("locktime", 0)?,
        Some(options.is_replaceable(call)?),
    )?;
    let inputs = options.get_or("inputs", Vec::new())?;
    let payers = options.get_or("subtract_fee_from_outputs", Vec::new())?;
    let funded = fund(
        call,
        wallet,
        transaction,
        &options,
        (rate, payers),
        Some(inputs),
    )
    .await?;
    finish(wallet, funded.transaction, &options).await
}

/// Signs what `send` or `sendall` has built, and broadcasts it if it is complete and the options allow it.
pub(super) async fn finish(
    wallet: &mut Wallet,
    transaction: Transaction,
    options: &Options<'_>,
) -> Result<Value> {
    let broadcasts = options.get_or("add_to_wallet", true)? && !options.get_or("psbt", false)?;
    let (signed, is_complete) = wallet.ledger.sign(transaction)?;
    let encoded = (!is_complete || !broadcasts).then(|| psbt::encode(&signed));
    let transaction = signed.extract_tx_unchecked_fee_rate();
    if is_complete && broadcasts {
        wallet.broadcast(&transaction, Note::default()).await?;
    } else {
        wallet.report_funded(&transaction).await?;
    }
    Ok(object([json!({
        "complete": is_complete,
        "txid": is_complete.then(|| transaction.compute_txid()),
        "hex": (is_complete && !broadcasts).then(|| const_hex::encode(encode_transaction(&transaction))),
        "psbt": encoded,
    })]))
}

impl Wallet {
    /// Submits a transaction and records it. One that waits for its lock time is only recorded.
    pub(super) async fn broadcast(
        &mut self,
        transaction: &Transaction,
        note: Note,
    ) -> Result<Txid> {
        // The payment's first event has its true recipients and its label.
        self.report_siblings().await?;
        if let Some(comment) = &note.comment {
            self.label_payment(transaction, comment).await;
        }
        let submitted = self.submit(transaction).await;
        if submitted.is_err() && note.comment.is_some() {
            self.label_payment(transaction, "").await;
        }
        submitted?;
        let (txid, now) = (transaction.compute_txid(), now(&self.node).await);
        self.ledger.scan_unconfirmed(transaction, now)?;
        if note != Note::default() {
            self.ledger.record(Entry::Note { txid, note })?;
        }
        Ok(txid)
    }

    async fn submit(&mut self, transaction: &Transaction) -> Result<()> {
        if self.broadcast_by_account(transaction).await? {
            return Ok(());
        }
        self.report_funded(transaction).await?;
        match self
            .node
            .submit_checked_transaction(encode_transaction(transaction))
            .await
        {
            Ok(_) => Ok(()),
            Err(error) if error.code() == Some("non-final") => Ok(()),
            Err(ClientError::Problem(problem)) if problem.status == 422 => {
                let code = if problem.code == "too-long-mempool-chain" {
                    INSUFFICIENT_FUNDS
                } else {
                    WALLET_ERROR
                };
                Err(code.error(format!(
                    "The transaction was rejected: {}, {}",
                    problem.code, problem.detail
                )))
            }
            Err(error) => Err(maybe_sent(transaction, &error)),
        }
    }
}

/// Correctness: the code is never -28, after which a client would repeat the payment.
pub(super) fn maybe_sent(transaction: &Transaction, error: &ClientError) -> RpcError {
    let txid = transaction.compute_txid();
    WALLET_ERROR.error(format!(
        "Transaction {txid} may or may not have been sent: {error}"
    ))
}

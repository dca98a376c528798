//! `tx show`: a payment with its recipients and attempts.

use clap::Args;
use serde::Serialize;
use serde_json::json;
use synod_api::wallet::{FullWalletPayment, PaymentRecipient, WalletPaymentState as State};
use synod_wallet_core::{amount::format_btc, dates::utc, text::counted};
use synod_wallet_hot::responses::with_fields;
use synod_wallet_offline::{
    commands::label::shown,
    exit::Failure,
    output::{Output, shown_amount, table},
};

use crate::commands::{
    HotSession,
    attempts::{self, to_txid},
    failure,
    history::shown_reference,
};
use crate::resolve::TxidPrefix;

/// Options of `tx show`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ShowArgs {
    /// The id of any of the payment's transactions, or the first digits that `history` shows
    txid: TxidPrefix,
}

pub(super) async fn run(hot: &HotSession, args: &ShowArgs) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let found = args.txid.find_in(&wallet).await?;
    let txid = found.ok_or_else(|| args.txid.not_found())?;
    let mut attempts = attempts::of(&wallet, txid).await.map_err(failure)?;
    let current = [State::Confirmed, State::Pending, State::Unsent]
        .iter()
        .find_map(|state| attempts.iter().find(|it| it.state == *state))
        .or(attempts.first())
        .map_or(txid, |it| to_txid(it.txid));
    let described = wallet
        .describe_with_recipients(&[current], hot.network())
        .await;
    let payment = described
        .map_err(failure)?
        .pop()
        .ok_or_else(|| args.txid.not_found())?;
    attempts.reverse();
    let text = text(&payment, &attempts);
    Ok(Output::new(
        with_fields(payment, json!({"attempts": attempts})),
        text,
    ))
}

fn text(payment: &FullWalletPayment, attempts: &[FullWalletPayment]) -> String {
    let facts = [
        ("txid", Some(payment.txid.to_string())),
        ("date", payment.created_at.map(utc)),
        ("direction", Some(name(payment.direction))),
        ("state", Some(state(payment))),
        ("reason", payment.error.clone()),
        ("replaced by", payment.replaced_by.map(|it| it.to_string())),
        ("label", payment.label.as_deref().map(shown)),
        ("request id", payment.request_id.as_deref().map(shown)),
        ("amount", Some(format_btc(payment.amount_sat.to_sat()))),
        ("fee", fee(payment)),
    ];
    let facts = table(
        facts
            .into_iter()
            .filter_map(|(name, value)| Some([name.to_owned(), value?])),
    );
    let recipients = table(payment.recipients.iter().map(|it| {
        [
            payee(it),
            format_btc(it.amount_sat.to_sat()),
            it.label.as_deref().map(shown).unwrap_or_default(),
        ]
    }));
    let mut text = format!("{facts}\n\nPaid to:\n{recipients}");
    if !payment.references.is_empty() {
        let references = payment
            .recipients
            .iter()
            .filter_map(|it| Some([payee(it), shown_reference(payment.reference(it.vout)?)]));
        text = format!("{text}\n\nPublic references:\n{}", table(references));
    }
    if attempts.len() < 2 {
        return text;
    }
    let attempts = attempts.iter().map(|it| {
        [
            it.txid.to_string(),
            name(it.state),
            fee(it).unwrap_or_default(),
        ]
    });
    format!(
        "{text}\n\nAttempts, of which at most one confirms:\n{}",
        table(attempts)
    )
}

fn payee(recipient: &PaymentRecipient) -> String {
    let address = recipient.address.clone();
    address.unwrap_or_else(|| format!("output {}", recipient.vout))
}

fn state(payment: &FullWalletPayment) -> String {
    match payment.height {
        Some(height) if payment.is_final => format!("final at height {height}"),
        Some(height) => format!(
            "confirmed at height {height}, {}",
            counted(payment.confirmations as usize, "confirmation")
        ),
        None => name(payment.state),
    }
}

fn fee(payment: &FullWalletPayment) -> Option<String> {
    let size = payment.vsize.map(|size| format!(" for {size} vB"));
    Some(format!(
        "{}{}",
        shown_amount(payment.fee_sat?.to_sat()),
        size.unwrap_or_default()
    ))
}

/// Returns the name of a variant in the REST API.
fn name(variant: impl Serialize) -> String {
    json!(variant).as_str().unwrap_or_default().to_owned()
}

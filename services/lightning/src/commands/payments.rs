//! `invoice`, `pay`, `settle`, `cancel`, `payments`.

use std::fmt::Write as _;
use std::io::Read as _;

use clap::Args;
use serde_json::json;
use synod_api::HashHex;
use synod_api::lightning::{
    CreateInvoice, InvoiceState, LightningPayment, PayInvoice, PaymentState,
};

use super::{Service, amount, coins_of_msat, typed_amount};
use crate::answer::{Answer, Exit, Failure};

/// The most bytes of standard input that are read: a line with a secret in hex, in UTF-16.
const MAX_SECRET_INPUT: u64 = 140;

/// Options of `invoice`.
#[derive(Args)]
pub(crate) struct InvoiceArgs {
    /// The amount, such as 0.001btc or 10000sat; the payer chooses, when absent
    #[arg(value_parser = typed_amount)]
    amount: Option<String>,
    /// A description for the payer
    #[arg(long, default_value = "")]
    description: String,
    /// The time until it expires, such as 90s or 10m [default: 1h]
    #[arg(long, value_name = "TIME", value_parser = synod_service::seconds_in(0..=u32::MAX))]
    expiry: Option<u32>,
    /// Hold a payment until the secret with this SHA-256 is given to `settle`
    #[arg(long, value_name = "HASH")]
    hold: Option<HashHex>,
}

/// Options of `pay`.
#[derive(Args)]
pub(crate) struct PayArgs {
    /// The invoice
    invoice: String,
    /// The amount, where the invoice has none
    #[arg(value_parser = typed_amount)]
    amount: Option<String>,
    /// How long to wait for the result; the payment continues afterwards
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = synod_service::seconds_in(0..=300_u16))]
    wait: u16,
}

/// Options of `settle` and `cancel`.
#[derive(Args)]
pub(crate) struct HeldArgs {
    /// The payment's hash
    payment_hash: HashHex,
}

fn msat(typed: Option<&str>) -> Result<Option<u64>, Failure> {
    Ok(typed.map(amount).transpose()?.map(|it| it.to_sat() * 1000))
}

/// Prints a new invoice.
pub(crate) async fn invoice(service: &Service, args: InvoiceArgs) -> Result<Answer, Failure> {
    let wanted = CreateInvoice {
        amount_msat: msat(args.amount.as_deref())?,
        description: args.description,
        expiry_s: args.expiry,
        payment_hash: args.hold,
    };
    let invoice = service.client.invoice(&wanted).await?;
    let text = invoice.invoice.clone();
    Answer::new(invoice, text)
}

/// Pays an invoice.
pub(crate) async fn pay(service: &Service, args: PayArgs) -> Result<Answer, Failure> {
    let wanted = PayInvoice {
        invoice: args.invoice,
        amount_msat: msat(args.amount.as_deref())?,
        wait_s: Some(args.wait),
    };
    let payment = service.client.pay(&wanted).await?;
    match payment.state {
        PaymentState::Succeeded => {
            let paid = coins_of_msat(payment.amount_msat.unwrap_or(0));
            let fee = coins_of_msat(payment.fee_msat.unwrap_or(0));
            let text = format!("Paid {paid}, and {fee} in routing fees.");
            Answer::new(payment, text)
        }
        PaymentState::Failed => {
            let reason = payment.reason.as_deref().unwrap_or("the node abandoned it");
            let message = format!("nothing was paid: {reason}");
            Err(Failure::new(Exit::Refused, "payment-failed", message))
        }
        PaymentState::Pending => {
            let message = format!("the payment {} is still in flight", payment.id);
            Err(Failure::new(Exit::Timeout, "pending", message)
                .hint("`synod-lightning payments` shows how it ends; do not pay again"))
        }
    }
}

/// Takes a held payment with the secret that standard input has.
pub(crate) async fn settle(service: &Service, args: &HeldArgs) -> Result<Answer, Failure> {
    let mut bytes = Vec::new();
    let mut input = std::io::stdin().take(MAX_SECRET_INPUT);
    input.read_to_end(&mut bytes).map_err(anyhow::Error::from)?;
    let message = "standard input does not hold the secret: 32 bytes, or 64 hex digits";
    let secret = secret(&bytes).ok_or_else(|| Failure::new(Exit::Usage, "usage", message))?;
    service.client.settle(args.payment_hash, secret).await?;
    let text = "The payment is being settled.";
    Answer::new(json!({"payment_hash": args.payment_hash}), text)
}

/// Reads a secret as bytes or as text.
fn secret(input: &[u8]) -> Option<HashHex> {
    if let Ok(bytes) = input.try_into() {
        return Some(HashHex::from_bytes(bytes));
    }
    let text = synod_input::decode(input).ok()?;
    HashHex::parse(text.trim()).ok()
}

/// Cancels a hold invoice, and gives a held payment back.
pub(crate) async fn cancel(service: &Service, args: &HeldArgs) -> Result<Answer, Failure> {
    // If there is no such invoice, the next request says so.
    let before = service.client.payment(args.payment_hash).await.ok();
    service.client.cancel(args.payment_hash).await?;
    let text = match before.and_then(|it| it.invoice_state) {
        Some(InvoiceState::Held) => "The payment is being returned.",
        _ => "The invoice is cancelled; any payment of it will be returned.",
    };
    Answer::new(json!({"payment_hash": args.payment_hash}), text)
}

/// Shows the payments.
pub(crate) async fn list(service: &Service) -> Result<Answer, Failure> {
    let found = service.client.payments().await?;
    let mut text = String::new();
    for payment in &found.payments {
        // Writing to a string does not fail.
        let _ = writeln!(text, "{}", line(payment));
    }
    if found.payments.is_empty() {
        text = "There are no payments.".to_owned();
    }
    Answer::new(found, text)
}

fn line(payment: &LightningPayment) -> String {
    let amount = payment
        .amount_msat
        .map_or("any amount".to_owned(), coins_of_msat);
    let without_money = match payment.invoice_state {
        Some(InvoiceState::Unpaid) => Some("unpaid"),
        Some(InvoiceState::Expired) => Some("expired"),
        Some(InvoiceState::Cancelled) => Some("cancelled"),
        Some(InvoiceState::Held | InvoiceState::Paid) | None => None,
    };
    if let Some(state) = without_money {
        return format!("{}  {state:<7}  invoice for {amount}", payment.id);
    }
    let state = match payment.state {
        PaymentState::Pending => "pending",
        PaymentState::Succeeded => "done",
        PaymentState::Failed => "failed",
    };
    let way = match (payment.outgoing, payment.onchain) {
        (true, false) => "paid",
        (false, false) => "received",
        (true, true) => "paid on the chain",
        (false, true) => "received on the chain",
    };
    format!("{}  {state:<7}  {way} {amount}", payment.id)
}

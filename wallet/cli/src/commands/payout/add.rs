//! `payout add`: queues one payout, or the rows of a payee file.

use clap::Args;
use serde_json::json;
use synod_api::wallet::PayoutState;
use synod_wallet_core::{
    labels::clean, payment_text::PaymentText, references::Reference, text::counted,
};
use synod_wallet_hot::{
    hot::{FileError, HotError, HotWallet, PayoutError},
    request::Caller,
    store::{MAX_QUEUED_PAYOUTS, NewPayout},
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use crate::{
    commands::{HotSession, contract::funding_check, payees, recipients},
    failure::failure,
};

/// The most payouts that a refusal names.
const MAX_NAMED_PAYOUTS: usize = 20;

/// Options of `payout add`.
#[derive(Debug, Clone, Args)]
pub(crate) struct AddArgs {
    /// Recipient as ADDRESS:AMOUNT or payment URI
    #[arg(
        long,
        value_name = "ADDRESS:AMOUNT",
        required_unless_present = "payees",
        conflicts_with_all = ["address_column", "amount_column", "reference_column", "no_references"]
    )]
    to: Option<String>,
    /// Queue each row of a CSV file, as for `send`; an address can have several. Needs --request-id
    #[arg(long, value_name = "FILE", requires = "request_id", conflicts_with_all = ["to", "reference"])]
    payees: Option<String>,
    #[command(flatten)]
    columns: payees::ColumnArgs,
    /// Label of the payout [default: that of the payment URI or row]
    #[arg(long, value_name = "TEXT", value_parser = crate::commands::label::parse_label)]
    label: Option<String>,
    /// Public text of up to 35 bytes that the payee sees, such as an invoice number
    #[arg(long, value_name = "TEXT")]
    reference: Option<Reference>,
    /// Text of your own that the payout and its events carry; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_metadata)]
    metadata: Vec<(String, String)>,
    /// Idempotency key: a request that is repeated with the same id is queued once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Allow a payout to a contract whose timelock can open before it is paid
    #[arg(long)]
    allow_weak_timelock: bool,
}

fn parse_metadata(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text
        .split_once('=')
        .ok_or("expected KEY=VALUE, such as order=1042")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl AddArgs {
    fn payout(&self, payee: PaymentText) -> Result<NewPayout, Failure> {
        let amount = payee.amount.ok_or_else(|| {
            let message = "the recipient has no amount (expected ADDRESS:AMOUNT)";
            Failure::new(Exit::Usage, "recipient-malformed", message)
        })?;
        let (label, _) = clean(&self.label.clone().or(payee.label).unwrap_or_default());
        Ok(NewPayout {
            request_id: self.request_id.clone(),
            address: payee.address,
            amount,
            label: (!label.is_empty()).then_some(label),
            reference: self.reference.clone().or(payee.reference),
            metadata: self.metadata.iter().cloned().collect(),
        })
    }

    async fn check_contracts(
        &self,
        hot: &HotSession,
        wallet: &HotWallet,
        payouts: &[NewPayout],
    ) -> Result<(), Failure> {
        if self.allow_weak_timelock {
            return Ok(());
        }
        let check = funding_check(hot, wallet);
        let checked = check.check_payouts(payouts, &Caller::Operator).await;
        checked.map_err(failure)
    }
}

pub(super) async fn run(
    hot: &HotSession,
    wallet: &HotWallet,
    args: AddArgs,
) -> Result<Output, Failure> {
    if let (Some(file), Some(request_id)) = (&args.payees, &args.request_id) {
        return add_file(hot, wallet, &args, file, request_id).await;
    }
    let to = args.to.as_deref().unwrap_or_default();
    let request = args.payout(recipients::parse(hot, to).await?)?;
    hot.warn_all(recipients::link_note(to).filter(|_| args.reference.is_none()));
    args.check_contracts(hot, wallet, std::slice::from_ref(&request))
        .await?;
    let queued = wallet.payouts().enqueue(request, &Caller::Operator).await;
    let payout = queued.map_err(failure)?;
    Ok(Output::new(&payout, payout.id.to_string()).of_payment())
}

async fn add_file(
    hot: &HotSession,
    wallet: &HotWallet,
    args: &AddArgs,
    file: &str,
    request_id: &str,
) -> Result<Output, Failure> {
    if request_id.trim().is_empty() {
        let message =
            "the request id is empty; name the file's payments, as in --request-id 2027-01";
        return Err(Failure::new(Exit::Usage, "usage", message));
    }
    let rows = payees::read(hot, file, &args.columns)?;
    let (lines, rows): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
    let rows = rows.into_iter().map(|payee| args.payout(payee));
    let rows = rows.collect::<Result<Vec<_>, _>>()?;
    args.check_contracts(hot, wallet, &rows).await?;
    let queued = Box::pin(wallet.payouts().enqueue_file(request_id, rows)).await;
    let queued = queued
        .map_err(failure)?
        .map_err(|error| refusal(error, file, &lines))?;
    let (payouts, repeated) = (queued.payouts, queued.repeated);
    let note = (repeated > 0).then(|| {
        format!(
            "this request id has queued {repeated} of {} before; they were not queued again",
            counted(payouts.len(), "row")
        )
    });
    let rows = lines.iter().zip(&payouts);
    let cancelled = rows.filter(|(_, it)| it.state == PayoutState::Cancelled).map(|(line, it)| {
        format!("{file}, line {line}: payout {} is cancelled; to pay it, queue only that row under a new --request-id", it.id)
    });
    let ids = Vec::from_iter(payouts.iter().map(|it| it.id.to_string()));
    let data = json!({"payouts": payouts, "repeated": repeated});
    Ok(Output::new(data, ids.join("\n"))
        .of_payment()
        .warn_all(note.into_iter().chain(cancelled)))
}

fn refusal(error: FileError, file: &str, lines: &[u64]) -> Failure {
    let taken = |reason: String| {
        let error = HotError::RequestMismatch;
        Failure::of_kind(error.kind(), error.code(), format!("{reason}; nothing was queued")).hint(
            "to correct a row, cancel its payout with `synod-wallet payout cancel ID`, and queue only that row under a new --request-id; other invoices need a new one too",
        )
    };
    match error {
        FileError::Row(position, HotError::RequestMismatch) => taken(format!(
            "{file}, line {}: this request id has queued the row with another amount, label or metadata",
            lines[position]
        )),
        FileError::Row(position, error) => {
            let message = format!(
                "{file}, line {}: {error}; nothing was queued",
                lines[position]
            );
            Failure::of_kind(error.kind(), error.code(), message)
        }
        FileError::QueueFull(position) => {
            let error = HotError::from(PayoutError::QueueFull);
            let message = format!(
                "{file}, line {}: the payout queue, which holds {MAX_QUEUED_PAYOUTS}, has no room from this row on; nothing was queued",
                lines[position]
            );
            let split = "split the file and give each part its own --request-id";
            let hint = match lines.len() > MAX_QUEUED_PAYOUTS as usize {
                true => split.to_owned(),
                false => format!("repeat the command once the queue has paid enough, or {split}"),
            };
            Failure::of_kind(error.kind(), error.code(), message).hint(hint)
        }
        FileError::Replaces(ids) => {
            let named = Vec::from_iter(ids.iter().take(MAX_NAMED_PAYOUTS).map(ToString::to_string));
            taken(format!(
                "{file} has new rows and lacks {} of this request id ({}), so a changed address or reference could be paid twice",
                counted(ids.len(), "payout"),
                named.join(", ")
            ))
        }
    }
}

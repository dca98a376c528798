//! `send`.

use clap::Args;
use serde_json::json;
use synod_wallet_cold::{
    answer::Answer,
    commands::psbt::{AllowArgs, render},
    exit::{Exit, Failure},
    io::{confirm, is_interactive},
};
use synod_wallet_core::{
    amount::parse_fee_rate,
    bitcoin::{FeeRate, OutPoint},
    labels::clean,
    payment_text::PaymentText,
    psbt::{PsbtError, Review, Signer},
    wallet::{Funding, Recipient, TransactionState},
};

use super::{
    HotSession, failure,
    make::{pay_as_shown, preview_answer},
};
use crate::hot::{HotError, HotWallet, Paid, PayRequest, Preview};

/// Whom to pay, how much, at which fee.
#[derive(Debug, Clone, Args)]
pub(crate) struct PaymentArgs {
    /// Recipient as ADDRESS:AMOUNT (50000, 50000sat or 0.0005btc) or payment link (bitcoin:ADDRESS?amount=0.0005);
    /// with --max just ADDRESS
    #[arg(long = "to", value_name = "ADDRESS:AMOUNT", required = true)]
    to: Vec<String>,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Send everything that can be spent to the one recipient; with --from, all of those coins
    #[arg(long)]
    max: bool,
    #[command(flatten)]
    funding: FundingArgs,
    /// What is allowed by name.
    #[command(flatten)]
    pub(crate) allow: AllowArgs,
}

/// Which coins pay, and who bears the fee.
#[derive(Debug, Clone, Args)]
pub(crate) struct FundingArgs {
    /// Spend exactly this coin, frozen or unconfirmed though it may be; several together when given several times
    #[arg(long, value_name = "TXID:VOUT", value_parser = outpoint)]
    from: Vec<OutPoint>,
    /// Spend unconfirmed coins from others too; the payment fails if a sender takes one back
    #[arg(long)]
    unconfirmed: bool,
    /// Take the fee from what the recipients get: the same share from each, the remainder from the first
    #[arg(long)]
    fee_from_amount: bool,
}

/// Reads a coin as people paste it.
pub(crate) fn outpoint(text: &str) -> Result<OutPoint, String> {
    let named = text.trim().to_ascii_lowercase().parse();
    named.map_err(|_| "write TXID:VOUT, as `utxo list` shows it".to_owned())
}

/// Options of `send`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SendArgs {
    #[command(flatten)]
    payment: PaymentArgs,
    /// Show what would be paid; sign and send nothing
    #[arg(long)]
    dry_run: bool,
    /// Id of this request: given twice, it is paid once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

impl PaymentArgs {
    /// Makes the request; asks the explorer for the fee rate where none is given.
    pub(crate) async fn request(
        &self,
        hot: &HotSession,
        request_id: Option<String>,
    ) -> Result<PayRequest, Failure> {
        let recipients = self
            .to
            .iter()
            .map(|to| recipient(to, self.max))
            .collect::<Result<_, _>>()?;
        let fee_rate = match &self.fee_rate {
            Some(text) => parse_fee_rate(text)?,
            None if hot.offline => FeeRate::BROADCAST_MIN,
            None => hot
                .explorer
                .fee_rate()
                .await
                .map_err(|e| failure(e.into()))?,
        };
        Ok(PayRequest {
            recipients,
            fee_rate,
            funding: Funding {
                from: self.funding.from.clone(),
                unconfirmed: self.funding.unconfirmed,
                fee_from_amount: self.funding.fee_from_amount,
                is_repeatable: false,
            },
            request_id,
            overrides: self.allow.overrides(),
        })
    }
}

fn recipient(text: &str, everything: bool) -> Result<Recipient, Failure> {
    let payment = PaymentText::parse(text)?;
    let wrong = |message| Failure::new(Exit::Usage, "recipient-malformed", message);
    match (payment.amount, everything) {
        (None, false) => Err(wrong("a recipient is ADDRESS:AMOUNT").hint("or ADDRESS with --max")),
        (Some(_), true) => Err(
            wrong("--max sends everything, and the recipient names an amount")
                .hint("leave out one of them"),
        ),
        (amount, _) => Ok(Recipient {
            address: payment.address,
            amount,
        }),
    }
}

/// What the payment links call the payment, as a label of the transaction.
fn label(recipients: &[String]) -> Option<String> {
    let payments = recipients
        .iter()
        .filter_map(|to| PaymentText::parse(to).ok());
    let labels: Vec<String> = payments.filter_map(|payment| payment.label).collect();
    let (label, _) = clean(&labels.join(", "));
    (!label.is_empty()).then_some(label)
}

pub(crate) async fn send(hot: &HotSession, args: &SendArgs) -> Result<Answer, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let request = args.payment.request(hot, args.request_id.clone()).await?;
    let preview = wallet.preview(&request).await;
    if args.dry_run {
        return Ok(preview_answer(&preview.map_err(failure)?));
    }
    hot.session.check_signers()?;
    let preview = match preview {
        Ok(preview) => Some(preview),
        // A repeated request may find its coins spent, by itself.
        Err(HotError::Build(_)) if request.request_id.is_some() => None,
        Err(error) => return Err(failure(error)),
    };
    if let Some(preview) = &preview {
        check(hot, &preview.review, args.payment.allow)?;
    }
    let keys = hot.session.wallet_keys()?;
    let paid = pay(hot, &wallet, &keys, (preview, &request)).await?;
    let mut warning = None;
    if let Some(label) = label(&args.payment.to) {
        let named = wallet.set_label(&paid.txid.to_string(), &label).await;
        warning = named
            .err()
            .map(|e| format!("the payment's label was not kept: {e}"));
    }
    Ok(paid_answer(&paid)?.warn_all(warning))
}

/// Pays what was shown, or builds it anew when the wallet has changed since.
pub(crate) async fn pay(
    hot: &HotSession,
    wallet: &HotWallet,
    keys: &impl Signer,
    (preview, request): (Option<Preview>, &PayRequest),
) -> Result<Paid, Failure> {
    // Of a request with an id, only `HotWallet::pay` knows whether it was paid before.
    if let Some(preview) = preview.filter(|_| request.request_id.is_none()) {
        let shown = (preview, request.overrides);
        if let Some(paid) = pay_as_shown(hot, wallet, keys, shown).await? {
            return Ok(paid);
        }
    }
    let paid = wallet.pay(keys, hot.network(), request).await;
    paid.map_err(failure)
}

/// Refuses, asks on a terminal, or takes the answer from `--yes`.
pub(crate) fn check(hot: &HotSession, review: &Review, allow: AllowArgs) -> Result<(), Failure> {
    let refusals = review.refusals(allow.overrides());
    if !refusals.is_empty() {
        return Err(PsbtError::Refused(refusals).into());
    }
    if hot.session.yes {
        return Ok(());
    }
    if is_interactive() && !hot.session.password.password_stdin {
        eprintln!("{}", render(review));
        return confirm("Pay this?");
    }
    match review.warnings().first() {
        None => Ok(()),
        Some(warning) => Err(Failure::new(Exit::Refused, warning.code(), warning)
            .hint("--yes takes warnings as confirmed")),
    }
}

/// Answers with the payment; one that is not known to have arrived has an exit code of its own.
pub(crate) fn paid_answer(paid: &Paid) -> Result<Answer, Failure> {
    let state = match paid.unsent {
        None => TransactionState::Pending,
        Some(_) => TransactionState::Unsent,
    };
    let data = json!({
        "txid": paid.txid, "payment": paid.payment, "fee_sat": paid.fee_sat,
        "size_vb": paid.transaction.vsize(), "is_repeat": paid.is_repeat, "state": state,
    });
    let Some(reason) = &paid.unsent else {
        return Ok(Answer::new(data, paid.txid.to_string()));
    };
    let message = format!(
        "payment {} is signed and stored, but is not known to have been sent: {reason}",
        paid.txid
    );
    let hint = format!(
        "do not pay again: the next command that reaches the explorer sends it; synod-wallet tx drop {} gives it up",
        paid.txid
    );
    Err(Failure::new(Exit::Unsent, "payment-unsent", message)
        .hint(hint)
        .with_answer(data, paid.txid.to_string()))
}

#[cfg(test)]
mod tests {
    use synod_wallet_core::labels::MAX_LABEL_CHARS;

    use super::*;

    const ADDRESS: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

    #[test]
    fn recipients_are_typed_or_come_from_payment_links() {
        let amount = |text: String, everything| {
            let recipient = recipient(&text, everything).map_err(|e| e.code().to_owned());
            recipient.map(|it| it.amount.map(synod_wallet_core::bitcoin::Amount::to_sat))
        };
        let malformed = Err("recipient-malformed".to_owned());
        assert_eq!(
            amount(format!("{ADDRESS}:0.1 BTC"), false),
            Ok(Some(10_000_000))
        );
        assert_eq!(
            amount(format!("BITCOIN:{ADDRESS}?amount=0.1"), false),
            Ok(Some(10_000_000))
        );
        assert_eq!(amount(format!("bitcoin:{ADDRESS}"), true), Ok(None));
        assert_eq!(amount(ADDRESS.to_owned(), false), malformed);
        assert_eq!(amount(format!("{ADDRESS}:1"), true), malformed);
    }

    #[test]
    fn the_label_of_a_link_is_kept_within_its_limit() {
        let link = |label: &str| format!("bitcoin:{ADDRESS}?amount=1&label={label}");
        assert_eq!(label(&[link("Rent%20May")]).as_deref(), Some("Rent May"));
        assert_eq!(label(&[format!("{ADDRESS}:1")]), None);
        let long = label(&[link(&"%C3%A9".repeat(300))]).expect("a label");
        assert_eq!(long.chars().count(), MAX_LABEL_CHARS);
    }
}

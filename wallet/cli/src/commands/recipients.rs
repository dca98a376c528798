//! The ways to write recipients and amounts on the command line.

use clap::Args;
use synod_wallet_core::{
    amount::{AmountError, Ticker, parse_amount},
    bitcoin::Amount,
    payment_text::PaymentText,
};
use synod_wallet_offline::exit::{Exit, Failure};

use super::HotSession;
use crate::resolve::is_name;

/// Whom to pay, and how much.
#[derive(Debug, Clone, Args)]
pub(super) struct RecipientArgs {
    /// An address, the name of one of your wallets, or a payment URI
    #[arg(required_unless_present_any = ["to", "payees"])]
    recipient: Option<String>,
    /// The amount with its unit: 0.1btc or 50000sat
    #[arg(conflicts_with = "to")]
    amount: Option<String>,
    /// Recipient as ADDRESS:AMOUNT (50000sat or 0.0005btc), WALLET:AMOUNT or payment URI; can be repeated
    #[arg(long, value_name = "ADDRESS:AMOUNT")]
    to: Vec<String>,
    /// The same as AMOUNT
    #[arg(long = "amount", value_name = "AMOUNT", conflicts_with = "amount")]
    amount_option: Option<String>,
}

impl RecipientArgs {
    /// Returns the note for a payment link whose reference is not published.
    pub(super) fn link_note(&self) -> Option<String> {
        self.to
            .iter()
            .chain(&self.recipient)
            .find_map(|it| link_note(it))
    }

    pub(super) async fn read(&self, hot: &HotSession) -> Result<Vec<PaymentText>, Failure> {
        let amount = self.amount.as_ref().or(self.amount_option.as_ref());
        let (recipient, amount) = match (&self.to[..], &self.recipient, amount) {
            (all, None, None) => {
                let mut payees = Vec::new();
                for text in all {
                    payees.push(parse(hot, text).await?);
                }
                return Ok(payees);
            }
            ([], Some(recipient), amount) => (recipient, amount),
            ([recipient], Some(amount), None) | ([recipient], None, Some(amount)) => {
                (recipient, Some(amount))
            }
            _ => return Err(malformed("a separate amount needs exactly one recipient")),
        };
        let mut payee =
            parse(hot, recipient)
                .await
                .map_err(|failure| match parse_amount(recipient) {
                    Ok(_) | Err(AmountError::BareNumber(_)) => {
                        failure.hint("write the recipient first, then the amount")
                    }
                    Err(_) => failure,
                })?;
        if let Some(amount) = amount {
            if payee.amount.is_some() {
                return Err(malformed("the recipient has two amounts"));
            }
            payee.amount = Some(with_unit(amount)?);
        } else if let Some((_, amount)) = split(recipient) {
            with_unit(amount)?;
        }
        Ok(vec![payee])
    }
}

/// Returns a note if a payment link has the parameter `reference`. Its author is not the user, so it is never published.
pub(super) fn link_note(text: &str) -> Option<String> {
    let mut fields = text
        .split_once('?')?
        .1
        .split('&')
        .filter_map(|it| it.split_once('='));
    let has_reference =
        fields.any(|(name, value)| name.eq_ignore_ascii_case("reference") && !value.is_empty());
    has_reference.then(|| {
        "the parameter 'reference' of the payment link is not published, so the payee will not see it; --reference TEXT publishes one".to_owned()
    })
}

/// Reads a recipient, in which a wallet's name can take the place of the address.
pub(super) async fn parse(hot: &HotSession, text: &str) -> Result<PaymentText, Failure> {
    let (name, amount) = split(text).map_or((text, None), |(name, amount)| (name, Some(amount)));
    if !is_name(name) {
        return Ok(PaymentText::parse(text)?);
    }
    // As with an address, a malformed amount is reported first.
    amount.map(parse_amount).transpose()?;
    let (address, warnings) = hot.address_of(name).await?;
    for warning in warnings {
        hot.warn(warning);
    }
    Ok(PaymentText {
        address,
        amount: amount.map(with_unit).transpose()?,
        label: Some(format!("wallet {name}")),
        reference: None,
    })
}

/// Splits `RECIPIENT:AMOUNT`, but no payment URI.
fn split(text: &str) -> Option<(&str, &str)> {
    text.split_once(':')
        .filter(|(head, _)| !head.trim().eq_ignore_ascii_case("bitcoin"))
}

/// A bare number is in satoshis after `--to ADDRESS:` and in bitcoin for the faucet, so no other form accepts one.
fn with_unit(text: &str) -> Result<Amount, Failure> {
    let amount = parse_amount(text).map_err(|error| match text {
        "all" | "max" => {
            Failure::from(error).hint("to send everything, write --max in place of the amount")
        }
        _ => error.into(),
    })?;
    if text
        .trim_end()
        .ends_with(|it: char| it.is_ascii_alphabetic())
    {
        return Ok(amount);
    }
    let unit = Ticker::typed_unit();
    let message = format!("'{text}' has no unit: write {text}sat or {text}{unit}");
    Err(Failure::new(Exit::Usage, "amount-malformed", message))
}

fn malformed(message: &str) -> Failure {
    Failure::new(Exit::Usage, "recipient-malformed", message)
        .hint("write RECIPIENT AMOUNT, or --to RECIPIENT:AMOUNT for each of several")
}

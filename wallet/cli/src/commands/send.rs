//! `send`.

use std::cmp::Reverse;

use clap::Args;
use synod_wallet_core::{
    amount::{format_btc, parse_fee_rate},
    bitcoin::OutPoint,
    labels::clean,
    payment_text::PaymentText,
    references::Reference,
    text::counted,
    wallet::{BuildError, Funding, Recipient},
};
use synod_wallet_hot::{
    decide::Intent,
    hot::{HotError, HotWallet, Order},
    inputs::outpoint,
    request::ParsedPayment,
};
use synod_wallet_offline::{
    commands::psbt::AllowArgs,
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    HotSession, failure, label::parse_label, payees, recipients::RecipientArgs, submit::Submission,
};
use crate::resolve::{TxidPrefix, is_name};

/// Whom to pay, how much, at which fee.
#[derive(Debug, Clone, Args)]
pub(crate) struct PaymentArgs {
    #[command(flatten)]
    recipients: RecipientArgs,
    /// Recipients from a CSV file with the columns address, amount and optionally label; - for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "max")]
    payees: Option<String>,
    /// Public text for the payee, such as an invoice number; up to 35 bytes, one for each --to
    #[arg(long, value_name = "TEXT")]
    reference: Vec<Reference>,
    #[command(flatten)]
    columns: payees::ColumnArgs,
    /// Label of the transaction [default: the labels of the recipients]
    #[arg(long, value_name = "TEXT", value_parser = parse_label)]
    label: Option<String>,
    /// Fee rate in sat/vB, including unconfirmed ancestors [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Send the whole spendable balance to one recipient; with --from, all of those coins
    #[arg(long, conflicts_with_all = ["reference_column", "address_column", "amount_column"])]
    max: bool,
    /// With --max: spend only this many coins, the largest confirmed ones first; splits a transaction that is too large
    #[arg(long, value_name = "N", requires = "max", conflicts_with_all = ["from", "unconfirmed", "payees", "reference_column", "address_column", "amount_column"], value_parser = clap::value_parser!(u16).range(1..=1000))]
    max_inputs: Option<u16>,
    #[command(flatten)]
    funding: FundingArgs,
    /// Allow paying a contract whose timed branch is already open, or opens much sooner than it seems to
    #[arg(long)]
    allow_weak_timelock: bool,
    /// What is allowed by name.
    #[command(flatten)]
    pub(crate) allow: AllowArgs,
}

/// Which coins pay, and who bears the fee.
#[derive(Debug, Clone, Args)]
pub(crate) struct FundingArgs {
    /// Spend exactly this coin, even if it is frozen or unconfirmed; can be repeated
    #[arg(long, value_name = "TXID:VOUT", value_parser = parse_coin)]
    from: Vec<OutPoint>,
    /// Also spend unconfirmed incoming coins; the payment fails if a sender double-spends one
    #[arg(long)]
    unconfirmed: bool,
    /// Deduct the fee from the recipients' amounts in equal shares, the remainder from the first
    #[arg(long)]
    fee_from_amount: bool,
    /// Spend through a timelocked recovery path of a miniscript wallet; 1 is the path with the shortest timelock
    #[arg(long, value_name = "N")]
    recovery_path: Option<std::num::NonZeroUsize>,
}

fn parse_coin(text: &str) -> Result<OutPoint, String> {
    outpoint(text).map_err(|error| match is_name(text) {
        true => format!("{error}; to pay from a wallet, write -w {text}"),
        false => error,
    })
}

/// Options of `send`.
#[derive(Debug, Clone, Args)]
pub(crate) struct SendArgs {
    #[command(flatten)]
    payment: PaymentArgs,
    /// Show the payment without signing or sending it
    #[arg(long)]
    dry_run: bool,
    /// Idempotency key: a request that is repeated with the same id is paid once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
    /// Let the request id pay after a rejected or abandoned attempt, until its withdrawal is reported as cancelled
    #[arg(long, requires = "request_id")]
    retry: bool,
    /// The default; accepted for scripts that name it
    #[arg(long, hide = true, requires = "request_id", conflicts_with = "retry")]
    no_retry: bool,
    /// Repeat a request that a restore has lost: an unexplained spend with these recipients is its payment
    #[arg(long, requires = "request_id", conflicts_with = "dry_run")]
    restored: bool,
    /// Pay nothing new, and declare that this unexplained spend, once final, has paid the blocked or ended request
    #[arg(long, value_name = "TXID", requires = "request_id", conflicts_with_all = ["dry_run", "restored"])]
    paid_by: Option<TxidPrefix>,
}

impl PaymentArgs {
    /// Reads the payees of the command line and of the payee file.
    pub(crate) async fn read_payees(&self, hot: &HotSession) -> Result<Vec<PaymentText>, Failure> {
        let mut payees = self.recipients.read(hot).await?;
        add_references(&mut payees, &self.reference)?;
        hot.warn_all(
            self.recipients
                .link_note()
                .filter(|_| self.reference.is_empty()),
        );
        if let Some(file) = &self.payees {
            let rows = payees::read(hot, file, &self.columns)?;
            payees::check_count(file, &rows)?;
            payees.extend(rows.into_iter().map(|(_, payee)| payee));
        }
        Ok(payees)
    }

    fn recipients_of(&self, payees: &[PaymentText]) -> Result<Vec<Recipient>, Failure> {
        let recipients = payees.iter().map(|payee| recipient(payee, self.max));
        recipients.collect()
    }

    /// Makes the order; fetches the fee rate from the explorer if none is given.
    pub(crate) async fn order(
        &self,
        hot: &HotSession,
        wallet: &HotWallet,
        key: Option<String>,
        payees: Vec<PaymentText>,
    ) -> Result<Order, Failure> {
        let recipients = self.recipients_of(&payees)?;
        if self.max && payees.len() > 1 {
            let code = BuildError::Recipients.code();
            return Err(Failure::new(Exit::Usage, code, "--max takes one recipient"));
        }
        let from = match self.max_inputs {
            Some(count) => largest_coins(wallet, count.into()).await?,
            None => self.funding.from.clone(),
        };
        let given = self.fee_rate.as_deref().map(parse_fee_rate).transpose()?;
        let fee_rate = hot.fee_rate(wallet, given).await?;
        let funding = Funding {
            from,
            unconfirmed: self.funding.unconfirmed,
            fee_from_amount: self.funding.fee_from_amount,
            is_repeatable: false,
            is_independent: false,
            recovery_path: self.funding.recovery_path,
        };
        let given_label = self.label.clone().filter(|text| !text.is_empty());
        let mut payment = ParsedPayment::new(key, recipients, funding, given_label.as_deref());
        payment.request.fee_rate = given;
        // A label that is made up of the payees' is stored, but is no part of the fingerprint.
        payment.request.label = given_label.or_else(|| label(&payees));
        if !self.allow_weak_timelock {
            let check = super::contract::funding_check(hot, wallet);
            check.check_recipients(&payment).await.map_err(failure)?;
        }
        wallet
            .fetch_funding_ancestors(hot.network(), &payment.funding)
            .await
            .map_err(failure)?;
        let mut order = Order::of_payment(payment, fee_rate, self.allow.overrides());
        // A request id states by itself whether a payment is a repeat.
        if self.payees.is_some() && order.request.key.is_none() && !self.allow.allow_repeat {
            order.intent = Intent::PayeeFile;
        }
        order.payees = payees;
        order.fetch_data_limit(hot.network()).await;
        Ok(order)
    }
}

/// Refuses the repeat of a payment that is not known to have been sent. Call it before the sync.
pub(super) async fn refuse_unsent(
    wallet: &HotWallet,
    recipients: Vec<Recipient>,
) -> Result<(), Failure> {
    let request = ParsedPayment::new(None, recipients, Funding::default(), None).request;
    wallet
        .permits()
        .check_unsent(&request)
        .await
        .map_err(failure)
}

/// Gives each recipient of the command line its reference, if there are any.
fn add_references(payees: &mut [PaymentText], references: &[Reference]) -> Result<(), Failure> {
    if !references.is_empty() && references.len() != payees.len() {
        let message = format!(
            "the command line has {} and {}",
            counted(payees.len(), "recipient"),
            counted(references.len(), "reference")
        );
        return Err(Failure::new(Exit::Usage, "reference-count", message).hint(
            "give one --reference for each recipient; a payee file takes --reference-column",
        ));
    }
    for (payee, reference) in payees.iter_mut().zip(references) {
        payee.reference = Some(reference.clone());
    }
    Ok(())
}

/// Returns the largest spendable coins, confirmed ones first, so that a repeated merge takes new coins each time.
async fn largest_coins(wallet: &HotWallet, count: usize) -> Result<Vec<OutPoint>, Failure> {
    let mut coins = wallet.coins().await.map_err(failure)?;
    coins.retain(|(coin, _)| coin.is_spendable);
    coins.sort_by_key(|(coin, _)| (coin.confirmations == 0, Reverse(coin.amount_sat)));
    let largest = coins.into_iter().take(count);
    Ok(largest.map(|(coin, _)| coin.outpoint).collect())
}

fn recipient(payment: &PaymentText, everything: bool) -> Result<Recipient, Failure> {
    let wrong = |message| Failure::new(Exit::Usage, "recipient-malformed", message);
    match (payment.amount, everything) {
        (None, false) => Err(
            wrong("the recipient has no amount (expected ADDRESS:AMOUNT)")
                .hint("add an amount, or send everything with --max"),
        ),
        (Some(_), true) => {
            Err(wrong("--max cannot be combined with an amount").hint("remove one of them"))
        }
        (amount, _) => Ok(Recipient {
            address: payment.address.clone(),
            amount,
            reference: payment.reference.clone(),
        }),
    }
}

/// Joins what payment links and payee files call the payment into a label of the transaction.
fn label(payees: &[PaymentText]) -> Option<String> {
    let labels = payees.iter().filter_map(|payee| payee.label.as_deref());
    let (label, _) = clean(&labels.collect::<Vec<_>>().join(", "));
    (!label.is_empty()).then_some(label)
}

pub(crate) async fn send(hot: &HotSession, args: &SendArgs) -> Result<Output, Failure> {
    let wallet = hot.wallet().await?;
    let payees = args.payment.read_payees(hot).await?;
    if args.request_id.is_none() && !args.payment.allow.allow_repeat {
        refuse_unsent(&wallet, args.payment.recipients_of(&payees)?).await?;
    }
    hot.refresh(&wallet).await?;
    let mut order = args
        .payment
        .order(hot, &wallet, args.request_id.clone(), payees)
        .await?;
    order.request.is_single = !args.retry;
    if args.restored {
        order.intent = Intent::Repetition;
    }
    let fee_from_amount = args.payment.funding.fee_from_amount;
    if let Some(prefix) = &args.paid_by {
        let txid = prefix.in_wallet(&wallet).await?;
        let assigned = wallet.assign_payment(&order.request, fee_from_amount, txid, args.dry_run);
        Box::pin(assigned).await.map_err(|error| match error {
            HotError::NotPayer(..) => failure(error).hint(
                "the transaction must be unclaimed, have exactly these recipients and amounts, and have no other references; nothing was sent",
            ),
            other => failure(other),
        })?;
    } else if args.restored {
        let recovered = wallet.recover_payment(&order.request, fee_from_amount, args.dry_run);
        Box::pin(recovered).await.map_err(failure)?;
    }
    let submission = Submission {
        hot,
        wallet: &wallet,
        order: &order,
        is_stdin_taken: args.payment.payees.as_deref() == Some("-"),
    };
    if args.dry_run {
        return submission.preview().await;
    }
    hot.session.check_signers()?;
    let output = submission.pay_payees().await?;
    let what = match &order.payees[..] {
        [
            PaymentText {
                address,
                amount: Some(amount),
                label,
                ..
            },
        ] if !fee_from_amount => {
            let payee = label.clone().unwrap_or_else(|| address.to_string());
            format!("Sent {} to {payee}", format_btc(amount.to_sat()))
        }
        _ => "Sent the payment".to_owned(),
    };
    Ok(hot.announce(output, &what))
}

#[cfg(test)]
mod tests {
    use synod_wallet_core::labels::MAX_LABEL_CHARS;

    use super::*;

    const ADDRESS: &str = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";

    #[test]
    fn recipients_are_parsed_from_plain_text_or_bip21_uris() {
        let amount = |text: String, everything| {
            let payment = PaymentText::parse(&text).expect("a payment");
            let recipient = recipient(&payment, everything).map_err(|e| e.code().to_owned());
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
    fn the_label_of_a_bip21_uri_is_truncated_to_the_limit() {
        let parse = |text: &str| PaymentText::parse(text).expect("a payment");
        let link = |label: &str| parse(&format!("bitcoin:{ADDRESS}?amount=1&label={label}"));
        assert_eq!(label(&[link("Rent%20May")]).as_deref(), Some("Rent May"));
        assert_eq!(label(&[parse(&format!("{ADDRESS}:1"))]), None);
        let long = label(&[link(&"%C3%A9".repeat(300))]).expect("a label");
        assert_eq!(long.chars().count(), MAX_LABEL_CHARS);
    }
}

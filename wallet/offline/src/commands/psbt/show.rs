//! Renders a review as text: every recipient in full, the fee in satoshis and in percent.

use std::{
    fmt::Write,
    io::{self, IsTerminal as _},
};

use synod_cli_output::{UNBROKEN_SPACE, wrap};
use synod_wallet_core::{
    amount::{SAT_PER_BTC, Ticker, format_btc, format_rate, in_coins},
    psbt::{Finding, InputView, OutputView, PaidWallet, Review, Role, Severity},
    text::grouped,
};

use super::{Session, contract, stake};

/// The column at which the values begin.
const INDENT: usize = 13;

/// Renders a review for standard output.
pub fn render(session: &Session, review: &Review) -> String {
    render_for(session, review, io::stdout().is_terminal())
}

/// Renders a review for standard error.
pub fn render_prompt(session: &Session, review: &Review) -> String {
    render_for(session, review, io::stderr().is_terminal())
}

/// A terminal gets wrapped lines and fuller words; scripts get one line for each item.
fn render_for(session: &Session, review: &Review, is_terminal: bool) -> String {
    let sentence = |text: &str| match is_terminal {
        true => in_coins(text),
        false => text.to_owned(),
    };
    let mut text = format!("transaction  {}\n", review.txid);
    // Writing into a string cannot fail.
    let _ = match &session.network {
        Some(network) => writeln!(text, "network      regtest ({network})"),
        None => writeln!(text, "network      regtest"),
    };
    // Security: nothing that is signed commits to the name.
    if let Some(ticker) = Ticker::current() {
        let _ = writeln!(
            text,
            "unit         1 {ticker} = {SAT_PER_BTC} sat; the name does not identify the network"
        );
    }
    for input in &review.inputs {
        text.push_str(&input_text(input, is_terminal));
    }
    let mut outputs: Vec<_> = review.outputs.iter().collect();
    outputs.sort_by_key(|output| output.payee.unwrap_or(usize::MAX));
    for output in outputs {
        text.push_str(&output_text(output, is_terminal));
        if let Some(PaidWallet { name, index }) = &output.wallet {
            let _ = writeln!(
                text,
                "wallet       that is receiving address {index} of '{name}'"
            );
        }
        if let Some(reference) = &output.reference {
            let _ = writeln!(text, "reference    \"{reference}\"");
        }
    }
    text.push_str(&record_text(review));
    text.push_str(&contract::render(review));
    text.push_str(&stake::render(review));
    let _ = writeln!(text, "sent         {}", format_btc(review.sent_sat));
    if review.locked_sat > 0 {
        let _ = writeln!(text, "locked       {}", format_btc(review.locked_sat));
    }
    let _ = writeln!(text, "returned     {}", format_btc(review.returned_sat));
    let _ = writeln!(text, "fee          {}", sentence(&fee_text(review)));
    if let (Some(bump), Some(fee)) = (review.fee_bump, review.fee_sat) {
        let payer = match bump.is_from_amount {
            true => "which the only output pays",
            false => "for the same recipients and amounts",
        };
        let line = format!(
            "from {} sat to {fee} sat, {payer}; replaces {}, which was signed before",
            bump.old_fee_sat, bump.txid
        );
        let _ = writeln!(text, "fee bump     {}", sentence(&line));
    }
    for lock in &review.locks {
        let _ = writeln!(text, "lock         {lock}");
    }
    for note in &review.notes {
        let _ = writeln!(text, "note         {}", sentence(note));
    }
    for finding in &review.findings {
        let kind = match finding.severity() {
            Severity::Warning => "WARNING",
            Severity::Refusal => "REFUSED",
        };
        let effect = match finding {
            Finding::SamePaymentSigned(_) if is_terminal => ", which pays twice",
            _ => "",
        };
        let _ = writeln!(
            text,
            "{kind}      {}{effect}",
            sentence(&finding.to_string())
        );
    }
    text.truncate(text.trim_end().len());
    if is_terminal {
        return Vec::from_iter(text.lines().map(|line| wrap(line, INDENT))).join("\n");
    }
    text
}

fn input_text(input: &InputView, is_terminal: bool) -> String {
    let amount = input.amount_sat.map_or("unknown".to_owned(), format_btc);
    let whose = if input.is_own { "own" } else { "foreign" };
    let proof = if input.is_proven {
        "proven"
    } else {
        "not proven"
    };
    let needed = input.required_signatures;
    let needed = needed.map_or_else(String::new, |needed| format!(" of {needed}"));
    let state = match (is_terminal, input.signatures) {
        (true, 0) if needed.is_empty() => format!("{whose} coin, amount {proof}, not signed yet"),
        (true, count) => format!("{whose} coin, amount {proof}, signatures {count}{needed}"),
        (false, count) => format!("{whose}, {proof}, signatures {count}{needed}"),
    };
    format!("input        {amount}  {state}  {}\n", input.outpoint)
}

fn output_text(output: &OutputView, is_terminal: bool) -> String {
    let role = match output.role {
        Role::Payment => "pays       ".to_owned(),
        Role::Change { index } => format!("change {index:<4}"),
        Role::Own { index } => format!("own {index:<7}"),
        Role::Stake => "locks      ".to_owned(),
        Role::Registration => "registers  ".to_owned(),
        // Each has a line below its output.
        Role::References => return String::new(),
    };
    let target = output
        .address
        .as_deref()
        .map_or_else(|| format!("script {}", output.script), grouped);
    let label = output
        .label
        .as_ref()
        .map_or_else(String::new, |label| format!("  \"{label}\""));
    let amount = format_btc(output.amount_sat);
    if !is_terminal {
        return format!("{role}  {amount}  to {target}{label}\n");
    }
    let (role, whose) = match output.role {
        Role::Change { index } => ("change", format!(" this wallet's change address {index}")),
        Role::Own { index } => ("own", format!(" this wallet's address {index}")),
        _ => (role.as_str(), String::new()),
    };
    let label = label.replacen("  ", " ", 1);
    let target = target.replace(' ', UNBROKEN_SPACE);
    format!("{role:<INDENT$}{amount}  to{whose}{label} {target}\n")
}

fn record_text(review: &Review) -> String {
    let Some(record) = &review.record_operation else {
        return String::new();
    };
    let author = review
        .inputs
        .first()
        .and_then(|input| input.address.as_deref());
    let mut text = format!(
        "record       {}, as {}\n",
        record.summary,
        author.unwrap_or("the first input")
    );
    for detail in &record.details {
        let _ = writeln!(text, "             {detail}");
    }
    text
}

fn fee_text(review: &Review) -> String {
    let (Some(fee), Some(rate)) = (review.fee_sat, review.fee_rate_sat_per_kvb) else {
        return "unknown: an amount is missing or wrong".to_owned();
    };
    let sum = review.weighed_sat();
    // Hundredths of a percent, without floating point.
    let share = u128::from(fee) * 10_000 / u128::from(sum.max(1));
    let ancestors = match review.effective_fee_rate_sat_per_kvb {
        _ if review.has_unknown_ancestors => {
            "; the effective rate may be lower: the fees of unconfirmed ancestors are unknown"
                .to_owned()
        }
        Some(rate) => format!(
            "; effective rate {} with unconfirmed ancestors",
            format_rate(rate)
        ),
        None => String::new(),
    };
    format!(
        "{fee} sat ({}.{:02} %), {}{ancestors}",
        share / 100,
        share % 100,
        format_rate(rate)
    )
}

//! `history`: the wallet's transactions as text, JSON or CSV.

use std::{ops::RangeInclusive, path::PathBuf};

use clap::Args;
use serde_json::json;
use synod_wallet_core::{
    amount::format_btc,
    dates::utc,
    text::counted,
    wallet::{HistoryEntry, TransactionState},
};
use synod_wallet_hot::{
    history::{Order, Selection, csv, parse_date},
    hot::{HotError, HotWallet, Labels},
    responses::{history_entry, with_fields},
};
use synod_wallet_offline::{
    commands::label::shown, exit::Failure, io::write_output, output::Output,
};

use super::{HotSession, failure};

/// The default number of transactions to list.
const LISTED: u32 = 50;
/// The largest `--limit`, and the default for CSV.
const MAX_LISTED: u32 = 100_000;

/// Options of `history`.
#[derive(Debug, Clone, Args)]
pub(crate) struct HistoryArgs {
    /// Maximum number of transactions [default: 50, with --csv all]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_LISTED)))]
    limit: Option<u32>,
    /// Sort order
    #[arg(long, value_enum, default_value_t = Order::Newest)]
    order: Order,
    /// Start date: 2026-12-21, 2026-12, 2026, or with a time as 2026-12-21T20:30 (UTC)
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    since: Option<RangeInclusive<u64>>,
    /// End date, inclusive: a day, month or year counts to its end
    #[arg(long, value_name = "DATE", value_parser = parse_date)]
    until: Option<RangeInclusive<u64>>,
    /// Export as CSV, with amounts in satoshis
    #[arg(long)]
    csv: bool,
    /// Write the CSV to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE", requires = "csv")]
    output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long, requires = "output")]
    force: bool,
}

pub(crate) async fn run(hot: &HotSession, args: &HistoryArgs) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let selection = Selection {
        order: args.order,
        since: args.since.clone(),
        until: args.until.clone(),
    };
    let mut entries = selection.read(&wallet).await.map_err(failure)?;
    let (all, default) = (entries.len(), if args.csv { MAX_LISTED } else { LISTED });
    entries.truncate(args.limit.unwrap_or(default) as usize);
    let labels = wallet.labels_for(&entries).await.map_err(failure)?;
    let explorer = (!hot.offline).then_some(&hot.explorer);
    wallet
        .add_fees(&mut entries, explorer)
        .await
        .map_err(failure)?;
    let final_height = wallet.final_height(explorer).await.map_err(failure)?;
    let is_final = |entry: &HistoryEntry| entry.height.is_some() && entry.height <= final_height;
    let mut rows = Vec::new();
    for entry in &entries {
        let body = history_entry(entry, &labels, final_height)?;
        rows.push(with_fields(body, json!({"net_sat": entry.net_sat})));
    }
    let output = if args.csv {
        let table = csv::text(&entries, &labels);
        match &args.output {
            Some(path) => {
                write_output(path, &csv::file(&table), args.force)?;
                let text = format!(
                    "{} written to {}",
                    counted(rows.len(), "transaction"),
                    path.display()
                );
                Output::new(json!({"file": path, "transactions": rows.len()}), text)
            }
            None => Output::new(rows, table),
        }
    } else {
        let lines: Vec<String> = entries
            .iter()
            .map(|entry| line(entry, &labels, is_final(entry)))
            .collect();
        Output::new(rows, lines.join("\n"))
    };
    if entries.len() == all {
        return Ok(output);
    }
    let shown = entries.len();
    Ok(output.warn(format!(
        "{shown} of {all} transactions; --limit {all} shows all"
    )))
}

/// Stores what `history --offline` needs to list the newest transactions with their fees and finality.
pub(super) async fn prepare_offline(hot: &HotSession, wallet: &HotWallet) -> Result<(), HotError> {
    let mut entries = wallet.history().await?;
    entries.truncate(LISTED as usize);
    wallet.add_fees(&mut entries, Some(&hot.explorer)).await?;
    wallet.final_height(Some(&hot.explorer)).await.map(drop)
}

fn line(entry: &HistoryEntry, labels: &Labels, is_final: bool) -> String {
    let sign = if entry.net_sat < 0 { '-' } else { '+' };
    let state = match entry.height {
        Some(height) if is_final => format!("height {height}, final"),
        Some(height) => format!("height {height}, {} confirmations", entry.confirmations),
        None if entry.state == TransactionState::Unsent => "signed, not sent yet".to_owned(),
        None => "unconfirmed".to_owned(),
    };
    let date = entry
        .time
        .map_or(String::new(), |time| format!("  {}", utc(time)));
    let label = labels.of_transaction(entry);
    let label = label.map_or(String::new(), |label| format!("  {}", shown(label)));
    let amount = format_btc(entry.net_sat.unsigned_abs());
    format!("{}  {sign}{amount}{date}  {state}{label}", entry.txid)
}

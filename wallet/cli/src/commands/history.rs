//! `history`: the wallet's transactions as text, JSON or CSV.

mod books;
pub(crate) mod table;

use std::{
    collections::HashMap,
    io::{IsTerminal as _, Read},
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

use clap::Args;
use serde_json::json;
use synod_api::wallet::FullWalletPayment;
use synod_wallet_core::{
    amount::format_btc,
    bitcoin::Txid,
    dates::utc,
    references::spreadsheet::Marking,
    text::counted,
    wallet::{HistoryEntry, TransactionState},
};
use synod_wallet_hot::{
    history::{Bookings, HistoryReferences, Order, Selection, csv, parse_date},
    hot::{ExportFormat, HotError, HotWallet, Labels, RecentWallet},
    responses::{history_entry, with_fields},
};
use synod_wallet_offline::{
    commands::label::shown,
    exit::Failure,
    io::write_public,
    output::{Output, print_file},
};

use super::{
    HotSession,
    attempts::to_txid,
    failure,
    row_limit::{RowLimit, SCREEN},
};

/// Options of `history`.
#[derive(Debug, Clone, Args)]
pub(crate) struct HistoryArgs {
    /// Maximum number of transactions [default: 50 on a terminal; all in a pipe, as JSON or as CSV]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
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
    /// One row per recipient or receiving address [default on a terminal, except with --csv]
    #[arg(long)]
    by_recipient: bool,
    /// One row per change of the balance or the stake, with its kind, and the totals before and after
    #[arg(long, conflicts_with_all = ["by_recipient", "limit"])]
    statement: bool,
    /// Add the references of the outputs, in CSV as a last column [default on a terminal, except with --csv]
    #[arg(long)]
    references: bool,
    /// Add that column with an apostrophe before every reference, not only before those that a spreadsheet would change
    #[arg(long, requires = "csv")]
    references_as_text: bool,
    /// Write the CSV to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE", requires = "csv")]
    output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long, requires = "output")]
    force: bool,
}

impl HistoryArgs {
    /// Returns whether a person reads the output. Scripts get the released lines and columns unless they ask for others.
    fn is_interactive(&self) -> bool {
        !self.csv && std::io::stdout().is_terminal()
    }

    /// Returns how references are marked in CSV; `None` if they are not shown.
    fn references(&self) -> Option<Marking> {
        Marking::of_options(
            self.references || self.is_interactive(),
            self.references_as_text,
        )
    }
}

/// Marks a reference, so that the text of a stranger does not pass for one of the user's labels.
pub(crate) fn shown_reference(text: &str) -> String {
    format!("reference \"{text}\"")
}

pub(crate) async fn run(hot: &HotSession, args: &HistoryArgs) -> Result<Output, Failure> {
    let wallet = hot.fresh_wallet().await?;
    let selection = Selection {
        order: args.order,
        since: args.since.clone(),
        until: args.until.clone(),
    };
    let is_csv = args.output.is_some() || (args.csv && !hot.as_json);
    if is_csv && args.limit.is_none() && !args.by_recipient {
        let references = args.references();
        let format = match args.statement {
            true => ExportFormat::Statement { references },
            false => ExportFormat::History { references },
        };
        let export = wallet
            .export(&selection, format, hot.network())
            .await
            .map_err(failure)?;
        let transactions = export.count;
        return match &args.output {
            Some(path) => write(path, export, transactions, args.force),
            None => print_file(export).map(|()| Output::new((), "")),
        };
    }
    if args.statement {
        let statement = wallet.statement(&selection, hot.network()).await;
        return books::output(hot, &wallet, &statement.map_err(failure)?, args).await;
    }
    let limit = RowLimit::new(hot, args.limit, if args.csv { u32::MAX } else { SCREEN });
    let (mut entries, all) = selection
        .read_first(&wallet, limit.rows())
        .await
        .map_err(failure)?;
    let labels = wallet.labels_for(&entries).await.map_err(failure)?;
    let explorer = (!hot.offline).then_some(&hot.explorer);
    wallet
        .add_fees(&mut entries, explorer)
        .await
        .map_err(failure)?;
    let final_height = wallet.final_height(explorer).await.map_err(failure)?;
    let by_recipient = args.by_recipient || args.is_interactive();
    let mut payments = HashMap::new();
    if by_recipient || args.references().is_some() || hot.as_json {
        let txids = Vec::from_iter(entries.iter().map(|entry| entry.txid));
        let described = wallet
            .describe_with_recipients(&txids, None)
            .await
            .map_err(failure)?;
        payments.extend(described.into_iter().map(|it| (to_txid(it.txid), it)));
    }
    let mut bookings = Bookings::new();
    if by_recipient || is_csv {
        bookings = wallet.bookings(&entries, explorer).await.map_err(failure)?;
    }
    let listing = Listing {
        bookings,
        entries: &entries,
        payments,
        labels,
        final_height,
        references: args.references(),
    };
    let text = if by_recipient {
        wallet
            .read_recent(|wallet| listing.by_recipient(wallet, args.csv))
            .await
            .map_err(failure)?
    } else {
        listing.by_transaction(args.csv)
    };
    let output = match &args.output {
        Some(path) => write(path, csv::file(&text).as_slice(), entries.len(), args.force)?,
        None if hot.as_json => Output::new(listing.json()?, text),
        None => Output::new((), text),
    };
    if entries.len() == all {
        return Ok(output);
    }
    let shown = entries.len();
    Ok(output.warn(format!(
        "{shown} of {all} transactions; --limit {all} shows all"
    )))
}

/// The selected transactions.
struct Listing<'a> {
    entries: &'a [HistoryEntry],
    /// Empty if the format shows no recipients.
    payments: HashMap<Txid, FullWalletPayment>,
    /// Empty if the format shows no fees.
    bookings: Bookings,
    labels: Labels,
    final_height: Option<u32>,
    references: Option<Marking>,
}

impl Listing<'_> {
    fn by_recipient(&self, wallet: &RecentWallet, as_csv: bool) -> String {
        let rows = self.entries.iter().filter_map(|entry| {
            let (payment, booking) = (
                self.payments.get(&entry.txid)?,
                self.bookings.get(&entry.txid)?,
            );
            Some(wallet.statement_rows(entry, payment, booking))
        });
        let rows = Vec::from_iter(rows.flatten());
        if as_csv {
            return csv::by_recipient(&rows, &self.labels, self.references);
        }
        table::text(
            &rows,
            &self.labels,
            self.final_height,
            self.references.is_some(),
        )
    }

    fn by_transaction(&self, as_csv: bool) -> String {
        let payments = self.payments.iter().filter(|_| self.references.is_some());
        let references =
            HistoryReferences::from_iter(payments.map(|(txid, it)| (*txid, it.references.clone())));
        if as_csv {
            let marked = self.references.map(|marking| (&references, marking));
            return csv::text(self.entries, &self.bookings, marked);
        }
        let lines = self.entries.iter().map(|entry| {
            let mut fields = vec![line(entry, &self.labels, entry.height <= self.final_height)];
            let own = references.get(&entry.txid).into_iter().flatten();
            fields.extend(own.map(|it| shown_reference(&it.reference)));
            fields.join("  ")
        });
        Vec::from_iter(lines).join("\n")
    }

    fn json(&self) -> Result<Vec<serde_json::Value>, Failure> {
        let rows = self.entries.iter().map(|entry| {
            let payment = self.payments.get(&entry.txid);
            let fields = json!({
                "net_sat": entry.net_sat,
                "direction": payment.map(|it| it.direction),
                "recipients": payment.map(|it| &it.recipients),
            });
            let references = payment.map(|it| it.references.clone()).unwrap_or_default();
            let entry = history_entry(entry, &self.labels, self.final_height, references)
                .map_err(failure)?;
            Ok(with_fields(entry, fields))
        });
        rows.collect()
    }
}

fn write(
    path: &Path,
    table: impl Read,
    transactions: usize,
    force: bool,
) -> Result<Output, Failure> {
    write_public(path, table, force)?;
    let text = format!(
        "{} written to {}",
        counted(transactions, "transaction"),
        path.display()
    );
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    let warning = ["xlsx", "xls", "ods"].iter().any(|it| extension == *it).then(|| {
        "the file is CSV, which a spreadsheet may not open under this name; let the name end in .csv".to_owned()
    });
    let data = json!({"file": path, "transactions": transactions});
    Ok(Output::new(data, text).warn_all(warning))
}

/// Stores what `history --offline` needs to list the newest transactions with their fees and finality.
pub(super) async fn prepare_offline(hot: &HotSession, wallet: &HotWallet) -> Result<(), HotError> {
    let (mut entries, _) = Selection::default()
        .read_first(wallet, SCREEN as usize)
        .await?;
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

//! The history as CSV (RFC 4180) for spreadsheets.
//!
//! Security: labels and references are the only free text, and are quoted here instead of by the `csv` crate. Spreadsheets also
//! split at semicolons, tabs or spaces, after which a text could start a formula. The crate quotes either too little for that, or
//! every text cell, which would change the columns that scripts cut out.

use serde_json::json;
use synod_wallet_core::{
    dates::utc,
    references::spreadsheet::{Marking, is_formula},
    wallet::HistoryEntry,
};

use super::{
    Booking, Bookings, HistoryReferences, books::Statement, labels::Labels, statement::StatementRow,
};
use crate::store::accounts::name;

const HEADER: &str = "date,txid,state,height,confirmations,amount_sat,fee_sat,label";
const RECIPIENT_HEADER: &str =
    "date,txid,vout,state,height,confirmations,address,amount_sat,fee_sat,label,transaction_label";
const STATEMENT_HEADER: &str =
    "date,kind,txid,vout,state,height,address,balance_change_sat,stake_change_sat,signed_sat,label";
/// Begins a file that is not ASCII. Spreadsheets read UTF-8 only after it.
pub(crate) const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Formats transactions as CSV. With `references`, their column has a line for each reference of a transaction.
pub fn text(
    entries: &[HistoryEntry],
    bookings: &Bookings,
    references: Option<(&HistoryReferences, Marking)>,
) -> String {
    let rows = entries.iter().map(|entry| {
        let booking = bookings.get(&entry.txid);
        let cells = [
            entry.time.map(utc),
            Some(entry.txid.to_string()),
            json!(entry.state).as_str().map(str::to_owned),
            entry.height.map(|height| height.to_string()),
            Some(entry.confirmations.to_string()),
            Some(entry.net_sat.to_string()),
            booking.and_then(|it| it.fee_sat).map(|fee| fee.to_string()),
            booking.and_then(Booking::description).as_deref().map(cell),
        ];
        let own = references.and_then(|(it, _)| it.get(&entry.txid));
        let own = Vec::from_iter(own.into_iter().flatten().map(|it| it.reference.as_str()));
        (cells, own.join("\n"))
    });
    table(HEADER, rows, references.map(|(_, marking)| marking))
}

/// Formats one row per recipient as CSV.
pub fn by_recipient(
    rows: &[StatementRow<'_>],
    labels: &Labels,
    references: Option<Marking>,
) -> String {
    let rows = rows.iter().map(|row| {
        let entry = row.entry;
        let cells = [
            entry.time.map(utc),
            Some(entry.txid.to_string()),
            row.vout.map(|vout| vout.to_string()),
            json!(entry.state).as_str().map(str::to_owned),
            entry.height.map(|height| height.to_string()),
            Some(entry.confirmations.to_string()),
            row.address.map(str::to_owned),
            Some(row.amount_sat.to_string()),
            row.fee_sat.map(|fee| fee.to_string()),
            row.label.map(cell),
            labels.of_txid(entry.txid).map(cell),
        ];
        (cells, row.reference.unwrap_or_default().to_owned())
    });
    table(RECIPIENT_HEADER, rows, references)
}

/// Formats the rows of a statement as CSV.
pub fn statement(statement: &Statement, references: Option<Marking>) -> String {
    let rows = statement.rows.iter().map(|row| {
        let cells = [
            Some(row.date.clone()),
            Some(name(row.kind)),
            Some(row.txid.to_string()),
            row.vout.map(|it| it.to_string()),
            Some(name(row.state)),
            row.height.map(|it| it.to_string()),
            row.address.clone(),
            Some(row.balance_change_sat.to_string()),
            Some(row.stake_change_sat.to_string()),
            row.signed_sat.map(|it| it.to_string()),
            row.label.as_deref().map(cell),
        ];
        (cells, row.reference.clone().unwrap_or_default())
    });
    table(STATEMENT_HEADER, rows, references)
}

/// Joins rows, each with its cells and its reference. That column is the last, and only added on request, since scripts
/// depend on the released ones.
fn table<const N: usize>(
    header: &str,
    rows: impl Iterator<Item = ([Option<String>; N], String)>,
    references: Option<Marking>,
) -> String {
    let title = references.map_or("", |_| ",reference");
    let mut text = format!("{header}{title}\r\n");
    for (cells, reference) in rows {
        let mut cells = Vec::from(cells.map(Option::unwrap_or_default));
        cells.extend(references.map(|marking| marked_cell(&reference, marking)));
        text += &(cells.join(",") + "\r\n");
    }
    text
}

/// Returns the contents of a CSV file.
pub fn file(text: &str) -> Vec<u8> {
    let mark = if text.is_ascii() { "" } else { BYTE_ORDER_MARK };
    format!("{mark}{text}").into_bytes()
}

/// Quotes free text, with an apostrophe before each formula.
fn cell(text: &str) -> String {
    marked_cell(text, Marking::Formulas)
}

fn marked_cell(text: &str, marking: Marking) -> String {
    let marked = marking.apply(text);
    if is_formula(text) || text.contains([',', ';', '"', '\r', '\n', '\t', ' ']) {
        format!("\"{}\"", marked.replace('"', "\"\""))
    } else {
        marked
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_text_starts_a_formula() {
        for (text, expected) in [
            ("INV-1", "INV-1"),
            ("=1", "\"'=1\""),
            ("a;b\nc", "\"a;b\nc\""),
            ("a;=1;", "\"a;'=1;\""),
            ("a;\"=1", "\"a;'\"\"=1\""),
            ("a\n@b", "\"a\n'@b\""),
            ("a\r=1", "\"a\r'=1\""),
            ("\r=1", "\"'\r'=1\""),
            ("a\r\nb", "\"a\r\nb\""),
            ("a;\nb", "\"a;\nb\""),
        ] {
            assert_eq!(cell(text), expected, "{text:?}");
        }
    }

    #[test]
    fn cells_are_escaped_against_formula_injection() {
        for text in ["=1+1", "+1", "-1", "@SUM(A1)", "\t=1", " =1", "\u{ff1d}1"] {
            assert_eq!(cell(text), format!("\"'{text}\""), "{text:?}");
        }
        assert_eq!(cell("a=1"), "a=1");
    }

    #[test]
    fn quotes_and_line_ends_survive_and_numbers_stay_numbers() {
        assert_eq!(cell("say \"hi\",\nthen go"), "\"say \"\"hi\"\",\nthen go\"");
        let entry = HistoryEntry {
            txid: "11".repeat(32).parse().expect("a txid"),
            net_sat: -5,
            received_sat: 0,
            sent_sat: 5,
            fee_sat: None,
            confirmations: 0,
            height: None,
            time: None,
            state: synod_wallet_core::wallet::TransactionState::Pending,
        };
        let row = format!(",{},pending,,0,-5,,\r\n", entry.txid);
        let written = text(&[entry], &Bookings::new(), None);
        assert_eq!(written, format!("{HEADER}\r\n{row}"));
        assert!(!file(&written).starts_with(b"\xef\xbb\xbf"));
        assert!(file("é").starts_with(b"\xef\xbb\xbf"));
    }
}

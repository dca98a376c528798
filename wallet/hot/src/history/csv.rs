//! The history as CSV (RFC 4180) for spreadsheets.
//!
//! Security: labels and references are the only free text, and are quoted here instead of by the `csv` crate. Spreadsheets also
//! split at semicolons, tabs or spaces, after which a text could start a formula. The crate quotes either too little for that, or
//! every text cell, which would change the columns that scripts cut out.

use serde_json::json;
use synod_wallet_core::{dates::utc, wallet::HistoryEntry};

use super::{HistoryReferences, books::Statement, labels::Labels, statement::StatementRow};
use crate::store::accounts::name;

const HEADER: &str = "date,txid,state,height,confirmations,amount_sat,fee_sat,label";
const RECIPIENT_HEADER: &str =
    "date,txid,vout,state,height,confirmations,address,amount_sat,fee_sat,label,transaction_label";
const STATEMENT_HEADER: &str =
    "date,kind,txid,vout,state,height,address,balance_change_sat,stake_change_sat,signed_sat,label";
/// The characters that start a formula; the last four are the full-width forms of the first four.
const FORMULA: [char; 11] = [
    '=', '+', '-', '@', '\t', '\r', '\n', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}',
];

/// Formats transactions as CSV. With `references`, their column has a line for each reference of a transaction.
pub fn text(
    entries: &[HistoryEntry],
    labels: &Labels,
    references: Option<&HistoryReferences>,
) -> String {
    let rows = entries.iter().map(|entry| {
        let cells = [
            entry.time.map(utc),
            Some(entry.txid.to_string()),
            json!(entry.state).as_str().map(str::to_owned),
            entry.height.map(|height| height.to_string()),
            Some(entry.confirmations.to_string()),
            Some(entry.net_sat.to_string()),
            entry.fee_sat.map(|fee| fee.to_string()),
            labels.of_transaction(entry).map(cell),
        ];
        let own = references.and_then(|it| it.get(&entry.txid));
        let own = Vec::from_iter(own.into_iter().flatten().map(|it| it.reference.as_str()));
        (cells, own.join("\n"))
    });
    table(HEADER, rows, references.is_some())
}

/// Formats one row per recipient as CSV.
pub fn by_recipient(rows: &[StatementRow<'_>], labels: &Labels, with_references: bool) -> String {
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
    table(RECIPIENT_HEADER, rows, with_references)
}

/// Formats the rows of a statement as CSV.
pub fn statement(statement: &Statement, with_references: bool) -> String {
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
    table(STATEMENT_HEADER, rows, with_references)
}

/// Joins rows, each with its cells and its reference. That column is the last, and only added on request, since scripts
/// depend on the released ones.
fn table<const N: usize>(
    header: &str,
    rows: impl Iterator<Item = ([Option<String>; N], String)>,
    with_references: bool,
) -> String {
    let line = |cells: &str, reference: &str| match with_references {
        true => format!("{cells},{}\r\n", reference_cell(reference)),
        false => format!("{cells}\r\n"),
    };
    let lines = rows.map(|(cells, reference)| {
        line(&cells.map(Option::unwrap_or_default).join(","), &reference)
    });
    line(header, "reference") + &lines.collect::<String>()
}

/// Returns the contents of a CSV file. Spreadsheets read UTF-8 only after a byte-order mark.
pub fn file(text: &str) -> Vec<u8> {
    let mark = if text.is_ascii() { "" } else { "\u{feff}" };
    format!("{mark}{text}").into_bytes()
}

/// Quotes free text. An apostrophe before a formula marks it as text for spreadsheets.
fn cell(text: &str) -> String {
    let is_formula = text.trim_start_matches(' ').starts_with(FORMULA);
    if !is_formula && !text.contains([',', ';', '"', '\r', '\n', '\t', ' ']) {
        return text.to_owned();
    }
    let mark = if is_formula { "'" } else { "" };
    format!("\"{mark}{}\"", text.replace('"', "\"\""))
}

/// As [`cell`], with an apostrophe also before a formula that follows a semicolon or begins a further line.
///
/// Security: where the list separator is a semicolon, a spreadsheet does not see this cell begin, and so ignores its quotes.
fn reference_cell(text: &str) -> String {
    let parts = text.split_inclusive([';', '\n']).enumerate();
    let marked = parts.flat_map(|(at, part)| {
        let start = part.trim_start_matches([' ', '"', '\n']);
        let is_formula = at > 0 && start.starts_with(FORMULA);
        [if is_formula { "'" } else { "" }, part]
    });
    cell(&marked.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_reference_starts_a_formula() {
        for (text, expected) in [
            ("INV-1", "INV-1"),
            ("=1", "\"'=1\""),
            ("a;b\nc", "\"a;b\nc\""),
            ("a;=1;", "\"a;'=1;\""),
            ("a;\"=1", "\"a;'\"\"=1\""),
            ("a\n@b", "\"a\n'@b\""),
            ("a;\nb", "\"a;\nb\""),
        ] {
            assert_eq!(reference_cell(text), expected, "{text:?}");
        }
    }

    #[test]
    fn cells_are_escaped_against_formula_injection() {
        for text in [
            "=1+1",
            "+1",
            "-1",
            "@SUM(A1)",
            "\t=1",
            "\r=1",
            " =1",
            "\u{ff1d}1",
        ] {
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
        let written = text(&[entry], &Labels::default(), None);
        assert_eq!(written, format!("{HEADER}\r\n{row}"));
        assert!(!file(&written).starts_with(b"\xef\xbb\xbf"));
        assert!(file("é").starts_with(b"\xef\xbb\xbf"));
    }
}

//! The history as a table with one row per recipient.

use rustix::termios::tcgetwinsize;
use synod_wallet_core::{amount::format_btc, dates::utc, text::counted, wallet::TransactionState};
use synod_wallet_hot::{history::statement::StatementRow, hot::Labels};
use synod_wallet_offline::{
    commands::label::shown,
    output::{shown_amount, table},
};

use super::shown_reference;

const HEADER: [&str; 7] = ["DATE", "TXID", "ADDRESS", "AMOUNT", "FEE", "STATE", "LABEL"];
/// The digits of a txid that are shown; `tx show` accepts them.
pub(crate) const SHORT_TXID_CHARS: usize = 8;

pub(super) fn text(
    rows: &[StatementRow<'_>],
    labels: &Labels,
    final_height: Option<u32>,
    with_references: bool,
) -> String {
    if rows.is_empty() {
        return "No transactions.".to_owned();
    }
    let lines = rows.iter().map(|row| {
        let entry = row.entry;
        let state = match entry.state {
            TransactionState::Unsent => "not sent yet".to_owned(),
            TransactionState::Pending => "unconfirmed".to_owned(),
            TransactionState::Confirmed if entry.height <= final_height => "final".to_owned(),
            TransactionState::Confirmed => counted(entry.confirmations as usize, "confirmation"),
        };
        let sign = if row.amount_sat < 0 { '-' } else { '+' };
        let label = shown_labels(row.label, labels.of_txid(entry.txid));
        let reference = row
            .reference
            .filter(|_| with_references)
            .map(shown_reference);
        [
            entry.time.map(utc).unwrap_or_default(),
            entry.txid.to_string()[..SHORT_TXID_CHARS].to_owned(),
            row.address.unwrap_or("-").to_owned(),
            format!("{sign}{}", format_btc(row.amount_sat.unsigned_abs())),
            row.fee_sat.map(shown_amount).unwrap_or_default(),
            state,
            Vec::from_iter(label.into_iter().chain(reference)).join("  "),
        ]
    });
    let lines = Vec::from_iter([HEADER.map(str::to_owned)].into_iter().chain(lines));
    let columns = tcgetwinsize(std::io::stdout()).map_or(0, |size| size.ws_col.into());
    let mut parts = vec![layout(&lines, columns)];
    // `bump`, `cancel` and `tx wait` need the whole txid.
    let unconfirmed = rows.iter().filter(|row| row.entry.height.is_none());
    parts.extend(unconfirmed.map(|row| format!("Unconfirmed: {}", row.entry.txid)));
    parts.dedup();
    parts.join("\n")
}

/// Returns the labels of a row and of its transaction.
pub(super) fn shown_labels(own: Option<&str>, of_transaction: Option<&str>) -> Option<String> {
    match (own, of_transaction) {
        (Some(own), Some(other)) if own != other => {
            Some(format!("{} ({})", shown(other), shown(own)))
        }
        _ => own.or(of_transaction).map(shown),
    }
}

/// Puts address and label on a second line if the table is wider than the terminal; 0 columns mean no limit.
fn layout(rows: &[[String; 7]], columns: usize) -> String {
    let wide = table(rows.iter().cloned());
    if columns == 0 || wide.lines().all(|line| line.chars().count() <= columns) {
        return wide;
    }
    let narrow = table(
        rows.iter()
            .cloned()
            .map(|[date, txid, _, amount, fee, state, _]| [date, txid, amount, fee, state]),
    );
    let entries = narrow.lines().zip(rows).enumerate().map(
        |(at, (line, [_, _, address, .., label]))| match at {
            0 => line.to_owned(),
            _ => format!("{line}\n  {address}  {label}")
                .trim_end()
                .to_owned(),
        },
    );
    Vec::from_iter(entries).join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payment_fits_80_columns() {
        let address = "bcrt1q6rz28mcfaxtmd6v789l9rrlrusdprr9pz3cppk";
        let row = [
            &utc(1_800_000_000),
            "3ec982c2",
            address,
            "-10.04000000 BTC",
            "1410 sat",
            "103 confirmations",
            "May payroll",
        ];
        let rows = [HEADER, row].map(|cells| cells.map(str::to_owned));
        let narrow = layout(&rows, 80);
        assert!(narrow.lines().all(|line| line.len() <= 80), "{narrow}");
        assert!(row.iter().all(|cell| narrow.contains(cell)), "{narrow}");
        assert_eq!(layout(&rows, 200).lines().count(), 2);
    }
}

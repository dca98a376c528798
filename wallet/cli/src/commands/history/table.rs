//! The history as a table with one row per recipient.

use synod_wallet_core::{amount::format_btc, dates::utc, text::counted, wallet::TransactionState};
use synod_wallet_hot::{history::statement::StatementRow, hot::Labels};
use synod_wallet_offline::{commands::label::shown, output::table};

const HEADER: [&str; 7] = ["DATE", "TXID", "ADDRESS", "AMOUNT", "FEE", "STATE", "LABEL"];
/// The digits of a txid that are shown; `tx show` accepts them.
pub(crate) const SHORT_TXID_CHARS: usize = 8;

pub(super) fn text(
    rows: &[StatementRow<'_>],
    labels: &Labels,
    final_height: Option<u32>,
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
        [
            entry.time.map(utc).unwrap_or_default(),
            entry.txid.to_string()[..SHORT_TXID_CHARS].to_owned(),
            row.address.unwrap_or("-").to_owned(),
            format!("{sign}{}", format_btc(row.amount_sat.unsigned_abs())),
            row.fee_sat
                .map(|fee| format!("{fee} sat"))
                .unwrap_or_default(),
            state,
            row.label
                .or(labels.of_txid(entry.txid))
                .map(shown)
                .unwrap_or_default(),
        ]
    });
    let mut parts = vec![table([HEADER.map(str::to_owned)].into_iter().chain(lines))];
    // `bump`, `cancel` and `tx wait` need the whole txid.
    let unconfirmed = rows.iter().filter(|row| row.entry.height.is_none());
    parts.extend(unconfirmed.map(|row| format!("Unconfirmed: {}", row.entry.txid)));
    parts.dedup();
    parts.join("\n")
}

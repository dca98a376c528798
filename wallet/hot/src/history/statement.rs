//! The history with one row per recipient. The amounts less the fees add up to the change of the balance.

use synod_wallet_core::wallet::HistoryEntry;

/// A deposit, or one recipient of a withdrawal.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct StatementRow<'a> {
    /// Its transaction.
    pub entry: &'a HistoryEntry,
    /// The output's index.
    pub vout: Option<u32>,
    /// The recipient's address, or the receiving one.
    pub address: Option<&'a str>,
    /// The label of the recipient or address.
    pub label: Option<&'a str>,
    /// The reference of the output.
    pub reference: Option<&'a str>,
    /// Negative if it leaves the wallet; without the fee.
    pub amount_sat: i64,
    /// The fee that this wallet paid, in the first row of a transaction.
    pub fee_sat: Option<u64>,
}

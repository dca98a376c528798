//! Queueing the rows of a payee file: all of them or none, and each only once.

use std::collections::HashMap;

use synod_api::wallet::Payout;
use synod_wallet_core::{
    bitcoin::hashes::{Hash as _, sha256},
    references::Reference,
};

use super::intake::check_payout;
use crate::{
    hot::{HotError, Payouts},
    request::Caller,
    store::{FileAdmission, NewPayout, PayoutRow},
};

/// The hex digits that follow the request id in the key of a row.
const KEY_DIGITS: usize = 32;

/// The payouts of a file.
#[derive(Debug)]
#[non_exhaustive]
pub struct QueuedFile {
    /// One for each row, in the file's order.
    pub payouts: Vec<Payout>,
    /// How many of them an earlier request had queued.
    pub repeated: usize,
}

/// Why no row of a file was queued.
#[derive(Debug)]
pub enum FileError {
    /// The row at this position is refused.
    Row(usize, HotError),
    /// The queue has no room for the row at this position.
    QueueFull(usize),
    /// The file has new rows, and lacks these payouts of its request id, which the new rows may be corrections of.
    Replaces(Vec<i64>),
}

impl Payouts<'_> {
    /// Queues the rows of a file in one commit, under keys that derive from a request id.
    ///
    /// # Errors
    /// When the database fails. A refusal is the inner error.
    pub async fn enqueue_file(
        self,
        request_id: &str,
        mut rows: Vec<NewPayout>,
    ) -> Result<Result<QueuedFile, FileError>, HotError> {
        for (position, row) in rows.iter().enumerate() {
            if let Err(error) = check_payout(row) {
                return Ok(Err(FileError::Row(position, error.into())));
            }
        }
        let (prefix, now) = (format!("{request_id}/"), self.hot.now().network);
        set_keys(&prefix, &mut rows);
        let rows = rows
            .into_iter()
            .map(|it| PayoutRow::new(it, &Caller::Operator, now));
        let stored = self.hot.store.insert_file(&prefix, rows.collect()).await?;
        let (admissions, repeated) = match stored {
            FileAdmission::Stored(admissions, repeated) => (admissions, repeated),
            FileAdmission::RequestIdTaken(position) => {
                return Ok(Err(FileError::Row(position, HotError::RequestMismatch)));
            }
            FileAdmission::QueueFull(position) => return Ok(Err(FileError::QueueFull(position))),
            FileAdmission::Replaces(ids) => return Ok(Err(FileError::Replaces(ids))),
        };
        let mut payouts = Vec::new();
        for admission in admissions {
            payouts.push(self.admitted(admission).await?);
        }
        Ok(Ok(QueuedFile { payouts, repeated }))
    }
}

/// Gives each row a key of its address, its reference and its occurrence among the rows that share both.
///
/// Correctness: the keys are stored, so this must never change. Occurrences are counted by amount and label, so that the order of
/// the rows does not matter.
fn set_keys(prefix: &str, rows: &mut [NewPayout]) {
    let mut sorted = Vec::from_iter(rows);
    sorted.sort_by(|a, b| (a.amount, &a.label).cmp(&(b.amount, &b.label)));
    let mut occurrences = HashMap::<String, usize>::new();
    for row in sorted {
        let reference = row.reference.as_ref().map_or("", Reference::as_str);
        let payee = format!("{}\n{reference}", row.address);
        let occurrence = occurrences.entry(payee.clone()).or_default();
        *occurrence += 1;
        let hash = sha256::Hash::hash(format!("{payee}\n{occurrence}").as_bytes()).to_string();
        row.request_id = Some(format!("{prefix}{}", &hash[..KEY_DIGITS]));
    }
}

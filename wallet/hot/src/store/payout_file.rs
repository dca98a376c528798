//! The payouts of a payee file, which are stored together or not at all.

use std::collections::HashSet;

use sqlx::{Connection as _, SqliteConnection};

use super::{Admission, PayoutRow, Store, StoreError, payouts::admit_all};

/// The result of queueing a file.
#[derive(Debug)]
pub(crate) enum FileAdmission {
    /// All rows are stored, this many of them by an earlier request.
    Stored(Vec<Admission>, usize),
    /// The key of the row at this position belongs to another payout.
    RequestIdTaken(usize),
    /// The queue has no room for the row at this position.
    QueueFull(usize),
    /// There are new rows, and these earlier payouts of the file are missing.
    Replaces(Vec<i64>),
}

impl Store {
    /// Queues payouts whose keys have a prefix and one length.
    pub(crate) async fn insert_file(
        &self,
        prefix: &str,
        payouts: Vec<PayoutRow>,
    ) -> Result<FileAdmission, StoreError> {
        self.write_unversioned(async |connection| {
            let (missing, new) = compare(connection, prefix, &payouts).await?;
            if new > 0 && !missing.is_empty() {
                return Ok(FileAdmission::Replaces(missing));
            }
            let repeated = payouts.len() - new;
            let mut attempt = connection.begin().await?;
            let admissions = admit_all(&mut attempt, payouts, &self.clock).await?;
            let refusal = admissions
                .iter()
                .enumerate()
                .find_map(|(position, it)| match it {
                    Admission::RequestIdTaken => Some(FileAdmission::RequestIdTaken(position)),
                    Admission::QueueFull => Some(FileAdmission::QueueFull(position)),
                    Admission::Stored(_) | Admission::Unreconciled(_) => None,
                });
            match refusal {
                Some(_) => attempt.rollback().await?,
                None => attempt.commit().await?,
            }
            Ok(refusal.unwrap_or(FileAdmission::Stored(admissions, repeated)))
        })
        .await
    }
}

/// Returns the ids of the file's stored payouts that are neither among some nor cancelled, and how many of those are new.
async fn compare(
    connection: &mut SqliteConnection,
    prefix: &str,
    payouts: &[PayoutRow],
) -> Result<(Vec<i64>, usize), StoreError> {
    let mut keys: HashSet<&str> = payouts
        .iter()
        .filter_map(|it| it.request.key.as_deref())
        .collect();
    // The length excludes the keys of a request id that begins with this one.
    let query = "SELECT id, key, stage = 'cancelled' FROM requests CROSS JOIN payouts USING (request) \
         WHERE key > ?1 AND key < ?1 || 'g' AND length(key) = length(?2) AND NOT is_undone ORDER BY id";
    let query = sqlx::query_as(query)
        .bind(prefix)
        .bind(keys.iter().next().copied());
    let stored: Vec<(i64, String, bool)> = query.fetch_all(connection).await?;
    let missing = stored
        .into_iter()
        .filter(|(_, key, is_cancelled)| !keys.remove(key.as_str()) && !is_cancelled);
    Ok((missing.map(|(id, ..)| id).collect(), keys.len()))
}

//! What a wallet knows about being a restored copy, and the assignment of requests to the spends that it has forgotten.

use serde_json::json;
use sqlx::{Row as _, SqliteConnection};
use synod_wallet_core::{
    bitcoin::{Address, Script, Txid, hashes::Hash as _},
    wallet::ChangeSet,
};
use synod_wallet_rules::restore::{Cause, OpenRestore, Restore};

use super::{
    Batch, PaymentState, PayoutRow, Store, StoreError,
    account_events::remove_claimed,
    payments::adopt,
    requests,
    row::{hash, txid_list},
};
use crate::request::{BatchRequest, Payee, Purpose, Request, lost_spend::LostSpend};

/// The state of the restore, with what a database knows of other copies' spends.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Standing {
    pub(crate) restore: Restore,
    pub(crate) revision: i64,
    /// Whether it has not been told which addresses were issued.
    pub(crate) lacks_addresses: bool,
    /// Whether unexplained spends were found since the last reconciliation, and not dismissed.
    pub(crate) is_detected: bool,
    /// Whether one of those suggests a further restore: it is not merely kept because it has blocked a repeated request.
    pub(crate) is_suspected: bool,
    /// Spends up to this height precede the first sync, and are never unexplained; `None` until that has ended, and
    /// throughout a restore that began before it.
    pub(crate) watched_from: Option<u32>,
}

/// A spend that is unexplained unless this copy has built or funded it.
#[derive(Debug, Clone)]
pub(crate) struct NewSpend {
    pub(crate) txid: Txid,
    /// The txid that it had before it was signed.
    pub(crate) unsigned_txid: Txid,
    pub(crate) height: Option<u32>,
    /// The transactions whose fee it bumps. If one of them is unexplained, so is this one, whoever has built it.
    pub(crate) bumped: Vec<Txid>,
}

impl Store {
    pub(crate) async fn restore(&self) -> Result<Restore, StoreError> {
        Ok(self.standing().await?.restore)
    }

    pub(crate) async fn standing(&self) -> Result<Standing, StoreError> {
        let query = "SELECT is_reconciling, is_backup, is_watching, is_alarmed, origin, synced_at IS NULL AS is_unsynced, \
             last_request, last_payment, last_position, is_moved, revision, lacks_addresses, watched_from, \
             EXISTS (SELECT 1 FROM unexplained_spends WHERE status IN ('open', 'explained')) AS is_detected, \
             EXISTS (SELECT 1 FROM unexplained_spends WHERE status IN ('open', 'explained') AND NOT has_blocked) AS is_suspected \
             FROM restore, restored_copy, watch, wallet";
        let row = sqlx::query(query)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        let is = |column| row.try_get::<bool, _>(column);
        let restore = if is("is_reconciling")? {
            Restore::Open(OpenRestore {
                cause: match row.try_get("origin")? {
                    "backup" => Cause::Backup,
                    "files" => Cause::Files,
                    "seed" if is("is_unsynced")? => Cause::Unsynced,
                    "seed" => Cause::Seed,
                    _ if is("is_alarmed")? => Cause::Spend,
                    _ => Cause::Declared,
                },
                last_request: row.try_get("last_request")?,
                last_payment: row.try_get("last_payment")?,
                last_position: row.try_get("last_position")?,
                is_moved: is("is_moved")?,
            })
        } else if is("is_backup")? {
            Restore::EarlierBackup
        } else if is("is_watching")? {
            Restore::Watching
        } else {
            Restore::None
        };
        Ok(Standing {
            restore,
            revision: row.try_get("revision")?,
            lacks_addresses: is("lacks_addresses")?,
            is_detected: is("is_detected")?,
            is_suspected: is("is_suspected")?,
            watched_from: row.try_get("watched_from")?,
        })
    }

    /// Returns a number that rises when a spend is found to be unexplained.
    pub(crate) async fn count_unexplained(&self) -> Result<i64, StoreError> {
        let query = sqlx::query_scalar("SELECT count(*) FROM unexplained_spends");
        Ok(query.fetch_one(&mut *self.connection().await?).await?)
    }

    /// Records that a spend may have paid the request of an attempt, which is then examined again.
    pub(crate) async fn suspect_payer(&self, attempt: Txid, spend: Txid) -> Result<(), StoreError> {
        self.run(
            sqlx::query("UPDATE payments SET suspected_payer = ?, is_closed = 0 WHERE txid = ?")
                .bind(&spend[..])
                .bind(&attempt[..]),
        )
        .await?;
        Ok(())
    }

    /// Records that some spends have blocked a repeated request. They stay unexplained until they are claimed or dismissed.
    pub(crate) async fn mark_blocking(&self, txids: &[Txid]) -> Result<(), StoreError> {
        let insert = "INSERT INTO unexplained_spends (txid, status, has_blocked) SELECT unhex(value), 'open', 1 FROM json_each(?) WHERE true \
             ON CONFLICT (txid) DO UPDATE SET status = 'open', has_blocked = 1 WHERE status != 'dismissed'";
        let query = sqlx::query(insert).bind(txid_list(txids));
        self.run(query).await?;
        Ok(())
    }

    /// An earlier release can have left a backup without an open restore. For that one, this also ends the holds of the
    /// unclaimed spends, except presumed sweeps, spends that have blocked a repeated request, and those in `kept`.
    pub(crate) async fn end_reconciliation(&self, kept: &[Txid]) -> Result<(), StoreError> {
        let shared = "UPDATE key_use SET has_past = 1, is_stale = 0; UPDATE tokens SET state = 'removed' WHERE state = 'suspended'";
        self.main().execute(shared).await?;
        let update = "UPDATE unexplained_spends SET status = 'reconciled' WHERE status = 'explained' OR status = 'open' AND (SELECT is_backup \
             AND NOT is_reconciling AND NOT EXISTS (SELECT 1 FROM payouts WHERE stage = 'queued') FROM restore) \
             AND swept_to IS NULL AND NOT has_blocked AND txid NOT IN (SELECT unhex(value) FROM json_each(?)); \
             UPDATE watch SET is_watching = 0, is_alarmed = 0; UPDATE restore SET is_backup = 0, is_reconciling = 0, \
             watched_from = coalesce(watched_from, (SELECT (SELECT max(height) FROM blocks) FROM wallet WHERE synced_at IS NOT NULL))";
        let query = sqlx::query(update).bind(txid_list(kept));
        self.run(query).await?;
        Ok(())
    }

    /// Records that a sync has ended, so that later spends are new. A reverted chain lowers the height.
    pub(crate) async fn watch_spends(&self) -> Result<(), StoreError> {
        // Speed: most syncs have nothing to record.
        let query = "SELECT is_upgrading OR watched_from IS NULL AND NOT is_reconciling OR (watched_from > (SELECT max(height) FROM blocks)) IS TRUE, \
             is_reconciling AND origin = 'seed' FROM restore, restored_copy, watch";
        let (is_due, is_recovery): (bool, bool) = sqlx::query_as(query)
            .fetch_one(&mut *self.connection().await?)
            .await?;
        if is_recovery {
            self.review_recovery().await?;
        }
        if is_due {
            let update = "UPDATE watch SET is_upgrading = 0 WHERE is_upgrading; \
                 UPDATE restore SET watched_from = tip FROM (SELECT max(height) AS tip FROM blocks) \
                 WHERE watched_from IS NULL AND NOT is_reconciling OR watched_from > tip";
            self.execute(update).await?;
        }
        Ok(())
    }

    /// Stores a change set, and records some spends as a sync does. Returns the new revision.
    pub(crate) async fn save_spends(
        &self,
        changes: Option<&ChangeSet>,
        spends: &[NewSpend],
    ) -> Result<i64, StoreError> {
        self.write(async |_| {
            let mut batch = self.statements(changes, &[])?;
            record_spends(&mut batch, spends);
            Ok(batch)
        })
        .await
    }

    /// Forgets unexplained spends that have turned out to be returned payments, unless the wallet is declared restored by now.
    pub(crate) async fn forget_spends(&self, txids: &[Txid]) -> Result<(), StoreError> {
        let delete = "DELETE FROM unexplained_spends WHERE status = 'open' AND txid IN (SELECT unhex(value) FROM json_each(?)) \
             AND NOT (SELECT is_backup OR is_reconciling FROM restore)";
        let query = sqlx::query(delete).bind(txid_list(txids));
        self.run(query).await?;
        Ok(())
    }

    pub(crate) async fn dismiss_spends(&self, txids: &[Txid]) -> Result<(), StoreError> {
        let replace = "REPLACE INTO unexplained_spends (txid, status) SELECT unhex(value), 'dismissed' FROM json_each(?)";
        let query = sqlx::query(replace).bind(txid_list(txids));
        self.run(query).await?;
        Ok(())
    }

    pub(crate) async fn is_dismissed(&self, txid: Txid) -> Result<bool, StoreError> {
        let query = "SELECT 1 FROM unexplained_spends WHERE txid = ? AND status = 'dismissed'";
        let query = sqlx::query(query).bind(&txid[..]);
        let row = query.fetch_optional(&mut *self.connection().await?).await?;
        Ok(row.is_some())
    }

    pub(crate) async fn expect_spend(&self, txid: Txid) -> Result<(), StoreError> {
        let query = sqlx::query(
            "INSERT OR IGNORE INTO unexplained_spends (txid, status) VALUES (?, 'reconciled')",
        );
        self.run(query.bind(&txid[..])).await?;
        Ok(())
    }

    /// Returns whether a spend had no attempt when a sync found it.
    pub(crate) async fn was_unexplained(&self, txid: Txid) -> Result<bool, StoreError> {
        let query = sqlx::query("SELECT 1 FROM unexplained_spends WHERE txid = ?").bind(&txid[..]);
        let row = query.fetch_optional(&mut *self.connection().await?).await?;
        Ok(row.is_some())
    }

    pub(crate) async fn mark_explained(&self, txids: &[Txid]) -> Result<(), StoreError> {
        let query = sqlx::query(
            "UPDATE unexplained_spends SET status = 'explained' WHERE status = 'open' AND txid IN (SELECT unhex(value) FROM json_each(?))",
        );
        self.run(query.bind(txid_list(txids))).await?;
        Ok(())
    }

    /// Returns the spends that an earlier version has recorded, until [`Self::finish_review`].
    pub(crate) async fn unreviewed_spends(&self) -> Result<Vec<Txid>, StoreError> {
        let query = sqlx::query_scalar(
            "SELECT txid FROM restore CROSS JOIN unexplained_spends WHERE needs_review",
        );
        let rows: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter()
            .map(|txid| hash("unexplained_spends", "txid", txid))
            .collect()
    }

    /// Makes some of [`Self::unreviewed_spends`] unexplained again. The others keep their status.
    pub(crate) async fn finish_review(&self, reopened: &[Txid]) -> Result<(), StoreError> {
        let update = "UPDATE unexplained_spends SET status = 'open' WHERE txid IN (SELECT unhex(value) FROM json_each(?)); \
             UPDATE restore SET needs_review = 0";
        let query = sqlx::query(update).bind(txid_list(reopened));
        self.run(query).await?;
        Ok(())
    }

    /// Returns the unexplained spends, and `since_backup` the suspected payers and all transactions after the backup, oldest first.
    /// With a script, only those that may pay it. Without one, a presumed sweep is left out unless a queued payout has its address.
    pub(crate) async fn find_candidates(
        &self,
        script: Option<&Script>,
        since_backup: bool,
    ) -> Result<Vec<Txid>, StoreError> {
        // Speed: a wallet that does not know when it was copied has its whole history after the backup.
        let paying = match script.filter(|_| since_backup) {
            Some(script) => Some(json!(self.positions_paying(script).await?).to_string()),
            None => None,
        };
        let query = "SELECT txid FROM (SELECT txid, position FROM unexplained_spends CROSS JOIN payment_list USING (txid) \
             WHERE ?3 IS NULL AND status = 'open' \
             AND (swept_to IS NULL OR ?1 IS NOT NULL OR swept_to IN (SELECT address FROM payouts WHERE stage = 'queued')) \
             UNION SELECT txid, position FROM ( \
             SELECT txid, position FROM payment_list WHERE position > (SELECT backup_position FROM restore WHERE ?2 AND ?3 IS NULL) \
             UNION ALL SELECT txid, position FROM json_each(?3) CROSS JOIN payment_list AS own ON position = value \
             WHERE position > (SELECT backup_position FROM restore) OR (SELECT status FROM unexplained_spends WHERE txid = own.txid) = 'open' \
             UNION ALL SELECT txid, position FROM payment_list WHERE txid IN (SELECT suspected_payer FROM payments WHERE ?2 AND suspected_payer IS NOT NULL)) \
             AS later WHERE (SELECT status FROM unexplained_spends WHERE txid = later.txid) IS NOT 'dismissed') \
             CROSS JOIN transactions USING (txid) WHERE ?1 IS NULL OR instr(raw, ?1) ORDER BY position";
        let query = sqlx::query_scalar(query)
            .bind(script.map(Script::to_bytes))
            .bind(since_backup)
            .bind(paying);
        let rows: Vec<Vec<u8>> = query.fetch_all(&mut *self.connection().await?).await?;
        rows.iter()
            .map(|txid| hash("payment_list", "txid", txid))
            .collect()
    }

    /// Records that an unexplained spend is presumed to be a sweep to an address.
    pub(crate) async fn presume_sweep(&self, txid: Txid, to: &Address) -> Result<(), StoreError> {
        self.run(
            sqlx::query("UPDATE unexplained_spends SET swept_to = ? WHERE txid = ?")
                .bind(to.to_string())
                .bind(&txid[..]),
        )
        .await?;
        Ok(())
    }

    /// Returns the addresses and amounts of the payouts that a batch pays.
    pub(crate) async fn claims(
        &self,
        number: i64,
        batch: &BatchRequest,
    ) -> Result<Vec<Payee>, StoreError> {
        let query = sqlx::query_as(
            "SELECT address, amount_sat FROM payouts WHERE batch = ? AND attempt >= ?",
        );
        let query = query
            .bind(batch.earlier.first().map_or(number, |it| it.0))
            .bind(number);
        Ok(query.fetch_all(&mut *self.connection().await?).await?)
    }

    /// Returns the newest attempt of each other batched payout with the same address and amount.
    pub(crate) async fn attempts_of_equal_payouts(&self, id: i64) -> Result<Vec<i64>, StoreError> {
        let query = "SELECT attempt FROM payouts WHERE batch IS NOT NULL AND id != ?1 \
             AND (address, amount_sat) = (SELECT address, amount_sat FROM payouts WHERE id = ?1)";
        Ok(sqlx::query_scalar(query)
            .bind(id)
            .fetch_all(&mut *self.connection().await?)
            .await?)
    }

    /// Returns whether the wallet has learned of one transaction before another.
    pub(crate) async fn is_listed_before(
        &self,
        first: Txid,
        second: Txid,
    ) -> Result<bool, StoreError> {
        let query = "SELECT 1 FROM payment_list WHERE txid = ? AND position < (SELECT position FROM payment_list WHERE txid = ?)";
        let row = sqlx::query(query)
            .bind(first.to_byte_array().to_vec())
            .bind(second.to_byte_array().to_vec())
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        Ok(row.is_some())
    }

    /// Stores a transaction as an attempt of a request, which `is_retry` if it has earlier ones. Returns the new revision.
    pub(crate) async fn insert_recovered(
        &self,
        request: &Request,
        txid: Txid,
        state: PaymentState,
        is_retry: bool,
    ) -> Result<i64, StoreError> {
        self.write(async |connection| {
            if is_retry {
                reopen(connection, request).await?;
                remove_claimed(connection, txid, self.clock.now()).await?;
            }
            adopt(connection, request, txid, state, self.clock.now()).await?;
            Ok(())
        })
        .await
    }

    /// Assigns a payout to a spend that has paid it. Unless that is a recovered batch already, it is stored as one, which
    /// continues the `earlier` attempts. The payout and an equal share of the fee are `counted_from` a time toward a daily limit.
    /// Returns the new revision.
    pub(crate) async fn assign_recovered(
        &self,
        payout: &PayoutRow,
        spend: &LostSpend,
        earlier: Vec<(i64, Txid)>,
        counted_from: Option<u64>,
    ) -> Result<i64, StoreError> {
        const ASSIGN: &str = "UPDATE payouts SET stage = 'batched', error = NULL, attempt = ?1, charged_at = ?4, charged_sat = max(charged_sat, ?5), \
             batch = (SELECT coalesce(details ->> '$.earlier[0][0]', id) FROM payments JOIN requests USING (request) WHERE id = ?1) \
             WHERE id = ?2 AND attempt IS ?3 AND stage != 'cancelled'";
        let (txid, number) = (spend.txid, spend.recovered_batch());
        let fee_share = spend
            .fee
            .to_sat()
            .div_ceil(spend.recipients().len().max(1) as u64);
        let batch = BatchRequest {
            payouts: Vec::new(),
            earlier,
            is_recovered: true,
        };
        let request = Request::new(None, Purpose::Batch(batch));
        self.write(async |connection| {
            let number = match number {
                Some(number) => number,
                None => adopt(connection, &request, txid, PaymentState::Broadcast, self.clock.now()).await?,
            };
            let assign = sqlx::query(ASSIGN).bind(number).bind(payout.id).bind(payout.attempt);
            let assign = assign.bind(counted_from.map(u64::cast_signed)).bind(fee_share.cast_signed());
            if assign.execute(&mut *connection).await?.rows_affected() != 1 {
                return Err(StoreError::PayoutsChanged);
            }
            remove_claimed(connection, txid, self.clock.now()).await?;
            let mut batch = Batch::default();
            batch.add("UPDATE requests SET instruction = 'pay' WHERE instruction = 'hold' AND request = ").push_bind(payout.request.number);
            Ok(batch)
        })
        .await
    }
}

/// Lets a request get another attempt: gives up those that were replaced, and takes back its cancellation.
///
/// Correctness: the same commit must store that attempt. Otherwise a crash would let a cancelled request be paid.
async fn reopen(connection: &mut SqliteConnection, request: &Request) -> Result<(), StoreError> {
    let stored = requests::find(connection, request).await?;
    let number = stored.and_then(|it| it.number);
    let update = "UPDATE payments SET state = 'released' WHERE request = ? AND state IN ('broadcast', 'replaced'); \
         UPDATE requests SET instruction = 'pay' WHERE request = ?";
    let query = sqlx::query(update).bind(number).bind(number);
    query.execute(connection).await?;
    Ok(())
}

/// Adds the statements that record those of some spends that are new, and that this copy has neither built nor funded
/// or that bump the fee of an unexplained one.
pub(super) fn record_spends(batch: &mut Batch, spends: &[NewSpend]) {
    let statement = (
        "INSERT OR IGNORE INTO unexplained_spends (txid, status) SELECT column1, 'open' FROM restore, (",
        ") WHERE coalesce(column3, 1 << 32) > coalesce(watched_from, iif(is_reconciling, -1, NULL)) \
         AND NOT EXISTS (SELECT 1 FROM payments WHERE txid IN (column1, column2)) \
         AND NOT EXISTS (SELECT 1 FROM unexplained_spends WHERE txid = column2)",
    );
    batch.add_rows(statement, spends, |row, spend| {
        row.push_bind(&spend.txid[..])
            .push_bind(&spend.unsigned_txid[..])
            .push_bind(spend.height);
    });
    for spend in spends.iter().filter(|it| !it.bumped.is_empty()) {
        batch
            .add("INSERT INTO unexplained_spends SELECT ")
            .push_bind(&spend.txid[..])
            .push(", status, swept_to, has_blocked FROM unexplained_spends WHERE status = 'open' AND txid IN (SELECT unhex(value) FROM json_each(")
            .push_bind(txid_list(&spend.bumped))
            .push(")) ON CONFLICT (txid) DO UPDATE SET status = 'open', swept_to = iif(status = 'open', swept_to, excluded.swept_to), \
                 has_blocked = max(has_blocked, excluded.has_blocked) WHERE status IN ('open', 'reconciled')");
    }
}

/// Adds the statement that keeps a spend unexplained when this wallet bumps its fee.
pub(super) fn record_bump(batch: &mut Batch, bumped: Txid, bump: Txid) {
    batch
        .add("INSERT OR IGNORE INTO unexplained_spends SELECT ")
        .push_bind(&bump[..])
        .push(", status, swept_to, has_blocked FROM unexplained_spends WHERE txid = ")
        .push_bind(&bumped[..]);
}

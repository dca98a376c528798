//! The records of a further network that earlier versions stored in the main database (ADR 29).

use std::collections::{HashMap, HashSet};

use serde_json::json;
use sqlx::Connection as _;
use synod_wallet_core::{
    bitcoin::{Txid, hashes::Hash as _},
    labels::Label,
    psbt::decode,
    wallet::Wallet,
};

use super::{
    OnExisting, PaymentRow, PaymentState, Store, StoreError,
    networks::Link,
    payments::{read, select},
};

/// Copies rows from the database `origin`. The first parameter has the numbers and states of the payments, and the requests
/// of the contract spends. If the second is set, it also copies the cancelled payouts from before migration 18, which may have
/// been refunded. Copied requests get negative numbers, which this database never assigns. A payout that was queued again
/// before the first sync joins the batch that has paid it.
const COPY_SPENDS: &str = "
    INSERT OR IGNORE INTO main.requests
        SELECT -request, key, kind, details, fingerprint, fee_rate, label, metadata, token, token_label, raises_fee,
            instruction, is_psbt, is_single, is_undone, requested_at, payee_references
        FROM origin.requests AS old WHERE NOT EXISTS (SELECT 1 FROM main.requests WHERE key = old.key) AND request IN (
            SELECT request FROM origin.payments WHERE id IN (SELECT value ->> 0 FROM json_each(?1, '$.payments'))
            UNION SELECT value FROM json_each(?1, '$.spends')
            UNION SELECT request FROM origin.payouts WHERE attempt IN (SELECT value ->> 0 FROM json_each(?1, '$.payments'))
                OR (?2 AND stage = 'cancelled'
                    AND created_at < (SELECT unixepoch(installed_on) FROM origin._sqlx_migrations WHERE version = 18)));
    INSERT OR IGNORE INTO main.payments (id, request, state, txid, raw, created_at)
        SELECT old.id, -request, value ->> 1, txid, raw, created_at
        FROM json_each(?1, '$.payments') JOIN origin.payments AS old ON old.id = value ->> 0
        WHERE -request IN (SELECT request FROM main.requests);
    INSERT OR IGNORE INTO main.payment_list (txid, draft)
        SELECT txid, draft FROM origin.payment_list WHERE draft IS NOT NULL AND txid IN (SELECT txid FROM main.payments);
    INSERT OR IGNORE INTO main.payouts
        SELECT id, -request, address, amount_sat, created_at, stage, batch, attempt, error,
            limited_by, limits, charged_sat, charged_at, allowance_sat, refusal, hold, decision, queued_at
        FROM origin.payouts WHERE -request IN (SELECT request FROM main.requests);
    UPDATE main.payouts AS own SET stage = 'batched', batch = old.batch, attempt = old.attempt
        FROM (SELECT * FROM origin.payouts JOIN origin.requests USING (request)) AS old JOIN main.requests AS again USING (key, details)
        WHERE own.request = again.request AND own.stage = 'queued'
        AND old.attempt IN (SELECT id FROM main.payments JOIN origin.payments USING (id, txid));
    INSERT OR IGNORE INTO main.contract_spends
        SELECT -request, branch, psbt, coins_left FROM origin.contract_spends WHERE -request IN (SELECT request FROM main.requests);
    INSERT OR IGNORE INTO main.contract_transactions (txid, contract, branch)
        SELECT txid, contract, branch FROM origin.contract_transactions;
    UPDATE main.account_progress SET payment = 0, payout = 0";

/// Whether `origin` has served this network.
const SHARES_HISTORY: &str =
    "SELECT EXISTS (SELECT 1 FROM main.transactions JOIN origin.transactions USING (txid))";

/// Copies the replaced attempts of the payments, as evicted, and the order of the list. A sync finds neither, and a
/// withdrawal's id is its first attempt.
const COPY_ATTEMPTS: &str = "
    DELETE FROM main.checkpoint;
    INSERT OR IGNORE INTO main.transactions (txid, raw, first_seen, last_seen, last_evicted)
        SELECT txid, raw, first_seen, last_seen, last_seen FROM origin.transactions
        WHERE txid IN (SELECT txid FROM main.payments WHERE state = 'replaced');
    INSERT OR IGNORE INTO main.payment_list (txid)
        SELECT txid FROM origin.payment_list JOIN main.transactions USING (txid);
    DELETE FROM main.paid_scripts;
    UPDATE main.paid_scripts_end SET position = 0;
    UPDATE main.payment_list SET position = -position;
    UPDATE main.payment_list AS own SET position = coalesce(
        (SELECT position FROM origin.payment_list WHERE txid = own.txid),
        (SELECT coalesce(max(position), 0) FROM origin.payment_list) - own.position)";

/// Copies what earlier versions applied to every network that they served.
const COPY_SETTINGS: &str = "
    UPDATE main.restore SET is_reconciling = 1, backup_position = 0 WHERE (SELECT is_reconciling FROM origin.restore);
    UPDATE main.payout_queue SET settings = (SELECT settings FROM origin.payout_queue) WHERE settings = '{}';
    INSERT OR IGNORE INTO main.webhooks SELECT * FROM origin.webhooks WHERE topics = 'payment';
    INSERT OR IGNORE INTO main.webhook_messages
        SELECT * FROM origin.webhook_messages WHERE webhook_id IN (SELECT id FROM main.webhooks);
    INSERT OR IGNORE INTO main.webhook_payments SELECT * FROM origin.webhook_payments
        WHERE webhook_id IN (SELECT id FROM main.webhooks) AND txid IN (SELECT txid FROM main.transactions)";

/// What a sync cannot recover.
pub(crate) struct Records {
    /// Oldest first.
    payments: Vec<PaymentRow>,
    /// The requests of contract spends and sweeps, each with a transaction that it spends from.
    pub(crate) spends: Vec<(i64, Txid)>,
    labels: Vec<Label>,
    frozen: Vec<(Vec<u8>, u32)>,
}

impl Records {
    /// Keeps the records of the transactions that a synced wallet has, or has a replacement of.
    pub(crate) fn retain_known(&mut self, wallet: &Wallet) {
        let known = self.known_payments(wallet);
        self.payments.retain(|row| known.contains(&row.id));
        let newest: HashMap<Txid, i64> = self.payments.iter().map(|it| (it.txid, it.id)).collect();
        for row in &mut self.payments {
            // The transaction of a request that was given up belongs to a later one that built it again.
            if !wallet.is_canonical(row.txid) {
                row.state = PaymentState::Replaced;
            } else if !row.state.is_given_up() || newest[&row.txid] == row.id {
                row.state = PaymentState::Broadcast;
            }
        }
        self.labels.retain(|label| {
            let txid = label.reference.split(':').next().unwrap_or_default();
            txid.parse::<Txid>().is_ok_and(|it| wallet.is_canonical(it))
        });
        self.frozen
            .retain(|(txid, _)| Txid::from_slice(txid).is_ok_and(|it| wallet.is_canonical(it)));
    }

    /// Returns the numbers of those payments. The attempts of a batch stay together.
    fn known_payments(&self, wallet: &Wallet) -> HashSet<i64> {
        let mut known = HashSet::new();
        for row in &self.payments {
            let batch = row.request.purpose.batch().cloned().unwrap_or_default();
            let earlier = Vec::from_iter(batch.earlier.iter().map(|(id, _)| *id));
            let transaction = row.transaction.as_ref();
            if wallet.is_canonical(row.txid)
                || transaction.is_some_and(|it| !wallet.conflicts(it).is_empty())
                || earlier.iter().any(|id| known.contains(id))
            {
                known.insert(row.id);
                known.extend(earlier);
            }
        }
        known
    }
}

impl Store {
    /// Returns the link to the main database until [`Self::inherit`] has run.
    async fn link_to_inherit_from(&self) -> Result<Option<&Link>, StoreError> {
        let Some(link) = self.link.as_deref() else {
            return Ok(None);
        };
        let query = sqlx::query_scalar("SELECT has_inherited FROM wallet");
        let has_inherited: bool = query.fetch_one(&mut *self.connection().await?).await?;
        Ok((!has_inherited).then_some(link))
    }

    /// Returns whether records may be missing that commands read without a sync.
    pub(crate) async fn needs_first_sync(&self) -> Result<bool, StoreError> {
        if self.link_to_inherit_from().await?.is_none() {
            return Ok(false);
        }
        let query = sqlx::query_scalar(
            "SELECT EXISTS (SELECT 1 FROM payouts UNION ALL SELECT 1 FROM webhooks UNION ALL SELECT 1 FROM contract_spends)",
        );
        Ok(query
            .fetch_one(&mut *self.main().connection().await?)
            .await?)
    }

    /// Makes a new database number its payments and payouts after those of `main`, which keep their numbers when copied.
    pub(super) async fn reserve_numbers(&self, main: &Self) -> Result<(), StoreError> {
        let query = sqlx::query_as(
            "SELECT name, seq FROM sqlite_sequence WHERE name IN ('payments', 'payouts')",
        );
        let used: Vec<(String, i64)> = query.fetch_all(&mut *main.connection().await?).await?;
        let insert = "INSERT INTO sqlite_sequence SELECT ?1, ?2 WHERE ?1 NOT IN (SELECT name FROM sqlite_sequence)";
        for (table, last) in used {
            let query = sqlx::query(insert).bind(table).bind(last);
            self.run(query).await?;
        }
        Ok(())
    }

    /// Returns the records of the main database; `None` in that one, and after [`Self::inherit`].
    pub(crate) async fn records_to_inherit(&self) -> Result<Option<Records>, StoreError> {
        if self.link_to_inherit_from().await?.is_none() {
            return Ok(None);
        }
        let main = self.main();
        let mut connection = main.connection().await?;
        let query = sqlx::query_as("SELECT txid, vout FROM frozen");
        let frozen: Vec<(Vec<u8>, u32)> = query.fetch_all(&mut *connection).await?;
        let query = sqlx::query_as("SELECT request, psbt FROM contract_spends");
        let spends: Vec<(i64, Vec<u8>)> = query.fetch_all(&mut *connection).await?;
        let spends = Vec::from_iter(spends.into_iter().filter_map(|(id, psbt)| {
            let inputs = decode(&psbt).ok()?.unsigned_tx.input;
            Some((id, inputs.first()?.previous_output.txid))
        }));
        let rows = sqlx::query(select!("ORDER BY id"))
            .fetch_all(&mut *connection)
            .await?;
        drop(connection);
        let mut payments = rows.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        for row in &mut payments {
            if row.transaction.is_none() {
                row.transaction = main.find_listed(row.txid).await?.and_then(|it| it.draft);
            }
        }
        Ok(Some(Records {
            payments,
            spends,
            labels: main.labels_from(("", ""), usize::MAX).await?,
            frozen,
        }))
    }

    /// Adds the records that this database lacks. An interrupted call can be repeated.
    pub(crate) async fn inherit(&self, records: &Records) -> Result<(), StoreError> {
        let Some(link) = self.link_to_inherit_from().await? else {
            return Ok(());
        };
        self.put_own_labels(&records.labels, OnExisting::Keep)
            .await?;
        copy_rows(link, records).await?;
        self.write(async |connection| {
            for (txid, vout) in &records.frozen {
                sqlx::query("INSERT OR IGNORE INTO frozen (txid, vout) VALUES (?, ?)")
                    .bind(txid)
                    .bind(*vout)
                    .execute(&mut *connection)
                    .await?;
            }
            sqlx::query("UPDATE wallet SET has_inherited = 1")
                .execute(connection)
                .await?;
            Ok(())
        })
        .await?;
        Ok(())
    }
}

async fn copy_rows(link: &Link, records: &Records) -> Result<(), StoreError> {
    let selection = json!({
        "payments": Vec::from_iter(records.payments.iter().map(|row| (row.id, row.state))),
        "spends": Vec::from_iter(records.spends.iter().map(|(id, _)| id)),
    });
    let mut connection = link.connect_to_both().await?;
    let mut transaction = connection.begin_with("BEGIN IMMEDIATE").await?;
    let shares_history: bool = sqlx::query_scalar(SHARES_HISTORY)
        .fetch_one(&mut *transaction)
        .await?;
    let copy = sqlx::query(COPY_SPENDS).bind(selection.to_string());
    copy.bind(shares_history).execute(&mut *transaction).await?;
    if shares_history {
        for copy in [COPY_ATTEMPTS, COPY_SETTINGS] {
            sqlx::query(copy).execute(&mut *transaction).await?;
        }
    }
    transaction.commit().await?;
    Ok(connection.close().await?)
}

//! Moving the checkpoint back, so that a deep reorganization loads only the transactions above its fork.
//!
//! Scripts stay marked as used: the transactions that become unsettled would mark them again.

use futures_util::TryStreamExt as _;
use sqlx::{Row as _, SqliteConnection};
use synod_wallet_core::bitcoin::{OutPoint, Script, hashes::Hash as _};

use super::{
    Store, StoreError,
    change_set::{decode_transaction, insert_all},
    row::hash,
};

/// The highest block up to a height that confirms a settled transaction. There is none if a transaction above it has a child at or
/// below it, which happens where only its descendants show that it is confirmed.
const NEW_HEIGHT: &str = "SELECT height FROM (SELECT height FROM checkpoint_transactions WHERE height <= ? \
        AND height < (SELECT height FROM checkpoint) AND height IN (SELECT height FROM blocks) ORDER BY height DESC LIMIT 1) AS target \
    WHERE NOT EXISTS (SELECT 1 FROM checkpoint_transactions AS parent CROSS JOIN checkpoint_spends USING (txid) \
        CROSS JOIN checkpoint_transactions AS child ON child.txid = spender \
        WHERE parent.height > target.height AND child.height <= target.height)";

/// The transactions with outputs that are unspent again, each with the indices of those outputs.
const REFUNDED: &str = "SELECT parent.txid, parent.height, parent.sent_sat > 0, json_group_array(vout), \
        (SELECT raw FROM transactions WHERE txid = parent.txid) \
    FROM checkpoint_spends CROSS JOIN checkpoint_transactions AS parent USING (txid) \
    WHERE +spender IN (SELECT txid FROM checkpoint_transactions WHERE height > ?1) AND parent.height <= ?1 GROUP BY parent.txid";

/// Marks the later transactions as unsettled, and the excluded ones that the remaining blocks do not exclude. As in
/// `Wallet::checkpoint_step`, a block excludes the conflicts of its transactions, stale coinbases, and the descendants of both.
const UNSETTLE: &str = "WITH RECURSIVE \
    losers AS MATERIALIZED (SELECT txid FROM checkpoint_transactions WHERE height IS NULL), \
    inputs AS MATERIALIZED (SELECT * FROM checkpoint_spends WHERE spender IN losers), \
    dead (txid) AS ( \
        SELECT inputs.spender FROM inputs CROSS JOIN checkpoint_spends AS rival USING (txid, vout) \
            CROSS JOIN checkpoint_transactions AS winner ON winner.txid = rival.spender WHERE winner.height <= ?1 \
        UNION SELECT txid FROM losers WHERE txid NOT IN (SELECT spender FROM inputs) \
            AND NOT EXISTS (SELECT 1 FROM anchors WHERE anchors.txid = losers.txid AND height > ?1) \
        UNION SELECT spender FROM dead CROSS JOIN checkpoint_spends USING (txid)) \
    INSERT OR IGNORE INTO unsettled SELECT txid FROM checkpoint_transactions WHERE height > ?1 OR (height IS NULL AND txid NOT IN dead)";

/// Removes what the checkpoint has of unsettled transactions. The totals reverse the trigger `transaction_settled`.
const REMOVE: &str = "UPDATE checkpoint_totals SET confirmed = confirmed - gone.confirmed_count, \
        accepted = accepted - gone.accepted_count, net_sat = net_sat - gone.sat \
    FROM (SELECT count(height) AS confirmed_count, \
        count(*) FILTER (WHERE height IS NOT NULL OR last_seen IS NOT NULL OR txid IN (SELECT txid FROM anchors)) AS accepted_count, \
        coalesce(sum(received_sat - sent_sat) FILTER (WHERE height IS NOT NULL), 0) AS sat \
        FROM unsettled CROSS JOIN checkpoint_transactions USING (txid) CROSS JOIN transactions USING (txid)) AS gone; \
    DELETE FROM checkpoint_transactions WHERE txid IN unsettled; \
    DELETE FROM checkpoint_coins WHERE txid IN unsettled; \
    DELETE FROM checkpoint_spends WHERE spender IN unsettled; \
    DELETE FROM checkpoint_change WHERE spent_at > (SELECT height FROM checkpoint)";

/// A row of `checkpoint_coins`: the coin, its height, and whether its transaction spends the wallet's coins.
type Refund = (OutPoint, u32, bool);

impl Store {
    /// Moves the checkpoint to a block at or below `height`. Returns `false` if nothing would stay settled.
    ///
    /// The caller holds the state lock, and checks after its next lock where the checkpoint is.
    pub(crate) async fn rewind_checkpoint(
        &self,
        height: u32,
        is_own: &(dyn Fn(&Script) -> bool + Sync),
    ) -> Result<bool, StoreError> {
        let (revision, target) = (self.revision().await?, sqlx::query_scalar(NEW_HEIGHT));
        let target: Option<u32> = target
            .bind(height)
            .fetch_optional(&mut *self.connection().await?)
            .await?;
        let Some(height) = target else {
            return Ok(false);
        };
        let refunds = find_refunds(&mut *self.connection().await?, height, is_own).await?;
        self.write(async |connection| rewind(connection, (height, revision), &refunds).await)
            .await?;
        Ok(true)
    }
}

async fn find_refunds(
    connection: &mut SqliteConnection,
    height: u32,
    is_own: &(dyn Fn(&Script) -> bool + Sync),
) -> Result<Vec<Refund>, StoreError> {
    let broken = |_| StoreError::Broken {
        table: "checkpoint_spends",
        what: "vout",
    };
    let mut refunds = Vec::new();
    let mut rows = sqlx::query(REFUNDED).bind(height).fetch(connection);
    while let Some(row) = rows.try_next().await? {
        let txid = hash("checkpoint_transactions", "txid", row.try_get(0)?)?;
        let outputs = decode_transaction(txid, row.try_get(4)?)?.output;
        let vouts: Vec<u32> = serde_json::from_str(row.try_get(3)?).map_err(broken)?;
        for vout in vouts {
            let output = outputs.get(vout as usize);
            if output.is_some_and(|it| is_own(&it.script_pubkey)) {
                refunds.push((OutPoint::new(txid, vout), row.try_get(1)?, row.try_get(2)?));
            }
        }
    }
    Ok(refunds)
}

async fn rewind(
    connection: &mut SqliteConnection,
    (height, revision): (u32, i64),
    refunds: &[Refund],
) -> Result<(), StoreError> {
    // Correctness: a dropped operation of another process can still commit, and the refunds would then be outdated.
    let update = "UPDATE checkpoint SET height = ? WHERE (SELECT revision FROM wallet) = ?";
    let moved = sqlx::query(update).bind(height).bind(revision);
    if moved.execute(&mut *connection).await?.rows_affected() == 0 {
        return Ok(());
    }
    let unsettle = sqlx::query(UNSETTLE).bind(height);
    unsettle.execute(&mut *connection).await?;
    sqlx::query(REMOVE).execute(&mut *connection).await?;
    let insert = "INSERT INTO checkpoint_coins (txid, vout, height, spends_own_coins) ";
    insert_all(
        connection,
        (insert, ""),
        refunds,
        |row, (coin, height, spends_own_coins)| {
            row.push_bind(coin.txid.as_byte_array().as_slice())
                .push_bind(coin.vout)
                .push_bind(*height)
                .push_bind(*spends_own_coins);
        },
    )
    .await
}

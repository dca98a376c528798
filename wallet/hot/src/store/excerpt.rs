//! Reading the part of the settled history that determines the state of some transactions.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use futures_util::TryStreamExt as _;
use sqlx::{Row as _, SqliteConnection};
use synod_wallet_core::{
    bdk_wallet::chain::{BlockId, ConfirmationBlockTime},
    bitcoin::{Amount, BlockHash, OutPoint, ScriptBuf, Transaction, TxOut, Txid},
    wallet::{Excerpt, Wallet},
};

use super::{
    Store, StoreError,
    change_set::decode_transaction,
    row::{hash, txid_list},
};

impl Store {
    /// Reads what a locked wallet lacks about some transactions or drafts, their conflicts and their unconfirmed ancestors.
    pub(crate) async fn load_excerpt(
        &self,
        wallet: &Wallet,
        txids: &[Txid],
    ) -> Result<Excerpt, StoreError> {
        let mut connection = self.connection().await?;
        let mut reader = Reader {
            wallet,
            connection: &mut connection,
            excerpt: Excerpt::default(),
            waiting: txids.iter().copied().collect(),
        };
        loop {
            let mut next = Vec::from_iter(std::mem::take(&mut reader.waiting));
            next.retain(|txid| {
                !wallet.has_recalled(*txid) && !reader.excerpt.subjects.contains(txid)
            });
            if next.is_empty() {
                reader.read_anchors().await?;
                return Ok(reader.excerpt);
            }
            let mut inputs = reader.read_transactions(&next).await?;
            let spenders = find_spenders(reader.connection, &inputs).await?;
            reader.waiting.extend(spenders);
            inputs.retain(|input| !wallet.knows_output(*input));
            if !inputs.is_empty() {
                reader.read_parents(&inputs).await?;
                reader.read_single_outputs(&inputs).await?;
            }
        }
    }

    /// Returns some stored transactions.
    pub(crate) async fn find_transactions(
        &self,
        txids: &[Txid],
    ) -> Result<HashMap<Txid, Transaction>, StoreError> {
        let query = "SELECT txid, raw FROM transactions WHERE txid IN (SELECT unhex(value) FROM json_each(?)) AND raw IS NOT NULL";
        let (mut connection, mut found) = (self.connection().await?, HashMap::new());
        let mut rows = sqlx::query(query)
            .bind(txid_list(txids))
            .fetch(&mut *connection);
        while let Some(row) = rows.try_next().await? {
            let txid = hash("transactions", "txid", row.try_get("txid")?)?;
            found.insert(txid, decode_transaction(txid, row.try_get("raw")?)?);
        }
        Ok(found)
    }

    /// Returns whether each of some transactions is stored as confirmed in its block, and that block is in the active chain.
    pub(crate) async fn has_confirmed(
        &self,
        confirmed: &[(Txid, BlockHash)],
    ) -> Result<bool, StoreError> {
        let query = "SELECT txid, block_hash FROM anchors CROSS JOIN blocks USING (height) CROSS JOIN transactions USING (txid) \
             WHERE txid IN (SELECT unhex(value) FROM json_each(?)) AND hash = block_hash AND raw IS NOT NULL";
        let txids = Vec::from_iter(confirmed.iter().map(|(txid, _)| *txid));
        let rows: Vec<(Vec<u8>, Vec<u8>)> = sqlx::query_as(query)
            .bind(txid_list(&txids))
            .fetch_all(&mut *self.connection().await?)
            .await?;
        let mut stored: BTreeSet<(Txid, BlockHash)> = BTreeSet::new();
        for (txid, block) in &rows {
            stored.insert((
                hash("anchors", "txid", txid)?,
                hash("anchors", "block_hash", block)?,
            ));
        }
        Ok(confirmed.iter().all(|it| stored.contains(it)))
    }

    /// Returns the settled transactions that spend some outputs.
    pub(crate) async fn settled_spenders(
        &self,
        outputs: &BTreeSet<OutPoint>,
    ) -> Result<Vec<Txid>, StoreError> {
        find_spenders(&mut *self.connection().await?, outputs).await
    }
}

async fn find_spenders(
    connection: &mut SqliteConnection,
    outputs: &BTreeSet<OutPoint>,
) -> Result<Vec<Txid>, StoreError> {
    let query = "SELECT txid, vout, spender FROM checkpoint_spends WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
    let rows: Vec<(Vec<u8>, u32, Vec<u8>)> = sqlx::query_as(query)
        .bind(parent_list(outputs))
        .fetch_all(connection)
        .await?;
    let mut spenders = Vec::new();
    for (txid, vout, spender) in rows {
        if outputs.contains(&OutPoint::new(
            hash("checkpoint_spends", "txid", &txid)?,
            vout,
        )) {
            spenders.push(hash("checkpoint_spends", "spender", &spender)?);
        }
    }
    Ok(spenders)
}

struct Reader<'a> {
    wallet: &'a Wallet,
    connection: &'a mut SqliteConnection,
    excerpt: Excerpt,
    /// The transactions that were found to be related.
    waiting: BTreeSet<Txid>,
}

impl Reader<'_> {
    /// Adds the settled ones of some transactions, and returns the inputs of all.
    async fn read_transactions(
        &mut self,
        txids: &[Txid],
    ) -> Result<BTreeSet<OutPoint>, StoreError> {
        let query = "SELECT txid, coalesce(raw, draft) AS bytes, first_seen, last_seen, last_evicted, \
             sequence IS NOT NULL AS is_settled, height IS NOT NULL AS is_confirmed FROM payment_list \
             LEFT JOIN transactions USING (txid) LEFT JOIN checkpoint_transactions USING (txid) \
             WHERE txid IN (SELECT unhex(value) FROM json_each(?)) AND coalesce(raw, draft) IS NOT NULL";
        let rows = sqlx::query(query)
            .bind(txid_list(txids))
            .fetch_all(&mut *self.connection)
            .await?;
        let mut inputs = BTreeSet::new();
        for row in rows {
            let txid = hash("payment_list", "txid", row.try_get("txid")?)?;
            let transaction = decode_transaction(txid, row.try_get("bytes")?)?;
            self.excerpt.subjects.insert(txid);
            if !transaction.is_coinbase() {
                inputs.extend(transaction.input.iter().map(|input| input.previous_output));
                self.find_recent_relatives(&transaction);
            }
            if !row.try_get::<bool, _>("is_settled")? {
                continue;
            }
            self.excerpt
                .settled
                .push((txid, row.try_get("is_confirmed")?));
            let graph = &mut self.excerpt.graph;
            graph.txs.insert(Arc::new(transaction));
            for (column, times) in [
                ("first_seen", &mut graph.first_seen),
                ("last_seen", &mut graph.last_seen),
                ("last_evicted", &mut graph.last_evicted),
            ] {
                times.extend(
                    row.try_get::<Option<u64>, _>(column)?
                        .map(|time| (txid, time)),
                );
            }
        }
        Ok(inputs)
    }

    fn find_recent_relatives(&mut self, transaction: &Transaction) {
        let wallet = self.wallet;
        let parents = transaction
            .input
            .iter()
            .map(|input| input.previous_output.txid);
        self.waiting.extend(
            parents.filter(|txid| !wallet.is_in_block(*txid) && wallet.location(*txid).is_some()),
        );
        self.waiting.extend(wallet.conflicts(transaction));
    }

    /// Adds the outputs that some inputs spend. A parent that the chain excludes is needed whole.
    async fn read_parents(&mut self, inputs: &BTreeSet<OutPoint>) -> Result<(), StoreError> {
        let query = "SELECT txid, raw, height IS NULL FROM checkpoint_transactions CROSS JOIN transactions USING (txid) \
             WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        let mut rows = sqlx::query(query)
            .bind(parent_list(inputs))
            .fetch(&mut *self.connection);
        while let Some(row) = rows.try_next().await? {
            let txid = hash("transactions", "txid", row.try_get(0)?)?;
            for (vout, output) in (0..).zip(decode_transaction(txid, row.try_get(1)?)?.output) {
                let outpoint = OutPoint::new(txid, vout);
                if inputs.contains(&outpoint) {
                    self.excerpt.graph.txouts.insert(outpoint, output);
                }
            }
            self.waiting
                .extend(row.try_get::<bool, _>(2)?.then_some(txid));
        }
        Ok(())
    }

    /// Adds the spent outputs that an Esplora server has reported without their transactions.
    async fn read_single_outputs(&mut self, inputs: &BTreeSet<OutPoint>) -> Result<(), StoreError> {
        let query = "SELECT txid, vout, value_sat, script FROM outputs \
             WHERE EXISTS (SELECT 1 FROM outputs) AND txid IN (SELECT unhex(value) FROM json_each(?))";
        let rows = sqlx::query(query)
            .bind(parent_list(inputs))
            .fetch_all(&mut *self.connection)
            .await?;
        for row in rows {
            let txid = hash("outputs", "txid", row.try_get("txid")?)?;
            let output = TxOut {
                value: Amount::from_sat(row.try_get("value_sat")?),
                script_pubkey: ScriptBuf::from_bytes(row.try_get("script")?),
            };
            self.excerpt
                .graph
                .txouts
                .insert(OutPoint::new(txid, row.try_get("vout")?), output);
        }
        Ok(())
    }

    async fn read_anchors(&mut self) -> Result<(), StoreError> {
        let query = "SELECT txid, block_hash, height, block_time, hash IS block_hash AS is_active \
             FROM anchors LEFT JOIN blocks USING (height) WHERE txid IN (SELECT unhex(value) FROM json_each(?))";
        let txids = Vec::from_iter(self.excerpt.settled.iter().map(|(txid, _)| *txid));
        if txids.is_empty() {
            return Ok(());
        }
        let rows = sqlx::query(query)
            .bind(txid_list(&txids))
            .fetch_all(&mut *self.connection)
            .await?;
        for row in rows {
            let block_id = BlockId {
                height: row.try_get("height")?,
                hash: hash("anchors", "block_hash", row.try_get("block_hash")?)?,
            };
            let anchor = ConfirmationBlockTime {
                block_id,
                confirmation_time: row.try_get("block_time")?,
            };
            self.excerpt
                .graph
                .anchors
                .insert((anchor, hash("anchors", "txid", row.try_get("txid")?)?));
            self.excerpt
                .blocks
                .extend(row.try_get::<bool, _>("is_active")?.then_some(block_id));
        }
        Ok(())
    }
}

fn parent_list(inputs: &BTreeSet<OutPoint>) -> String {
    txid_list(&Vec::from_iter(inputs.iter().map(|input| input.txid)))
}

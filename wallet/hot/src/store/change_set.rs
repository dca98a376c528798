//! BDK's change sets as rows.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use sqlx::{Row, SqliteConnection, sqlite::SqliteRow};
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::chain::{BlockId, ConfirmationBlockTime, DescriptorId},
    bitcoin::{
        Amount, OutPoint, ScriptBuf, Transaction, TxOut, Txid,
        consensus::{deserialize, serialize},
        hashes::Hash,
    },
    descriptors::Descriptors,
    wallet::ChangeSet,
};

use super::{
    StoreError,
    batch::{Batch, Bind, Template},
    row::{hash, signed, unsigned},
};

type Connection = SqliteConnection;

/// The queries that select a part of the history.
pub(super) struct Queries {
    blocks: &'static str,
    transactions: &'static str,
    anchors: &'static str,
}

const ALL: Queries = Queries {
    blocks: "SELECT height, hash FROM blocks ORDER BY height",
    transactions: "SELECT txid, raw, first_seen, last_seen, last_evicted FROM transactions ORDER BY txid",
    anchors: "SELECT txid, block_hash, height, block_time FROM anchors ORDER BY txid, block_hash",
};

/// What follows the checkpoint, and the two lowest blocks, which identify the network.
pub(super) const UNSETTLED: Queries = Queries {
    blocks: "SELECT height, hash FROM blocks WHERE height >= (SELECT height FROM checkpoint) \
        UNION ALL SELECT * FROM (SELECT height, hash FROM blocks ORDER BY height LIMIT 2)",
    transactions: "SELECT txid, raw, first_seen, last_seen, last_evicted FROM unsettled CROSS JOIN transactions USING (txid)",
    anchors: "SELECT txid, block_hash, height, block_time FROM unsettled CROSS JOIN anchors USING (txid)",
};

pub(super) async fn load(
    connection: &mut Connection,
    descriptors: &Descriptors,
) -> Result<Option<ChangeSet>, StoreError> {
    let mut changes = load_rows(connection, descriptors, &ALL).await?;
    if let Some(changes) = &mut changes {
        load_outputs(connection, changes).await?;
    }
    Ok(changes)
}

/// Loads all but the single outputs, which may be spent ones of settled transactions.
pub(super) async fn load_rows(
    connection: &mut Connection,
    descriptors: &Descriptors,
    queries: &Queries,
) -> Result<Option<ChangeSet>, StoreError> {
    let mut changes = ChangeSet::default();
    load_blocks(connection, queries.blocks, &mut changes).await?;
    if changes.local_chain.blocks.is_empty() {
        // The genesis block is stored with the first change set, so without it there is none.
        return Ok(None);
    }
    let broken = |what| StoreError::Broken {
        table: "wallet",
        what,
    };
    changes.network = Some(NETWORK);
    changes.descriptor = Some(
        descriptors
            .external()
            .parse()
            .map_err(|_| broken("external"))?,
    );
    changes.change_descriptor = Some(
        descriptors
            .internal()
            .parse()
            .map_err(|_| broken("internal"))?,
    );
    load_transactions(connection, queries.transactions, &mut changes).await?;
    load_anchors(connection, queries.anchors, &mut changes).await?;
    for row in rows(connection, "SELECT descriptor_id, last_index FROM revealed").await? {
        let id = DescriptorId(hash(
            "revealed",
            "descriptor_id",
            row.try_get("descriptor_id")?,
        )?);
        changes.indexer.last_revealed.insert(
            id,
            unsigned("revealed", "last_index", row.try_get("last_index")?)?,
        );
    }
    load_scripts(connection, &mut changes).await?;
    Ok(Some(changes))
}

async fn load_scripts(
    connection: &mut Connection,
    changes: &mut ChangeSet,
) -> Result<(), StoreError> {
    let query = "SELECT descriptor_id, number, script FROM scripts ORDER BY descriptor_id, number";
    for row in rows(connection, query).await? {
        let id = DescriptorId(hash(
            "scripts",
            "descriptor_id",
            row.try_get("descriptor_id")?,
        )?);
        let number = unsigned("scripts", "number", row.try_get("number")?)?;
        let script = ScriptBuf::from_bytes(row.try_get("script")?);
        let scripts = changes.indexer.spk_cache.entry(id).or_default();
        scripts.insert(number, script);
    }
    Ok(())
}

fn save_scripts(batch: &mut Batch, changes: &ChangeSet) {
    let scripts = changes.indexer.spk_cache.iter().flat_map(|(id, scripts)| {
        let id = id.0.to_byte_array();
        scripts
            .iter()
            .map(move |(number, script)| (id, *number, script))
    });
    let statement = (
        "INSERT INTO scripts (descriptor_id, number, script) ",
        " ON CONFLICT (descriptor_id, number) DO NOTHING",
    );
    let scripts = Vec::from_iter(scripts);
    batch.add_rows(statement, &scripts, |row, (id, number, script)| {
        row.push_bind(id.as_slice())
            .push_bind(*number)
            .push_bind(script.as_bytes());
    });
}

/// Inserts or deletes rows, many in each statement.
pub(super) async fn insert_all<T: Sync>(
    connection: &mut Connection,
    statement: Template,
    rows: &[T],
    bind: Bind<T>,
) -> Result<(), StoreError> {
    let mut batch = Batch::default();
    batch.add_rows(statement, rows, bind);
    batch.run(connection).await?;
    Ok(())
}

async fn rows(
    connection: &mut Connection,
    query: &'static str,
) -> Result<Vec<SqliteRow>, StoreError> {
    Ok(sqlx::query(query).fetch_all(connection).await?)
}

async fn load_blocks(
    connection: &mut Connection,
    query: &'static str,
    changes: &mut ChangeSet,
) -> Result<(), StoreError> {
    for row in rows(connection, query).await? {
        let height = unsigned("blocks", "height", row.try_get("height")?)?;
        changes
            .local_chain
            .blocks
            .insert(height, Some(hash("blocks", "hash", row.try_get("hash")?)?));
    }
    Ok(())
}

async fn load_transactions(
    connection: &mut Connection,
    query: &'static str,
    changes: &mut ChangeSet,
) -> Result<(), StoreError> {
    for row in rows(connection, query).await? {
        let txid: Txid = hash("transactions", "txid", row.try_get("txid")?)?;
        if let Some(raw) = row.try_get::<Option<&[u8]>, _>("raw")? {
            let transaction = decode_transaction(txid, raw)?;
            changes.tx_graph.txs.insert(Arc::new(transaction));
        }
        let graph = &mut changes.tx_graph;
        for (column, times) in [
            ("first_seen", &mut graph.first_seen),
            ("last_seen", &mut graph.last_seen),
            ("last_evicted", &mut graph.last_evicted),
        ] {
            if let Some(time) = row.try_get::<Option<i64>, _>(column)? {
                times.insert(txid, unsigned("transactions", column, time)?);
            }
        }
    }
    Ok(())
}

pub(super) fn decode_transaction(txid: Txid, raw: &[u8]) -> Result<Transaction, StoreError> {
    deserialize::<Transaction>(raw)
        .ok()
        .filter(|transaction| transaction.compute_txid() == txid)
        .ok_or(StoreError::Broken {
            table: "transactions",
            what: "raw",
        })
}

async fn load_outputs(
    connection: &mut Connection,
    changes: &mut ChangeSet,
) -> Result<(), StoreError> {
    for row in rows(
        connection,
        "SELECT txid, vout, value_sat, script FROM outputs ORDER BY txid, vout",
    )
    .await?
    {
        let txid = hash("outputs", "txid", row.try_get("txid")?)?;
        let outpoint = OutPoint::new(txid, unsigned("outputs", "vout", row.try_get("vout")?)?);
        let value = Amount::from_sat(unsigned("outputs", "value_sat", row.try_get("value_sat")?)?);
        let script_pubkey = ScriptBuf::from_bytes(row.try_get("script")?);
        changes.tx_graph.txouts.insert(
            outpoint,
            TxOut {
                value,
                script_pubkey,
            },
        );
    }
    Ok(())
}

async fn load_anchors(
    connection: &mut Connection,
    query: &'static str,
    changes: &mut ChangeSet,
) -> Result<(), StoreError> {
    for row in rows(connection, query).await? {
        let block_id = BlockId {
            height: unsigned("anchors", "height", row.try_get("height")?)?,
            hash: hash("anchors", "block_hash", row.try_get("block_hash")?)?,
        };
        let confirmation_time = unsigned("anchors", "block_time", row.try_get("block_time")?)?;
        let txid = hash("anchors", "txid", row.try_get("txid")?)?;
        changes.tx_graph.anchors.insert((
            ConfirmationBlockTime {
                block_id,
                confirmation_time,
            },
            txid,
        ));
    }
    Ok(())
}

/// Returns the statements that store a change set. The transactions in `order` are the first that are added to the list of payments.
pub(super) fn statements(changes: Option<&ChangeSet>, order: &[Txid]) -> Result<Batch, StoreError> {
    let mut batch = Batch::default();
    save_order(&mut batch, order);
    if let Some(changes) = changes {
        save_blocks(&mut batch, changes);
        save_transactions(&mut batch, changes);
        save_times(&mut batch, changes)?;
        super::labels::inherit_from_drafts(&mut batch, changes);
        save_order(&mut batch, &unlisted(changes, order));
        save_outputs(&mut batch, changes)?;
        save_anchors(&mut batch, changes)?;
        save_scripts(&mut batch, changes);
        save_revealed(&mut batch, changes);
    }
    Ok(batch)
}

/// Returns the new transactions other than `listed`, in the order of their blocks.
fn unlisted(changes: &ChangeSet, listed: &[Txid]) -> Vec<Txid> {
    let anchors = changes.tx_graph.anchors.iter();
    let heights: HashMap<Txid, u32> = anchors
        .map(|(at, txid)| (*txid, at.block_id.height))
        .collect();
    let txids = changes.tx_graph.txs.iter().map(|it| it.compute_txid());
    let listed: HashSet<&Txid> = listed.iter().collect();
    let mut txids: Vec<Txid> = txids.filter(|txid| !listed.contains(txid)).collect();
    txids.sort_by_key(|txid| heights.get(txid).copied().unwrap_or(u32::MAX));
    txids
}

fn save_order(batch: &mut Batch, txids: &[Txid]) {
    let statement = (
        "INSERT INTO payment_list (txid) ",
        " ON CONFLICT (txid) DO NOTHING",
    );
    batch.add_rows(statement, txids, |row, txid| {
        row.push_bind(txid.as_byte_array().as_slice());
    });
}

fn save_revealed(batch: &mut Batch, changes: &ChangeSet) {
    // Correctness: the index never decreases, whichever process writes last.
    let statement = (
        "INSERT INTO revealed (descriptor_id, last_index) ",
        " ON CONFLICT (descriptor_id) DO UPDATE SET last_index = max(last_index, excluded.last_index)",
    );
    let revealed = Vec::from_iter(&changes.indexer.last_revealed);
    batch.add_rows(statement, &revealed, |row, (id, index)| {
        row.push_bind(id.0.to_byte_array().to_vec())
            .push_bind(**index);
    });
}

fn save_blocks(batch: &mut Batch, changes: &ChangeSet) {
    let (mut added, mut removed) = (Vec::new(), Vec::new());
    for (height, block) in &changes.local_chain.blocks {
        match block {
            Some(block) => added.push((*height, block.to_byte_array())),
            None => removed.push(*height),
        }
    }
    let statement = ("DELETE FROM blocks WHERE height IN (", ")");
    batch.add_rows(statement, &removed, |row, height| {
        row.push_bind(*height);
    });
    let statement = (
        "INSERT INTO blocks (height, hash) ",
        " ON CONFLICT (height) DO UPDATE SET hash = excluded.hash",
    );
    batch.add_rows(statement, &added, |row, (height, hash)| {
        row.push_bind(*height).push_bind(hash.as_slice());
    });
}

fn save_transactions(batch: &mut Batch, changes: &ChangeSet) {
    let statement = (
        "INSERT INTO transactions (txid, raw) ",
        " ON CONFLICT (txid) DO UPDATE SET raw = excluded.raw",
    );
    let transactions = Vec::from_iter(changes.tx_graph.txs.iter().cloned());
    batch.add_rows(statement, &transactions, |row, transaction| {
        let txid = transaction.compute_txid().to_byte_array().to_vec();
        row.push_bind(txid)
            .push_bind(serialize(transaction.as_ref()));
    });
}

fn save_times(batch: &mut Batch, changes: &ChangeSet) -> Result<(), StoreError> {
    let graph = &changes.tx_graph;
    let columns = [&graph.first_seen, &graph.last_seen, &graph.last_evicted];
    let mut rows: BTreeMap<Txid, [Option<i64>; 3]> = BTreeMap::new();
    for (column, times) in columns.into_iter().enumerate() {
        for (txid, time) in times {
            rows.entry(*txid).or_default()[column] = Some(signed("transactions", "time", *time)?);
        }
    }
    // Correctness: first sight is the least, the others the greatest of all that was seen (as BDK merges them).
    // `min` and `max` are null if either argument is.
    let statement = (
        "INSERT INTO transactions (txid, first_seen, last_seen, last_evicted) ",
        " ON CONFLICT (txid) DO UPDATE SET \
         first_seen = coalesce(min(first_seen, excluded.first_seen), first_seen, excluded.first_seen), \
         last_seen = coalesce(max(last_seen, excluded.last_seen), last_seen, excluded.last_seen), \
         last_evicted = coalesce(max(last_evicted, excluded.last_evicted), last_evicted, excluded.last_evicted)",
    );
    let rows = Vec::from_iter(rows);
    batch.add_rows(statement, &rows, |row, (txid, times)| {
        row.push_bind(txid.as_byte_array().as_slice());
        for time in times {
            row.push_bind(*time);
        }
    });
    Ok(())
}

fn save_outputs(batch: &mut Batch, changes: &ChangeSet) -> Result<(), StoreError> {
    let mut outputs = Vec::new();
    for (outpoint, output) in &changes.tx_graph.txouts {
        let value = signed("outputs", "value_sat", output.value.to_sat())?;
        outputs.push((outpoint, value, &output.script_pubkey));
    }
    let statement = (
        "INSERT INTO outputs (txid, vout, value_sat, script) ",
        " ON CONFLICT (txid, vout) DO NOTHING",
    );
    batch.add_rows(statement, &outputs, |row, (outpoint, value, script)| {
        row.push_bind(outpoint.txid.to_byte_array().to_vec())
            .push_bind(outpoint.vout)
            .push_bind(*value)
            .push_bind(script.to_bytes());
    });
    Ok(())
}

fn save_anchors(batch: &mut Batch, changes: &ChangeSet) -> Result<(), StoreError> {
    let mut anchors = Vec::new();
    for (anchor, txid) in &changes.tx_graph.anchors {
        let time = signed("anchors", "block_time", anchor.confirmation_time)?;
        anchors.push((*txid, anchor.block_id, time));
    }
    let statement = (
        "INSERT INTO anchors (txid, block_hash, height, block_time) ",
        " ON CONFLICT (txid, block_hash) DO NOTHING",
    );
    batch.add_rows(statement, &anchors, |row, (txid, block, time)| {
        row.push_bind(txid.to_byte_array().to_vec())
            .push_bind(block.hash.to_byte_array().to_vec())
            .push_bind(block.height)
            .push_bind(*time);
    });
    Ok(())
}

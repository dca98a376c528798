//! BDK's change sets as rows.

use std::{collections::BTreeMap, sync::Arc};

use sqlx::{
    QueryBuilder, Row, Sqlite, SqliteConnection, query_builder::Separated, sqlite::SqliteRow,
};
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
    row::{hash, signed, unsigned},
};

type Connection = SqliteConnection;

/// The most rows of one `INSERT`.
const ROWS_PER_INSERT: usize = 128;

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

async fn save_scripts(connection: &mut Connection, changes: &ChangeSet) -> Result<(), StoreError> {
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
    insert_all(
        connection,
        statement,
        &scripts,
        |row, (id, number, script)| {
            row.push_bind(id.as_slice())
                .push_bind(*number)
                .push_bind(script.as_bytes());
        },
    )
    .await
}

/// Inserts or deletes rows by a statement, given as its parts before and after `VALUES`.
///
/// Speed: each statement is a round trip to the database's thread, so many rows share one.
pub(super) async fn insert_all<T: Sync>(
    connection: &mut Connection,
    (insert, on_conflict): (&'static str, &'static str),
    rows: &[T],
    bind: fn(&mut Separated<'_, Sqlite, &'static str>, &T),
) -> Result<(), StoreError> {
    for rows in rows.chunks(ROWS_PER_INSERT) {
        let mut query = QueryBuilder::new(insert);
        query.push_values(rows, |mut row, values| bind(&mut row, values));
        // Statements of every length would crowd the others out of the cache.
        let query = query.push(on_conflict).build().persistent(rows.len() <= 2);
        query.execute(&mut *connection).await?;
    }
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

/// Stores a change set; `listed` are transactions that the list of payments is known to have.
pub(super) async fn save(
    connection: &mut Connection,
    changes: &ChangeSet,
    listed: &[Txid],
) -> Result<(), StoreError> {
    save_blocks(connection, changes).await?;
    save_transactions(connection, changes).await?;
    super::payment_list::append_changes(connection, changes, listed).await?;
    save_outputs(connection, changes).await?;
    save_anchors(connection, changes).await?;
    save_scripts(connection, changes).await?;
    for (id, index) in &changes.indexer.last_revealed {
        // Correctness: the index never decreases, whichever process writes last.
        let upsert = "INSERT INTO revealed (descriptor_id, last_index) VALUES (?, ?) \
             ON CONFLICT (descriptor_id) DO UPDATE SET last_index = max(last_index, excluded.last_index)";
        sqlx::query(upsert)
            .bind(id.0.to_byte_array().to_vec())
            .bind(*index)
            .execute(&mut *connection)
            .await?;
    }
    Ok(())
}

async fn save_blocks(connection: &mut Connection, changes: &ChangeSet) -> Result<(), StoreError> {
    let mut added = Vec::new();
    for (height, block) in &changes.local_chain.blocks {
        match block {
            Some(block) => added.push((*height, block.to_byte_array())),
            None => {
                sqlx::query("DELETE FROM blocks WHERE height = ?")
                    .bind(*height)
                    .execute(&mut *connection)
                    .await?;
            }
        }
    }
    let statement = (
        "INSERT INTO blocks (height, hash) ",
        " ON CONFLICT (height) DO UPDATE SET hash = excluded.hash",
    );
    insert_all(connection, statement, &added, |row, (height, hash)| {
        row.push_bind(*height).push_bind(hash.as_slice());
    })
    .await
}

async fn save_transactions(
    connection: &mut Connection,
    changes: &ChangeSet,
) -> Result<(), StoreError> {
    let statement = (
        "INSERT INTO transactions (txid, raw) ",
        " ON CONFLICT (txid) DO UPDATE SET raw = excluded.raw",
    );
    let transactions = Vec::from_iter(changes.tx_graph.txs.iter().cloned());
    insert_all(connection, statement, &transactions, |row, transaction| {
        let txid = transaction.compute_txid().to_byte_array().to_vec();
        row.push_bind(txid)
            .push_bind(serialize(transaction.as_ref()));
    })
    .await?;
    save_times(connection, changes).await
}

async fn save_times(connection: &mut Connection, changes: &ChangeSet) -> Result<(), StoreError> {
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
    insert_all(connection, statement, &rows, |row, (txid, times)| {
        row.push_bind(txid.as_byte_array().as_slice());
        for time in times {
            row.push_bind(*time);
        }
    })
    .await
}

async fn save_outputs(connection: &mut Connection, changes: &ChangeSet) -> Result<(), StoreError> {
    for (outpoint, output) in &changes.tx_graph.txouts {
        let upsert = "INSERT INTO outputs (txid, vout, value_sat, script) VALUES (?, ?, ?, ?) \
             ON CONFLICT (txid, vout) DO NOTHING";
        sqlx::query(upsert)
            .bind(outpoint.txid.to_byte_array().to_vec())
            .bind(outpoint.vout)
            .bind(signed("outputs", "value_sat", output.value.to_sat())?)
            .bind(output.script_pubkey.to_bytes())
            .execute(&mut *connection)
            .await?;
    }
    Ok(())
}

async fn save_anchors(connection: &mut Connection, changes: &ChangeSet) -> Result<(), StoreError> {
    let mut anchors = Vec::new();
    for (anchor, txid) in &changes.tx_graph.anchors {
        let time = signed("anchors", "block_time", anchor.confirmation_time)?;
        anchors.push((*txid, anchor.block_id, time));
    }
    let statement = (
        "INSERT INTO anchors (txid, block_hash, height, block_time) ",
        " ON CONFLICT (txid, block_hash) DO NOTHING",
    );
    insert_all(
        connection,
        statement,
        &anchors,
        |row, (txid, block, time)| {
            row.push_bind(txid.to_byte_array().to_vec())
                .push_bind(block.hash.to_byte_array().to_vec())
                .push_bind(block.height)
                .push_bind(*time);
        },
    )
    .await
}

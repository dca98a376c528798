//! `synod-node snapshot load`: starts a node from a snapshot, whose history it validates later.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::{FinalBlock, Input, Millis, STATE_RECORD};
use synod_ledger::{Coin, MuHash};
use synod_node_core::{
    Batch, ChainChange, CoinsFlush, Durability, EngineStart, engine_of, genesis_batch,
};
use synod_primitives::{BlockHash, OutPoint};
use synod_seal::StakeTable;
use synod_sqlite::{
    DATABASE_FILE, Options, SNAPSHOT_DIRECTORY, SPEC_RECORD, Store, StoreChanges,
    TransactionsFlush, install_rebuilt,
};

use super::format::{FileHeader, Reader};
use super::header_chain::HeaderChain;
use super::record::Record;
use crate::app::identity_of;
use crate::clock;
use crate::config::NodeConfig;
use crate::tools::network::stored_text;

/// Headers per transaction.
const HEADERS_PER_STEP: usize = 2000;
/// Bytes of coins per transaction.
const COIN_BYTES_PER_BATCH: usize = 8 << 20;

/// Loads a snapshot that the chain spec trusts into a data directory without a database.
///
/// Reads the file once, and needs a few megabytes of memory besides the headers. The database is
/// built in another directory and moved into place when the coins have proved to be the trusted
/// ones.
///
/// # Errors
/// The spec does not trust this snapshot; the file is damaged or of another network; there is a
/// database already; the disk is full.
pub async fn run(config: &NodeConfig, file: &Path) -> Result<FileHeader> {
    let spec = config.spec()?;
    let reader = Reader::open(file)?;
    let head = *reader.head();
    let engine = &spec.consensus.engine;
    if engine.settings().stake().is_some() && reader.engine_state().is_none() {
        bail!(
            "the snapshot lacks what the engine {} needs, since an earlier program wrote it: write it \
             again with this one",
            engine.name()
        );
    }
    check_trust(&spec, &head)?;
    if let Some(state) = reader.engine_state() {
        check_amendment(&spec, &head, state)?;
    }
    let database = config.data.join(DATABASE_FILE);
    if database.metadata().is_ok_and(|it| it.len() > 0) {
        bail!(
            "a database already exists in {}; load the snapshot into an empty data directory",
            config.data.display()
        );
    }
    let built = config.data.join(SNAPSHOT_DIRECTORY);
    if built.exists() {
        // An incomplete database is useless: the file is read from its beginning.
        std::fs::remove_dir_all(&built).context("deleting an unfinished database")?;
    }
    let loaded = load(&spec, &built, reader).await;
    if loaded.is_err() {
        let _ = std::fs::remove_dir_all(&built);
    }
    loaded?;
    install_rebuilt(&config.data, &built).await?;
    Ok(head)
}

/// Fails unless the chain spec trusts this snapshot.
fn check_trust(spec: &ChainSpec, head: &FileHeader) -> Result<()> {
    ensure!(
        head.chain_id == spec.chain_id().0,
        "the snapshot belongs to a network other than {}",
        spec.name
    );
    let claimed = head.to_trust();
    if !spec.trust.snapshots.contains(&claimed) {
        bail!(
            "the chain spec trusts no such snapshot; to trust it, add:\n{}",
            claimed.to_toml()
        );
    }
    Ok(())
}

/// Fails unless the spec and the snapshot agree on whether its block has the stake amendment and a reward pool, which the chain id does not cover.
fn check_amendment(spec: &ChainSpec, head: &FileHeader, state: &Bytes) -> Result<()> {
    if spec.consensus.engine.settings().stake().is_none() {
        return Ok(());
    }
    let mut engine = engine_of(spec)?;
    let records = vec![synod_engine::Record {
        key: STATE_RECORD,
        value: state.clone(),
    }];
    engine.handle(Millis(clock::now_ms()), Input::Restart { records });
    let is_amended = engine.stake_table().is_some_and(StakeTable::is_amended);
    let (height, terms) = (head.height, spec.terms());
    ensure!(
        terms.at(height).reward_interval_blocks.is_some()
            || engine
                .stake_table()
                .is_none_or(|table| table.pool().balance_sat() == 0),
        "the snapshot at height {height} has accrued rewards, but the chain spec lacks that amendment; use the network's current spec"
    );
    match terms
        .first_height(|it| it.has_stake_history)
        .filter(|from| *from <= height)
    {
        None if is_amended => bail!(
            "the snapshot at height {height} has the stake amendment, but the chain spec does not adopt it by then; \
             set the network's amendment_height in the chain spec"
        ),
        Some(from) if !is_amended => bail!(
            "the snapshot at height {height} lacks the stake amendment, which the chain spec adopts at {from}; \
             correct amendment_height, or use a snapshot of a node that has adopted it"
        ),
        _ => Ok(()),
    }
}

/// Builds the new database and checks all of it.
async fn load(spec: &ChainSpec, built: &Path, mut reader: Reader) -> Result<()> {
    let head = *reader.head();
    let mut store = Store::open(built, &identity_of(spec), &Options::default()).await?;
    let genesis = Batch {
        durability: Durability::Deferred,
        ..genesis_batch(&*engine_of(spec)?)
    };
    store.writer.commit(&genesis).await?;
    let hashes = load_headers(spec, &mut store, &mut reader).await?;
    let muhash = load_coins(&mut store, &mut reader).await?;
    ensure!(
        muhash == head.muhash,
        "the coins of the snapshot are not those that the chain spec trusts"
    );
    let (batch, mut own) = last_batch(&head, reader.engine_state(), hashes);
    own.records.push((SPEC_RECORD, Some(stored_text(spec))));
    store.writer.commit_with(&batch, &own).await?;
    store.close().await?;
    Ok(())
}

/// Returns the last commit: the active chain, the block of the coins, and the state of the engine.
fn last_batch(
    head: &FileHeader,
    engine_state: Option<&Bytes>,
    hashes: Vec<BlockHash>,
) -> (Batch, StoreChanges) {
    let mut records = vec![(Record::NAME, Some(Record::of(head).encode()))];
    let mut batch = Batch {
        chain: Some(ChainChange {
            fork: Some((0.into(), genesis_block().hash())),
            connected: hashes,
        }),
        coins: Some(CoinsFlush {
            tip: head.hash,
            inserts: Vec::new(),
            deletes: Vec::new(),
        }),
        durability: Durability::Synced,
        ..Batch::default()
    };
    if let Some(state) = engine_state {
        let start = EngineStart {
            block: FinalBlock {
                height: head.height,
                hash: head.hash,
            },
            state: state.clone(),
        };
        let (engine_records, engine_state) = start.to_stored();
        batch.engine_records = Some(engine_records);
        batch.engine_state = Some(engine_state);
        // The engine's own state changes with each block; this copy is for validating the snapshot.
        records.push((Record::ENGINE_STATE, Some(state.clone())));
    }
    let own = StoreChanges {
        // The blocks below are not stored, so there is nothing to index.
        transactions: Some(TransactionsFlush {
            tip: head.hash,
            inserts: Vec::new(),
            deletes: Vec::new(),
        }),
        records,
        pruned_below: Some(head.height.next()),
    };
    (batch, own)
}

/// Checks and writes the headers; returns their hashes.
async fn load_headers(
    spec: &ChainSpec,
    store: &mut Store,
    reader: &mut Reader,
) -> Result<Vec<BlockHash>> {
    let head = *reader.head();
    let mut chain = HeaderChain::new(spec, clock::now())?;
    let mut hashes = Vec::new();
    let mut left = head.height.0 as usize;
    while left > 0 {
        let count = left.min(HEADERS_PER_STEP);
        let mut headers = Vec::with_capacity(count);
        let mut proofs = Vec::with_capacity(count);
        for _ in 0..count {
            let (header, proof) = reader.header()?;
            let record = chain.push(&header, &proof)?;
            proofs.push((record.hash, proof));
            headers.push(record);
        }
        hashes.extend(headers.iter().map(|it| it.hash));
        let batch = Batch {
            headers,
            proofs,
            durability: Durability::Deferred,
            ..Batch::default()
        };
        store.writer.commit(&batch).await?;
        left -= count;
    }
    ensure!(
        chain.tip() == head.hash,
        "the headers of the snapshot do not lead to its block"
    );
    Ok(hashes)
}

/// Writes the coins; returns their MuHash.
async fn load_coins(store: &mut Store, reader: &mut Reader) -> Result<[u8; 32]> {
    let tip = genesis_block().hash();
    let mut muhash = MuHash::new();
    let mut inserts: Vec<(OutPoint, Coin)> = Vec::new();
    let mut bytes = 0;
    loop {
        let mut is_end = true;
        while let Some((outpoint, raw)) = reader.coin()? {
            let coin = Coin::decode(&raw)
                .map_err(|error| anyhow::anyhow!("coin {outpoint} of the snapshot: {error}"))?;
            muhash.insert_coin(&outpoint, &coin);
            bytes += raw.len() + size_of::<(OutPoint, Coin)>();
            inserts.push((outpoint, coin));
            if bytes >= COIN_BYTES_PER_BATCH {
                is_end = false;
                break;
            }
        }
        // The coins belong to no block until the last commit; an unfinished database is deleted.
        let flush = CoinsFlush {
            tip,
            inserts: std::mem::take(&mut inserts),
            deletes: Vec::new(),
        };
        bytes = 0;
        let batch_of_coins = Batch {
            coins: Some(flush),
            durability: Durability::Deferred,
            ..Batch::default()
        };
        store.writer.commit(&batch_of_coins).await?;
        if is_end {
            break;
        }
    }
    Ok(muhash.finalize())
}

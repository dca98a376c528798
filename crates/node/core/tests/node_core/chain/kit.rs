//! Storage to look into, nodes on it, and blocks for them.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use synod_chainspec::ChainSpec;
use synod_fixtures::{BlockBuilder, Payment, Spendable, solve, solve_header};
use synod_ledger::Coin;
use synod_mempool::Policy;
use synod_node_core::{
    Batch, BlockTemplate, ChainSettings, Durability, FoundWork, HeaderRecord, MIN_FINAL_WINDOW,
    MemoryStorage, Node, Settings, Storage, StorageError, StoredChain,
};
use synod_primitives::{Block, BlockHash, Header, Height, OutPoint, Transaction, Work};

pub(crate) use synod_fixtures::plain_coinbase;
pub(crate) use synod_testkit::anyone_can_spend as free;

pub(crate) const NOW: u64 = 1_800_000_000;

/// Storage that can be looked at, and kept as it was after each commit.
#[derive(Clone, Default)]
pub(crate) struct Disk {
    now: Arc<Mutex<MemoryStorage>>,
    pub(crate) history: Arc<Mutex<Vec<MemoryStorage>>>,
    /// While this is set there is no room; the batch that met it waits here.
    pub(crate) is_full: Arc<Mutex<bool>>,
    /// While this is set, headers cannot be read by height.
    pub(crate) has_damaged_headers: Arc<Mutex<bool>>,
    waiting: Arc<Mutex<Option<Batch>>>,
}

impl Disk {
    pub(crate) fn lock(&self) -> std::sync::MutexGuard<'_, MemoryStorage> {
        self.now.lock().expect("no test panics while it writes")
    }

    pub(crate) fn of(storage: MemoryStorage) -> Self {
        Self {
            now: Arc::new(Mutex::new(storage)),
            ..Self::default()
        }
    }
}

impl Storage for Disk {
    fn load(&mut self) -> Result<StoredChain, StorageError> {
        self.lock().load()
    }

    fn load_subtree(&mut self, root: BlockHash) -> Result<Vec<HeaderRecord>, StorageError> {
        self.lock().load_subtree(root)
    }

    fn load_stale(&mut self, least: Work) -> Result<Vec<HeaderRecord>, StorageError> {
        self.lock().load_stale(least)
    }

    fn load_header(&self, hash: BlockHash) -> Result<Option<HeaderRecord>, StorageError> {
        self.lock().load_header(hash)
    }

    fn load_active(&self, heights: Range<u32>) -> Result<Vec<HeaderRecord>, StorageError> {
        if *self.has_damaged_headers.lock().expect("no panic") {
            return Err(StorageError::Corrupt("a test".to_owned()));
        }
        self.lock().load_active(heights)
    }

    fn load_block(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.lock().load_block(hash)
    }

    fn load_undo(&mut self, hash: BlockHash) -> Result<Option<Bytes>, StorageError> {
        self.lock().load_undo(hash)
    }

    fn load_coins(&mut self, wanted: &[OutPoint]) -> Result<Vec<(OutPoint, Coin)>, StorageError> {
        self.lock().load_coins(wanted)
    }

    fn retry(&mut self) -> Result<(), StorageError> {
        let mut waiting = self.waiting.lock().expect("no panic");
        if waiting.is_none() {
            return Ok(());
        }
        if *self.is_full.lock().expect("no panic") {
            return Err(StorageError::Full("a test".to_owned()));
        }
        waiting.take().map_or(Ok(()), |it| self.lock().commit(it))
    }

    fn prune(&mut self, below: Height) -> Result<Height, StorageError> {
        self.lock().prune(below)
    }

    fn commit(&mut self, batch: Batch) -> Result<(), StorageError> {
        self.retry()?;
        if *self.is_full.lock().expect("no panic") {
            *self.waiting.lock().expect("no panic") = Some(batch);
            return Err(StorageError::Full("a test".to_owned()));
        }
        self.lock().commit(batch)?;
        let copy = self.lock().clone();
        self.history
            .lock()
            .expect("no test panics while it writes")
            .push(copy);
        Ok(())
    }
}

pub(crate) fn open(disk: &Disk) -> Node {
    open_with(disk, 64 << 20)
}

pub(crate) fn open_with(disk: &Disk, coins_cache_bytes: usize) -> Node {
    try_open_on(Box::new(disk.clone()), coins_cache_bytes).expect("storage works")
}

/// Opens a node under other rules.
pub(crate) fn open_spec(spec: &ChainSpec, disk: &Disk) -> Node {
    let storage = Box::new(disk.clone());
    Node::open(spec, storage, settings(64 << 20), NOW).expect("storage works")
}

/// Opens a node under other rules at a moment.
pub(crate) fn try_open_spec_at(
    spec: &ChainSpec,
    disk: &Disk,
    now: u64,
) -> Result<Node, StorageError> {
    Node::open(spec, Box::new(disk.clone()), settings(64 << 20), now)
}

pub(crate) fn try_open_on(
    storage: Box<dyn Storage>,
    coins_cache_bytes: usize,
) -> Result<Node, StorageError> {
    let spec = synod_registry::preset("regtest").expect("a preset");
    Node::open(&spec, storage, settings(coins_cache_bytes), NOW)
}

pub(crate) fn settings(coins_cache_bytes: usize) -> Settings {
    Settings {
        chain: ChainSettings {
            coins_cache_bytes,
            final_window: MIN_FINAL_WINDOW,
            threads: 2,
            hash_key: (1, 2),
        },
        policy: Policy::default(),
    }
}

pub(crate) fn start_of(template: &BlockTemplate) -> FoundWork {
    FoundWork {
        extra_nonce: [0; 8],
        time: template.time,
        nonce: 0,
        version: None,
    }
}

pub(crate) fn search(template: &BlockTemplate) -> Block {
    search_from(template, start_of(template))
}

pub(crate) fn search_from(template: &BlockTemplate, mut work: FoundWork) -> Block {
    work.nonce = solve_header(template.header(&work)).nonce;
    template.assemble(&work)
}

pub(crate) fn mine(node: &mut Node, branch: u8, now: u64) -> Block {
    let block = search(&node.template(free(branch), now));
    assert_eq!(submit(node, &block).as_deref(), Ok("active"));
    block
}

pub(crate) fn mine_many(node: &mut Node, branch: u8, count: u32) -> Vec<Block> {
    (0..count).map(|_| mine(node, branch, NOW)).collect()
}

/// Submits a block; gives the placement's name, or the code of the refusal.
pub(crate) fn submit(node: &mut Node, block: &Block) -> Result<String, String> {
    submit_raw(node, block.raw())
}

pub(crate) fn submit_raw(node: &mut Node, raw: &Bytes) -> Result<String, String> {
    let verdicts = node.submit_blocks(std::slice::from_ref(raw), NOW, Durability::Synced);
    let mut verdicts = verdicts.expect("storage works");
    match verdicts.pop().expect("one block, one verdict") {
        Ok(accepted) => Ok(format!("{:?}", accepted.placement).to_lowercase()),
        Err(refusal) if refusal.known => Err(format!("{} (known)", refusal.code)),
        Err(refusal) => Err(refusal.code),
    }
}

/// Changes a block and searches a new nonce for it.
pub(crate) fn rebuilt(block: &Block, transactions: Vec<Transaction>) -> Block {
    solve(*block.header(), transactions)
}

/// Spends an output to the same script, less a fee of one satoshi.
pub(crate) fn spend(transaction: &Transaction) -> Transaction {
    let coin = Spendable::of(transaction, 0);
    let script = coin.output.script_pubkey.clone();
    Payment::new()
        .spend(&coin)
        .pay(coin.value() - 1, script)
        .build()
}

pub(crate) fn coins_after_flush(node: &mut Node, disk: &Disk) -> Vec<(OutPoint, Coin)> {
    node.flush().expect("storage works");
    let coins: Vec<_> = disk
        .lock()
        .coins()
        .iter()
        .map(|(at, coin)| (*at, coin.clone()))
        .collect();
    coins
}

/// Builds the block after `parent`, whatever the node's own tip is.
pub(crate) fn search_child(node: &Node, parent: &Block, header: Header) -> Block {
    let height = node
        .chain()
        .tree()
        .find(parent.hash())
        .map_or(0, |id| node.chain().tree().entry(id).record.height.0 + 1);
    let builder = BlockBuilder {
        reward_script: free(2),
        coinbase_witness: Vec::new(),
        ..BlockBuilder::new(parent.hash(), Height(height), header.time, 50 * 100_000_000)
    };
    solve(header, builder.build().transactions().to_vec())
}

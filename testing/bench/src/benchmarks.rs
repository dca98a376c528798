//! The list of benchmarks, their sizes, and the order in which rounds run.

mod bitcoind;
mod contention;
mod explorer;
mod finality;
mod history;
mod import;
mod load;
mod members;
mod network;
mod peers;
mod records;
mod rest;
mod revert;
mod test_loop;
mod test_steps;
mod wallet;

use std::cell::OnceCell;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde_json::json;
use synod_fixtures::{Kind, Plan};
use tempfile::TempDir;

pub(crate) use self::bitcoind::core_version;
use crate::chain::{self, Shortened};
use crate::http::Call;
use crate::programs::{Port, Programs, Service, scratch};
use crate::stats::Table;

/// The address that mined blocks and the faucet pay.
const PAYOUT: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Benchmark {
    /// Import of a block file, and its signatures alone.
    Import,
    /// Throughput and latency of the node's routes.
    Rest,
    /// Latency of one client while the node is busy.
    Contention,
    /// Node startup, initial sync and block relay.
    Peers,
    /// Indexing, and the explorer's routes.
    Explorer,
    /// Finality under bft, raft and paxos.
    Members,
    /// Payments submitted, final and indexed, through nodes and through the explorer, beside a reader.
    Load,
    /// Latency of one payment at leader and follower, and with --etcd of a put to etcd.
    Finality,
    /// Writes and reads of key-value records, and with --etcd writes to etcd.
    Records,
    /// The cost of a payment through the wallet service, as the history grows.
    WalletCost,
    /// Recipients per second from one wallet, with payments and with payouts.
    WalletRate,
    /// The cost of requests to a busy wallet, against a quiet one.
    WalletGrowth,
    /// Memory and disk use of four separate services through many payments and blocks.
    Soak,
    /// Thousands of wallets in one service.
    Wallets,
    /// Startup, faucet and snapshots of `synod up`.
    Network,
    /// The steps of a test on durable and ephemeral networks, and with --anvil on Anvil.
    TestLoop,
    /// Mining, payments and snapshots on the default test network, and with --python a test through the pytest fixture.
    TestSteps,
    /// A revert and the first payment after it, under every engine.
    Revert,
    /// Start, mining, payments, reads, import and wallets by JSON-RPC and REST, and with --bitcoind in Bitcoin Core.
    Bitcoind,
    /// Memory, startup and disk use of node and explorer on a long chain of final blocks.
    History,
}

impl Benchmark {
    /// Returns the heading of its table, and its method.
    pub(crate) fn description(self) -> (&'static str, &'static str) {
        match self {
            Self::Import => ("Import", import::METHOD),
            Self::Rest => ("Node REST API", rest::METHOD),
            Self::Contention => ("Latency under load", contention::METHOD),
            Self::Peers => ("Startup, sync and relay", peers::METHOD),
            Self::Explorer => ("Explorer", explorer::METHOD),
            Self::Members => ("Permissioned networks", members::METHOD),
            Self::Load => ("From submission to index", load::METHOD),
            Self::Finality => ("Time to finality", finality::METHOD),
            Self::Records => ("Records", records::METHOD),
            Self::WalletCost => ("Wallet payments", wallet::cost::METHOD),
            Self::WalletRate => ("Wallet throughput", wallet::rate::METHOD),
            Self::WalletGrowth => ("Busy wallets", wallet::growth::METHOD),
            Self::Soak => ("Memory in a long run", wallet::soak::METHOD),
            Self::Wallets => ("Many wallets", wallet::many::METHOD),
            Self::Network => ("Test networks", network::METHOD),
            Self::TestLoop => ("Test loop", test_loop::METHOD),
            Self::TestSteps => ("Steps of a test", test_steps::METHOD),
            Self::Revert => ("Revert and first payment", revert::METHOD),
            Self::Bitcoind => ("Drop-in bitcoind", bitcoind::METHOD),
            Self::History => ("Long chains", history::METHOD),
        }
    }

    /// Runs all rounds and returns a table for each build. Builds alternate, in reverse order in
    /// every other round, so that a machine whose speed drifts favours neither.
    pub(crate) fn measure(self, builds: &[Programs], workload: &Workload) -> Result<Vec<Table>> {
        let run = match self {
            Self::Import => import::run,
            Self::Rest => rest::run,
            Self::Contention => contention::run,
            Self::Peers => peers::run,
            Self::Explorer => explorer::run,
            Self::Members => members::run,
            Self::Load => load::run,
            Self::Finality => finality::run,
            Self::Records => records::run,
            Self::WalletCost => wallet::cost::run,
            Self::WalletRate => wallet::rate::run,
            Self::WalletGrowth => wallet::growth::run,
            Self::Soak => wallet::soak::run,
            Self::Wallets => wallet::many::run,
            Self::Network => network::run,
            Self::TestLoop => test_loop::run,
            Self::TestSteps => test_steps::run,
            Self::Revert => revert::run,
            Self::Bitcoind => bitcoind::run,
            Self::History => history::run,
        };
        let mut tables: Vec<Table> = builds.iter().map(|_| Table::default()).collect();
        let mut order: Vec<usize> = (0..builds.len()).collect();
        let rounds = match self {
            Self::WalletCost
            | Self::WalletGrowth
            | Self::TestSteps
            | Self::Soak
            | Self::Wallets
            | Self::History => workload.size.long_rounds,
            _ => workload.size.rounds,
        };
        for _ in 0..rounds {
            for &index in &order {
                run(&builds[index], workload, &mut tables[index])
                    .with_context(|| format!("benchmark {self:?} failed"))?;
            }
            order.reverse();
        }
        Ok(tables)
    }
}

/// How much work the benchmarks do.
pub(crate) struct Size {
    pub(crate) rounds: u16,
    /// The rounds of benchmarks that take minutes to build their data.
    pub(crate) long_rounds: u16,
    pub(crate) plan: Plan,
    /// How long a route is loaded.
    load_time: Duration,
    /// How often a single request is timed within a round.
    repeats: usize,
    /// The coinbases that are split for a permissioned network, and the coins from each.
    splits: (u32, u32),
    /// The node counts and extra blocks of test networks.
    networks: &'static [(u16, u32)],
    /// The engines that are measured after pow.
    sealed_engines: &'static [&'static str],
    /// The blocks that each engine makes on request.
    engine_blocks: u32,
    /// The numbers of blocks that are mined with one request.
    mined_blocks: &'static [u32],
    /// The sizes of the store at which reads are measured.
    record_keys: &'static [usize],
    /// The lengths of a wallet's history at which payments are measured.
    pub(crate) wallet_payments: Vec<u32>,
    /// How many payments are measured at each of them.
    timed_payments: u32,
    /// The payments after which the wallets of JSON-RPC are measured again.
    rpc_payments: u32,
    pub(crate) payouts: u32,
    /// The deposits of a busy wallet, from which its other sizes follow.
    pub(crate) deposits: u32,
    pub(crate) soak_payments: u32,
    pub(crate) wallets: u32,
    /// The lengths of the chains of final blocks.
    pub(crate) final_blocks: Vec<u32>,
}

impl Size {
    pub(crate) fn full() -> Self {
        Self {
            rounds: 3,
            long_rounds: 1,
            plan: Plan::reference(Kind::P2wpkh),
            load_time: Duration::from_secs(1),
            repeats: 7,
            splits: (4, 2_500),
            networks: &[(1, 0), (3, 0), (10, 0), (3, 10_000)],
            sealed_engines: &["pos", "dpos", "bft", "raft", "paxos"],
            engine_blocks: 100,
            mined_blocks: &[1, 100, 1_000, 10_000],
            record_keys: &[10_000, 100_000],
            wallet_payments: vec![0, 50_000],
            timed_payments: 500,
            rpc_payments: 1_000,
            payouts: 10_000,
            deposits: 10_000,
            soak_payments: 50_000,
            wallets: 10_000,
            final_blocks: vec![100_000, 1_000_000],
        }
    }

    pub(crate) fn quick() -> Self {
        Self {
            rounds: 1,
            long_rounds: 1,
            plan: Plan {
                kind: Kind::P2wpkh,
                keys: 16,
                fan_outs: 2,
                coins_per_fan_out: 60,
                payment_blocks: 10,
                payments_per_block: 10,
            },
            load_time: Duration::from_millis(30),
            repeats: 1,
            splits: (1, 20),
            networks: &[(1, 5)],
            sealed_engines: &["raft"],
            engine_blocks: 2,
            mined_blocks: &[3],
            record_keys: &[20],
            wallet_payments: vec![0],
            timed_payments: 2,
            rpc_payments: 2,
            payouts: 20,
            deposits: 4,
            soak_payments: 5,
            wallets: 3,
            final_blocks: vec![50],
        }
    }
}

/// The input of the benchmarks. Chains are generated when they are first needed.
pub(crate) struct Workload {
    size: Size,
    /// The program that the test loop is compared with.
    anvil: Option<PathBuf>,
    /// The program that finality and records are compared with.
    etcd: Option<PathBuf>,
    /// The program of Bitcoin Core, which JSON-RPC and REST are compared with.
    pub(crate) bitcoind: Option<PathBuf>,
    /// The program that counts system calls.
    strace: Option<PathBuf>,
    folder: TempDir,
    shortened: OnceCell<Shortened>,
}

impl Workload {
    pub(crate) fn new(
        size: Size,
        anvil: Option<PathBuf>,
        etcd: Option<PathBuf>,
        strace: Option<PathBuf>,
    ) -> Result<Self> {
        Ok(Self {
            size,
            anvil,
            etcd,
            bitcoind: None,
            strace,
            folder: scratch()?,
            shortened: OnceCell::new(),
        })
    }

    /// Returns the block file of the whole chain.
    fn chain(&self, kind: Kind) -> Result<PathBuf> {
        let path = self.folder.path().join(format!("{kind:?}.dat"));
        if !path.exists() {
            chain::write(
                &Plan {
                    kind,
                    ..self.size.plan
                },
                &path,
            )?;
        }
        Ok(path)
    }

    fn shortened(&self) -> Result<&Shortened> {
        if let Some(chain) = self.shortened.get() {
            return Ok(chain);
        }
        let chain = Shortened::new(&self.chain(Kind::P2wpkh)?)?;
        Ok(self.shortened.get_or_init(|| chain))
    }

    /// Starts a node on the shortened chain, and waits for its transaction index, which it builds
    /// in the background after an import.
    fn node(&self, programs: &Programs, port: Port, arguments: &[&str]) -> Result<Node> {
        let chain = self.shortened()?;
        let data = programs.data_with(&chain.file)?;
        let service = programs.node(data.path(), port, arguments)?;
        let path = format!("/v1/transactions/{}", chain.tip.transactions()[0].txid());
        service.client()?.wait_for(&path, |_| true)?;
        Ok(Node {
            service,
            _data: data,
        })
    }
}

/// A node and its data directory; the process is dropped first.
struct Node {
    service: Service,
    _data: TempDir,
}

/// Returns a request that mines blocks; the node responds when they are on disk.
fn mine(blocks: u32) -> Call {
    Call::json("/dev/v1/mine", &json!({"blocks": blocks, "payout": PAYOUT}))
}

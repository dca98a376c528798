//! Clients of three members write and read records and change writers under faults, and `stateright` checks their histories.
//!
//! `SYNOD_HISTORIES` sets the number of rounds for each engine; each has new keys, a partition and a kill.

mod history;
mod site;

use std::cell::RefCell;
use std::path::Path;

use futures_util::future::join_all;
use synod_api::control::{FaucetPayment, NodeState, Partition, SetNodeState};
use synod_api::records::{Consistency, CreateStore, RecordState};
use synod_harness::{Random, sweep_seeds, until, until_some};
use synod_node::NodeConfig;
use synod_node::tools::check_record;

use self::history::Outcome;
use self::site::{Key, STORE, Site, WALLET};
use crate::support::{Network, TIMEOUT, amount};

/// The members that have clients.
const SITES: usize = 3;
/// The operations of each client between two changes of the network. The checker's time is exponential in the history.
const OPERATIONS: usize = 4;

struct Consortium {
    network: Network,
    sites: Vec<Site>,
    /// The address as which each site writes.
    addresses: [String; SITES],
}

fn node_name(index: usize) -> String {
    format!("node-{}", index + 1)
}

impl Consortium {
    async fn start(engine: &str, members: &str, folder: &Path) -> Self {
        let options = ["--engine", engine, "--nodes", members];
        let network = Network::start(&folder.join("network"), &options);
        let nodes = (1..).zip(&network.endpoints.nodes[..SITES]);
        let sites = nodes.map(|(seed, node)| async move {
            Site::start(&node.url, &folder.join(seed.to_string()), seed).await
        });
        let sites = join_all(sites).await;
        let mut writers = Vec::new();
        for site in &sites {
            let payment = FaucetPayment {
                address: site.wallets.writer(WALLET).await.expect("a writer").address,
                amount_sat: amount(10_000_000),
            };
            network.control().faucet(&payment).await.expect("paid");
            writers.push(payment.address);
        }
        for site in &sites {
            until("the coins", || async {
                let balance = site.wallets.balance(WALLET).await;
                balance.is_ok_and(|it| it.confirmed_sat.to_sat() > 0)
            })
            .await;
        }
        let addresses = writers.try_into().expect("one for each site");
        let consortium = Self {
            network,
            sites,
            addresses,
        };
        consortium.create_store(STORE).await;
        consortium
    }

    /// Creates a store that the first site owns, and all may write to.
    async fn create_store(&self, name: &str) {
        let store = CreateStore {
            store: name.to_owned(),
            writers: self.addresses[1..].to_vec(),
            wait: Some(RecordState::Final),
            ..CreateStore::default()
        };
        self.sites[0]
            .wallets
            .create_store(WALLET, &store, None)
            .await
            .expect("a store");
    }

    /// Creates a store for one key, whose history then has all changes of its writers.
    async fn key_in_own_store(&self, name: String) -> Key {
        self.create_store(&name).await;
        Key {
            store: name.clone(),
            ..Key::new(name)
        }
    }

    async fn cut_off(&self, index: usize) {
        let sides = vec![vec![node_name(index)]];
        let control = self.network.control();
        control.part(&Partition { sides }).await.expect("cut off");
    }

    async fn heal(&self) {
        self.network.control().heal().await.expect("healed");
    }

    async fn set_state(&self, index: usize, state: NodeState) {
        let at_once = state == NodeState::Stopped;
        let (control, state) = (self.network.control(), SetNodeState { state, at_once });
        let changed = control.set_node_state(&node_name(index), state).await;
        changed.expect("the node's state changes");
    }

    /// Returns the site of the leader or next proposer, or else the first.
    async fn leader(&self) -> usize {
        for (index, node) in self.network.nodes()[..SITES].iter().enumerate() {
            let status = node.members().await.expect("members");
            let is_leader = |key| status.leader == Some(key);
            if status
                .members
                .iter()
                .any(|it| it.is_self && is_leader(it.key))
            {
                return index;
            }
        }
        0
    }

    /// Repeats a linearizable read until it succeeds.
    async fn read(&self, index: usize, key: &Key) -> Outcome {
        let site = &self.sites[index];
        until_some("a read", || site.read(key, Consistency::Linearizable)).await
    }

    /// Waits until a site is current, and repeats a put until it succeeds.
    async fn put(&self, index: usize, key: &Key) {
        self.read(index, key).await;
        until_some("a put", || self.sites[index].put(key, TIMEOUT)).await;
    }

    /// Runs all clients while the network changes. A client gives up at its first operation without an outcome.
    async fn load(&self, keys: &[Key], random: &RefCell<Random>, change: impl Future<Output = ()>) {
        let clients = self.sites.iter().map(|site| async move {
            for _ in 0..OPERATIONS {
                let key = &keys[random.borrow_mut().index(keys.len())];
                let choice = random.borrow_mut().below(5);
                if site.operate(key, choice).await.is_none() {
                    break;
                }
            }
        });
        tokio::join!(join_all(clients), change);
    }

    /// Adds or removes the writers in overlapping requests, while they write and the network changes.
    async fn change_writers(&self, key: &Key, may_write: bool, change: impl Future<Output = ()>) {
        let changes = (1..SITES).map(|site| async move {
            self.sites[0]
                .set_access(key, site, &self.addresses[site], may_write)
                .await?;
            self.sites[site].read_access(key, &self.addresses).await?;
            self.sites[site].operate(key, 1).await
        });
        let puts = self.sites[1..].iter().map(|site| site.operate(key, 0));
        tokio::join!(join_all(changes), join_all(puts), change);
    }

    async fn histories_under_faults_are_linearizable(&self, engine: &str, round: u64) {
        let keys = ["a", "b"].map(|name| Key::new(format!("{name}-{round}")));
        let random = RefCell::new(Random::new(round));
        // One for each fault, because the checker may try all orders of the writes without an outcome.
        let added = self.key_in_own_store(format!("added-{round}")).await;
        let removed = self.key_in_own_store(format!("removed-{round}")).await;
        self.change_writers(&added, false, async {}).await;

        let leader = self.leader().await;
        let partition = self.change_writers(&added, true, self.cut_off(leader));
        self.load(&keys, &random, Box::pin(partition)).await;
        self.put((leader + 1) % SITES, &keys[0]).await;
        self.load(&keys, &random, self.heal()).await;
        self.read(leader, &keys[0]).await;

        let leader = self.leader().await;
        let kill = self.set_state(leader, NodeState::Stopped);
        let kill = self.change_writers(&removed, false, kill);
        self.load(&keys, &random, Box::pin(kill)).await;
        self.put((leader + 1) % SITES, &keys[1]).await;
        let restart = self.set_state(leader, NodeState::Running);
        self.load(&keys, &random, restart).await;
        for key in [&keys[0], &keys[1], &added, &removed] {
            let site = &self.sites[leader];
            until_some("the writers", || site.read_access(key, &self.addresses)).await;
            join_all((0..SITES).map(|index| self.read(index, key))).await;
            assert!(key.history.is_linearizable(), "{engine}: {key:?}");
            let (returned, in_flight) = key.history.counts();
            println!(
                "{engine}, key {}: linearizable, {returned} returned, {in_flight} in flight",
                key.name
            );
        }
    }

    async fn a_cut_off_member_is_stale_unless_reads_are_linearizable(&self) {
        let (key, isolated) = (Key::new("stale"), &self.sites[0]);
        self.put(1, &key).await;
        let old = self.read(0, &key).await;
        self.cut_off(0).await;
        self.put(1, &key).await;
        assert_ne!(self.read(2, &key).await, old);

        let refused = isolated.fetch(&key, Consistency::Linearizable, false).await;
        assert_eq!(refused.expect_err("no quorum").status(), Some(503));
        assert!(key.history.is_linearizable(), "{key:?}");
        let stale = until_some("a read", || isolated.read(&key, Consistency::Latest)).await;
        assert_eq!(stale, old);
        assert!(!key.history.is_linearizable(), "{key:?}");
        self.heal().await;
        assert_ne!(self.read(0, &key).await, old);
    }

    async fn the_explorers_proof_is_verified_offline(&self, folder: &Path) {
        let key = Key::new("stale");
        let record = until_some("a proof with its certificate", || async {
            let record = self.sites[2]
                .fetch(&key, Consistency::Final, true)
                .await
                .ok()?;
            let finality = record.proof.as_ref()?.write.finality.as_ref()?;
            finality.certificate.is_some().then_some(record)
        });
        let file = folder.join("proof.json");
        let text = serde_json::to_string(&record.await).expect("JSON");
        std::fs::write(&file, text).expect("written");
        let mut config = NodeConfig::new(folder.to_owned());
        config.network = folder.join("network/network.toml").display().to_string();
        let report = check_record::run(&config, &self.addresses[0], &file).expect("a valid proof");
        assert!(report.is_final, "{report:?}");
    }
}

async fn run_under(engine: &str, members: &str) {
    let folder = tempfile::tempdir().expect("a folder");
    let consortium = Consortium::start(engine, members, folder.path()).await;
    consortium
        .a_cut_off_member_is_stale_unless_reads_are_linearizable()
        .await;
    consortium
        .the_explorers_proof_is_verified_offline(folder.path())
        .await;
    for round in sweep_seeds("SYNOD_HISTORIES", 0..1) {
        consortium
            .histories_under_faults_are_linearizable(engine, round)
            .await;
    }
    consortium.network.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn bft() {
    run_under("bft", "4").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn raft() {
    run_under("raft", "3").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn paxos() {
    run_under("paxos", "3").await;
}

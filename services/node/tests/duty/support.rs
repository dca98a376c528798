//! Networks in this process: nodes, validators, and a clock that stands still.

use std::path::{Path, PathBuf};

use synod_api::node::{ValidatorDetails, ValidatorPage, ValidatorsQuery};
use synod_api::validator::ValidatorStatus;
use synod_api::{HashHex, KeyHashHex, NodeClient, Payout, ValidatorClient};
use synod_chainspec::ChainSpec;
use synod_fixtures::{Key, address_of};
use synod_harness::until;
use synod_node::clock;
use synod_node::stake::seal_bootstrap;
use synod_node::{NodeConfig, app};
use synod_primitives::Script;
use synod_primitives::hex::encode;
use synod_script::template;
use synod_seal::{SealKey, find_seal};
use synod_service::Token;
use synod_service_testing::Service;
use synod_validator::keys::SealingKey;
use synod_validator::protection::{Protection, ProtectionOptions, ProtectionPaths};
use synod_validator::signer::{LocalSigner, Signer};
use synod_validator::{Clock, NodeEndpoint, ValidatorConfig, ValidatorError};
use tempfile::TempDir;
use tokio::sync::{Mutex, MutexGuard};

/// The moment from which slots count.
pub(crate) const START: u32 = 1_800_000_000;
/// Blocks of the bootstrap.
pub(crate) const BOOTSTRAP: u32 = 8;
/// The number of the key that seals the bootstrap.
const BOOTSTRAP_KEY: u8 = 99;
/// What each bond holds.
pub(crate) const BOND: u64 = 1_000_000_000;

static CLOCK: Mutex<()> = Mutex::const_new(());

/// A network's chain spec on disk, and exclusive use of the process's clock.
pub(crate) struct Network {
    pub(crate) spec: ChainSpec,
    file: PathBuf,
    folder: TempDir,
    _clock: MutexGuard<'static, ()>,
}

impl Network {
    /// Writes the spec of a network whose bootstrap bonds these keys equally.
    pub(crate) async fn new(engine: &str, keys: &[u8], settings: &str) -> Self {
        let clock = CLOCK.lock().await;
        clock::set(Some(START));
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("network.toml");
        let text = spec_text(engine, keys, settings);
        std::fs::write(&file, &text).expect("written");
        let spec = synod_registry::parse_spec(&text).expect("a spec");
        Self {
            spec,
            file,
            folder,
            _clock: clock,
        }
    }

    /// Changes the confirmations that a coinbase needs, before any node has started.
    pub(crate) fn set_maturity(&mut self, blocks: u32) {
        self.spec.consensus.coinbase_maturity = blocks;
        std::fs::write(&self.file, self.spec.format()).expect("written");
    }

    /// Starts a node with the bootstrap.
    pub(crate) async fn node(&self, name: &str) -> TestNode {
        self.node_with_peers(name, Vec::new()).await
    }

    /// Starts a node with the bootstrap that speaks to peers.
    pub(crate) async fn node_with_peers(&self, name: &str, peers: Vec<String>) -> TestNode {
        let data = self.folder.path().join(name);
        std::fs::create_dir_all(&data).expect("a folder");
        let node = TestNode::start(data, &self.file, peers).await;
        let key = sealing_key(BOOTSTRAP_KEY).public();
        let sealed = node.chain.run(move |node, now| {
            let secret = Key::from_secret([BOOTSTRAP_KEY; 32]);
            let mut sign = |digest| secret.sign_schnorr(digest);
            seal_bootstrap(node, key, &payout(), &mut sign, now)
        });
        sealed
            .await
            .expect("runs")
            .expect("the bootstrap is sealed");
        node
    }

    /// Stops a node, has `synod-node recover` exclude the validators with these keys after its tip, and starts it again.
    /// The new spec trusts that tip; nodes that start later use it too.
    pub(crate) async fn recover(&mut self, node: TestNode, lost: &[u8]) -> TestNode {
        self.recover_with(
            node,
            lost.iter()
                .map(|number| format!("--remove={}", delegate(*number)))
                .collect(),
        )
        .await
    }

    /// As [`Self::recover`], with any options.
    pub(crate) async fn recover_with(&mut self, node: TestNode, options: Vec<String>) -> TestNode {
        let (height, hash) = node.tip().await;
        let (data, old) = node.stop().await;
        self.file = self.path("recovered.toml");
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_synod-node"));
        command.arg("recover").arg(&self.file);
        command.arg("--data").arg(&data).arg("--network").arg(old);
        command.arg(format!("--trust-checkpoint={height}:{hash}"));
        command.args(options);
        let output = command.output().expect("the program starts");
        assert!(output.status.success(), "{output:?}");
        TestNode::start(data, &self.file, Vec::new()).await
    }

    /// Returns a path in the network's folder.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts a validator with one key.
    pub(crate) async fn validator(&self, number: u8, nodes: &[&TestNode]) -> Validator {
        let data = self.folder.path().join(format!("validator-{number}"));
        Validator::start(&self.spec, data, number, nodes).await
    }
}

fn spec_text(engine: &str, keys: &[u8], settings: &str) -> String {
    let bonds = keys.iter().map(|number| {
        let key = sealing_key(*number);
        format!(
            "[[bootstrap.bonds]]\nowner = \"{}\"\ndelegate = \"{}\"\nanchor = \"{}\"\namount_sat = {BOND}\n",
            encode([*number; 20]),
            key.public().delegate_hash(),
            encode(key.anchor()),
        )
    });
    let bonds: String = bonds.collect();
    format!(
        "name = \"test\"\nengine = \"{engine}\"\ncoinbase_maturity = 2\n\
         [subsidy]\ninitial_sat = 5_000_000_000\nhalving_interval = 150\n\
         [activation]\nbip34 = 1\ndersig = 1\ncltv = 1\ncsv = 1\nsegwit = 0\n\
         [{engine}]\nslot_s = 1\n{settings}\n\
         unbonding_blocks = 64\nslash_percent = 50\nreporter_divisor = 64\nfee_cap_sat = 10_000\n\
         [bootstrap]\ntime = {}\nblocks = {BOOTSTRAP}\nkey = \"{}\"\n{bonds}",
        START - BOOTSTRAP,
        encode(sealing_key(BOOTSTRAP_KEY).public().0),
    )
}

/// Settings of proof of stake with epochs of four slots.
pub(crate) const POS: &str = "epoch_slots = 4\nmax_validators = 8\nmin_bond_sat = 100_000_000\n\
                              min_age_epochs = 1\nmax_age_epochs = 2";
/// Settings of delegated proof of stake with four seats.
pub(crate) const DPOS: &str = "seats = 4\nmin_bond_sat = 100_000_000\nmin_vote_sat = 1_000\n\
                               jail_window_slots = 24\njail_misses = 12\njail_rounds = 2";

/// The number of a key whose hash chain has three reveals.
pub(crate) const SHORT_KEY: u8 = 50;

pub(crate) fn sealing_key(number: u8) -> SealingKey {
    let reveals = if number == SHORT_KEY { 3 } else { 4096 };
    SealingKey::from_secrets(&[number; 64], reveals).expect("a key")
}

pub(crate) fn delegate(number: u8) -> KeyHashHex {
    KeyHashHex::from_bytes(sealing_key(number).public().delegate_hash().0)
}

/// The number of the key that blocks pay to.
const PAYOUT: u8 = 7;

pub(crate) fn payout() -> Script {
    script_of(PAYOUT)
}

pub(crate) fn payout_address() -> String {
    address_of(&payout())
}

fn script_of(number: u8) -> Script {
    template::p2wpkh(&[number; 20])
}

/// Opens a signer with one key in a folder, which may be there from before.
pub(crate) async fn local_signer(spec: &ChainSpec, data: &Path, number: u8) -> LocalSigner {
    let is_known = data.exists();
    std::fs::create_dir_all(data).expect("a folder");
    let paths = ProtectionPaths::of_data(data);
    let options = ProtectionOptions::default();
    let protection = Protection::open(&paths, spec.chain_id().0, options).await;
    let protection = protection.expect("opens");
    let key = sealing_key(number);
    if !is_known {
        let registered = protection.register(&key.public()).await;
        registered.expect("registered");
    }
    let signer = LocalSigner::new(vec![key], protection).await;
    signer.expect("protected")
}

/// A node on a port of its own.
pub(crate) struct TestNode {
    pub(crate) client: NodeClient,
    pub(crate) open_client: NodeClient,
    pub(crate) url: String,
    pub(crate) token: String,
    pub(crate) chain: synod_node::chain::ChainHandle,
    service: Service<anyhow::Error>,
    data: PathBuf,
    file: PathBuf,
}

impl TestNode {
    async fn start(data: PathBuf, file: &Path, peer: Vec<String>) -> Self {
        let config = NodeConfig {
            network: file.to_str().expect("a path").to_owned(),
            dev: true,
            threads: Some(1),
            peer,
            ..NodeConfig::new(data.clone())
        };
        let opened = app::open(&config).await.expect("the node opens");
        let token = opened.token().reveal().to_owned();
        let chain = opened.chain().clone();
        let service =
            Service::start(|listener, shutdown| app::run(config, opened, listener, shutdown)).await;
        let open_client = NodeClient::new(&service.url).expect("a client");
        let client = open_client.clone().with_token(&token).expect("a token");
        Self {
            client,
            open_client,
            url: service.url.clone(),
            token,
            chain,
            service,
            data,
            file: file.to_owned(),
        }
    }

    pub(crate) async fn stop(self) -> (PathBuf, PathBuf) {
        self.service.stop().await;
        (self.data, self.file)
    }

    /// Stops the node and starts it again on what it has; on another port.
    pub(crate) async fn restart(self) -> Self {
        let (data, file) = self.stop().await;
        Self::start(data, &file, Vec::new()).await
    }

    pub(crate) async fn tip(&self) -> (u32, HashHex) {
        let chain = self.client.chain().await.expect("the chain");
        (chain.height, chain.best_block_hash)
    }

    /// Returns the slot of the tip; 0 in the bootstrap.
    pub(crate) async fn tip_slot(&self) -> u64 {
        let chain = self.client.chain().await.expect("the chain");
        u64::from(chain.time.saturating_sub(START))
    }

    pub(crate) async fn validators(&self) -> ValidatorPage {
        let query = ValidatorsQuery::default();
        self.open_client.validators(&query).await.expect("a page")
    }

    pub(crate) async fn validator(&self, number: u8) -> ValidatorDetails {
        let page = self.validators().await;
        let mut all = page.validators.into_iter();
        all.find(|it| it.delegate == delegate(number))
            .expect("it is listed")
    }

    /// Returns the leader of a slot.
    pub(crate) async fn leader(&self, slot: u64) -> KeyHashHex {
        let turns = self.validators().await.turns;
        let turn = turns.iter().find(|it| it.slot == slot);
        turn.expect("the slot is decided").delegate
    }

    /// Returns the epoch whose votes are due in a slot: under `pos` in the second slot of each
    /// epoch but the first.
    async fn epoch_voted_in(&self, slot: u64) -> Option<u64> {
        let page = self.validators().await;
        let length = page.epoch_slots;
        let epoch = (slot - 1) / length;
        (page.engine == "pos" && epoch > 0 && slot == epoch * length + 2).then_some(epoch)
    }

    /// Returns the key that sealed a block.
    pub(crate) async fn sealed_by(&self, height: u32) -> SealKey {
        let raw = self.client.block_raw_at(height).await.expect("a block");
        let block = synod_primitives::Block::decode(&raw).expect("a block");
        find_seal(&block.transactions()[0]).expect("a seal").key
    }
}

/// A validator in this process, by the clock of the process.
pub(crate) struct Validator {
    pub(crate) client: ValidatorClient,
    pub(crate) number: u8,
    service: Service<ValidatorError>,
}

impl Validator {
    async fn start(spec: &ChainSpec, data: PathBuf, number: u8, nodes: &[&TestNode]) -> Self {
        let signer = Signer::Local(local_signer(spec, &data, number).await);
        Self::paying(signer, number, nodes, PAYOUT).await
    }

    /// Starts a validator whose blocks pay to the key of this number.
    pub(crate) async fn paying(
        signer: Signer,
        number: u8,
        nodes: &[&TestNode],
        payout: u8,
    ) -> Self {
        let nodes = nodes
            .iter()
            .map(|node| NodeEndpoint::with_token(node.url.clone(), node.token.clone()));
        let token = Token::generate().expect("randomness");
        let mut config = ValidatorConfig::new(nodes.collect(), signer, token);
        config.watch_slots = Some(0);
        config.payout = Some(Payout::to(&address_of(&script_of(payout))));
        config.clock = Clock::from_wall(clock::now_ms);
        let service =
            Service::start(|listener, shutdown| synod_validator::run(config, listener, shutdown))
                .await;
        let validator = Self {
            client: ValidatorClient::new(&service.url).expect("a root"),
            number,
            service,
        };
        // A slot that begins before its key has asked stays empty.
        until("a node", async || validator.status().await.node.is_some()).await;
        validator
    }

    pub(crate) fn delegate(&self) -> KeyHashHex {
        delegate(self.number)
    }

    pub(crate) async fn wait_for_state(&self, state: &str) {
        until(state, async || {
            self.client.status().await.expect("a report").state == state
        })
        .await;
    }

    pub(crate) async fn status(&self) -> ValidatorStatus {
        self.client.status().await.expect("a status")
    }

    pub(crate) async fn stop(self) {
        self.service.stop().await;
    }
}

/// Moves the clock to a slot.
pub(crate) fn begin_slot(slot: u64) {
    let slot = u32::try_from(slot).expect("small");
    clock::set(Some(START + slot));
}

/// Runs slots. The clock advances when all nodes have what the running validators produce in a
/// slot: the leader's block and, once per epoch, every vote.
pub(crate) async fn run_slots(
    slots: std::ops::RangeInclusive<u64>,
    nodes: &[&TestNode],
    running: &[&Validator],
) {
    for slot in slots {
        let leader = nodes[0].leader(slot).await;
        let epoch = nodes[0].epoch_voted_in(slot).await;
        begin_slot(slot);
        for node in nodes {
            if running.iter().any(|it| it.delegate() == leader) {
                let what = format!("a block in slot {slot}");
                until(&what, async || node.tip_slot().await == slot).await;
            }
            for voter in running.iter().filter(|_| epoch.is_some()) {
                let voted = async || node.validator(voter.number).await.last_vote_epoch == epoch;
                until(&format!("a vote in slot {slot}"), voted).await;
            }
        }
    }
}

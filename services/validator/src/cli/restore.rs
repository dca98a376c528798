//! `synod-validator key restore`. The command can be repeated. Once it has started, the data
//! directory cannot be used for signing until a restore completes.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use synod_api::node::validator::MAX_VALIDATORS_PAGE;
use synod_api::node::{
    ChainStatus, KeyState, ValidatorDetails, ValidatorPage, ValidatorsQuery, WarningCode,
};
use synod_api::validator::ValidatorKey;
use synod_api::{HashHex, NodeClient};
use synod_seal::SealKey;
use synod_service::atomic_file::{self, Mode};
use synod_service::{DataDir, errln, outln};
use tokio::time::sleep;

use super::{DataArgs, FOUNDER_KEYS, KEYS};
use crate::clock::Clock;
use crate::key_states;
use crate::keys::KeyFile;
use crate::nodes::{NodeEndpoint, NodeProblem, current_chain};
use crate::protection::{Marks, Protection};
use crate::restore::{Cutoff, FinalityWait, Observation, Outcome};
use crate::watch::{DoppelgangerWatch, Unrecorded};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// If a restored delegate cannot vote for more than this many blocks, the command advises a new
/// key.
const FAR_BLOCKS: u32 = 100;
const RECOVERY_HINT: &str = "Repeat the command with --before-recovery, which prints how the network's \
                       operators then resume finality with `synod-node recover`";

#[derive(Debug, Args)]
pub(super) struct RestoreKeys {
    #[command(flatten)]
    location: DataArgs,
    /// A node of the chain that you trust
    #[arg(long, value_name = "URL")]
    node: String,
    /// Do not wait for a final block, because finality needs these keys. Nothing slashable is signed either, but the network then needs `synod-node recover`
    #[arg(long)]
    before_recovery: bool,
    /// Key files to copy into the data directory; those that it has already are restored too
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
}

impl RestoreKeys {
    pub(super) async fn run(self) -> Result<()> {
        if self.files.is_empty() {
            self.location.check_directory_exists()?;
        }
        let data = self.location.lock()?;
        let paths = self.location.paths();
        let marker = paths.restore_marker();
        atomic_file::replace(&marker, b"", Mode::Private)
            .with_context(|| marker.display().to_string())?;
        let files = self.key_files(&data)?;
        let known = Protection::chain_after_loss(&paths).await?;
        let network = Network::connect(&self.node, known).await;
        let network = network.with_context(|| format!("the node {}", self.node))?;
        let cutoff = network.cutoff().await?;
        let keys: Vec<_> = files.values().map(describe).collect();
        network.check_keys(&keys, known.is_some()).await?;
        let final_height = if self.before_recovery {
            None
        } else {
            Some(network.final_height_after(cutoff, &keys).await?)
        };
        let floor = network.marks(cutoff, final_height).await?;
        let tip = network.chain_on_time().await?.height;
        let prevoted = network.client().finality_status().await?.prevoted_height;
        let keys: Vec<_> = files.keys().copied().collect();
        let marks = Protection::restore(&paths, network.chain_id.to_bytes(), &keys, floor).await?;
        install(&data, files.values())?;
        fs::remove_file(marker)?;
        fs::File::open(data.path())?.sync_all()?;
        ensure!(
            self.before_recovery
                || prevoted.is_none_or(|it| marks.prevoted <= it.max(floor.prevoted)),
            "earlier watermarks refuse every seal until height {}, and the chain is at {tip}. If they \
             are from --before-recovery and no recovery followed, delete {} and {}, and repeat this command",
            marks.prevoted,
            paths.database.display(),
            paths.high_water.display()
        );
        let slot = marks.sealed.map_or(cutoff.slot, |(slot, _)| slot);
        for key in keys {
            outln!("{key} is restored, and signs after slot {slot}");
        }
        outln!(
            "{}",
            self.next_step(network.has_heights, marks.sealed_height)
        );
        let blocks = marks.sealed_height.saturating_sub(tip);
        if network.has_heights && !self.before_recovery && blocks > FAR_BLOCKS {
            outln!(
                "That is {blocks} blocks away, and until then the network tolerates one failed delegate \
                 fewer. Bond a new key now, while blocks still become final."
            );
        }
        Ok(())
    }

    /// Reads one key file per key, preferring the copy that is already in the data directory.
    fn key_files(&self, data: &DataDir) -> Result<BTreeMap<SealKey, KeyFile>> {
        let mut files = Vec::new();
        for path in &self.files {
            let file = KeyFile::read(path).with_context(|| path.display().to_string())?;
            file.repair_in(&data.join(FOUNDER_KEYS))?;
            file.repair_in(&data.join(KEYS))?;
            files.push(file);
        }
        files.splice(..0, KeyFile::read_all(&data.join(FOUNDER_KEYS))?);
        files.extend(KeyFile::read_all(&data.join(KEYS))?);
        ensure!(
            !files.is_empty(),
            "{} has no key file; name one: synod-validator key restore FILE",
            data.path().display()
        );
        Ok(files
            .into_iter()
            .map(|file| (file.header().public(), file))
            .collect())
    }

    fn next_step(&self, has_heights: bool, height: u32) -> String {
        match (self.before_recovery, has_heights) {
            (false, false) => "Start the validator.".to_owned(),
            (false, true) => format!(
                "Start the validator. Its blocks count toward finality above height {height}."
            ),
            (true, false) => {
                "Start the validator. If its votes are refused, let it seal a block, and recover \
                              the network with `synod-node recover --resume-finality`."
                    .to_owned()
            }
            (true, true) => format!(
                "Recover the network with `synod-node recover --resume-sealing {height}`, and start \
                 the validator. Finality resumes above that height."
            ),
        }
    }
}

/// Copies the key files into the signer's key directory, and removes inactive founder keys. A
/// founder's backup may predate `key activate`.
fn install<'a>(data: &DataDir, files: impl Iterator<Item = &'a KeyFile>) -> Result<()> {
    let (directory, inactive) = (data.join(KEYS), data.join(FOUNDER_KEYS));
    let present = KeyFile::read_all(&directory)?;
    for file in files.filter(|file| present.iter().all(|it| it.path() != file.path())) {
        file.copy_to(&directory)?;
    }
    for file in KeyFile::read_all(&inactive)? {
        fs::remove_file(file.path())?;
    }
    // The directory may be missing, or hold other files of the operator.
    let _ = fs::remove_dir(inactive);
    Ok(())
}

fn describe(file: &KeyFile) -> ValidatorKey {
    let header = file.header();
    ValidatorKey {
        key: header.key,
        delegate: header.public().delegate_hash().to_string(),
        anchor: header.anchor,
        last_slot: None,
        last_target: None,
    }
}

/// A `pos` or `dpos` network, as one node reports it.
struct Network {
    node: NodeClient,
    chain_id: HashHex,
    /// Whether the engine is `dpos`, whose seals vote by declaring heights.
    has_heights: bool,
}

impl Network {
    async fn connect(url: &str, known: Option<[u8; 32]>) -> Result<Self> {
        let node = NodeEndpoint {
            url: url.to_owned(),
            token: None,
        }
        .client()?;
        let chain = node.chain().await?;
        ensure!(
            chain.stake.is_some(),
            "its engine {} has no validators",
            chain.engine
        );
        errln!(
            "The network is {}, chain {}.",
            chain.network,
            chain.chain_id
        );
        check_clock(&node).await?;
        if chain.initial_sync {
            errln!("Waiting for the node to sync.");
        }
        let network = Self {
            chain_id: known.map_or(chain.chain_id, HashHex::from_bytes),
            has_heights: node.finality_status().await?.prevoted_height.is_some(),
            node,
        };
        network.synced_chain().await?;
        Ok(network)
    }

    fn client(&self) -> &NodeClient {
        &self.node
    }

    async fn synced_chain(&self) -> Result<ChainStatus, NodeProblem> {
        loop {
            match current_chain(&self.node, self.chain_id).await {
                Err(NodeProblem::Synchronising) => sleep(POLL_INTERVAL).await,
                chain => return chain,
            }
        }
    }

    /// Reads the chain, and fails if the node warns about its clock.
    async fn chain_on_time(&self) -> Result<ChainStatus> {
        let chain = self.synced_chain().await.context("the node")?;
        check_clock(&self.node).await?;
        Ok(chain)
    }

    /// Prints the keys' states. Unless the directory already belongs to this chain (`is_bound`),
    /// fails if the chain knows none of the keys, which suggests a node of another network.
    async fn check_keys(&self, keys: &[ValidatorKey], is_bound: bool) -> Result<()> {
        let listing = key_states::read(self.client(), keys).await;
        let listed = listing
            .context("cannot read the node's validators; repeat the command")?
            .keys;
        for (key, it) in &listed {
            errln!("The key {key} is {}.", it.state.name());
        }
        ensure!(
            is_bound || listed.values().any(|it| it.state != KeyState::Unregistered),
            "this chain knows none of the keys; name a synced node of their network with --node. \
             Replace a key without stake with `synod-validator key new` in another directory"
        );
        Ok(())
    }

    async fn validators(&self) -> Result<ValidatorPage> {
        let query = ValidatorsQuery {
            cursor: None,
            limit: Some(MAX_VALIDATORS_PAGE),
        };
        Ok(self.client().validators(&query).await?)
    }

    /// Returns the last slot that the old machine can have signed, after checking the clocks.
    ///
    /// Correctness: a slow clock would put the cutoff before slots that were signed.
    async fn cutoff(&self) -> Result<Cutoff> {
        let chain = self.chain_on_time().await?;
        let now_s = Clock::system().wall_ms() / 1000;
        let page = self.validators().await?;
        let local_slot = slot_at(&page, now_s);
        ensure!(
            local_slot <= page.slot.saturating_add(1),
            "the node's clock is in slot {}, but this machine's is in slot {local_slot}; synchronize the clocks",
            page.slot
        );
        let cutoff = Cutoff::after(page.slot.max(local_slot), page.epoch_slots);
        let tip_slot = slot_at(&page, chain.time.into());
        ensure!(
            tip_slot <= cutoff.slot,
            "the node's clock is in slot {}, but its last block is of slot {tip_slot}; synchronize the clocks",
            page.slot
        );
        Ok(cutoff)
    }

    /// Waits until a block after the cutoff (the last slot that the old machine can have signed) is
    /// final, and returns its height. Fails if the keys sign meanwhile.
    async fn final_height_after(&self, cutoff: Cutoff, keys: &[ValidatorKey]) -> Result<u32> {
        let mut watch = DoppelgangerWatch::new(Unrecorded::Until(cutoff));
        let mut wait = FinalityWait::new(cutoff);
        let (client, chain_id) = (self.client(), self.chain_id.to_bytes());
        errln!("Waiting until a block after slot {} is final.", cutoff.slot);
        loop {
            let chain = self.synced_chain().await.context("the node")?;
            watch
                .follow(client, chain.best_block_hash, chain.height, &chain_id, keys)
                .await?;
            let page = self.validators().await?;
            let height = chain.finalized.map_or(0, |block| block.height);
            let headers = client.headers(height, 1).await?.items;
            let seated = page.validators.iter().filter(|it| it.seat.is_some());
            let outcome = wait.observe(Observation {
                slot: page.slot,
                final_slot: headers
                    .first()
                    .map_or(0, |it| slot_at(&page, it.time.into())),
                epoch_slots: page.epoch_slots,
                delegates: self.has_heights.then(|| seated.count() as u64),
                has_third: self.has_third(&page, keys),
            });
            match outcome {
                None => {}
                Some(Outcome::Final) => return Ok(height),
                Some(Outcome::KeysNeeded) => bail!(
                    "finality needs these keys, which have a third of the votes or more. {RECOVERY_HINT}"
                ),
                Some(Outcome::TimedOut) => bail!(
                    "no block after slot {} has become final; check the node with `synod doctor`. If no \
                     missing validator can be started, finality needs these keys. {RECOVERY_HINT}",
                    cutoff.slot
                ),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether the keys have a third or more of the seats, or under `pos` of the active stake.
    fn has_third(&self, page: &ValidatorPage, keys: &[ValidatorKey]) -> bool {
        let weight = |validator: &ValidatorDetails| {
            if self.has_heights {
                u64::from(validator.seat.is_some())
            } else {
                validator.active_sat.to_sat()
            }
        };
        let is_own = |it: &&ValidatorDetails| {
            keys.iter()
                .any(|key| key.delegate == it.delegate.to_string())
        };
        let own: u64 = page.validators.iter().filter(is_own).map(weight).sum();
        let total: u64 = page.validators.iter().map(weight).sum();
        own > 0 && own >= total.div_ceil(3)
    }

    async fn marks(&self, cutoff: Cutoff, final_height: Option<u32>) -> Result<Marks> {
        if !self.has_heights {
            return Ok(cutoff.pos_marks());
        }
        let parameters = self.client().chain_parameters().await?;
        let bootstrap_height = parameters
            .bootstrap_height
            .context("the node does not report its bootstrap height; upgrade it")?;
        cutoff
            .dpos_marks(
                bootstrap_height,
                parameters.signed_height.unwrap_or(0),
                final_height,
            )
            .context("the node's slot is out of range; check its clock")
    }
}

async fn check_clock(node: &NodeClient) -> Result<()> {
    if let Some(warning) = node.chain().await?.warning(WarningCode::Clock) {
        bail!("a restore needs the right time, but the node warns: {warning}");
    }
    Ok(())
}

fn slot_at(page: &ValidatorPage, time_s: u64) -> u64 {
    time_s.saturating_sub(page.start_time.into()) / u64::from(page.slot_s.max(1))
}

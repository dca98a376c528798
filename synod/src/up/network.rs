//! The network of a data directory: its spec, its keys, how many nodes it has.

pub(super) mod difficulty;
pub(super) mod members;
pub(super) mod memory;
pub(super) mod sealing;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use synod_chainspec::{ChainSpec, EngineKind, EngineSpec, Rewards, Term, genesis_block};
use synod_engine_pow::Pow;
use synod_primitives::Height;
use synod_service::DataDir;
use synod_service::config::HttpSettings;

use self::memory::ServiceMemory;
use self::sealing::{Choices, Sealing};
use super::options::args::{DEFAULT_NODES, Preset, UpArgs};
use super::producers::miners;
use crate::control::time::{check_time, reason_for_running_clock};
use crate::data_dir::clock::machine_time;
use crate::data_dir::hints::start_afresh;
use crate::data_dir::layout::{NODES, SPEC_FILE, count_folders};
use crate::data_dir::saved_options::Mine;
use crate::data_dir::{ownership, secrets};
use crate::unix_time::UnixTime;

/// The time that networks made with `--seed` start at: 2026-01-01.
const SEEDED_TIME: u32 = 1_767_225_600;

/// The network that a data directory describes.
pub(super) struct Network {
    pub(super) spec: ChainSpec,
    /// The file that nodes are started with.
    pub(super) spec_file: PathBuf,
    /// The hosts and origins that the services accept.
    pub(super) http: HttpSettings,
    /// Whether `--listen` applies, so that no caller is trusted for being local.
    pub(super) is_shared: bool,
    pub(super) nodes: u16,
    /// None where blocks are sealed.
    pub(super) miners: u16,
    pub(super) faucet_seed: [u8; 32],
    /// The time of the bootstrap blocks, unless the spec sets it.
    pub(super) start_time: u32,
    /// Whether `--seed` and `--time` fix all blocks; their hashes are then the same in every release.
    pub(super) is_reproducible: bool,
    /// The time of `--time`, until the clock is set to it.
    pub(super) new_time: Option<u32>,
    /// Whether `--mine manual` applies.
    pub(super) is_manual: bool,
    /// The keys of a network whose blocks are sealed; `None` under proof of work.
    pub(super) sealing: Option<Sealing>,
    pub(super) memory: ServiceMemory,
}

impl Network {
    /// Reads the network of a data directory, or makes a new one.
    ///
    /// # Errors
    /// The network does not match the arguments, or a file cannot be used.
    pub(super) fn open(data: &DataDir, args: &UpArgs) -> Result<Self> {
        let spec_file = data.join(SPEC_FILE);
        let (preset, engine) = chosen(args, !spec_file.exists())?;
        let start_time = if args.seed.is_some() {
            SEEDED_TIME
        } else {
            machine_time()?
        };
        let new_time = args.time.map(|UnixTime(unix)| unix);
        // The first blocks must not be ahead of the clock.
        let start_time = start_time.min(new_time.unwrap_or(u32::MAX));
        if let Some(unix) = new_time {
            // Nothing is written for a new network that is refused.
            let spec = match preset {
                Some(preset) if !spec_file.exists() => synod_registry::preset(preset.name())?,
                _ => read_spec(&spec_file)?,
            };
            check_clock(&spec, unix)?;
        }
        let faucet_seed = secrets::faucet_seed(data.path(), args.seed.as_deref())?;
        if !spec_file.exists() {
            let spec = match engine {
                // Slots are counted from the start: a network with an old start time would have missed
                // all of them, so here the seed fixes the keys only.
                Some(engine) if engine.has_members => {
                    members::new_spec(engine, args, machine_time()?, &faucet_seed)?
                }
                Some(engine) if engine.is_sealed() => {
                    sealing::new_spec(engine, &choices(args, machine_time()?)?, &faucet_seed)?
                }
                _ => new_spec(preset.unwrap_or(Preset::Devnet), engine, start_time, args)?,
            };
            let spec = spec
                .founded(&args.terms, Rewards::EachBlock)
                .context("--terms")?;
            secrets::write_private(&spec_file, &spec.format())?;
        }
        let mut spec = read_spec(&spec_file)?;
        check(&spec, (preset, engine), args, data.path())?;
        check_mining(args, spec.consensus.engine.kind())?;
        update_spec(&mut spec, args, data.path())?;
        let existing = count_folders(&data.join(NODES))?;
        if existing == 0 {
            let name = || spec_file.display().to_string();
            spec.check_rules_version().with_context(name)?;
        }
        let nodes = match (args.nodes, existing) {
            (Some(nodes), _) => nodes,
            (None, 0) => members::count(&spec).unwrap_or(DEFAULT_NODES),
            (None, existing) => existing,
        };
        let sealing = match spec.consensus.bootstrap_seal {
            Some(_) => Some(Sealing::open(&spec, &faucet_seed)?),
            None => None,
        };
        let miners = match sealing {
            Some(_) => 0,
            None => miners::count(args, data.path())?,
        };
        Ok(Self {
            spec,
            spec_file,
            http: args.http_settings(),
            is_shared: args.listen.is_some(),
            nodes,
            miners,
            faucet_seed,
            start_time,
            is_reproducible: args.seed.is_some() && new_time.is_some(),
            new_time,
            is_manual: args.mine == Some(Mine::Manual),
            sealing,
            memory: ServiceMemory::new(args.test),
        })
    }

    /// Returns the data directory of a node, counted from 0; in a permissioned network, its key is in it.
    ///
    /// # Errors
    /// The key cannot be written.
    pub(super) fn node_directory(&self, data: &DataDir, index: u16) -> Result<PathBuf> {
        let directory = data.join(NODES).join((index + 1).to_string());
        if self.spec.consensus.engine.kind().has_members {
            members::save_key(&directory, &self.faucet_seed, index)?;
        }
        Ok(directory)
    }

    /// Takes the nodes that the data directory has now, as after a revert.
    ///
    /// # Errors
    /// It cannot be read.
    pub(super) fn recount_nodes(&mut self, data: &DataDir) -> Result<()> {
        self.nodes = count_folders(&data.join(NODES))?;
        Ok(())
    }
}

/// Stores the options that are no part of the chain id.
fn update_spec(spec: &mut ChainSpec, args: &UpArgs, data: &Path) -> Result<()> {
    let (bytes, ticker) = (
        args.max_data_bytes.unwrap_or(spec.max_data_bytes),
        args.ticker.or(spec.ticker),
    );
    let min_fee = args.no_fees.then_some(0).or(spec.min_fee_sat_kvb);
    let (option, key) = if bytes != spec.max_data_bytes {
        ("--max-data-bytes", "max_data_bytes")
    } else if ticker != spec.ticker {
        ("--ticker", "ticker")
    } else if min_fee != spec.min_fee_sat_kvb {
        ("--no-fees", "min_fee_sat_kvb = 0")
    } else {
        return Ok(());
    };
    let file = data.join(SPEC_FILE);
    ensure!(
        !ownership::users_files(data)?.contains(Path::new(SPEC_FILE)),
        "{option} would overwrite {}, which you provided; set {key} in it instead",
        file.display()
    );
    (spec.max_data_bytes, spec.ticker) = (bytes, ticker);
    spec.min_fee_sat_kvb = min_fee;
    secrets::write_private(&file, &spec.format())?;
    Ok(())
}

fn read_spec(path: &Path) -> Result<ChainSpec> {
    let name = || path.display().to_string();
    let text = synod_input::read_text(path).with_context(name)?;
    synod_registry::parse_spec(&text).with_context(name)
}

/// Returns the requested preset and engine; a new network always has both.
fn chosen(args: &UpArgs, is_new: bool) -> Result<(Option<Preset>, Option<&'static EngineKind>)> {
    let sealed = |prefix| EngineKind::list(synod_registry::sealed(), prefix);
    let (preset, engine) = match (args.wanted_preset(is_new), args.engine) {
        (Some(Preset::Sealed), Some(engine)) if !engine.is_sealed() => {
            let sealed = sealed("");
            bail!("the preset sealed is for {sealed}; pow has devnet and regtest")
        }
        (Some(preset @ (Preset::Devnet | Preset::Regtest)), Some(engine)) if engine.is_sealed() => {
            let (name, sealed) = (preset.name(), sealed(""));
            bail!("the preset {name} has the engine pow; {sealed} have the preset sealed")
        }
        (None, Some(engine)) if engine.is_sealed() => (Some(Preset::Sealed), Some(engine)),
        (preset, None) if is_new => {
            let spec = synod_registry::preset(preset.unwrap_or(Preset::Devnet).name())?;
            (preset, Some(spec.consensus.engine.kind()))
        }
        asked => asked,
    };
    let has_slots = match (is_new, engine) {
        (_, Some(engine)) => engine.is_sealed() && !engine.has_members,
        // The stored network takes precedence; see `check`.
        (false, None) => true,
        (true, None) => false,
    };
    let for_slots = [
        ("--validators", args.validators.is_some()),
        ("--slot-time", args.slot_time.is_some()),
        ("--epoch-slots", args.epoch_slots.is_some()),
    ];
    if let Some((flag, _)) = for_slots
        .iter()
        .find(|(_, is_given)| *is_given && !has_slots)
    {
        let engines = EngineKind::list(synod_registry::staked(), "--engine ");
        bail!("{flag} is for {engines}");
    }
    engine.map_or(Ok(()), |engine| check_mining(args, engine))?;
    Ok((preset, engine))
}

/// Refuses a `--time` at which no network of a spec could mine.
fn check_clock(spec: &ChainSpec, unix: u32) -> Result<()> {
    if let Some(reason) = reason_for_running_clock(spec) {
        bail!("--time is for the preset regtest: {reason}");
    }
    let genesis = genesis_block().header().time;
    ensure!(
        unix > genesis,
        "--time must be later than the genesis block's time, {}",
        UnixTime(genesis)
    );
    check_time(unix, genesis).map_err(|failure| anyhow!("--time: {failure}"))
}

/// Refuses the options that do not fit how an engine makes blocks.
fn check_mining(args: &UpArgs, engine: &EngineKind) -> Result<()> {
    ensure!(
        !args.no_fees || engine.has_members,
        "--no-fees is for bft, raft and paxos, not for {}",
        engine.name
    );
    for (flag, is_given) in [
        ("--mine interval", args.mine == Some(Mine::Interval)),
        ("--mine on-tx", args.mine == Some(Mine::OnTx)),
        ("--miners", args.miners.is_some()),
        ("--threads", args.threads.is_some()),
        ("--full-speed", args.full_speed),
    ] {
        let name = engine.name;
        ensure!(
            !(is_given && engine.is_sealed()),
            "{flag} is for --engine pow; {name} has no miners"
        );
    }
    let has_lightning = args.lightning.is_some_and(|it| it > 0);
    ensure!(
        !(has_lightning && engine.is_sealed() && args.mine == Some(Mine::Manual)),
        "under {}, --lightning needs blocks to open its channels; add --mine auto",
        engine.name
    );
    ensure!(
        args.block_time.is_none() || !engine.is_sealed() || engine.has_members,
        "--block-time is not for --engine {}; its blocks follow --slot-time",
        engine.name
    );
    Ok(())
}

fn choices(args: &UpArgs, time: u32) -> Result<Choices> {
    Ok(Choices {
        time,
        validators: args.validators,
        slot_s: args.slot_time.map(slot_seconds).transpose()?,
        epoch_slots: args.epoch_slots,
    })
}

/// Slots are whole seconds, since the time of a block is.
fn slot_seconds(time: Duration) -> Result<u32> {
    ensure!(
        time.subsec_nanos() == 0,
        "--slot-time is in whole seconds, since the times of blocks are"
    );
    Ok(u32::try_from(time.as_secs())?)
}

/// Checks that the network of a data directory matches the arguments.
fn check(
    spec: &ChainSpec,
    (preset, engine): (Option<Preset>, Option<&EngineKind>),
    args: &UpArgs,
    path: &Path,
) -> Result<()> {
    // `synod env` exports the variable, so that another working directory does not give a new network.
    let is_from_variable =
        synod_input::path_variable("SYNOD_DATA").is_ok_and(|it| it.as_ref() == Some(&args.data));
    let origin = if is_from_variable {
        " (SYNOD_DATA)"
    } else {
        ""
    };
    let path = format!("{}{origin}", path.display());
    let holds = spec.consensus.engine.name();
    if let Some(engine) = engine.filter(|engine| engine.name != holds) {
        let asked = engine.name;
        bail!(
            "{path} holds a network of engine {holds}, not of {asked}; {}",
            start_afresh(&args.data)
        );
    }
    if let Some(preset) = preset.filter(|preset| preset.name() != spec.name) {
        let (name, asked) = (&spec.name, preset.name());
        bail!(
            "{path} holds a network of {name}, not of {asked}; {}",
            start_afresh(&args.data)
        );
    }
    let bonds = spec.consensus.bootstrap_seal.as_ref();
    let validators = bonds.map_or(0, |it| it.bonds.len());
    let held = &spec.consensus.engine;
    // The number of seats per round is not configurable.
    let slots = held
        .settings()
        .slots()
        .filter(|_| !held.kind().has_elections);
    let epoch_slots = slots.map(|it| it.per_epoch);
    let slot_s = args.slot_time.map(slot_seconds).transpose()?;
    let differs = [
        (
            "--validators",
            args.validators
                .is_some_and(|it| usize::from(it) != validators),
        ),
        (
            "--slot-time",
            slot_s.is_some() && slot_s != spec.consensus.engine.slot_s(),
        ),
        (
            "--epoch-slots",
            args.epoch_slots.is_some() && args.epoch_slots != epoch_slots,
        ),
        (
            "--terms",
            lacks_terms(spec, &args.terms).context("--terms")?,
        ),
        ("--block-time", members::has_other_block_time(spec, args)?),
    ];
    if let Some((flag, _)) = differs.iter().find(|(_, differs)| *differs) {
        bail!(
            "{flag} is fixed when a network is made, and the one in {path} has another value; {}",
            start_afresh(&args.data)
        );
    }
    Ok(())
}

/// Returns whether a network was created without some of these terms.
fn lacks_terms(spec: &ChainSpec, terms: &[String]) -> Result<bool> {
    // `recommended` has gained these since 0.6.0, and the same command must still start a network of an earlier release.
    let later = [
        Term::JailOutliersOnly,
        Term::OrderlyTurnover,
        Term::HandoverNeedsVotes,
        Term::SlashingInPlace,
    ];
    let is_named = |term| terms.iter().any(|it| it.parse().ok() == Some(term));
    let asked = terms.iter().filter(|it| it.trim() != ChainSpec::NO_TERMS);
    let asked = Vec::from_iter(asked.cloned());
    let wanted = spec.clone().amended(Height(1), &asked)?.amendments;
    Ok(wanted.iter().any(|it| {
        !spec.amendments.contains(it) && (is_named(it.term) || !later.contains(&it.term))
    }))
}

fn new_spec(
    preset: Preset,
    engine: Option<&EngineKind>,
    time: u32,
    args: &UpArgs,
) -> Result<ChainSpec> {
    let mut spec = match engine {
        Some(engine) => synod_registry::preset_with(preset.name(), engine)?,
        None => synod_registry::preset(preset.name())?,
    };
    if args.test {
        spec.max_data_bytes = ChainSpec::MAX_DATA_BYTES;
    }
    if let Some(&pow) = spec.consensus.engine.downcast::<Pow>()
        && pow.retarget
    {
        spec.consensus.engine = EngineSpec::new(difficulty::adjust(pow, args));
    }
    if let Some(bootstrap) = &mut spec.consensus.bootstrap {
        // This dates the last bootstrap block at the network's creation.
        bootstrap.time = time - bootstrap.blocks;
    }
    Ok(spec)
}

//! The command line of `synod-node`.

mod arguments;
mod help;
mod settings;

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, Result, anyhow, bail};
use clap::CommandFactory as _;
use synod_node_core::StorageError;
use synod_service::atomic_file::data_directory::check_user;
use synod_service::config::{HttpSettings, Origin, Origins};
use synod_service::{Limits, Shutdown, errln, logging, outln};
use synod_sqlite::{OpenError, StoreError};
use toml::{Table, Value};

use crate::tasks::validate_snapshot::StaleSnapshot;
use crate::tools::create_network::NewNetwork;
use crate::tools::import::Imported;
use crate::tools::recover::Changes;
use crate::{NodeConfig, peers, tools};
use arguments::{Cli, Command, NodeArgs, RunArgs, SnapshotCommand};

/// The exit code of `check-record` and `check-finality` for a valid proof that shows too little.
const INCLUSION_ONLY: u8 = 3;
/// The default of `verify --blocks`.
const RECONNECTED_BLOCKS: u32 = 6;

/// Describes the command line, for man pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    Cli::command().mut_subcommand("create-network", |command| {
        command
            .mut_args(help::hide_unless_for_founding)
            .mut_arg("member", |it| {
                it.help("The key of a member that decides on blocks")
            })
    })
}

/// Runs the command of the process.
///
/// # Errors
/// The command failed.
#[tokio::main]
pub async fn run() -> Result<ExitCode> {
    let cli: Cli = synod_service::help::parse(command(), help::brief);
    let init_logging = |settings: &HttpSettings| {
        let filter = cli.log.as_deref().or(settings.log.as_deref());
        logging::init(
            cli.log_format.unwrap_or(settings.log_format),
            filter.unwrap_or("info"),
        )
    };
    if !matches!(cli.command, Command::Run { .. }) {
        init_logging(&HttpSettings::default())?;
    }
    match cli.command {
        Command::Run { node, run } => {
            let (config, origins) = node.load_with_origins(run_flags(&run))?;
            init_logging(&config.http)?;
            run_node(config, &origins, &run).await?;
        }
        Command::Import { node, file, json } => import(node, &file, json).await?,
        Command::Export { node, file } => {
            let blocks = tools::export::run(node.load_to_read().await?, &file).await?;
            errln!("{blocks} blocks written");
        }
        Command::Verify {
            node,
            level,
            blocks,
        } => return verify(node, level, blocks).await,
        Command::Snapshot(command) => snapshot(command).await?,
        Command::Backup {
            node,
            directory,
            no_verify,
        } => backup(node, &directory, !no_verify).await?,
        Command::Compact(node) => outln!(
            "{}",
            tools::compact::run(&node.load_to_write().await?).await?
        ),
        Command::Repair {
            node,
            source,
            reindex,
        } => repair(node, &source, reindex).await?,
        Command::CreateNetwork {
            node,
            network,
            file,
        } => create_network(node, &network, &file).await?,
        Command::Amend(amendment) => outln!("{}", tools::amend::run(&amendment)?),
        Command::Recover {
            node,
            remove,
            keep_members: _,
            renew_keys,
            resume_finality,
            resume_sealing,
            add,
            file,
        } => {
            let changes = Changes {
                remove,
                add,
                renew_keys,
                resume_finality,
                resume_sealing,
            };
            recover(node, &changes, &file).await?;
        }
        Command::CheckFinality { node, file } => {
            let report = tools::check_finality::run(&for_proofs(node)?, &file)?;
            outln!("{}", report.text);
            if !report.is_final {
                return Ok(ExitCode::from(INCLUSION_ONLY));
            }
        }
        Command::CheckPayment { node, options } => {
            return Ok(tools::check_payment::run(for_proofs(node), &options).await);
        }
        Command::CheckRecord {
            node,
            owner,
            require_effect,
            inclusion_only,
            file,
        } => {
            let report = tools::check_record::run(&for_proofs(node)?, &owner, &file)?;
            outln!("{}", report.text);
            if report.is_inclusion_only(require_effect || !inclusion_only) {
                return Ok(ExitCode::from(INCLUSION_ONLY));
            }
        }
        Command::Member(node) => {
            let (config, _) = node.load_with_origins(Table::new())?;
            outln!("{}", peers::own_member_key(&config.data)?.id());
        }
        Command::Config(node) => print_config(node)?,
    }
    Ok(ExitCode::SUCCESS)
}

fn no_data() -> Table {
    Table::from_iter([("data".to_owned(), Value::String(".".to_owned()))])
}

fn run_flags(run: &RunArgs) -> Table {
    let mut flags = Table::new();
    for (name, value) in [
        ("prune", run.prune),
        ("prune_keep_s", run.prune_keep),
        ("stop_at_height", run.stop_at_height),
    ] {
        if let Some(value) = value {
            flags.insert(name.to_owned(), Value::Integer(value.into()));
        }
    }
    if run.accept_older {
        flags.insert("accept_older".to_owned(), Value::Boolean(true));
    }
    flags
}

async fn run_node(mut config: NodeConfig, origins: &Origins, run: &RunArgs) -> Result<()> {
    synod_service::reload_on_sighup()?;
    settings::prepare(&config, origins)?;
    let checked = config.check_peers();
    checked.map_err(|(name, error)| origins.refuse(name, &format!("{error:#}")))?;
    if origins.of("network") == Origin::Default {
        config.stored_network = tools::network::to_run_with(&config).await?;
    }
    if !synod_sqlite::has_database(&config.data) {
        config.spec()?.check_rules_version()?;
    }
    if origins.of("payout") == Origin::CommandLine
        && !config.spec()?.consensus.engine.kind().has_members
    {
        bail!(
            "--payout is for bft, raft and paxos; on this network, give it to the miner or the validator"
        );
    }
    if run.reindex {
        check_user(&config.data)?;
        tools::reindex::run(&config, None).await?;
    }
    serve(config).await.map_err(advise_on_damage)
}

fn advise_on_damage(error: anyhow::Error) -> anyhow::Error {
    let is_damage = matches!(
        error.downcast_ref::<StorageError>(),
        Some(StorageError::Corrupt(_))
    ) || matches!(
        error.downcast_ref::<StoreError>(),
        Some(StoreError::Corrupt { .. })
    ) || matches!(
        error.downcast_ref::<OpenError>(),
        Some(OpenError::Store(StoreError::Corrupt { .. }))
    );
    if !is_damage {
        return error;
    }
    anyhow!("{error:#}; replace damaged blocks with `synod-node repair`, or start with --reindex")
}

async fn serve(mut config: NodeConfig) -> Result<()> {
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    loop {
        let listener = synod_service::bind_option("--listen", config.listen).await?;
        let opened = crate::open(&config).await?;
        let listen = listener.local_addr()?;
        let stored = config.stored_network.as_ref();
        let network = stored.map_or(&config.network, |spec| &spec.name);
        tracing::info!(%listen, network, "the node serves");
        match crate::run(config.clone(), opened, listener, shutdown.child()).await {
            Err(error) if error.is::<StaleSnapshot>() => {
                StaleSnapshot::discard(&config.data).await?;
            }
            ended => return ended,
        }
        config.listen = listen;
    }
}

async fn import(node: NodeArgs, file: &Path, json: bool) -> Result<()> {
    let Imported { report, faults } = tools::import::run(node.load_to_write().await?, file).await?;
    if json {
        outln!("{}", serde_json::to_string(&report)?);
    } else {
        outln!(
            "{} blocks, {} transactions, {} inputs in {:.1} s ({:.0} inputs/s); height {}",
            report.blocks,
            report.transactions,
            report.inputs,
            report.seconds,
            report.inputs_per_second,
            report.height
        );
    }
    if !faults.is_empty() {
        bail!(
            "not all of {} is on the chain: {}; {} blocks were imported and stay",
            file.display(),
            faults.join("; "),
            report.blocks
        );
    }
    Ok(())
}

async fn backup(node: NodeArgs, directory: &Path, verifies: bool) -> Result<()> {
    tools::backup::run(&node.load().await?, directory, verifies).await?;
    errln!("the database is in {}", directory.display());
    Ok(())
}

async fn repair(node: NodeArgs, source: &Path, reindexes: bool) -> Result<()> {
    let config = node.load_to_write().await?;
    let blocks = if reindexes {
        tools::repair::rebuild(&config, source).await?
    } else {
        tools::repair::run(&config, source).await?
    };
    outln!("blocks repaired: {blocks}; the database is sound");
    Ok(())
}

async fn create_network(node: NodeArgs, network: &NewNetwork, file: &Path) -> Result<()> {
    if !node.member.is_empty() && network.has_halving_without_emission() {
        let message = "--halving with --member needs --emission";
        command()
            .error(clap::error::ErrorKind::ArgumentConflict, message)
            .exit();
    }
    if !node.member.is_empty() && network.is_staked() {
        bail!("--member is for bft, raft and paxos; name validators with --founder");
    }
    // Scripts share their options, so this one may already name the file that is being created.
    if node
        .network
        .as_ref()
        .is_some_and(|it| Path::new(it) != file)
    {
        bail!(help::unused_when_founding("--network"));
    }
    let (config, origins) = if network.is_mined() {
        node.load_with_origins(no_data())?
    } else {
        node.load_with_origins(Table::new())?
    };
    if !config.activation.is_empty() {
        bail!(help::unused_when_founding("--activation"));
    }
    if network.is_mined() {
        settings::prepare(&config, &origins)?;
    } else {
        check_user(&config.data)?;
    }
    outln!(
        "{}",
        tools::create_network::run(config, network, file).await?
    );
    Ok(())
}

async fn recover(node: NodeArgs, changes: &Changes, file: &Path) -> Result<()> {
    let config = node.load_to_write().await?;
    // Security: the stored spec lacks the list of nodes that may connect, which the new one has to keep.
    if config.stored_network.is_some() {
        bail!("specify the chain spec that the node runs with: --network FILE");
    }
    outln!("{}", tools::recover::run(&config, changes, file).await?);
    Ok(())
}

async fn verify(node: NodeArgs, level: u8, blocks: Option<u32>) -> Result<ExitCode> {
    if blocks.is_some() && level < 4 {
        bail!("only level 4 connects blocks again; add --level 4, or remove --blocks");
    }
    let blocks = blocks.unwrap_or(RECONNECTED_BLOCKS);
    let level = tools::verify::Level::new(level).context("--level must be 1 to 4")?;
    let report = tools::verify::run(&node.load_to_read().await?, level, blocks).await?;
    outln!("{report}");
    Ok(match report.is_sound() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}

/// Loads the configuration for the check of a proof.
fn for_proofs(node: NodeArgs) -> Result<NodeConfig> {
    if !node.trust_checkpoint.is_empty() {
        bail!("a proof is not checked against --trust-checkpoint; remove it");
    }
    let has_data = node.data.is_some();
    // Security: in a node's file or environment, `member` lists its peers. Those include followers, and no former members.
    let signers = node.member.clone();
    let (mut config, origins) = node.load_with_origins(no_data())?;
    if has_data && origins.of("network") == Origin::Default {
        bail!("a proof is not checked against --data; name the chain spec with --network");
    }
    settings::prepare(&config, &origins)?;
    config.member = signers;
    Ok(config)
}

async fn snapshot(command: SnapshotCommand) -> Result<()> {
    match command {
        SnapshotCommand::Write { node, file } => {
            let header = tools::snapshot::write(&node.load_to_read().await?, &file).await?;
            errln!("{} coins at height {}", header.coins, header.height);
            // What a chain spec needs to trust it.
            outln!("{}", header.to_trust().to_toml().trim_end());
        }
        SnapshotCommand::Load { node, file } => {
            let header = tools::snapshot::load(&node.load_to_write().await?, &file).await?;
            errln!(
                "{} coins at height {}: the node can run",
                header.coins,
                header.height
            );
        }
    }
    Ok(())
}

fn print_config(node: NodeArgs) -> Result<()> {
    let (config, origins) = node.load_with_origins(Table::new())?;
    let mut shared = config.http.limits.or(Limits::default());
    // It is shown as `reads`.
    shared.requests = None;
    let mut limits = Table::try_from(config.limits)?;
    limits.extend(Table::try_from(shared)?);
    let mut settings = Table::try_from(&config)?;
    settings.extend(Table::try_from(&config.http)?);
    settings.insert("limits".to_owned(), limits.into());
    for (name, value) in settings {
        let value = synod_service::redact_passwords(&value.to_string());
        outln!("{name} = {value} # {}", origins.of(&name));
    }
    Ok(())
}

//! `synod time`: the clock of all nodes of a network.
//!
//! The clock can be frozen only if block production does not depend on it: under regtest's rules the miner makes
//! blocks at any time. If the target depends on block timestamps, a frozen clock raises the difficulty, and
//! under the other engines timeouts and slots need a running one. There the clock only moves forward, since keys
//! do not sign for a time that has passed.

use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use reqwest::Method;
use serde_json::json;
use synod_api::control::{NetworkTime, NodeState};
use synod_api::node::{DevClock, MemberRole};
use synod_chainspec::ChainSpec;
use synod_engine_pow::Pow;
use synod_wallet_core::text::counted;

use super::network::{RunningNetwork, Services, unreadable};
use super::{NetworkArgs, outside_validators, step};
use crate::data_dir::clock::{machine_time, save_clock};
use crate::data_dir::layout::SPEC_FILE;
use crate::duration::parse_duration;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;
use crate::unix_time::UnixTime;

/// How many seconds a block may be ahead of a node's clock (Bitcoin Core's `MAX_FUTURE_BLOCK_TIME`).
const MAX_FUTURE_S: u32 = 2 * 60 * 60;
/// The timeout for members to hear from each other after the clock was moved.
const HEARTBEAT_LIMIT: Duration = Duration::from_secs(5);
/// How often that is checked.
const HEARTBEAT_POLL: Duration = Duration::from_millis(5);

/// The most mempool entries of one request.
const MEMPOOL_PAGE: u32 = 500;

/// What to do with the clock.
#[derive(Subcommand)]
pub enum TimeCommand {
    /// Show the network's time (the default).
    Show(NetworkArgs),
    /// Set the clock to a time; under pow it stops there.
    Set(SetArgs),
    /// Move the clock forward; under pow it stops there. The median time past follows six blocks later.
    Advance(AdvanceArgs),
    /// Stop the clock where it is.
    Freeze(NetworkArgs),
    /// Let the clock show this machine's time again.
    Reset(NetworkArgs),
}

/// Arguments of `synod time set`.
#[derive(Args)]
pub struct SetArgs {
    /// The time: 2027-01-31, 2027-01-31T12:00:00Z, or Unix seconds.
    #[arg(value_name = "TIME")]
    pub(crate) moment: UnixTime,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

/// Arguments of `synod time advance`.
#[derive(Args)]
pub struct AdvanceArgs {
    /// How far, such as 90s, 10m, 2h or 1d.
    #[arg(value_name = "TIME", value_parser = parse_duration)]
    pub(crate) by: Duration,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

/// Shows or changes the time of all nodes.
///
/// # Errors
/// No network runs, it needs a running clock, or no block could follow at that time.
pub async fn run(command: &TimeCommand) -> Result<CommandOutput, Failure> {
    let set = |unix: Option<u32>| (Method::PUT, "time", json!({"unix": unix}));
    let (network, (method, path, body)) = match command {
        TimeCommand::Show(_) => return execute(command).await,
        TimeCommand::Set(args) => (&args.network, set(Some(args.moment.0))),
        TimeCommand::Reset(network) => (network, set(None)),
        TimeCommand::Freeze(network) => {
            let services = RunningNetwork::find(network).await?.services;
            let clock = read(&services).await?;
            if clock.is_fixed {
                return Ok(to_output(clock));
            }
            check_rules(&services).await?;
            (network, set(Some(clock.unix)))
        }
        TimeCommand::Advance(args) => {
            let body = json!({"seconds": later(0, args.by)?});
            (&args.network, (Method::POST, "time/advance", body))
        }
    };
    if matches!(command, TimeCommand::Set(_) | TimeCommand::Advance(_)) {
        outside_validators::warn_before_moving_clock(network).await;
    }
    let arrivals = mempool_times(network).await.unwrap_or_default();
    let NetworkTime { unix, is_fixed, .. } = step::request(network, method, path, &body).await?;
    Ok(to_output(DevClock { unix, is_fixed }).warn(expiry_warning(&arrivals, unix)))
}

/// Returns when the waiting transactions entered the mempool. The step itself reports failures.
async fn mempool_times(args: &NetworkArgs) -> Option<Vec<u64>> {
    let network = RunningNetwork::find(args).await.ok()?.services;
    let node = network.first_node().ok()?;
    let (mut times, mut cursor) = (Vec::new(), None::<String>);
    loop {
        let page = node
            .mempool_entries(cursor.as_deref(), MEMPOOL_PAGE)
            .await
            .ok()?;
        times.extend(page.items.iter().map(|entry| entry.time));
        cursor = page.next_cursor;
        if cursor.is_none() {
            return Some(times);
        }
    }
}

/// Warns of the transactions that are too old for a mempool at a time.
fn expiry_warning(arrivals: &[u64], unix: u32) -> Option<String> {
    let expiry_s = synod_node::Policy::default().expiry_s;
    let is_expired = |time: &&u64| **time + expiry_s < u64::from(unix);
    let count = arrivals.iter().filter(is_expired).count();
    (count > 0).then(|| {
        format!(
            "this jump expires {} and any descendants, since a mempool keeps a transaction for {} days; \
             Synod's wallets send theirs again, and others do not confirm unless you run `synod mine` before a jump",
            counted(count, "waiting payment"),
            expiry_s / (24 * 3600)
        )
    })
}

/// Executes the step that [`run`] requests.
pub(crate) async fn execute(command: &TimeCommand) -> Result<CommandOutput, Failure> {
    let network = match command {
        TimeCommand::Show(network) | TimeCommand::Freeze(network) | TimeCommand::Reset(network) => {
            network
        }
        TimeCommand::Set(args) => &args.network,
        TimeCommand::Advance(args) => &args.network,
    };
    let network = RunningNetwork::find(network).await?.services;
    let clock = read(&network).await?;
    let wanted = match command {
        TimeCommand::Show(_) => return Ok(to_output(clock)),
        TimeCommand::Set(args) => Some(args.moment.0),
        TimeCommand::Advance(args) => Some(later(clock.unix, args.by)?),
        TimeCommand::Freeze(_) => Some(clock.unix),
        TimeCommand::Reset(_) => None,
    };
    let unix = wanted.unwrap_or(machine_time()?);
    if network.is_sealed() {
        let jumped_s = synod_node::clock::jumped_s();
        let moved = move_forward(&network, clock, unix).await;
        moved.map_err(|failure| match wanted {
            None if unix < clock.unix => failure.hint(super::outside_validators::explain(clock)),
            _ => failure,
        })?;
        if wanted.is_none() {
            // The wallets' periods have run on while the clock stood still, so catching up is no jump.
            synod_node::clock::restore_jumps(jumped_s);
        }
    } else {
        check_rules(&network).await?;
        check_chain(&network, unix).await?;
        for node in &network.nodes {
            let set = node.client.dev_time(wanted).await;
            set.map_err(|error| Failure::of_request("the clock was not set", &error))?;
        }
    }
    let clock = read(&network).await?;
    save_clock(network.place.directory()?, clock)?;
    Ok(to_output(clock))
}

/// Moves the clock of a network whose blocks are signed.
async fn move_forward(network: &Services, clock: DevClock, unix: u32) -> Result<(), Failure> {
    if unix < clock.unix {
        let message = format!(
            "under {} the clock only moves forward, and it shows {}",
            network.endpoints.engine,
            UnixTime(clock.unix)
        );
        return Err(Failure::new(Exit::Refused, "too-early", message)
            .hint("`synod snapshot revert NAME` goes back to a snapshot"));
    }
    check_chain(network, unix).await?;
    network.check_shared_clock("needs-clock").await?;
    // The nodes share the clock, but each expires its own mempool.
    for node in &network.nodes {
        let moved = node.client.dev_forward(unix).await;
        moved.map_err(|error| Failure::of_request("the clock was not set", &error))?;
    }
    // A leader dates its blocks by the clocks that the other members reported last. BFT members report none while idle.
    let started = Instant::now();
    for node in network.nodes.iter().filter(|_| network.has_members()) {
        while started.elapsed() < HEARTBEAT_LIMIT
            && let Ok(status) = node.client.members().await
            && !status.tolerates_lies
        {
            let members = status.members.iter();
            let heard = members.filter(|it| it.role != MemberRole::Silent).count();
            if heard >= network.nodes.len().min(status.quorum as usize) {
                break;
            }
            tokio::time::sleep(HEARTBEAT_POLL).await;
        }
    }
    Ok(())
}

async fn read(network: &Services) -> Result<DevClock, Failure> {
    let clock = network.first_node()?.dev_clock().await;
    clock.map_err(|error| Failure::of_request("the clock cannot be read", &error))
}

fn to_output(clock: DevClock) -> CommandOutput {
    let utc = UnixTime(clock.unix).to_string();
    let suffix = if clock.is_fixed {
        ", and stays there"
    } else {
        ""
    };
    let text = format!("{utc}{suffix}");
    let data = json!({"unix": clock.unix, "utc": utc, "is_fixed": clock.is_fixed});
    CommandOutput::new(data, text)
}

fn later(unix: u32, by: Duration) -> Result<u32, Failure> {
    let seconds = u32::try_from(by.as_secs()).ok().filter(|it| *it > 0);
    seconds.and_then(|it| unix.checked_add(it)).ok_or_else(|| {
        let message = "the clock moves by whole seconds, up to the year 2106";
        Failure::new(Exit::Usage, "usage", message)
    })
}

/// Returns why a network needs a running clock, if it does.
pub(crate) fn reason_for_running_clock(spec: &ChainSpec) -> Option<&'static str> {
    let engine = &spec.consensus.engine;
    if let Some(pow) = engine.downcast::<Pow>() {
        pow.retarget
            .then_some("its difficulty depends on block timestamps")
    } else if engine.kind().has_members {
        Some("its members need a running clock for their timeouts")
    } else {
        Some("its validators need a running clock for their slots")
    }
}

/// Refuses to change the time of networks that need a running clock.
async fn check_rules(network: &Services) -> Result<(), Failure> {
    let text = if let Ok(data) = network.place.directory() {
        let path = data.join(SPEC_FILE);
        synod_input::read_text(&path).map_err(|error| unreadable(&path, &error))?
    } else {
        let spec = network
            .control()?
            .call(Method::GET, "/control/v1/spec", None, None)
            .await;
        let spec =
            spec.map_err(|error| Failure::of_request("cannot read the chain spec", &error))?;
        spec.as_str().unwrap_or_default().to_owned()
    };
    let spec = synod_registry::parse_spec(&text)
        .map_err(|error| Failure::new(Exit::Internal, "bad-spec", error))?;
    let Some(reason) = reason_for_running_clock(&spec) else {
        return Ok(());
    };
    let message = format!("the clock of this network cannot be stopped: {reason}");
    Err(Failure::new(Exit::Refused, "needs-clock", message)
        .hint("bring up another one with --preset regtest"))
}

/// Refuses a time at which the chain could not go on: a block is later than most before it, and not far ahead of the
/// clock.
async fn check_chain(network: &Services, unix: u32) -> Result<(), Failure> {
    // The clock is the same on all sides of a partition.
    let nodes = network.all_nodes.iter();
    for node in nodes.filter(|it| it.state != NodeState::Stopped) {
        let chain = node.client.chain().await;
        let chain =
            chain.map_err(|error| Failure::of_request("the chain cannot be read", &error))?;
        check_time(unix, chain.median_time)?;
    }
    Ok(())
}

/// Refuses a time at which no block could follow a chain with this median time.
pub(crate) fn check_time(unix: u32, median_time: u32) -> Result<(), Failure> {
    let latest = u32::MAX - MAX_FUTURE_S;
    if unix > latest {
        let message = format!(
            "the timestamps of blocks would overflow after {}",
            UnixTime(unix)
        );
        return Err(Failure::new(Exit::Refused, "too-late", message)
            .hint(format!("the latest time is {}", UnixTime(latest))));
    }
    let earliest = median_time.saturating_sub(MAX_FUTURE_S - 1);
    if unix >= earliest {
        return Ok(());
    }
    let message = format!(
        "no block could follow at {}, since the median time past is {}",
        UnixTime(unix),
        UnixTime(median_time)
    );
    Err(Failure::new(Exit::Refused, "too-early", message)
        .hint(format!("the earliest time is {}", UnixTime(earliest))))
}

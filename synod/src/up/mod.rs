//! `synod up`: one process that is a whole network.
//!
//! Order of a start: data directory, spec and keys, all listeners, nodes, bootstrap blocks,
//! wallet service, explorer, miner or validators. Ports are bound first, so that a taken one is found before
//! anything is written. On a stop, services end before those that they
//! depend on.

mod args;
mod bootstrap;
mod clock;
mod detach;
mod difficulty;
mod explorer;
mod faults;
mod file;
mod group;
mod lightning;
mod listeners;
mod members;
mod mining;
mod network;
mod node_control;
mod node_task;
mod nodes;
mod payout;
mod producers;
mod screen;
mod sealing;
mod secrets;
mod seeded_wallets;
mod services;
pub(crate) mod snapshots;
mod suite;
mod validators;
mod wallets;

use std::io::{ErrorKind, IsTerminal as _, Write as _};
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use synod_api::HashHex;
use synod_api::endpoints::{
    ENDPOINTS_VERSION, EndpointsFile, ExplorerEndpoint, NodeEndpoint, TokenEndpoint,
};
use synod_api::file::FileError;
use synod_service::{DataDir, Shutdown, Token, logging};
use tokio::sync::watch;

pub use args::{DEFAULT_DATA, UpArgs};
pub(crate) use clock::{machine_time, save_clock};
pub(crate) use file::with_file;
pub(crate) use network::SPEC_FILE;
pub(crate) use node_control::NodeControl;
pub(crate) use secrets::SEED_FILE;
pub(crate) use wallets::FAUCET_WALLET;

use clock::restore_clock;
use listeners::{bind_compat, bind_control, url};
use network::Network;
use services::Services;
use suite::Suite;

use crate::answer::{self, Answer};
use crate::control::time::reason_for_running_clock;
use crate::log_file::{self, LOG_FILE};
use crate::moment::Moment;
use crate::nigiri;
use crate::process::ControlSocket;
use crate::rest::{self, ControlState};

/// The file that says where everything answers.
pub const ENDPOINTS_FILE: &str = "endpoints.json";
/// The token of the control plane.
const CONTROL_TOKEN_FILE: &str = "control.token";

/// Brings up a network and keeps it until it is told to stop; with `--detach` another process does that.
///
/// # Errors
/// A port is taken, the data directory is in use or of another network, or a service failed.
pub async fn run(args: UpArgs) -> Result<()> {
    if args.detach && !args.in_background {
        return detach::start(args.json);
    }
    let started = Instant::now();
    let data = DataDir::open(&args.data)?;
    lightning::check(&args, data.path())?;
    let logged = watch::Sender::new(());
    start_logging(&args, &data, &logged)?;
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    if args.until_input_ends {
        stop_with_input(&shutdown)?;
    }
    let socket = open_socket(&args, &data, logged, &shutdown)?;
    snapshots::finish_revert(data.path())?;
    restore_clock(data.path())?;
    let network = Network::open(&data, &args)?;
    if let Some(Moment(unix)) = args.time {
        if let Some(reason) = reason_for_running_clock(&network.spec) {
            bail!("--time is for the preset regtest: {reason}");
        }
        save_clock(data.path(), Some(unix))?;
        restore_clock(data.path())?;
    }
    let last = last_endpoints(&data.join(ENDPOINTS_FILE))?;
    let listener = bind_control(args.ports, last.as_ref()).await?;
    let compat = bind_compat(args.compat, args.ports, last.as_ref()).await?;
    let nigiri_url = compat.as_ref().map(url).transpose()?;
    let token = Token::load_or_create(&data.join(CONTROL_TOKEN_FILE))?;
    let control_endpoint = TokenEndpoint {
        url: url(&listener)?,
        token: token.reveal().to_owned(),
    };
    let (control, orders) = ControlState::new(data.path(), &shutdown);
    let stop = shutdown.child();
    let served = tokio::spawn(rest::run(control.clone(), token, listener, stop.clone()));
    let compat = compat
        .map(|listener| tokio::spawn(nigiri::run(data.path().into(), listener, stop.clone())));
    let suite = Suite {
        args: &args,
        data: &data,
        network,
        shutdown: &shutdown,
        socket,
        control,
        control_endpoint,
        nigiri_url,
        orders,
        last,
    };
    let ended = suite.run(started).await;
    stop.begin();
    if let Some(compat) = compat {
        compat.await??;
    }
    ended.and(served.await?)
}

/// Stops the network when standard input ends. What comes over it is not read for anything else.
fn stop_with_input(shutdown: &Shutdown) -> Result<()> {
    let shutdown = shutdown.clone();
    let wait = move || {
        // An input that cannot be read has ended too.
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        shutdown.begin();
    };
    // Nothing waits for this thread: it may read until the process ends.
    std::thread::Builder::new()
        .name("input".to_owned())
        .spawn(wait)?;
    Ok(())
}

/// Logs to the terminal, or to the data directory where there is none.
fn start_logging(args: &UpArgs, data: &DataDir, logged: &watch::Sender<()>) -> Result<()> {
    let filter = |default| args.log.as_deref().unwrap_or(default);
    if args.in_background {
        return log_file::init(data.path(), filter("info"), logged.clone());
    }
    Ok(logging::init(logging::LogFormat::Text, filter("error"))?)
}

/// Opens the socket for the commands that control the network. At a terminal it can do without, as on file systems that
/// have no sockets.
fn open_socket(
    args: &UpArgs,
    data: &DataDir,
    logged: watch::Sender<()>,
    shutdown: &Shutdown,
) -> Result<Option<ControlSocket>> {
    match ControlSocket::open(data.path(), logged, shutdown) {
        Ok(socket) => Ok(Some(socket)),
        Err(error) if args.in_background => {
            let place = data.path().display();
            Err(error).with_context(|| format!("the control socket in {place}"))
        }
        Err(error) => {
            tracing::warn!(%error, "no control socket: `synod status`, `synod down` and others will not find the network");
            Ok(None)
        }
    }
}

fn save_endpoints(endpoints: &EndpointsFile, data: &DataDir, args: &UpArgs) -> Result<()> {
    let text = serde_json::to_string_pretty(endpoints)?;
    secrets::write_private(&data.join(ENDPOINTS_FILE), &text)?;
    match &args.out {
        Some(out) => secrets::write_private(out, &text),
        None => Ok(()),
    }
}

/// Says that the network is ready; in the background that is the last word on the terminal.
fn show_endpoints(endpoints: &EndpointsFile, args: &UpArgs) -> Result<()> {
    let text = if args.json {
        let answer = Answer::new(serde_json::to_value(endpoints)?, "");
        format!("{}\n", answer::document(Some(&answer), None))
    } else if args.ci {
        format!("{}\n", serde_json::to_string(endpoints)?)
    } else {
        screen::table(endpoints, args, std::io::stdout().is_terminal())
    };
    // Whoever waits for it may have gone; the network runs all the same.
    let _ = std::io::stdout().write_all(text.as_bytes());
    if args.in_background {
        detach::leave_terminal(&args.data.join(LOG_FILE))?;
    }
    Ok(())
}

/// Tells people at the terminal why it takes a moment.
fn say_stopping() {
    // Whoever reads it may have gone; the services stop in order all the same.
    let _ = writeln!(std::io::stderr(), "\nStopping.");
}

/// Reads where the services answered after the last start.
fn last_endpoints(path: &Path) -> Result<Option<EndpointsFile>> {
    let text = match std::fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text.with_context(|| path.display().to_string())?,
    };
    match EndpointsFile::parse(&path.display().to_string(), &text) {
        Ok(endpoints) => Ok(Some(endpoints)),
        // It is written anew when everything answers; all that is lost are the ports.
        Err(error @ FileError::Damaged { .. }) => {
            tracing::warn!(%error, "the last ports cannot be read; choosing new ones");
            Ok(None)
        }
        Err(error @ FileError::Newer { .. }) => Err(error.into()),
    }
}

fn endpoints(
    network: &Network,
    services: &Services,
    (control, nigiri): (&TokenEndpoint, Option<&String>),
    ready_ms: u64,
) -> EndpointsFile {
    let explorer = &services.explorer_url;
    let named = |name: String, (url, token): &(String, String)| NodeEndpoint {
        name,
        url: url.clone(),
        token: token.clone(),
    };
    let nodes = services.nodes.iter().enumerate();
    let other_miners = (1..).zip(&services.miners).skip(1);
    let validators = (1..).zip(&services.validators);
    EndpointsFile {
        version: ENDPOINTS_VERSION,
        network: network.spec.name.clone(),
        engine: network.spec.consensus.engine.name().to_owned(),
        chain_id: HashHex::from_bytes(network.spec.chain_id().0),
        nodes: nodes
            .map(|(index, it)| named(node_control::node_name(index), it))
            .collect(),
        miner: services.miners.first().map(|(url, token)| TokenEndpoint {
            url: url.clone(),
            token: token.clone(),
        }),
        other_miners: other_miners
            .map(|(number, it)| named(format!("miner-{number}"), it))
            .collect(),
        validators: validators
            .map(|(number, it)| named(sealing::validator_name(number), it))
            .collect(),
        explorer: ExplorerEndpoint {
            url: explorer.clone(),
            api: format!("{explorer}/api"),
            esplora_root: services.esplora_url.clone(),
        },
        wallet: TokenEndpoint {
            url: services.wallet.0.clone(),
            token: services.wallet.1.clone(),
        },
        lightning: services.lightning.clone(),
        control: Some(control.clone()),
        nigiri: nigiri.cloned(),
        ready_ms,
    }
}

//! `synod up`: runs a whole network in one process.
//!
//! Order of a start: data directory, spec and keys, all listeners, nodes, bootstrap blocks,
//! wallet service, explorer, miner or validators. Ports are bound first, so that a taken one is found before
//! anything is written. On a stop, services end before those that they
//! depend on.

pub(crate) mod detach;
mod endpoints;
mod lightning;
mod network;
mod nodes;
mod options;
mod ports;
mod producers;
mod screen;
pub(crate) mod services;
mod shared_port;
mod suite;

use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, Result};
use synod_api::endpoints::TokenEndpoint;
use synod_explorer::Operator;
use synod_service::{AccessPolicy, DataDir, Shutdown, logging};
use tokio::sync::watch;

pub(crate) use nodes::node_control::NodeControl;
pub use options::args::UpArgs;
pub(crate) use options::file::with_file;
pub(crate) use options::written_options::WrittenOptions;

use network::Network;
use options::given_secrets::GivenSecrets;
use options::remembered;
use ports::listeners::{Listeners, bind_compat, bind_control, url};
use services::interfaces::Interfaces;
use shared_port::SharedPort;
use suite::Suite;

use crate::data_dir::clock::{restore_clock, save_jumps};
use crate::data_dir::delete::{self, delete_files};
use crate::data_dir::directory_watch::DirectoryWatch;
use crate::data_dir::endpoints::last_endpoints;
use crate::data_dir::ephemeral::NetworkFiles;
use crate::data_dir::{log_file, ownership, snapshots, token};
use crate::nigiri;
use crate::process::ControlSocket;
use crate::rest::{self, ControlState};

/// Starts a network and runs it until shutdown; with `--detach` another process does that.
///
/// # Errors
/// A port is taken, the data directory is in use or of another network, or a service failed.
pub async fn run(mut args: UpArgs) -> Result<()> {
    if args.detach && !args.in_background {
        return detach::start(args.json);
    }
    let started = Instant::now();
    args.apply_test_defaults();
    let files = NetworkFiles::open(&args.data, args.ephemeral)?;
    let data = files.data();
    let last = last_endpoints(data.path())?;
    ownership::check_names(data.path(), args.in_background)
        .inspect_err(|_| drop(delete::remove_lock(data.path())))?;
    let directory = DirectoryWatch::start(&files)?;
    remembered::restore(&mut args, data.path())?;
    shared_port::check(&args)?;
    lightning::check(&args, data.path())?;
    let logged = watch::Sender::new(());
    start_logging(&args, data, &logged)?;
    let given = GivenSecrets::read(&args)?;
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    if args.until_input_ends {
        stop_with_input(&shutdown)?;
    }
    let socket = open_socket(&args, data, logged, &shutdown)?;
    snapshots::finish_revert(data.path())?;
    restore_clock(data.path())?;
    let network = Network::open(data, &args)?;
    args.coin = network.spec.ticker;
    shared_port::check_clock(&args, &network)?;
    screen::warn_of_older_rules(&network.spec, &args);
    screen::warn_of_nothing_to_name(&args);
    screen::warn_of_units(&args);
    let (last, interfaces) = last.map(|it| (it.services, it.compat)).unzip();
    let listener = bind_control(args.ports(), last.as_ref()).await?;
    let compat = bind_compat(args.compat, args.ports(), last.as_ref()).await?;
    let nigiri_url = compat.as_ref().map(url).transpose()?;
    if let Some(token) = &given.token {
        token::replace(data.path(), token)?;
    }
    let token = token::of_network(data.path())?;
    let control_endpoint = TokenEndpoint {
        url: url(&listener)?,
        token: token.reveal().to_owned(),
    };
    let operator = Operator::new(&control_endpoint.url, token.reveal(), &network.faucet_seed)?;
    let listeners = Listeners::bind(&args, &network, last.as_ref()).await?;
    let (interfaces, password) = (
        interfaces.unwrap_or_default(),
        given.rpc_password.as_deref(),
    );
    let mut interfaces = Interfaces::bind(&args, &interfaces, &control_endpoint, password).await?;
    // Last, so that its error is the one reported if it asks for a port of another service.
    let shared = SharedPort::bind(&args).await?;
    interfaces.endpoints.shared_url = shared.as_ref().map(SharedPort::url);
    let (explorer, miner) = (&network.memory.explorer, &network.memory.first_miner);
    let (control, orders) = ControlState::new(
        data.path(),
        directory.move_check(),
        &shutdown,
        (explorer, miner),
        args.written.clone().with_defaults(&network, &args.faults),
    );
    let stop = shutdown.child();
    let access = (token, network.http.access(AccessPolicy::default()));
    let served = tokio::spawn(rest::run(control.clone(), access, listener, stop.clone()));
    let compat = compat
        .map(|listener| tokio::spawn(nigiri::run(data.path().into(), listener, stop.clone())));
    let published = watch::Sender::new(None);
    let shared = shared.map(|it| it.serve(data.path(), published.subscribe(), stop.clone()));
    let shared = shared.transpose()?.map(tokio::spawn);
    let suite = Suite {
        args: &args,
        data,
        directory: &directory,
        network,
        shutdown: &shutdown,
        socket,
        control: control.clone(),
        control_endpoint,
        operator: Arc::new(operator),
        nigiri_url,
        orders,
        last,
        listeners,
        interfaces,
        published,
    };
    let ended = suite.run(started).await;
    stop.begin();
    for server in compat.into_iter().chain(shared) {
        server.await??;
    }
    let ended = ended.and(served.await?);
    directory.exit_if_displaced();
    // The lock file may be deleted next.
    drop(directory);
    if control.deletes_files() {
        delete_files(data.path())?;
    } else if let Err(error) = save_jumps(data.path()) {
        tracing::warn!(%error, "the jumps of the clock were not saved");
    }
    ended
}

/// Stops the network when standard input ends. Its content is discarded.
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

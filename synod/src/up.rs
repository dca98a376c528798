//! `synod up`: runs a whole network in one process.
//!
//! [`run`] locks the data directory, opens the network's spec and keys, binds all ports, serves, and cleans up. Ports are
//! bound before any service starts, so that a taken one is found before the services write anything.
//!
//! | what starts, in this order | module | ends |
//! |---|---|---|
//! | a thread that watches the data directory | `data_dir::directory_watch` | before files are deleted |
//! | signal handlers, and a thread for `--until-input-ends` | here | with the process |
//! | the control socket, by which commands find the network | `process` | after the services |
//! | the control API, Nigiri's API, and the shared port of `--listen` | `servers` | after the services |
//! | the services: nodes, wallet service, explorer with Esplora and Electrum, JSON-RPC with ZMQ, miners or validators | `services` | at a stop, each before those that it depends on |
//! | Lightning nodes, as child processes | `lightning` | with the services |
//!
//! `suite` restarts the last two rows to save or revert a snapshot. The others, and all ports, stay.

pub(crate) mod detach;
mod endpoints;
mod lightning;
mod network;
mod nodes;
mod options;
mod ports;
mod producers;
mod screen;
mod servers;
pub(crate) mod services;
mod shared_port;
mod suite;

use std::io::{IsTerminal as _, stdout};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use synod_service::{DataDir, Shutdown, logging};
use tokio::sync::watch;

pub(crate) use nodes::node_control::NodeControl;
pub use options::args::UpArgs;
pub(crate) use options::file::with_file;
pub(crate) use options::written_options::WrittenOptions;

use network::Network;
use options::given_secrets::GivenSecrets;
use options::remembered;
use ports::BoundPorts;
use servers::Servers;
use suite::Suite;

use crate::data_dir::clock::{restore_clock, save_jumps};
use crate::data_dir::delete::{self, delete_files};
use crate::data_dir::directory_watch::DirectoryWatch;
use crate::data_dir::endpoints::last_endpoints;
use crate::data_dir::ephemeral::NetworkFiles;
use crate::data_dir::{log_file, ownership, snapshots};
use crate::process::ControlSocket;
use crate::rest::ControlState;

/// Starts a network and runs it until shutdown; with `--detach` another process does that.
///
/// # Errors
/// A port is taken, the data directory is in use or of another network, or a service failed.
pub async fn run(mut args: UpArgs) -> Result<()> {
    // Security: anything but a terminal may be a log that others read. The background process prints to the first one.
    let is_key_withheld = !args.no_link && !args.in_background && !stdout().is_terminal();
    if args.detach && !args.in_background {
        return detach::start(args.json, is_key_withheld);
    }
    args.no_link |= is_key_withheld;
    let started = Instant::now();
    args.apply_test_defaults();
    synod_api::client::call_in_memory();
    if args.test {
        synod_api::client::identify_as_service();
    }
    let files = NetworkFiles::open(&args.data, args.ephemeral)?;
    let data = files.data();
    let last = last_endpoints(data.path())?;
    let directory = claim_directory(&files, &args)?;
    snapshots::first_lease::undo_tests(data.path(), args.test)
        .context("reverting to the state of the first lease")?;
    complete_options(&mut args, data.path())?;
    let logged = start_logging(&args, data)?;
    let given = GivenSecrets::read(&args)?;
    let shutdown = listen_for_stop(&args)?;
    let socket = open_socket(&args, data, logged, &shutdown)?;
    let network = open_network(&mut args, data)?;
    let ports = BoundPorts::bind(&args, data.path(), &network, last.as_ref(), &given).await?;
    let (control, orders) = ControlState::new(
        data.path(),
        directory.move_check(),
        &shutdown,
        (&network.memory.explorer, &network.memory.first_miner),
        (
            args.written.clone().with_defaults(&network, &args.faults),
            network.memory.faults.clone(),
        ),
    );
    let (servers, published) =
        Servers::start(ports.servers, &control, &network, data.path(), &shutdown)?;
    let suite = Suite {
        args: &args,
        data,
        directory: &directory,
        network,
        shutdown: &shutdown,
        socket,
        control: control.clone(),
        control_endpoint: ports.control_endpoint,
        operator: Arc::new(ports.operator),
        nigiri_url: ports.nigiri_url,
        orders,
        last: last.map(|it| it.services),
        listeners: ports.listeners,
        interfaces: ports.interfaces,
        published,
    };
    let ended = suite.run(started).await;
    let served = servers.stop().await?;
    clean_up(directory, data.path(), &control)?;
    ended.and(served)
}

/// Checks that the network overwrites no file of the user in its locked directory, and starts to watch the directory.
fn claim_directory(files: &NetworkFiles, args: &UpArgs) -> Result<DirectoryWatch> {
    let data = files.data().path();
    ownership::check_names(data, args.in_background)
        .inspect_err(|_| drop(delete::remove_lock(data)))?;
    DirectoryWatch::start(files)
}

/// Adds the options of the last start, and checks the result.
fn complete_options(args: &mut UpArgs, data: &Path) -> Result<()> {
    remembered::restore(args, data)?;
    // Wallets of earlier starts are open too, but are not revealed unless they are listed.
    ensure!(
        !args.name_wallets || !args.wallet.is_empty(),
        "--name-wallets needs --wallet NAME for each wallet to show, also for an existing one"
    );
    shared_port::check(args)?;
    lightning::check(args, data)
}

/// Reads the network of a data directory or creates one, and checks the options against it.
fn open_network(args: &mut UpArgs, data: &DataDir) -> Result<Network> {
    snapshots::finish_revert(data.path())?;
    restore_clock(data.path())?;
    let network = Network::open(data, args)?;
    args.coin = network.spec.ticker;
    shared_port::check_clock(args, &network)?;
    screen::warn_of_older_rules(&network.spec, args);
    Ok(network)
}

/// Deletes the files of the stopped network if that was requested, and otherwise saves its clock.
fn clean_up(directory: DirectoryWatch, data: &Path, control: &ControlState) -> Result<()> {
    directory.exit_if_displaced();
    // The lock file may be deleted next.
    drop(directory);
    if control.deletes_files() {
        delete_files(data)?;
    } else if let Err(error) = save_jumps(data) {
        tracing::warn!(%error, "the jumps of the clock were not saved");
    }
    Ok(())
}

/// Returns the shutdown that a signal begins, or under `--until-input-ends` the end of standard input.
fn listen_for_stop(args: &UpArgs) -> Result<Shutdown> {
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    if args.until_input_ends {
        stop_with_input(&shutdown)?;
    }
    Ok(shutdown)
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

/// Logs to the terminal, or to the data directory where there is none. Returns the channel that reports each write to the
/// log file.
fn start_logging(args: &UpArgs, data: &DataDir) -> Result<watch::Sender<()>> {
    let logged = watch::Sender::new(());
    let filter = |default| args.log.as_deref().unwrap_or(default);
    if args.in_background {
        log_file::init(data.path(), filter("info"), logged.clone())?;
    } else {
        logging::init(logging::LogFormat::Text, filter("error"))?;
    }
    Ok(logged)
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

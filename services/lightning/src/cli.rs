//! The command line.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory as _, Parser, Subcommand};
use synod_service::atomic_file::data_directory;
use synod_service::{DataDir, Shutdown, bind_option, docs, help, logging};

use crate::answer::{self, Answer, Failure};
use crate::commands::{self, Service, channels, money, payments};
use crate::config::{DEFAULT_DATA, RunArgs};
use crate::keys::Seed;
use crate::{app, http, panic, proxy};

/// A Lightning node: payment channels, invoices and payments.
#[derive(Parser)]
#[command(name = "synod-lightning", version)]
struct Cli {
    /// The data directory of the service
    #[arg(long, global = true, value_name = "DIR", env = "SYNOD_LIGHTNING_DATA")]
    data: Option<PathBuf>,
    /// Print one JSON document
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run the service
    Run(RunArgs),
    /// Print the node's public key; generates the keys of a new data directory
    Id,
    /// Print the address that other nodes connect to, NODE_ID@HOST:PORT
    Node,
    /// Show the channel and on-chain balances
    Balance,
    /// Print a new on-chain address, for funding channels
    Address,
    /// Send an on-chain payment
    Send(money::SendArgs),
    /// Show the channels
    Channels,
    /// Open a channel
    Open(channels::OpenArgs),
    /// Close a channel
    Close(channels::CloseArgs),
    /// Create an invoice
    Invoice(payments::InvoiceArgs),
    /// Pay an invoice
    Pay(payments::PayArgs),
    /// Settle a hold invoice; the secret is read from standard input
    Settle(payments::HeldArgs),
    /// Cancel a hold invoice
    Cancel(payments::HeldArgs),
    /// List all payments, the most recently changed first
    Payments,
    /// Print the OpenAPI document of the service
    Openapi,
}

/// Runs the command that the process was given, and prints how it ended.
pub(crate) fn run() -> ExitCode {
    let cli: Cli = help::parse(Cli::command(), help::hide_deployment_options);
    let as_json = cli.json;
    if matches!(cli.command, Command::Run(_))
        && let Err(error) = proxy::exempt_loopback()
    {
        return answer::print(&Err(anyhow::Error::from(error).into()), as_json);
    }
    let runtime = tokio::runtime::Runtime::new().map_err(anyhow::Error::from);
    let outcome = match runtime {
        Ok(runtime) => runtime.block_on(execute(cli)),
        Err(error) => Err(error.into()),
    };
    answer::print(&outcome, as_json)
}

async fn execute(cli: Cli) -> Result<Option<Answer>, Failure> {
    let data = cli.data;
    if let Command::Run(args) = cli.command {
        return Ok(serve(&args, data).await.map(|()| None)?);
    }
    let data = data.unwrap_or_else(|| PathBuf::from(DEFAULT_DATA));
    let service = || Service::of(&data);
    let with_ticker = || async { service()?.select_ticker().await };
    let answer = match cli.command {
        Command::Id => {
            data_directory::check_user(&data).map_err(anyhow::Error::from)?;
            data_directory::create(&data).map_err(anyhow::Error::from)?;
            let id = Seed::load_or_create(&data)?.node_id()?;
            Answer::new(serde_json::json!({"node_id": id}), id)
        }
        Command::Openapi => {
            let document = docs::to_json(&http::openapi()).map_err(anyhow::Error::from)?;
            Answer::new(serde_json::Value::Null, document)
        }
        Command::Node => commands::node(&service()?).await,
        Command::Balance => money::balance(&with_ticker().await?).await,
        Command::Address => money::address(&service()?).await,
        Command::Send(args) => money::send(&with_ticker().await?, &args).await,
        Command::Channels => channels::list(&with_ticker().await?).await,
        Command::Open(args) => channels::open(&with_ticker().await?, &args).await,
        Command::Close(args) => channels::close(&service()?, &args).await,
        Command::Invoice(args) => payments::invoice(&with_ticker().await?, args).await,
        Command::Pay(args) => payments::pay(&with_ticker().await?, args).await,
        Command::Settle(args) => payments::settle(&service()?, &args).await,
        Command::Cancel(args) => payments::cancel(&service()?, &args).await,
        Command::Payments => payments::list(&with_ticker().await?).await,
        Command::Run(_) => return Ok(None),
    };
    answer.map(Some)
}

/// Asks for a stop when standard input ends.
fn stop_with_input(shutdown: Shutdown) {
    // A thread of its own: the end of the process does not wait for it.
    std::thread::spawn(move || {
        // An input that breaks has ended as well.
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        shutdown.begin();
    });
}

/// Runs the service until it is told to stop.
async fn serve(args: &RunArgs, data: Option<PathBuf>) -> anyhow::Result<()> {
    let settings = args.settings(data.as_deref())?;
    logging::init(settings.log_format, &settings.log)?;
    panic::end_process_on_panic(settings.witness_path());
    let data = DataDir::open(&settings.data)?;
    let listener = bind_option("--listen", settings.listen).await?;
    let address = listener.local_addr()?;
    std::fs::write(data.join(commands::URL_FILE), format!("http://{address}\n"))?;
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    if args.stop_with_input {
        stop_with_input(shutdown.clone());
    }
    tracing::info!(listen = %address, peers = %settings.peer_listen, "starting");
    app::run(settings, data, args.trust_state, listener, shutdown).await
}

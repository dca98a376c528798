//! `synod-rpc`: loads the configuration and serves until it is stopped.

use std::process::ExitCode;

use anyhow::Result;
use clap::CommandFactory as _;
use synod_rpc::Arguments;
use synod_service::{DataDir, Shutdown, bind_option, help};

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => synod_service::report_failure(format_args!("Error: {error:?}")),
    }
}

#[tokio::main]
async fn run() -> Result<()> {
    let brief =
        |command| help::show_only(command, "config data listen node wallet wallet-token-file");
    let settings = help::parse::<Arguments>(Arguments::command(), brief).settings()?;
    settings.http.init_logging()?;
    synod_service::reload_on_sighup()?;
    let data = DataDir::open(&settings.data)?;
    let config = settings.config(&data).await?;
    let listener = bind_option("--listen", settings.listen).await?;
    tracing::info!(listen = %listener.local_addr()?, node = settings.node, "serving JSON-RPC");
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    Ok(synod_rpc::run(config, listener, shutdown).await?)
}

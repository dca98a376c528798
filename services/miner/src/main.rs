//! `synod-miner`: loads the configuration and mines until it is stopped.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::CommandFactory as _;
use synod_miner::config::Arguments;
use synod_service::{DataDir, Shutdown, bind_option, help};

/// The length of the shortest address, which pays to the two-byte program of an anchor.
const MIN_ADDRESS_CHARS: usize = 16;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => synod_service::report_failure(format_args!("Error: {error:?}")),
    }
}

#[tokio::main]
async fn run() -> Result<()> {
    let brief = |command| help::show_only(command, "config data listen node payout policy threads");
    let settings = help::parse::<Arguments>(Arguments::command(), brief).settings()?;
    let later = settings.payout_from.as_ref();
    check_address("--payout", &settings.payout)?;
    check_address("--payout-from", later.map_or("", |it| &it.address))?;
    settings.http.init_logging()?;
    synod_service::reload_on_sighup()?;
    let data = DataDir::open(&settings.data)?;
    let config = settings.miner(&data)?;
    let listener = bind_option("--listen", settings.listen).await?;
    tracing::info!(listen = %listener.local_addr()?, node = config.node, "mining");
    let shutdown = Shutdown::new();
    shutdown.listen_for_signals()?;
    Ok(synod_miner::run(config, listener, shutdown).await?)
}

/// Refuses a word such as a wallet's name at once. Only the node can validate an address, and it may not run yet.
fn check_address(option: &str, text: &str) -> Result<()> {
    ensure!(
        text.is_empty() || text.len() >= MIN_ADDRESS_CHARS,
        "{option} needs an address, not '{text}'; `synod-wallet address` prints one"
    );
    Ok(())
}

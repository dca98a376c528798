//! The validator's program.

use std::process::ExitCode;

use anyhow::Result;
use clap::CommandFactory as _;
use synod_service::help;
use synod_validator::cli::Arguments;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => synod_service::report_failure(format_args!("Error: {error:?}")),
    }
}

#[tokio::main]
async fn run() -> Result<()> {
    let brief = |command| {
        help::hide_deployment_options(command).mut_subcommand("run", |run| {
            help::show_only(
                run,
                "config data listen node node-token-file passphrase-file payout",
            )
        })
    };
    help::parse::<Arguments>(Arguments::command(), brief)
        .run()
        .await
}

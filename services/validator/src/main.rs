//! The validator's program.

use anyhow::Result;
use clap::CommandFactory as _;
use synod_service::help;
use synod_validator::cli::Arguments;

#[tokio::main]
async fn main() -> Result<()> {
    let brief = |command| {
        help::hide_deployment_options(command).mut_subcommand("run", |run| {
            help::show_only(
                run,
                "config data node node-token-file passphrase-file payout",
            )
        })
    };
    help::parse::<Arguments>(Arguments::command(), brief)
        .run()
        .await
}

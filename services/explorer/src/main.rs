//! The `synod-explorer` program.

use std::process::ExitCode;

use clap::CommandFactory as _;
use synod_explorer::Arguments;
use synod_service::help;

#[tokio::main]
async fn main() -> ExitCode {
    let brief = |command| help::show_only(command, "config data listen node reindex");
    match help::parse::<Arguments>(Arguments::command(), brief)
        .execute()
        .await
    {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => synod_service::report_failure(format_args!("synod-explorer: {error:#}")),
    }
}

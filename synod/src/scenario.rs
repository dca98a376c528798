//! `synod scenario run FILE`: runs steps on a new network and checks their results.

mod file;
mod junit;
mod run;
mod values;

use std::fs;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde_json::json;
use synod_api::control::{RunScenario, ScenarioReport, StepReport};

use self::file::Scenario;
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;
use crate::text_file;

/// What can be done with scenarios.
#[derive(Subcommand)]
pub enum ScenarioCommand {
    /// Bring up a network, run the steps of a file, and stop at the first that fails.
    Run(RunArgs),
}

/// Arguments of `synod scenario run`.
#[derive(Args)]
pub struct RunArgs {
    /// The file (TOML), see docs/testing.md.
    file: PathBuf,
    /// Write a report that CI servers read (JUnit XML).
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

/// Runs a command about scenarios.
///
/// # Errors
/// The file is wrong, no network comes up, or a step fails.
pub async fn run(command: &ScenarioCommand) -> Result<CommandOutput, Failure> {
    let ScenarioCommand::Run(args) = command;
    let name = args.file.display();
    let text = text_file::read(&args.file)?;
    let scenario = Scenario::parse(&text)
        .map_err(|error| Failure::new(Exit::Usage, "bad-scenario", format!("{name}: {error}")))?;
    let results = run::run(&scenario, !args.json).await?;
    if let Some(path) = &args.junit {
        let title = scenario.name.clone().unwrap_or_else(|| name.to_string());
        fs::write(path, junit::report(&title, &results)).map_err(|error| {
            let message = format!("{} cannot be written: {error}", path.display());
            Failure::new(Exit::Internal, "unwritable", message)
        })?;
    }
    let output = to_output(&results);
    match results
        .iter()
        .find_map(|it| it.fault.as_ref().map(|fault| (it, fault)))
    {
        None => Ok(output),
        Some((step, fault)) => {
            let message = format!("\"{}\": {fault}", step.name);
            Err(Failure::new(Exit::Refused, "step-failed", message).with_output(output))
        }
    }
}

/// Runs steps on the running network of a data directory.
///
/// # Errors
/// A step is not a valid command for that network.
pub(crate) async fn run_on(data: &Path, scenario: &RunScenario) -> Result<ScenarioReport, Failure> {
    file::check_steps(&scenario.steps)
        .map_err(|fault| Failure::new(Exit::Usage, "bad-scenario", fault))?;
    let steps = run::run_confined(data, &scenario.steps).await?;
    let junit = junit::report(scenario.name.as_deref().unwrap_or("scenario"), &steps);
    Ok(ScenarioReport {
        ok: steps.iter().all(|step| step.ok),
        steps,
        junit: String::from_utf8_lossy(&junit).into_owned(),
    })
}

fn to_output(steps: &[StepReport]) -> CommandOutput {
    let done = steps.iter().filter(|step| step.ok).count();
    CommandOutput::new(json!({"steps": steps}), format!("{done} steps passed"))
}

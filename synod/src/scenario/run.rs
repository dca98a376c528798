//! Starts a scenario's network and runs its steps in order.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use serde_json::{Map, Value, json};
use synod_api::control::{ScenarioStep, StepReport};
use synod_client::{Network, NetworkError};

use super::file::{Scenario, words};
use super::values::{difference, fill_in, filled_in};
use crate::failure::{Exit, Failure};

/// The commands that control a running network and end by themselves.
const CONTROL_COMMANDS: [&str; 14] = [
    "faucet", "fees", "load", "members", "mempool", "mine", "net", "node", "reorg", "snapshot",
    "status", "time", "tx", "wait",
];
/// Their options that select another network.
const OTHER_NETWORK_OPTIONS: [&str; 3] = ["--data", "--explorer", "--remote"];

/// Starts the network, and runs the steps until one fails.
///
/// # Errors
/// The network does not start or does not stop cleanly, or an amount is invalid there.
pub(super) async fn run(scenario: &Scenario, is_told: bool) -> Result<Vec<StepReport>, Failure> {
    let program = std::env::current_exe().map_err(anyhow::Error::from)?;
    let options = words(&scenario.network.options).unwrap_or_default();
    let builder = Network::builder().program(&program);
    let builder = builder.options(options.iter().map(String::as_str));
    let network = builder.start().await.map_err(of_network)?;
    let funds = match scenario.funds(synod_wallet::network::ticker_of(&network.data_directory())) {
        Ok(funds) => funds,
        Err(fault) => {
            network.stop().await.map_err(of_network)?;
            return Err(Failure::new(Exit::Usage, "bad-scenario", fault));
        }
    };
    let mut known = Map::new();
    for (name, sat) in funds {
        let wallet = network.funded_wallet(name, sat).await.map_err(of_network)?;
        known.insert(name.to_owned(), Value::String(wallet.address));
    }
    let runner = Runner {
        program,
        data: network.data_directory(),
        is_told,
        is_confined: false,
    };
    let results = runner.steps(&scenario.steps, known).await;
    network.stop().await.map_err(of_network)?;
    Ok(results)
}

/// Runs steps on a running network, and on nothing else.
///
/// # Errors
/// A step is not a valid command for this network; then none is executed.
pub(super) async fn run_confined(
    data: &Path,
    steps: &[ScenarioStep],
) -> Result<Vec<StepReport>, Failure> {
    for step in steps {
        check_confined(&words(&step.run).unwrap_or_default()).map_err(|fault| {
            Failure::new(
                Exit::Usage,
                "bad-scenario",
                format!("\"{}\": {fault}", step.run),
            )
        })?;
    }
    let runner = Runner {
        program: std::env::current_exe().map_err(anyhow::Error::from)?,
        data: data.to_owned(),
        is_told: false,
        is_confined: true,
    };
    Ok(runner.steps(steps, Map::new()).await)
}

/// Security: the token of a network is a right over that network, not over the files and other services of its machine.
fn check_confined(words: &[String]) -> Result<(), String> {
    if !words
        .first()
        .is_some_and(|it| CONTROL_COMMANDS.contains(&it.as_str()))
    {
        return Err(format!("the commands are {}", CONTROL_COMMANDS.join(", ")));
    }
    let mut names = words.iter().filter_map(|word| word.split('=').next());
    match names.find(|name| OTHER_NETWORK_OPTIONS.contains(name)) {
        Some(option) => Err(format!(
            "{option} is not allowed: steps run on this network"
        )),
        None => Ok(()),
    }
}

fn of_network(error: NetworkError) -> Failure {
    Failure::new(Exit::Internal, "no-network", error)
}

/// Shows a step when it is done: a scenario may take minutes.
fn print_step(result: &StepReport) {
    let verdict = if result.ok { "ok" } else { "FAILED" };
    // The output may be closed.
    let _ = writeln!(
        std::io::stdout(),
        "{verdict:<7}{:>6.2} s  {}",
        result.seconds,
        result.name
    );
}

/// Runs commands on a network.
struct Runner {
    program: PathBuf,
    data: PathBuf,
    /// Whether each step is printed when it is done.
    is_told: bool,
    /// Whether only commands for this network are executed.
    is_confined: bool,
}

impl Runner {
    /// Runs steps until one fails.
    async fn steps(
        &self,
        steps: &[ScenarioStep],
        mut known: Map<String, Value>,
    ) -> Vec<StepReport> {
        let mut results = Vec::new();
        for step in steps {
            let result = self.step(step, &mut known).await;
            if self.is_told {
                print_step(&result);
            }
            let is_last = !result.ok;
            results.push(result);
            if is_last {
                break;
            }
        }
        results
    }

    async fn step(&self, step: &ScenarioStep, known: &mut Map<String, Value>) -> StepReport {
        let started = Instant::now();
        let outcome = match fill_in(&step.run, known) {
            Ok(line) => self.run_command(line).await,
            Err(fault) => Err(fault),
        };
        let (answer, fault) = match outcome {
            Ok(document) => (document["data"].clone(), fault(step, &document, known)),
            Err(fault) => (Value::Null, Some(fault)),
        };
        if let Some(name) = &step.save {
            known.insert(name.clone(), answer.clone());
        }
        StepReport {
            name: step.name.as_ref().unwrap_or(&step.run).clone(),
            ok: fault.is_none(),
            seconds: started.elapsed().as_secs_f64(),
            answer,
            fault,
        }
    }

    /// Runs a command in a process of its own; returns what it prints with `--json`.
    async fn run_command(&self, line: String) -> Result<Value, String> {
        let words = words(&line).unwrap_or_default();
        if self.is_confined {
            // Values from earlier results have been substituted into the arguments.
            check_confined(&words)?;
        }
        let mut command = std::process::Command::new(&self.program);
        command
            .args(words)
            .arg("--json")
            .env("SYNOD_DATA", &self.data)
            .env_remove(crate::control::REMOTE_VARIABLE)
            .stdin(Stdio::null());
        let ended = tokio::task::spawn_blocking(move || command.output()).await;
        let output = ended.map_err(|error| error.to_string())?;
        let output = output.map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&output.stdout);
        if text.trim().is_empty() {
            // Some commands print nothing.
            return Ok(json!({"ok": output.status.success()}));
        }
        serde_json::from_str(&text).map_err(|_| format!("it printed \"{}\"", text.trim()))
    }
}

/// Returns the expectation that a command failed to meet, if any.
fn fault(step: &ScenarioStep, document: &Value, known: &Map<String, Value>) -> Option<String> {
    let error = &document["error"];
    match (&step.fails, document["ok"] == true) {
        (None, true) => match filled_in(&step.expect, known) {
            Ok(expected) => difference(&expected, &document["data"]),
            Err(fault) => Some(fault),
        },
        (None, false) => Some(error["message"].as_str().unwrap_or("it failed").to_owned()),
        (Some(code), true) => Some(format!("it should fail with {code}")),
        (Some(code), false) if error["code"] == **code => None,
        (Some(code), false) => Some(format!(
            "it failed with {} instead of {code}",
            error["code"]
        )),
    }
}

//! `synod sim`: searches for invariant violations and replays simulated runs.

mod replay;
mod stake;

use clap::{Args, Subcommand};
use serde_json::json;

use super::{CommandError, Output, check_byzantine, engine, engines, profile, profiles};
use crate::progress::Progress;
use crate::rules::Rules;
use crate::{Case, Plan, literature, search};

pub use replay::ReplayArgs;
pub use stake::StakeArgs;

/// The commands.
#[derive(Subcommand)]
pub enum SimCommand {
    /// Inject random faults until an invariant is violated: conflicting final blocks, a reverted final block, an
    /// honest node accused, stake slashed unjustly, or payments that never become final.
    Search(SearchArgs),
    /// Replay a run and print its timeline, or trace its messages as text or as a diagram.
    Replay(ReplayArgs),
    /// Compare simulated results with published values; fails if one is outside its band.
    Literature(LiteratureArgs),
    /// Run pos or dpos for many slots; print the time per block and the rewards of delegators.
    Stake(StakeArgs),
}

/// Arguments of `synod sim literature`.
#[derive(Args)]
pub struct LiteratureArgs {
    /// Multiplies the number of samples; more samples narrow the tolerance bands.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    effort: u32,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

/// Arguments of `synod sim search`.
#[derive(Args)]
pub struct SearchArgs {
    /// The consensus engine.
    #[arg(long, value_name = "ENGINE", default_value = "bft", value_parser = engines())]
    engine: String,
    /// Nodes in the network.
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u8).range(2..=50))]
    nodes: u8,
    /// Byzantine members in every run; each runs its key on two nodes. By default a quarter of the runs of pos, dpos
    /// and bft have them, within the engine's tolerance.
    #[arg(long, value_name = "N")]
    byzantine: Option<u8>,
    /// Network latency: one building, one region, or six continents.
    #[arg(long, value_name = "PROFILE", default_value = "wan", value_parser = profiles())]
    profile: String,
    /// Under pos and dpos, the stake rules: those of a new network, or version 1, 2 or 3 without any terms.
    #[arg(long, value_name = "RULES", default_value = "current", value_parser = Rules::parse)]
    rules: Rules,
    /// Under pos and dpos, begin with version 3 and amend it during the faults: all terms and more seats are added.
    #[arg(long, conflicts_with = "rules")]
    amend: bool,
    /// The first seed.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The number of seeds to try.
    #[arg(long, value_name = "N", default_value_t = 100)]
    runs: u64,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

/// Runs a command.
///
/// # Errors
/// An invariant was violated, or the arguments contradict each other.
pub fn run(command: &SimCommand) -> Result<Output, CommandError> {
    match command {
        SimCommand::Search(args) => find(args),
        SimCommand::Replay(args) => replay::run(args),
        SimCommand::Stake(args) => Ok(stake::run(args)),
        SimCommand::Literature(args) => super::literature::describe(&literature(args.effort)),
    }
}

fn find(args: &SearchArgs) -> Result<Output, CommandError> {
    let byzantine = args.byzantine;
    check_byzantine(byzantine.unwrap_or(0).into(), args.nodes)?;
    let rules = if args.amend {
        Rules::Version(3)
    } else {
        args.rules
    };
    let has_stake = crate::fault_plans::has_stake(engine(&args.engine));
    if !has_stake && rules != Rules::Current {
        let message = "--rules and --amend are for --engine pos and dpos";
        return Err(CommandError::Usage(message.to_owned()));
    }
    let rules = has_stake.then_some(rules);
    let start = Case {
        engine: engine(&args.engine),
        nodes: args.nodes,
        byzantine: 0,
        rules,
        amend: rules.and(args.amend.then_some(1)),
        seed: args.seed,
        profile: profile(&args.profile).0,
        plan: Plan::default(),
    };
    let mut progress = Progress::start();
    let on_run = |status| progress.update(|| status);
    let Some(found) = search(&start, byzantine, args.runs, on_run) else {
        return Ok(Output {
            data: json!({"runs": args.runs, "found": null}),
            text: format!("No invariant was violated in {} runs.", args.runs),
        });
    };
    let (name, run) = (found.violation.name(), found.case.to_string());
    let text = format!(
        "{name}: {}\n\nseed {}; shrunk to {} of {} steps. To replay it:\n\n  synod sim replay '{run}'",
        found.violation,
        found.case.seed,
        found.case.plan.0.len(),
        found.steps_before,
    );
    let data = json!({
        "runs": found.case.seed.wrapping_sub(args.seed) + 1,
        "found": {"name": name, "message": found.violation.to_string(), "run": run},
    });
    Err(CommandError::Violation(name, Output { data, text }))
}

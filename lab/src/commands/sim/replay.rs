//! `synod sim replay`: plays one run, and shows its timeline or its trace.

mod summary;

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgGroup, Args};
use serde_json::json;

use self::summary::summarize;
use crate::commands::{CommandError, Output};
use crate::progress::Progress;
use crate::trace::{Trace, render_page};
use crate::{Case, Micros, Network, ParseCaseError, Report, Step};

const SECOND: Micros = 1_000_000;

/// Arguments of `synod sim replay`.
#[derive(Args)]
#[command(group(ArgGroup::new("traced").args(["trace", "html"]).multiple(true)))]
pub struct ReplayArgs {
    /// The run, such as 'raft nodes=5 seed=17 profile=wan: 10s kill leader; 15s start all'.
    #[arg(value_name = "RUN")]
    run: Case,
    /// Print the messages, and every change of a node's role, term or chain.
    #[arg(long)]
    trace: bool,
    /// Also print heartbeats and relayed transactions.
    #[arg(long, requires = "trace")]
    all_messages: bool,
    /// Write the trace as a self-contained HTML page with a space-time diagram.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Begin the trace at this time of the run, such as 9500ms.
    #[arg(long, value_name = "TIME", requires = "traced", value_parser = synod_time::parse_duration)]
    from: Option<Duration>,
    /// End the trace at this time of the run.
    #[arg(long, value_name = "TIME", requires = "traced", value_parser = synod_time::parse_duration)]
    until: Option<Duration>,
    /// Print one JSON document.
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &ReplayArgs) -> Result<Output, CommandError> {
    let case = &args.run;
    let micros = |it: Duration| it.as_micros().try_into().unwrap_or(Micros::MAX);
    let period = args.from.map_or(0, micros)..=args.until.map_or(Micros::MAX, micros);
    if period.is_empty() {
        return Err(CommandError::Usage(
            "--from must not be after --until".to_owned(),
        ));
    }
    let mut setup = case.setup();
    setup.traced = (args.trace || args.html.is_some()).then_some(period);
    let mut network = Network::new(&case.base(), setup);
    let (timeline, report) = play(case, &mut network)?;
    let mut output = summarize(case, &network, &timeline, &report);
    if let Some(trace) = network.take_trace() {
        add_trace(args, &trace, &mut output)?;
    }
    match report.broken.first() {
        None => Ok(output),
        Some((_, violation)) => Err(CommandError::Violation(violation.name(), output)),
    }
}

/// Prints the trace before the summary, writes its page, or both.
fn add_trace(args: &ReplayArgs, trace: &Trace, output: &mut Output) -> Result<(), CommandError> {
    if trace.from_us > trace.until_us {
        return Err(CommandError::Usage(format!(
            "--from is after the end of the run, at {:.3} s",
            trace.until_us as f64 / 1e6
        )));
    }
    if args.trace {
        output.text = format!("{}\n{}", trace.to_text(args.all_messages), output.text);
        output.data["trace"] = json!(trace);
    }
    if let Some(notice) = &trace.truncated {
        output.text += &format!("\n\n{notice}");
        output.data["trace_truncated"] = json!(notice);
    }
    if let Some(path) = &args.html {
        let written = fs::write(path, render_page(&args.run, trace));
        written.map_err(|error| CommandError::NotWritten(path.clone(), error))?;
        output.text += &format!("\n\nWrote {}.", path.display());
    }
    Ok(())
}

/// Plays a run to its end; returns a line for each step, and the report.
fn play(case: &Case, network: &mut Network) -> Result<(String, Report), CommandError> {
    let last_step_s = case.plan.0.last().map_or(0, |(at, _)| at / 1_000_000);
    let mut progress = Progress::start();
    let mut show_progress = |network: &Network| {
        progress.update(|| match network.now() / 1_000_000 {
            now_s if now_s < last_step_s => format!("simulated {now_s} of {last_step_s} s"),
            now_s => format!("simulated {now_s} s; waiting until all payments are final"),
        });
    };
    let mut timeline = String::new();
    for (index, (at, step)) in case.plan.0.iter().enumerate() {
        network.run_while(*at, |it| {
            show_progress(it);
            true
        });
        let Some(applied) = network.applied_step(index) else {
            let cause = "no running node leads at that time; `--trace` without this step shows when one does";
            let error = ParseCaseError::useless(*at, step, cause.to_owned());
            return Err(CommandError::Usage(error.to_string()));
        };
        timeline += &line(network, applied);
    }
    let report = finish(case, network, show_progress);
    Ok((timeline + &line(network, "end"), report))
}

/// Runs on until the payments are final or cannot become so, and the last steps have shown their effects.
fn finish(case: &Case, network: &mut Network, mut on_event: impl FnMut(&Network)) -> Report {
    let is_owed_progress = |network: &Network, at: u32| network.obstacle(at).is_none();
    let blocks_before = network.report().active;
    let report = network.finish_with(&mut on_event, is_owed_progress);
    let new_blocks = report.active.saturating_sub(blocks_before);
    let steps = case.plan.0.iter();
    let ends = steps.map(|(at, step)| at + effect_time(case, step, new_blocks));
    let end = ends.max();
    let Some(end) = end.filter(|it| *it > network.now() && report.broken.is_empty()) else {
        return report;
    };
    network.run_while(end, |it| {
        on_event(it);
        it.broken().is_empty()
    });
    // A recorded digest covers a run up to its last step and its payments, and stays valid.
    Report {
        digest: report.digest,
        ..network.finish_with(on_event, is_owed_progress)
    }
}

/// Returns how long a step takes to show its effect: an election, ten blocks, or the epochs until stake counts.
///
/// A fault needs no time if blocks have followed the last step (`new_blocks`), since they show how the network copes.
fn effect_time(case: &Case, step: &Step, new_blocks: u64) -> Micros {
    match (step, case.engine.has_members, new_blocks) {
        (Step::Stake(..), ..) => 150 * SECOND,
        (Step::Add(_) | Step::Remove(_), ..) | (_, true, 0) => 3 * SECOND,
        (_, false, 0..3) => 20 * SECOND,
        _ => 0,
    }
}

/// Formats one line of the timeline, with the height of each node.
fn line(network: &Network, what: &str) -> String {
    let heights: Vec<String> = (0..network.count())
        .map(|at| match network.node(at) {
            None => "down".to_owned(),
            Some(_) => network.height(at).to_string(),
        })
        .collect();
    let seconds = network.now() as f64 / 1e6;
    format!("{seconds:8.3} s  heights {}  {what}\n", heights.join(" "))
}

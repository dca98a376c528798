//! `synod-node amend`: writes a chain spec whose terms change from a height on.

use std::io::Write as _;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::Args;
use synod_chainspec::{ChainSpec, Term};
use synod_primitives::Height;
use synod_service::errln;

use super::new_file::create_file;
use crate::config::resolve_spec;

/// The options of an amendment.
#[derive(Clone, Debug, Args)]
pub struct NewAmendment {
    /// The chain spec that the nodes run with.
    #[arg(long, value_name = "FILE")]
    network: String,
    /// The first block with the new terms. Every node must be restarted with the new spec before it.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    height: u32,
    /// The terms, separated by commas: seats=N, reward_interval_blocks=N, misses_use_age, stake_history, half_life_s=N,
    /// max_gap_s=N, jail_outliers_only, orderly_turnover, handover_needs_votes, slashing_in_place, or "recommended" for those
    /// that the network lacks.
    #[arg(long, value_delimiter = ',', required = true)]
    #[expect(clippy::doc_markdown, reason = "the comment is the help text")]
    terms: Vec<String>,
    /// The chain spec to create.
    file: PathBuf,
}

/// Writes the amended chain spec into a new file; returns a summary.
///
/// # Errors
/// The file exists, or a term does not fit the network.
pub fn run(amendment: &NewAmendment) -> Result<String> {
    let NewAmendment {
        network,
        height,
        file,
        ..
    } = amendment;
    let before = resolve_spec(network, &[])?;
    // The refused command may have been an attempt to postpone an amendment.
    let (spec, added) =
        amend(&before, amendment).inspect_err(|_| list_amendments(network, &before))?;
    let mut new_file = create_file(file)?;
    new_file.write_all(spec.format().as_bytes())?;
    new_file
        .commit()
        .with_context(|| format!("writing {}", file.display()))?;
    list_amendments(&file.display().to_string(), &spec);
    Ok(format!(
        "{} amends the network {} from block {height}: {}; before that block, restart every node with --network {0}",
        file.display(),
        spec.name,
        added.join(", "),
    ))
}

/// Returns the amended spec and the terms that it has gained.
fn amend(before: &ChainSpec, amendment: &NewAmendment) -> Result<(ChainSpec, Vec<String>)> {
    let height = Height(amendment.height);
    let mut spec = before.clone().amended(height, &amendment.terms)?;
    let [old, new] = [before, &spec].map(|it| *it.terms().at(height));
    // With more seats, a period in which the whole network is slow could jail most delegates.
    if spec.consensus.engine.kind().has_elections
        && new.seats > old.seats
        && !new.jail_outliers_only
        && !new.orderly_turnover
    {
        spec = spec.amended(height, &[Term::JailOutliersOnly.to_string()])?;
    }
    let added = spec
        .amendments
        .iter()
        .filter(|it| !before.amendments.contains(it));
    let added = Vec::from_iter(added.map(|it| it.term.to_string()));
    ensure!(
        !added.is_empty(),
        "nothing would change: {} lacks none of these terms",
        amendment.network
    );
    Ok((spec, added))
}

/// Prints all amendments of a spec to standard error, since the earlier ones still apply.
fn list_amendments(file: &str, spec: &ChainSpec) {
    let all = spec.all_amendments();
    if all.is_empty() {
        return;
    }
    errln!("{file} has these amendments:");
    for amendment in all {
        errln!("  from block {}: {}", amendment.height, amendment.term);
    }
    errln!(
        "A later amendment does not move an earlier one. To postpone one before its block, run `amend` with the later \
         height on the chain spec that lacks it, and restart every node with the result."
    );
}

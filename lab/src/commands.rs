//! The commands `synod attack`, `synod compare` and `synod sim`: their arguments and their output.

pub mod attack;
pub mod compare;
mod literature;
pub mod sim;

use std::io;
use std::path::PathBuf;

use clap::builder::PossibleValuesParser;
use serde_json::Value;
use synod_chainspec::EngineKind;

use crate::links::Profile;

/// The result of a command.
#[derive(Debug)]
pub struct Output {
    /// What `--json` prints.
    pub data: Value,
    /// What is printed without `--json`.
    pub text: String,
}

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The arguments contradict each other.
    #[error("{0}")]
    Usage(String),
    /// An output file could not be written.
    #[error("cannot write {path}: {1}", path = .0.display())]
    NotWritten(PathBuf, io::Error),
    /// A run violated the invariant with this name; the output describes the run.
    #[error("an invariant was violated")]
    Violation(&'static str, Output),
    /// The number of simulated results that differ from the published values, and the output with
    /// all results.
    #[error("{0} of the results differ from the published value by more than their band")]
    OutsideBand(usize, Output),
}

fn profiles() -> PossibleValuesParser {
    PossibleValuesParser::new(Profile::NAMED.map(|(name, _)| name))
}

fn engines() -> PossibleValuesParser {
    names(synod_registry::ALL.iter().copied())
}

fn names(engines: impl Iterator<Item = &'static EngineKind>) -> PossibleValuesParser {
    PossibleValuesParser::new(engines.map(|it| it.name))
}

/// Looks up a name that [`names`] has accepted.
fn engine(name: &str) -> &'static EngineKind {
    synod_registry::find(name).expect("the parser accepts registered engines only")
}

/// Looks up a name that [`profiles`] has accepted.
fn profile(name: &str) -> (&'static str, Profile) {
    let found = Profile::NAMED.into_iter().find(|(it, _)| *it == name);
    found.expect("the parser accepts named profiles only")
}

fn check_byzantine(byzantine: u32, nodes: u8) -> Result<(), CommandError> {
    if byzantine < u32::from(nodes) {
        return Ok(());
    }
    Err(CommandError::Usage(format!(
        "--byzantine must be less than --nodes ({nodes}): at least one node has to be honest"
    )))
}

//! Whether a running network has the options that a test needs.
//!
//! Values are compared as they were written, so a new option needs no rule here.

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command};

use super::faults::Faults;
use super::file;
use crate::up::network::Network;

/// The options that make no difference to a test on a network that runs elsewhere.
const WITHOUT_EFFECT: [&str; 4] = ["--test", "--ephemeral", "--ports", "--log"];

/// Options of `synod up`, each as its name and, unless it is a flag, a value: `--wallet shop=1btc`.
#[derive(Debug, Clone, Default)]
pub(crate) struct WrittenOptions {
    options: BTreeSet<String>,
    /// Whether a `--config` file has the table `faults`, for which there is no option.
    pub(crate) has_faults: bool,
}

impl WrittenOptions {
    /// Collects the options that are on a command line.
    pub(in crate::up) fn of(command: &Command, matches: &ArgMatches) -> Self {
        let mut written = BTreeSet::new();
        for option in command.get_arguments() {
            let (id, name) = (
                option.get_id().as_str(),
                option.get_long().unwrap_or_default(),
            );
            if matches.value_source(id) != Some(ValueSource::CommandLine) {
                continue;
            }
            if option.get_action().takes_values() {
                let values = matches.get_raw(id).into_iter().flatten();
                written.extend(values.map(|it| format!("--{name} {}", it.display())));
            } else {
                written.insert(format!("--{name}"));
            }
        }
        Self {
            options: written,
            has_faults: false,
        }
    }

    /// Parses the options of a test.
    ///
    /// # Errors
    /// `synod up` would refuse them.
    pub(crate) fn parse(words: &[String]) -> Result<Self, String> {
        let words = Vec::from_iter(words.iter().map(OsString::from));
        Ok(Self::of(&file::command(), &file::parse(&words)?))
    }

    /// Adds what a network has by default or from an earlier start.
    pub(in crate::up) fn with_defaults(mut self, network: &Network, faults: &Faults) -> Self {
        let validators = network.sealing.as_ref().map(|it| it.validators.len());
        // A test's file of that name is another file.
        self.options.retain(|it| !it.starts_with("--config "));
        self.options.extend([
            format!("--engine {}", network.spec.consensus.engine.name()),
            format!("--preset {}", network.spec.name),
            format!("--nodes {}", network.nodes),
            format!("--miners {}", network.miners),
            format!("--max-data-bytes {}", network.spec.max_data_bytes),
        ]);
        self.options
            .extend(validators.map(|it| format!("--validators {it}")));
        self.options
            .extend(network.is_manual.then(|| "--mine manual".to_owned()));
        self.has_faults = !faults.is_empty();
        self
    }

    /// Returns whether these are the options of a network for tests.
    pub(crate) fn is_test(&self) -> bool {
        self.options.contains("--test")
    }

    /// Lists the options of a test that are not among these.
    pub(crate) fn lacking<'a>(&self, wanted: &'a Self) -> Vec<&'a str> {
        let has_effect = |option: &&str| {
            let name = option.split(' ').next().unwrap_or_default();
            !WITHOUT_EFFECT.contains(&name)
        };
        let lacking = wanted
            .options
            .iter()
            .filter(|it| !self.options.contains(*it));
        lacking.map(String::as_str).filter(has_effect).collect()
    }
}

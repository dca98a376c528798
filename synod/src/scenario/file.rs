//! Parsing of scenario files.

use std::collections::BTreeMap;

use serde::Deserialize;
use synod_api::AmountSat;
use synod_api::control::ScenarioStep;
use synod_api::payment_text::{BareNumber, Ticker, parse_amount};

/// Steps, and the network that they are for.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scenario {
    /// What it shows.
    pub(super) name: Option<String>,
    #[serde(default)]
    pub(super) network: NetworkTable,
    /// The wallets that are created before the first step, with their balances.
    #[serde(default)]
    wallets: BTreeMap<String, String>,
    #[serde(rename = "step")]
    pub(super) steps: Vec<ScenarioStep>,
}

/// The network of a scenario.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NetworkTable {
    /// Options of `synod up`, as they are typed.
    #[serde(default)]
    pub(super) options: String,
}

impl Scenario {
    /// Reads a file.
    ///
    /// # Errors
    /// The file is invalid; the error names the line.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let scenario: Self =
            toml::from_str(text).map_err(|error| error.to_string().trim_end().to_owned())?;
        check_steps(&scenario.steps)?;
        for (name, amount) in &scenario.wallets {
            // The unit may be the ticker, which is known once the network runs.
            let unit = amount
                .trim()
                .trim_start_matches(|it: char| !it.is_alphabetic());
            first_coins(name, amount, unit.parse().ok())?;
        }
        Ok(scenario)
    }

    /// Returns each wallet with its satoshis, on a network with this ticker.
    ///
    /// # Errors
    /// An amount lacks a unit that it needs, or is invalid.
    pub(super) fn funds(&self, ticker: Option<Ticker>) -> Result<Vec<(&str, u64)>, String> {
        self.wallets
            .iter()
            .map(|(name, amount)| Ok((name.as_str(), first_coins(name, amount, ticker)?)))
            .collect()
    }
}

fn first_coins(wallet: &str, amount: &str, ticker: Option<Ticker>) -> Result<u64, String> {
    Ticker::with(ticker, || {
        parse_amount(amount, BareNumber::Satoshis)
            .map(AmountSat::to_sat)
            .map_err(|error| format!("the wallet {wallet}: {error}"))
    })
}

/// Checks that there are steps, and that each is a command line.
///
/// # Errors
/// With what is wrong.
pub(super) fn check_steps(steps: &[ScenarioStep]) -> Result<(), String> {
    if steps.is_empty() {
        return Err("there is no step to run".to_owned());
    }
    match steps.iter().find(|it| words(&it.run).is_none()) {
        Some(step) => Err(format!("the quotes of \"{}\" do not match", step.run)),
        None => Ok(()),
    }
}

/// Splits a line into words as a shell does; `None` if a quote is not closed.
pub(super) fn words(line: &str) -> Option<Vec<String>> {
    shlex::split(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scenario_files_are_parsed_and_errors_name_the_cause() {
        let scenario = Scenario::parse("[wallets]\nshop = \"0.1btc\"\n[[step]]\nrun = \"mine 2\"");
        let scenario = scenario.expect("a scenario");
        assert_eq!(scenario.funds(None), Ok(vec![("shop", 10_000_000)]));
        assert_eq!(scenario.steps[0].run, "mine 2");
        for (text, fault) in [
            ("", "missing field `step`"),
            ("step = []", "there is no step"),
            (
                "[[step]]\nrun = \"mine\"\nwants = 1",
                "unknown field `wants`",
            ),
            ("[[step]]\nrun = \"mine '2\"", "the quotes"),
            (
                "[wallets]\nshop = \"0.1\"\n[[step]]\nrun = \"mine\"",
                "write 0.1btc",
            ),
        ] {
            let error = Scenario::parse(text).expect_err("it is wrong");
            assert!(error.contains(fault), "{error}");
        }
    }
}

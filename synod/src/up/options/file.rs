//! `synod up --config FILE`: a network in one file.
//!
//! Its keys are the options of `synod up`, and are read by the same parser, so the two cannot differ. Besides there are
//! the tables `wallets` and `faults`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args as _, Command, FromArgMatches as _};
use toml::{Table, Value};

use super::args::UpArgs;
use super::written_options::WrittenOptions;
use crate::failure::{Exit, Failure};
use crate::text_file;

/// The options that control how the command runs and do not describe the network.
const ONLY_TYPED: [&str; 6] = [
    "config",
    "detach",
    "in-background",
    "ci",
    "json",
    "until-input-ends",
];
/// The options whose values are paths, which are relative to the file's directory.
const PATHS: [&str; 6] = [
    "data",
    "labels",
    "out",
    "unlock",
    "token_file",
    "rpc_password_file",
];
/// The words before the options: the program and `up`.
const COMMAND_WORDS: usize = 2;

/// Completes the arguments by the file that they name. `words` is the command line that they were read from.
///
/// # Errors
/// The file cannot be read, or is invalid.
pub(crate) fn with_file(args: &UpArgs, words: &[OsString]) -> Result<UpArgs, Failure> {
    let Some(path) = &args.config else {
        return merge("", Path::new(""), &words[COMMAND_WORDS..])
            .map_err(|error| Failure::new(Exit::Usage, "usage", error));
    };
    let text = text_file::read(path)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    merge(&text, folder, &words[COMMAND_WORDS..]).map_err(|error| {
        let message = format!("{}: {error}", path.display());
        Failure::new(Exit::Usage, "bad-config", message)
    })
}

/// Reads the options that were typed together with those of a file in a folder.
fn merge(text: &str, folder: &Path, typed: &[OsString]) -> Result<UpArgs, String> {
    let mut table: Table = toml::from_str(text).map_err(|error| sentence(&error))?;
    let faults = table.remove("faults").map(Value::try_into).transpose();
    let faults = faults.map_err(|error| format!("faults: {}", error.message()))?;
    let command = command();
    let given = parse(typed)?;
    let mut words = typed.to_vec();
    for (key, value) in &table {
        let option = find(&command, key)?;
        if !is_given(&given, option) {
            words.extend(words_of(option, value, folder).map_err(|why| format!("{key}: {why}"))?);
        }
    }
    let matches = parse(&words)?;
    let mut args = UpArgs::from_arg_matches(&matches).map_err(|it| first_paragraph(&it))?;
    args.written = WrittenOptions::of(&command, &matches);
    args.faults = faults.unwrap_or_default();
    args.with_wallets()
}

/// Describes the options of `synod up`.
pub(in crate::up) fn command() -> Command {
    UpArgs::augment_args(Command::new("up")).no_binary_name(true)
}

/// Parses options of `synod up`.
pub(in crate::up) fn parse(words: &[OsString]) -> Result<ArgMatches, String> {
    let matches = synod_cli_output::help::try_matches(command(), words);
    matches.map_err(|error| first_paragraph(&error))
}

fn sentence(error: &impl ToString) -> String {
    error.to_string().trim_end().to_owned()
}

/// Returns the error message without the usage text.
fn first_paragraph(error: &clap::Error) -> String {
    let text = sentence(error);
    let text = text.trim_start_matches("error: ");
    let first = text.split("\n\n").next().unwrap_or(text);
    first.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Finds the option that corresponds to a key.
fn find<'a>(command: &'a Command, key: &str) -> Result<&'a Arg, String> {
    let name = match key {
        "wallets" => "wallet".to_owned(),
        _ => key.replace('_', "-"),
    };
    if ONLY_TYPED.contains(&&*name) {
        return Err(format!("{key} belongs on the command line: --{name}"));
    }
    let mut options = command.get_arguments();
    let found = options.find(|it| it.get_long() == Some(&name));
    found.ok_or_else(|| format!("there is no option {key}; `synod up --help` lists them"))
}

/// Returns whether an option is set on the command line or in the environment.
fn is_given(given: &ArgMatches, option: &Arg) -> bool {
    let source = given.value_source(option.get_id().as_str());
    source.is_some_and(|it| it != ValueSource::DefaultValue)
}

/// Returns the path that a file in a folder means.
fn path_in(folder: &Path, path: &str) -> Result<PathBuf, String> {
    let path = synod_input::expand_home_in(folder, path).map_err(|it| it.to_string())?;
    Ok(folder.join(path))
}

/// Writes a value as it would be typed; a table is `NAME=VALUE` for each of its rows.
fn words_of(option: &Arg, value: &Value, folder: &Path) -> Result<Vec<OsString>, String> {
    let flag = format!("--{}", option.get_long().unwrap_or_default());
    let is_path = PATHS.contains(&option.get_id().as_str());
    let word = |name: &str, value: &Value| {
        let mut word = OsString::from(format!("{flag}={name}"));
        match value {
            Value::String(path) if is_path => word.push(path_in(folder, path)?),
            Value::String(text) => word.push(text),
            Value::Integer(_) | Value::Float(_) | Value::Datetime(_) => {
                word.push(value.to_string());
            }
            _ => return Err("expected a string or a number".to_owned()),
        }
        Ok(word)
    };
    let is_list = matches!(
        option.get_id().as_str(),
        "allowed_host" | "allowed_origin" | "trusted_proxy"
    );
    let has_rows = !is_list && matches!(option.get_action(), clap::ArgAction::Append);
    match value {
        Value::Boolean(is_set) if !option.get_action().takes_values() => {
            Ok(is_set.then(|| flag.clone().into()).into_iter().collect())
        }
        _ if !option.get_action().takes_values() => Err("expected true or false".to_owned()),
        Value::Table(rows) if has_rows => {
            let rows = rows.iter();
            rows.map(|(name, value)| word(&format!("{name}="), value))
                .collect()
        }
        Value::Array(items) if is_list => items.iter().map(|it| word("", it)).collect(),
        _ if has_rows => Err("expected a table with an entry for each wallet".to_owned()),
        _ => Ok(vec![word("", value)?]),
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::time::Duration;

    use super::*;

    fn read(text: &str, typed: &str) -> Result<UpArgs, String> {
        let typed: Vec<OsString> = typed.split_whitespace().map(OsString::from).collect();
        merge(text, Path::new("shop"), &typed)
    }

    #[test]
    fn config_keys_map_to_options_and_the_command_line_overrides_them() {
        let text = "nodes = 5\nminers = 2\nblock_time = \"2s\"\nfull-speed = true\ntime = 2026-02-01\nseed = 7\n\
                    labels = \"names.jsonl\"\n[wallets]\nshop = \"1btc\"\n[unlock]\nold = \"pass\"";
        let args = read(text, "--nodes 2").expect("a network");
        assert_eq!((args.nodes, args.miners), (Some(2), Some(2)));
        assert_eq!(args.block_time, Some(Duration::from_secs(2)));
        assert!(args.full_speed && args.time.is_some());
        assert_eq!(args.seed.as_deref(), Some("7"));
        assert_eq!(args.wallet[0].0, "shop");
        assert_eq!(args.wallet[0].1.to_sat(), 100_000_000);
        // Paths are relative to the file's directory.
        assert_eq!(args.labels, Some(PathBuf::from("shop/names.jsonl")));
        assert_eq!(args.unlock, [("old".into(), PathBuf::from("shop/pass"))]);
    }

    #[test]
    fn config_file_errors_name_the_cause() {
        for (text, fault) in [
            ("nodes = ", "line 1"),
            ("knots = 3", "there is no option knots"),
            ("nodes = 33", "from 1 to 32"),
            ("nodes = [1]", "nodes: expected a string or a number"),
            ("engine = \"pbft\"", "possible values: pow"),
            ("full-speed = \"yes\"", "true or false"),
            ("detach = true", "belongs on the command line"),
            ("wallets = \"shop\"", "expected a table"),
            ("[wallets]\nshop = 0.1", "write 0.1btc"),
            ("[faults]\nlate = 1", "unknown field `late`"),
            ("[faults]\ndelay.node-1 = \"3s\"", "at most 2000ms"),
        ] {
            let error = read(text, "").expect_err(text);
            assert!(error.contains(fault), "{text}: {error}");
        }
    }
}

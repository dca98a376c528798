//! The short help of `-h`, and tips for commands that other tools have.

use std::{
    error::Error as _,
    ffi::OsString,
    io::{self, Write as _},
    net::AddrParseError,
};

use clap::{
    Command, Error, FromArgMatches,
    error::{ContextKind, ContextValue, ErrorKind},
};

pub use crate::values::{percent_in, try_matches};
use crate::{error_text, redact_passwords, wrap};

/// The deepest indentation of a wrapped description.
const MAX_INDENT: usize = 40;

/// Returns whether a command line asks for the short help.
pub fn is_brief(words: &[OsString]) -> bool {
    words.len() == 1 || words.iter().any(|word| word == "-h")
}

/// Hides rare options, by their long names, from a command and its subcommands.
pub fn hide_options(command: Command, is_rare: &dyn Fn(&str) -> bool) -> Command {
    hide_own_options(command, is_rare).mut_subcommands(|it| hide_options(it, is_rare))
}

fn hide_own_options(command: Command, is_rare: &dyn Fn(&str) -> bool) -> Command {
    command
        .mut_args(|arg| {
            let is_hidden = arg.is_hide_set()
                || (!arg.is_required_set() && arg.get_long().is_some_and(is_rare));
            let has_value = arg.get_action().takes_values();
            arg.hide(is_hidden).hide_env(has_value)
        })
        .after_help("--help lists all commands and options.")
}

/// Hides all options but the required ones and these, which are separated by spaces. Subcommands keep theirs.
pub fn show_only(command: Command, options: &str) -> Command {
    hide_own_options(command, &|option| {
        !options.split(' ').any(|it| it == option)
    })
}

/// Hides the options that only a deployed service needs: those for proxies, browsers, limits and logs.
pub fn hide_deployment_options(command: Command) -> Command {
    hide_options(command, &is_for_deployment)
}

/// Returns whether [`hide_deployment_options`] hides an option.
pub fn is_for_deployment(option: &str) -> bool {
    matches!(
        option,
        "allowed-host" | "allowed-origin" | "trusted-proxy" | "limit" | "log" | "log-format"
    )
}

/// Parses the command line of this process, or prints the help or the error and exits. `shorten` prepares the help of `-h`.
pub fn parse<C: FromArgMatches>(command: Command, shorten: fn(Command) -> Command) -> C {
    let words = Vec::from_iter(std::env::args_os());
    let is_brief = is_brief(&words);
    let command = if is_brief { shorten(command) } else { command };
    let has_run = command.find_subcommand("run").is_some();
    let tip = |word: &str| match word {
        _ if words.get(1).is_none_or(|first| first != word) => None,
        "run" | "serve" | "start" | "up" if !has_run => Some(format!(
            "remove '{word}': this program starts without a command"
        )),
        "serve" | "start" | "up" | "--data" | "--network" | "--node" | "--config" if has_run => {
            Some("the command 'run' starts this program, and options follow it".to_owned())
        }
        _ => None,
    };
    let matches = try_matches(command, &words);
    matches
        .and_then(|it| C::from_arg_matches(&it))
        .unwrap_or_else(|error| {
            let error = suggest(error, &words, tip);
            // A closed output does not change the exit code.
            let _ = print(&error, is_brief);
            std::process::exit(error.exit_code())
        })
}

/// Prints what clap has to say; the short help is wrapped.
///
/// # Errors
/// When the output is closed.
pub fn print(error: &Error, is_brief: bool) -> io::Result<()> {
    // Security: errors quote arguments, and the help shows the values of variables.
    let original = error.to_string();
    let redacted = match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            redact_passwords(&original)
        }
        _ => error_text(&original),
    };
    if !is_brief || error.kind() != ErrorKind::DisplayHelp {
        return if redacted == original {
            error.print()
        } else if error.use_stderr() {
            io::stderr().write_all(redacted.as_bytes())
        } else {
            io::stdout().write_all(redacted.as_bytes())
        };
    }
    let mut text = String::new();
    for line in redacted.lines() {
        let description = line
            .trim_start()
            .split_once("  ")
            .map_or(line, |(_, rest)| rest);
        let indent = line.len() - description.trim_start().len();
        text += &wrap(line, indent.min(MAX_INDENT));
        text.push('\n');
    }
    io::stdout().write_all(text.as_bytes())
}

/// Adds the tip for an unknown word, or for a missing argument as the usage line shows it. It replaces clap's guess.
pub fn suggest(
    mut error: Error,
    words: &[OsString],
    tip: impl Fn(&str) -> Option<String>,
) -> Error {
    let context = match error.kind() {
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        _ => ContextKind::InvalidArg,
    };
    let found = match (error.kind(), error.get(context)) {
        (
            ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument,
            Some(ContextValue::String(word)),
        ) => tip(word).or_else(|| shell_tip(word, words)),
        (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(missing))) => {
            missing.iter().find_map(|argument| tip(argument))
        }
        (ErrorKind::ValueValidation, Some(ContextValue::String(argument))) => {
            address_tip(&error, argument)
        }
        _ => None,
    };
    if let Some(tip) = found {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    error
}

/// Shows a valid socket address in place of a bare port or a host name.
fn address_tip(error: &Error, argument: &str) -> Option<String> {
    error.source()?.downcast_ref::<AddrParseError>()?;
    let option = argument.split(' ').next()?;
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    let port = value.rsplit(':').next();
    let port = port.filter(|it| it.parse::<u16>().is_ok());
    Some(format!(
        "write an IP address and a port, as in {option} 127.0.0.1:{}",
        port.unwrap_or("8080")
    ))
}

/// Explains a word that the user did not mean as an argument of its own.
fn shell_tip(word: &str, words: &[OsString]) -> Option<String> {
    if words.iter().any(|it| it == "#") {
        return Some("remove the comment, or in zsh run `setopt interactive_comments`".to_owned());
    }
    let number = words.windows(2).rfind(|pair| pair[1] == word)?[0].to_str()?;
    (number.parse::<f64>().is_ok() && word.bytes().all(|it| it.is_ascii_alphabetic())).then(|| {
        format!(
            "if '{word}' is a unit, write {number}{} without a space",
            word.to_ascii_lowercase()
        )
    })
}

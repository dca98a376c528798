//! The short help of `-h`, and tips for commands that other tools have.

use std::{
    ffi::OsString,
    io::{self, Write as _},
};

use clap::{
    Command, Error,
    error::{ContextKind, ContextValue, ErrorKind},
};

use crate::output::wrap;

/// The deepest indentation of a wrapped description.
const MAX_INDENT: usize = 40;

/// Returns whether a command line asks for the short help.
pub fn is_brief(words: &[OsString]) -> bool {
    words.len() == 1 || words.iter().any(|word| word == "-h")
}

/// Hides rare options, by their long names, from a command and its subcommands.
pub fn hide_options(command: Command, is_rare: fn(&str) -> bool) -> Command {
    command
        .mut_args(|arg| {
            let is_hidden = arg.is_hide_set()
                || (!arg.is_required_set() && arg.get_long().is_some_and(is_rare));
            let has_value = arg.get_action().takes_values();
            arg.hide(is_hidden).hide_env(has_value)
        })
        .mut_subcommands(|it| hide_options(it, is_rare))
        .after_help("--help lists all commands and options.")
}

/// Prints what clap has to say; the short help is wrapped.
///
/// # Errors
/// When the output is closed.
pub fn print(error: &Error, is_brief: bool) -> io::Result<()> {
    if !is_brief || error.kind() != ErrorKind::DisplayHelp {
        return error.print();
    }
    let mut text = String::new();
    for line in error.to_string().lines() {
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

/// Replaces clap's guess for an unknown command by the tip for its name, if there is one.
pub fn suggest(mut error: Error, tip: impl Fn(&str) -> Option<String>) -> Error {
    if error.kind() == ErrorKind::InvalidSubcommand
        && let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand)
        && let Some(tip) = tip(name)
    {
        error.remove(ContextKind::SuggestedSubcommand);
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(vec![tip.into()]),
        );
    }
    error
}

//! The overview of `--help`, with the commands grouped by task. clap lists subcommands only under one heading.

use std::fmt::Write as _;

use clap::Command;
pub use synod_wallet_offline::help::{is_brief, print, show_only, suggest};
use synod_wallet_offline::wrap;

/// The commands that `-h` describes.
const COMMON: [&str; 10] = [
    "create", "list", "address", "balance", "send", "history", "tx", "bump", "psbt", "stake",
];

const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Receive and pay",
        &[
            "address",
            "balance",
            "send",
            "history",
            "label",
            "utxo",
            "payout",
            "sweep",
            "consolidate",
        ],
    ),
    (
        "Track and speed up payments",
        &["tx", "bump", "cancel", "cpfp", "sync"],
    ),
    (
        "Manage wallets",
        &[
            "create", "list", "info", "rename", "retire", "delete", "passwd",
        ],
    ),
    (
        "Back up",
        &["backup", "restore", "reconcile", "seed", "export"],
    ),
    (
        "Sign and prove",
        &["psbt", "signer", "message", "reserves", "stamp"],
    ),
    (
        "Use stake, contracts and records",
        &["stake", "contract", "record"],
    ),
    (
        "Automate",
        &["serve", "treasury", "completions", "exit-codes"],
    ),
];

const EXAMPLE: [&str; 4] = [
    "create shop",
    "address new --label \"Invoice 17\"",
    "send ADDRESS 0.001btc --label Rent",
    "history",
];

/// Lists subcommands under the titles of their groups. The list has no blank lines, since scripts read it up to the first one.
pub fn list_commands(command: &Command, groups: &[(&str, &[&str])]) -> String {
    let styles = command.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let lengths = command.get_subcommands().map(|it| it.get_name().len());
    let width = lengths.max().unwrap_or(0);
    let mut list = format!("{header}Commands:{header:#}\n");
    for (title, names) in groups {
        // Writing to a string does not fail.
        let _ = writeln!(list, " {header}{title}{header:#}");
        for listed in names
            .iter()
            .filter_map(|name| command.find_subcommand(name))
        {
            let (name, about) = (listed.get_name(), listed.get_about().unwrap_or_default());
            let _ = writeln!(list, "  {literal}{name:<width$}{literal:#}  {about}");
        }
    }
    list
}

/// Makes the help describe the common commands, only name the others, and end with `rest`.
pub fn overview(command: Command, common: &[&str], rest: &str) -> Command {
    let mut list = String::new();
    for listed in common
        .iter()
        .filter_map(|name| command.find_subcommand(name))
    {
        let _ = writeln!(
            list,
            "  {:<8} {}",
            listed.get_name(),
            listed.get_about().unwrap_or_default()
        );
    }
    let others = command
        .get_subcommands()
        .map(Command::get_name)
        .filter(|name| !common.contains(name));
    let others = wrap(
        &format!("More (see --help): {}", Vec::from_iter(others).join(", ")),
        2,
    );
    command.help_template(format!(
        "{{usage-heading}} {{usage}}\n\nCommands:\n{list}\n{others}\n\n{rest}"
    ))
}

/// Returns the wallet's command line with the help of `-h`.
pub(crate) fn brief(command: Command, program: &str) -> Command {
    let rest = format!(
        "Options: -w NAME selects a wallet, --yes skips prompts, --json prints JSON\n\
         Example: {program} -w alice send bob 0.1btc"
    );
    overview(command, &COMMON, &rest)
}

/// Replaces the flat list of commands by the groups, and adds an example that runs `program`.
pub(crate) fn grouped(command: Command, program: &str) -> Command {
    // A template can show the options under their headings only together with the flat list.
    let options = Command::new("options")
        .version(env!("CARGO_PKG_VERSION"))
        .args(command.get_arguments())
        .help_template("{all-args}")
        .render_help();
    let (list, options) = (list_commands(&command, &GROUPS), options.ansi());
    let header = command.get_styles().get_header();
    let example = EXAMPLE.map(|line| format!("\n  {program} {line}")).concat();
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}\n{options}\n{header}Example:{header:#}{example}{{after-help}}"
    );
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_listed_once() {
        let command = crate::cli::command();
        let help = command.clone().render_help().to_string();
        for name in command.get_subcommands().map(Command::get_name) {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name}");
        }
    }
}

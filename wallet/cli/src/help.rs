//! The overview of `--help`, with the commands grouped by task. clap lists subcommands only under one heading.

use std::fmt::Write as _;

use clap::Command;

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
        &["create", "list", "info", "rename", "delete", "passwd"],
    ),
    ("Back up", &["backup", "restore", "seed", "export"]),
    (
        "Sign and prove",
        &["psbt", "signer", "message", "reserves", "stamp"],
    ),
    (
        "Use stake, contracts and records",
        &["stake", "contract", "record"],
    ),
    ("Automate", &["serve", "completions", "exit-codes"]),
];

const EXAMPLE: [&str; 4] = [
    "create shop",
    "address new --label \"Invoice 17\"",
    "send --to ADDRESS:0.001btc --label Rent",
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

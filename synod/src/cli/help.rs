//! The overview of `synod --help`, with the commands grouped by task. clap lists subcommands only under one heading.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: [(&str, &[&str]); 6] = [
    (
        "Run a network",
        &["up", "down", "status", "env", "top", "logs"],
    ),
    ("Pay and mine", &["wallet", "faucet", "mine", "wait"]),
    (
        "Set up a test",
        &[
            "snapshot", "time", "reorg", "tx", "fees", "mempool", "load", "scenario",
        ],
    ),
    ("Change nodes and connections", &["node", "net", "members"]),
    ("Simulate consensus", &["compare", "attack", "sim"]),
    (
        "Work with other tools",
        &["compat", "doctor", "health", "manuals"],
    ),
];

const EXAMPLE: &str = "  synod up --detach --test      # a network that mines only on request
  synod faucet ADDRESS 0.5btc
  synod mine
  synod down

`synod help COMMAND` describes a command.";

/// Replaces the flat list of commands by the groups.
pub(super) fn grouped(command: Command) -> Command {
    let styles = command.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    // The list has no blank lines, since scripts read it up to the first one.
    let mut list = String::new();
    for (title, names) in GROUPS {
        // Writing to a string does not fail.
        let _ = writeln!(list, " {header}{title}{header:#}");
        for listed in names
            .iter()
            .filter_map(|name| command.find_subcommand(name))
        {
            let (name, about) = (listed.get_name(), listed.get_about().unwrap_or_default());
            let _ = writeln!(list, "  {literal}{name:<8}{literal:#}  {about}");
        }
    }
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{header}Commands:{header:#}\n{list}\n\
         {header}Options:{header:#}\n{{options}}\n\n{header}Example:{header:#}\n{EXAMPLE}"
    );
    command.help_template(template)
}

/// Returns the command that does what other tools have this name for.
pub(super) fn equivalent(name: &str) -> Option<&'static str> {
    match name {
        "stop" | "kill" | "shutdown" => Some("down"),
        "start" | "run" => Some("up"),
        "generate" => Some("mine"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let command = crate::cli::command();
        let mut all: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
        let mut grouped = GROUPS.map(|(_, names)| names).concat();
        all.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, all);
    }
}

//! The overview of `synod --help`, with the commands grouped by task. clap lists subcommands only under one heading.

use clap::Command;

const GROUPS: [(&str, &[&str]); 6] = [
    (
        "Run a network",
        &["up", "down", "status", "env", "top", "logs"],
    ),
    (
        "Pay and mine",
        &["wallet", "faucet", "balance", "mine", "wait"],
    ),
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
    let header = command.get_styles().get_header();
    let list = synod_wallet::help::list_commands(&command, &GROUPS);
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}\n\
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

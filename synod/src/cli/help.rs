//! The overview of `synod --help`, with the commands grouped by task. clap lists subcommands only under one heading.

use std::ffi::OsString;

use clap::Command;
use synod_wallet::help::{overview, show_only};
use synod_wallet::resolve::TxidPrefix;

use crate::compat::rpc;

const BLOCK_TIME_TIP: &str =
    "to change the block time, run `synod down` and then `synod up --block-time 1s`";

/// The commands that `-h` describes.
const COMMON: [&str; 10] = [
    "up", "down", "status", "env", "wallet", "faucet", "balance", "block", "tx", "mine",
];
/// The options that `up -h` describes.
const COMMON_UP: &str = "data test detach nodes engine wallet ports";

const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Run a network",
        &["up", "down", "status", "env", "top", "logs"],
    ),
    (
        "Pay and mine",
        &["wallet", "faucet", "balance", "mine", "wait"],
    ),
    ("Read the chain", &["block", "tx", "mempool", "fees"]),
    (
        "Set up a test",
        &["snapshot", "time", "reorg", "load", "scenario"],
    ),
    ("Change nodes and connections", &["node", "net", "members"]),
    ("Simulate consensus", &["compare", "attack", "sim"]),
    (
        "Work with other tools",
        &["rpc", "compat", "doctor", "health", "manuals"],
    ),
];

const EXAMPLE: &str = "  synod up --detach --wallet alice=1btc --wallet bob
  synod wallet -w alice send bob 0.1btc
  synod balance bob";

/// Replaces the flat list of commands by the groups.
pub(super) fn grouped(command: Command) -> Command {
    let header = command.get_styles().get_header();
    let list = synod_wallet::help::list_commands(&command, &GROUPS);
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}\n\
         {header}Options:{header:#}\n{{options}}\n\n{header}Example:{header:#}\n{EXAMPLE}\n\n\
         `synod help COMMAND` describes a command. The program `synod-wallet-cold` keeps keys offline."
    );
    command.help_template(template)
}

/// Returns the command line with the help of `-h`.
pub(super) fn brief(command: Command) -> Command {
    overview(command, &COMMON, &format!("Example:\n{EXAMPLE}"))
        .mut_subcommand("up", |up| show_only(up, COMMON_UP))
}

/// Expands short forms: `mempool` to `mempool show`, `tx TXID` to `tx show TXID`, `rpc -named` to `rpc --named`.
/// A default subcommand never changes anything.
pub(super) fn with_defaults(words: &[OsString]) -> Vec<OsString> {
    let word = |index: usize| words.get(index).and_then(|it| it.to_str());
    let is_bare = word(2).is_none_or(|it| it.starts_with("--") && it != "--help");
    let mut completed = words.to_vec();
    match word(1) {
        Some("mempool" | "fees" | "time") if is_bare => completed.insert(2, "show".into()),
        Some("node" | "snapshot") if is_bare => completed.insert(2, "list".into()),
        Some("tx") if word(2).is_some_and(|it| it.parse::<TxidPrefix>().is_ok()) => {
            completed.insert(2, "show".into());
        }
        Some("rpc") => completed = words.iter().map(rpc::as_long_option).collect(),
        Some("version") => completed[1] = "--version".into(),
        _ => {}
    }
    completed
}

/// Returns the tip for an unknown command that other tools have: the command of Synod that does the same.
pub(super) fn tip(name: &str) -> Option<String> {
    let meant = match name {
        "stop" | "kill" | "shutdown" => "down",
        "start" | "run" => "up",
        "generate" => "mine",
        "revert" => "snapshot revert NAME",
        "height" | "tip" | "blocks" | "chain" => "block latest",
        "send" | "pay" | "transfer" => "wallet -w NAME send RECIPIENT AMOUNT",
        "wallets" | "accounts" => "wallet list",
        "validators" => "wallet stake validators",
        "delegate" => "wallet -w NAME stake delegate AMOUNT --delegate KEY",
        "reset" | "clean" => return Some("`synod down --delete` erases the network and its wallets; `synod up` then starts a new one".to_owned()),
        "block-time" | "blocktime" | "interval" => return Some(BLOCK_TIME_TIP.to_owned()),
        "cold" => return Some("use the program `synod-wallet-cold`".to_owned()),
        "miner" | "explorer" | "validator" => return Some(format!("use the program `synod-{name}`")),
        _ if synod_node::cli::command().find_subcommand(name).is_some() && synod_wallet::cli::command().find_subcommand(name).is_none() => return Some(format!("use `synod-node {name}`")),
        _ => return synod_wallet::cli::command().find_subcommand(name).map(|_| format!("use the subcommand 'wallet {name}'")).or_else(|| rpc::method_tip(name)),
    };
    Some(format!("use the subcommand '{meant}'"))
}

/// Names the wallet's command for a guessed subcommand of `tx`.
pub(super) fn tx_tip(name: &str) -> Option<String> {
    match name {
        "cancel" | "bump" => Some(format!("use `synod wallet {name} TXID`")),
        "broadcast" | "send" => Some("use `synod wallet tx broadcast FILE`".to_owned()),
        "list" => Some("use `synod wallet -w NAME tx list`".to_owned()),
        "wait" => Some("use `synod wait --tx TXID`".to_owned()),
        _ => None,
    }
}

/// Names the right option for a guessed one, or for a value that was given without its option, as in `mine 101 ADDRESS`.
pub(super) fn value_tip(command: &str, word: &str) -> Option<String> {
    let is_value = word.starts_with(|it: char| it.is_ascii_alphanumeric());
    match command {
        "mine" if is_value => {
            Some("`--to ADDRESS` pays the blocks to an address or wallet".to_owned())
        }
        "mine" if matches!(word, "--interval" | "--block-time" | "--every") => Some(BLOCK_TIME_TIP.to_owned()),
        "up" if matches!(word, "--host" | "--bind" | "--peer-listen") => Some(
            "`--listen 0.0.0.0:9300` serves other machines, and `--accept-peers` lets their nodes join".to_owned(),
        ),
        "up" if word == "--consensus" => Some("`--engine NAME` selects the consensus engine".to_owned()),
        "up" if word == "--accounts" => Some("`--wallet alice=1btc` creates a funded wallet; repeat it for each wallet".to_owned()),
        "reorg" if word.parse::<u32>().is_ok() => Some(format!("write `--depth {word}`")),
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

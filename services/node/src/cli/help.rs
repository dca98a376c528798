//! Which options the help of each command lists. All commands accept all of a node's options, so that scripts can share them.

use clap::{Args as _, Command};
use synod_service::help::{hide_deployment_options, hide_options, show_only};

use super::arguments::NodeArgs;

/// The shared options that `create-network` uses.
const FOR_FOUNDING: [&str; 4] = ["data", "member", "payout", "config"];

/// Returns the command line with the help of `-h`.
pub(super) fn brief(command: Command) -> Command {
    hide_deployment_options(command).mut_subcommands(|command| match command.get_name() {
        "run" => show_only(
            command,
            "data network listen peer member payout config prune reindex",
        ),
        "create-network" => show_only(command, "data member payout founder ticker balances terms"),
        "check-finality" | "check-payment" | "check-record" => {
            with_node_options(command, &["network", "member"]).mut_arg("member", |it| {
                it.help("The key of a member, as the consortium has given it to you; repeat it for each member")
            })
        }
        "member" => with_node_options(command, &["data", "config"]),
        "amend" => command,
        _ => with_node_options(command, &["data", "network", "config"]),
    })
}

/// Lists a command's own options, and these of the shared ones.
fn with_node_options(command: Command, shown: &[&str]) -> Command {
    let shared = NodeArgs::augment_args(Command::new("shared"));
    hide_options(command, &|option| {
        !shown.contains(&option)
            && shared
                .get_arguments()
                .any(|it| it.get_long() == Some(option))
    })
}

/// Hides a shared option that `create-network` does not use.
pub(super) fn hide_unless_for_founding(arg: clap::Arg) -> clap::Arg {
    let shared = NodeArgs::augment_args(Command::new("shared"));
    let is_shared = shared.get_arguments().any(|it| it.get_id() == arg.get_id());
    let is_used = FOR_FOUNDING.contains(&arg.get_long().unwrap_or_default());
    if is_shared && !is_used {
        arg.hide(true)
    } else {
        arg
    }
}

/// Returns the refusal of a shared option that would have no effect on a new chain spec.
pub(super) fn unused_when_founding(option: &str) -> String {
    format!(
        "create-network does not use {option}, and a network's rules cannot be corrected once it runs; remove it. \
         `synod-node create-network --help` lists what a founder can choose"
    )
}

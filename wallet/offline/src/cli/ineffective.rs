//! Refuses a global option that a command would ignore, although its user expects another result from it.

use clap::{ArgMatches, error::ErrorKind, parser::ValueSource};

/// Only typed options count: a variable such as `SYNOD_WALLET` is meant for the commands that it fits.
pub(super) fn check(matches: &ArgMatches) -> Result<(), clap::Error> {
    match reason(matches) {
        Some(reason) => Err(clap::Error::raw(ErrorKind::ArgumentConflict, reason + "\n")),
        None => Ok(()),
    }
}

fn reason(matches: &ArgMatches) -> Option<String> {
    let is_typed = |id: &str| {
        matches.ids().any(|it| it == id)
            && matches.value_source(id) == Some(ValueSource::CommandLine)
    };
    let (command, own) = matches.subcommand()?;
    let needs_network = match command {
        "tx" => matches!(own.subcommand_name(), Some("status" | "wait" | "proof")),
        _ => matches!(command, "sync" | "serve" | "treasury"),
    };
    if needs_network && is_typed("offline") {
        return Some("this command needs the network; remove --offline".to_owned());
    }
    let passwords = ["password_file", "password_fd", "password_stdin"];
    if command == "serve" && passwords.into_iter().any(is_typed) {
        return Some("`serve` takes a password for each wallet: --unlock NAME=FILE".to_owned());
    }
    let selected = matches
        .get_one::<String>("wallet")
        .filter(|_| is_typed("wallet"))?;
    let named = |id: &str| own.get_one::<String>(id);
    let other = match command {
        "serve" => {
            let reason = "`serve` serves all wallets of its directory; remove --wallet, or choose another --dir";
            return Some(reason.to_owned());
        }
        "restore" if named("name").is_none() => {
            return Some(
                "`restore` takes the wallet's name from the backup or from --name; remove --wallet"
                    .to_owned(),
            );
        }
        "restore" | "delete" | "info" | "balance" => named("name")?,
        "rename" => named("old")?,
        _ => return None,
    };
    (other != selected).then(|| {
        format!("the command names two wallets, '{other}' and '{selected}'; remove --wallet")
    })
}

//! What the command lines of both wallets share: global options, parsing and the list of exit codes.

mod ineffective;

use std::{ffi::OsString, process::ExitCode};

use clap::{Args, Command, FromArgMatches};
use serde_json::json;
use synod_cli_output::errln;

use crate::{
    commands::Session,
    exit::{EXIT_CODES, Exit, Failure},
    help,
    home::{Home, HomeArgs},
    output::{self, Output},
    password::PasswordArgs,
};

/// Where `--help` shows the options that every command takes: after the command's own.
pub const GLOBAL_OPTIONS: &str = "Global options";

/// Options that every command takes.
#[derive(Debug, Clone, Default, Args)]
pub struct CommonArgs {
    /// Which wallet.
    #[command(flatten)]
    pub home: HomeArgs,
    /// Which password.
    #[command(flatten)]
    pub password: PasswordArgs,
    /// Print the result as one JSON document
    #[arg(long, global = true)]
    pub json: bool,
    /// Skip confirmation prompts and accept warnings (refusals need their own flags)
    #[arg(long, short = 'y', global = true)]
    pub yes: bool,
}

impl CommonArgs {
    /// Makes the session that commands run in.
    ///
    /// # Errors
    /// When there is no wallet directory.
    pub fn session(&self) -> Result<Session, Failure> {
        let home = Home::from_args(&self.home)?;
        home.finish_moves()?;
        Ok(Session {
            home,
            wallet: self.home.wallet.clone(),
            password: self.password.clone(),
            yes: self.yes,
            opened: None,
            network: None,
            seeded: None,
            neighbors: Vec::new(),
            position: None,
        })
    }
}

/// Parses a command line; a usage error is printed, as an envelope when `--json` is among the words.
/// `command_tip` may explain an unknown command that another program has.
///
/// # Errors
/// The exit code that the process ends with.
pub fn parse<C: FromArgMatches>(
    command: Command,
    words: &[OsString],
    command_tip: fn(&str) -> Option<String>,
) -> Result<(C, bool), ExitCode> {
    let as_json = words.iter().any(|word| word == "--json");
    let is_brief = help::is_brief(words);
    let name = words
        .iter()
        .skip(1)
        .find_map(|word| command.find_subcommand(word));
    let name = name.map_or("", Command::get_name).to_owned();
    let command = if is_brief {
        help::hide_options(command, &|option| is_rare(&name, option))
    } else {
        command
    };
    let tip = |word: &str| {
        let own = tip(&name, word).map(str::to_owned);
        own.or_else(|| command_tip(word).filter(|_| name.is_empty()))
    };
    let lacks_wallet = ["backup", "balance", "history", "reconcile", "send", "sync"]
        .contains(&name.as_str())
        && !words.iter().any(|word| word == "-w" || word == "--wallet");
    let wallet_tip = |word: &str| {
        (lacks_wallet && word.starts_with(char::is_alphanumeric))
            .then(|| "to select a wallet, write `-w NAME`".to_owned())
    };
    help::try_matches(command, words)
        // Any other tip replaces this one.
        .map_err(|error| help::suggest(error, words, wallet_tip))
        .map_err(|error| help::suggest(error, words, tip))
        .and_then(|matches| {
            ineffective::check(&matches).and_then(|()| C::from_arg_matches(&matches))
        })
        .map(|cli| (cli, as_json))
        .map_err(|error| {
            if as_json && error.use_stderr() {
                let message = error.to_string();
                let message = message.trim_start_matches("error: ").trim_end();
                return output::print(Err(Failure::new(Exit::Usage, "usage", message)), true);
            }
            // The words of the command line may be names of files, as `*` gives them.
            let text = synod_cli_output::redact_passwords(&error.to_string());
            if output::plain(&text) != text {
                errln!(
                    "{}",
                    synod_cli_output::error_text(output::plain(&text)).trim_end()
                );
                return ExitCode::from(Exit::Usage.number());
            }
            // Help and version go to standard output and end with 0.
            let shown = help::print(&error, is_brief).is_ok();
            ExitCode::from(if shown && !error.use_stderr() {
                0
            } else {
                Exit::Usage.number()
            })
        })
}

/// Parses the fingerprint of a master key.
pub(crate) fn parse_fingerprint(
    text: &str,
) -> Result<synod_wallet_core::bitcoin::bip32::Fingerprint, &'static str> {
    text.parse()
        .map_err(|_| "expected the 8 hex digits of a key's fingerprint, such as 73c5da0a")
}

/// Returns whether `-h` omits an option of a command, because it is rarely needed or has no effect there.
fn is_rare(command: &str, option: &str) -> bool {
    let is_among = |commands: &str| commands.split(' ').any(|it| it == command);
    match option {
        "wallet" => {
            is_among("create list restore rename delete serve signer completions exit-codes")
        }
        "yes" => is_among(
            "create list info address balance history utxo label export sync treasury serve signer completions exit-codes",
        ),
        "json" => is_among("serve completions"),
        "dir" => !(command.is_empty() || is_among("create list restore serve")),
        "data" | "explorer" => command != "serve",
        "account" | "birthday" | "words" | "type" => command == "create",
        "amount" | "from" | "to" => command == "send",
        "offline" | "explorer-timeout" | "max-inputs" | "recovery-path" | "retry" | "restored"
        | "unconfirmed" | "fee-from-amount" | "encoding" | "keep-open" | "reference-column"
        | "no-references" => true,
        _ => {
            ["allow-", "password-", "bip39-"]
                .iter()
                .any(|prefix| option.starts_with(prefix))
                || (command == "serve" && help::is_for_deployment(option))
        }
    }
}

/// Returns the tip for an unknown word or a missing argument after a command, which is empty if the line has none.
fn tip(command: &str, word: &str) -> Option<&'static str> {
    Some(match (command, word) {
        (_, "cold" | "--cold") => "a cold wallet is the separate program `synod-wallet-cold`",
        ("export", "-o" | "--output") => "say what to export, as in `export watch-only -o FILE`",
        ("export", "--qr") => {
            "only addresses and PSBTs have QR codes; copy the file of `export watch-only -o FILE`"
        }
        ("address", "--label") => "label the address afterwards, with `label set ADDRESS TEXT`",
        // A shorter word is a misspelled command.
        ("label", _) if word.len() >= 8 && word.starts_with(char::is_alphanumeric) => {
            "use `label set REFERENCE TEXT`"
        }
        ("send", "-o" | "--output" | "--psbt") => {
            "`psbt create RECIPIENT AMOUNT -o FILE` writes a payment to a file"
        }
        ("" | "psbt", "broadcast") | ("psbt" | "tx", "send") => {
            "use `synod wallet tx broadcast FILE`"
        }
        ("tx", "cancel") => "use `synod wallet cancel TXID`",
        ("tx", "bump") => "use `synod wallet bump TXID`",
        ("stake", "claim") => "use `stake withdraw`",
        ("stake", "rewards") => "use `stake status`",
        ("stake", "vote") => "use `stake delegate AMOUNT --delegate KEY`",
        ("stake", "undelegate" | "unstake") => "use `stake unbond --delegate KEY`",
        ("stake", "--anchor <HEX>") => {
            "`synod-validator key new --node URL` prints a key and its anchor (use --founder instead before the network exists); to back an existing validator, use `stake delegate`"
        }
        ("stake", "<OUTPUTS>...") => {
            "`stake status` lists the outputs; `stake unbond --delegate KEY` and `stake redelegate --from KEY` select all stake with one key"
        }
        // Only the cold wallet lacks these commands.
        ("", "send" | "balance" | "history" | "sync") | ("psbt", "create") => {
            "a cold wallet only signs, with `psbt sign FILE`; run this with `synod wallet` on its watch-only wallet"
        }
        ("", "run" | "start") => "`synod wallet serve` starts the wallet service",
        ("", "new" | "init") => "`create NAME` creates a wallet",
        ("", "recover" | "import") | ("restore", "<FILE>") => {
            "use `create NAME --recover` for seed words, `create NAME --watch-only FILE` for public keys, `restore FILE` for a backup"
        }
        ("", "use" | "select" | "switch" | "load") => {
            "`-w NAME` selects a wallet for one command, `export SYNOD_WALLET=NAME` for all"
        }
        ("", "decodepsbt" | "analyzepsbt") => "use `psbt inspect FILE`",
        ("", "xpub") => {
            "`export descriptors` shows the public keys, and `export key` the key for a multisig wallet"
        }
        ("", "sign") => "use `psbt sign FILE` or `message sign`",
        ("", "delegate" | "validators") => {
            "use `synod wallet stake validators`, then `synod wallet stake delegate AMOUNT --delegate KEY`"
        }
        _ => return None,
    })
}

/// Returns the table of exit codes.
pub fn exit_codes() -> Output {
    let rows = EXIT_CODES.map(|(exit, meaning)| (exit.number(), meaning));
    let text =
        output::table(rows.map(|(number, meaning)| [number.to_string(), meaning.to_owned()]));
    let data: Vec<_> = rows
        .iter()
        .map(|(number, meaning)| json!({"exit": number, "meaning": meaning}))
        .collect();
    Output::new(data, text)
}

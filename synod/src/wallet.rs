//! `synod wallet`: the program `synod-wallet` as a subcommand, so that one build is enough.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Args;
use synod_wallet::network::explorer_variable;
use synod_wallet::resolve;

use crate::control::{REMOTE_VARIABLE, needs_machine};
use crate::failure::{Exit, Failure};

/// How help and hints name the wallet.
const PROGRAM: &str = "synod wallet";

/// Arguments of `synod wallet`. The wallet parses all of them, `--help` too.
#[derive(Args)]
#[command(disable_help_flag = true)]
pub(crate) struct WalletArgs {
    /// The arguments of synod-wallet; `synod wallet --help` lists them.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) arguments: Vec<OsString>,
}

/// Runs the wallet. By default it uses the network that the other commands of `synod` control.
/// `command_tip` returns the advice for a word that is no command of the wallet.
pub(crate) fn run(args: WalletArgs, command_tip: fn(&str) -> Option<String>) -> ExitCode {
    if let Some(failure) = refuse_remote(&args.arguments) {
        let as_json = args.arguments.iter().any(|it| it == "--json");
        return crate::output::print(&Err(failure), as_json);
    }
    let mut words = vec![OsString::from(PROGRAM)];
    words.extend(args.arguments);
    synod_wallet::cli::run_with(PROGRAM, &words, command_tip)
}

/// Refuses to use a network of this machine while the other commands control a remote one, unless the user has chosen.
fn refuse_remote(arguments: &[OsString]) -> Option<Failure> {
    let words = arguments
        .iter()
        .filter_map(|it| it.to_str()?.split('=').next());
    let has = |options: &[&str]| words.clone().any(|it| options.contains(&it));
    let url = std::env::var(REMOTE_VARIABLE)
        .ok()
        .filter(|it| !it.is_empty());
    let has_chosen = explorer_variable().is_some()
        || has(&[
            "--data",
            "--explorer",
            "--offline",
            "--help",
            "-h",
            "help",
            "--version",
        ]);
    let url = match has(&["--remote"]) {
        true => "the URL of --remote".to_owned(),
        false => url.filter(|_| !has_chosen)?,
    };
    Some(needs_machine(&url).hint(
        "run it there to use the network's wallets; a wallet on this machine uses that network after `eval \"$(synod env)\"`",
    ))
}

/// Makes the commands in a message of the wallet those of `synod wallet`.
pub(crate) fn reword(text: &str) -> String {
    text.replace("`synod-wallet ", &format!("`{PROGRAM} "))
}

impl From<resolve::Failure> for Failure {
    fn from(failure: resolve::Failure) -> Self {
        let (exit, code) = match failure.code() {
            // The code that the network's services have for it.
            "address-invalid" => (Exit::Refused, "bad-address"),
            code @ "txid-ambiguous" => (Exit::Usage, code),
            code => (Exit::Refused, code),
        };
        let own = Self::new(exit, code, failure.message());
        failure
            .hint_text()
            .map(reword)
            .into_iter()
            .fold(own, Self::hint)
    }
}

//! `synod wallet`: the program `synod-wallet` as a subcommand, so that one build is enough.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::Args;

use crate::control::NetworkArgs;
use crate::up::{is_seeded, usage_example};

/// How help and hints name the wallet.
const PROGRAM: &str = "synod wallet";
/// The wallet's exit code when it does not find a wallet.
const NOT_FOUND: u8 = 3;

/// Arguments of `synod wallet`. The wallet parses all of them, `--help` too.
#[derive(Args)]
#[command(disable_help_flag = true)]
pub(crate) struct WalletArgs {
    /// The arguments of synod-wallet; `synod wallet --help` lists them.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

/// Runs the wallet. By default it uses the network that the other commands of `synod` control.
pub(crate) fn run(args: WalletArgs) -> ExitCode {
    let network = NetworkArgs::from_environment().data_directory().ok();
    let seeded = selected_wallet(&args.arguments)
        .filter(|name| network.as_ref().is_some_and(|data| is_seeded(data, name)));
    let mut words = vec![OsString::from(PROGRAM)];
    words.extend(args.arguments);
    let exit = synod_wallet::cli::run_with(PROGRAM, words);
    if let Some(name) = seeded.filter(|_| exit == ExitCode::from(NOT_FOUND)) {
        // Standard error may be closed.
        let _ = writeln!(
            std::io::stderr(),
            "note: the wallet \"{name}\" of `synod up --wallet` is in the wallet service; use it over REST:\n  {}",
            usage_example(&name, "")
        );
    }
    exit
}

/// Returns the value of `-w` or `--wallet`.
fn selected_wallet(arguments: &[OsString]) -> Option<String> {
    let mut words = arguments
        .iter()
        .filter_map(|word| word.to_str())
        .flat_map(|word| word.splitn(2, '='));
    words.find(|word| ["-w", "--wallet"].contains(word))?;
    words.next().map(str::to_owned)
}

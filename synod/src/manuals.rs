//! `synod manuals`: man pages and shell completions of all programs.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use clap::{Args, Command, CommandFactory as _};
use clap_complete::Shell;

/// Where each shell looks for completions below a `share` directory.
const SHELLS: [(Shell, &str); 3] = [
    (Shell::Bash, "bash-completion/completions"),
    (Shell::Fish, "fish/vendor_completions.d"),
    (Shell::Zsh, "zsh/site-functions"),
];

/// Arguments of `synod manuals`.
#[derive(Args)]
pub struct ManualsArgs {
    /// The directory to write them below, such as ~/.local/share or /usr/local/share.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

/// Writes the man pages and the completions for bash, fish and zsh.
///
/// # Errors
/// The directory cannot be written.
pub fn run(args: &ManualsArgs) -> Result<()> {
    for program in programs() {
        write_completions(&program, &args.directory)?;
        let pages = create(&args.directory.join("man/man1"))?;
        clap_mangen::generate_to(program, &pages).with_context(|| pages.display().to_string())?;
    }
    Ok(())
}

/// The command lines of all programs.
fn programs() -> Vec<Command> {
    let mut programs = vec![
        crate::cli::command(),
        synod_node::cli::command(),
        synod_miner::config::Arguments::command(),
        synod_validator::cli::Arguments::command(),
        synod_explorer::Arguments::command(),
        synod_rpc::Arguments::command(),
    ];
    programs.extend([synod_wallet::cli::command(), synod_wallet_cold::command()]);
    programs
}

fn write_completions(program: &Command, share: &Path) -> Result<()> {
    let name = program.get_name().to_owned();
    for (shell, place) in SHELLS {
        let file = match shell {
            Shell::Fish => format!("{name}.fish"),
            Shell::Zsh => format!("_{name}"),
            _ => name.clone(),
        };
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut program.clone(), &name, &mut script);
        let path = create(&share.join(place))?.join(file);
        fs::write(&path, script).with_context(|| path.display().to_string())?;
    }
    Ok(())
}

/// Makes a directory where there is none.
fn create(directory: &Path) -> Result<PathBuf> {
    fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;
    Ok(directory.to_owned())
}

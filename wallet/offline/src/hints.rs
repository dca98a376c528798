//! Completing the commands that hints and warnings suggest, so that they work as printed.
//!
//! A message writes a command between backticks, beginning with `synod-wallet`. It is printed with the name of the running
//! program and with the options that selected the wallet directory, wallet, explorer and password. A message that the cold
//! wallet can print begins a command of the hot wallet with `synod-wallet(hot)`.
//! Words in capitals are placeholders for the user to fill in.

use std::ffi::OsStr;

use crate::{cli::CommonArgs, exit::Failure, output::Output};

const OPENING: &str = "`synod-wallet";
/// Follows the program name in a command that only the hot wallet has.
const HOT: &str = "(hot)";

/// How the program was started.
#[derive(Debug, Clone)]
pub struct Invocation {
    program: &'static str,
    options: Vec<(&'static str, String)>,
}

impl Invocation {
    /// Takes the options that all commands share.
    pub fn new(program: &'static str, args: &CommonArgs) -> Self {
        let options = Vec::new();
        let password = args.password.password_file.as_ref();
        Self { program, options }
            .with("--dir", "SYNOD_WALLET_DIR", args.home.dir.as_ref())
            .with("-w", "SYNOD_WALLET", args.home.wallet.as_ref())
            .with("--password-file", "SYNOD_WALLET_PASSWORD_FILE", password)
    }

    /// Adds an option, unless it is absent or its value came from the environment variable.
    #[must_use]
    pub fn with(
        mut self,
        option: &'static str,
        variable: &str,
        value: Option<&impl AsRef<OsStr>>,
    ) -> Self {
        let value = value.map(AsRef::as_ref);
        if let Some(value) = value.filter(|it| std::env::var_os(variable).as_deref() != Some(it)) {
            let value = synod_cli_output::redact_passwords(&value.to_string_lossy());
            self.options.push((option, quote(&value)));
        }
        self
    }

    /// Completes the commands in the warnings or the hint of an outcome.
    ///
    /// # Errors
    /// The failure that was given.
    pub fn complete(&self, outcome: Result<Output, Failure>) -> Result<Output, Failure> {
        match outcome {
            Ok(output) => Ok(output.map_warnings(|text| self.complete_text(text))),
            Err(failure) => {
                let hint = failure.hint_text().map(|text| self.complete_text(text));
                Err(failure.maybe_hint(hint.as_deref()))
            }
        }
    }

    /// Completes the commands in a text.
    pub fn complete_text(&self, text: &str) -> String {
        let mut parts = text.split(OPENING);
        let mut completed = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (command, rest) = part.split_once('`').unwrap_or((part, ""));
            let (program, command) = match command.strip_prefix(HOT) {
                Some(command) => (self.program.trim_end_matches("-cold"), command),
                None => (self.program, command),
            };
            // Another program's name, or this one without a command.
            if !command.starts_with(' ') {
                completed.push_str(&format!("{OPENING}{part}"));
                continue;
            }
            completed.push_str(&format!("`{program}{command}"));
            let takes_no_wallet = matches!(command.split(' ').nth(1), Some("list" | "create"));
            for (option, value) in &self.options {
                let is_given = command.split(' ').any(|word| word == *option);
                if !(is_given || takes_no_wallet && *option == "-w") {
                    completed.push_str(&format!(" {option} {value}"));
                }
            }
            completed.push_str(&format!("`{rest}"));
        }
        completed
    }
}

/// Quotes a word for a POSIX shell where that is needed.
pub fn quote(word: &str) -> String {
    let quoted = shlex::Quoter::new().allow_nul(true).quote(word);
    quoted.expect("only a null byte is refused").into_owned()
}

/// Quotes the name of an input file. Standard input cannot be read again, so it becomes a placeholder.
pub fn quote_file(name: &str) -> String {
    quote(if name == "-" { "FILE" } else { name })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_get_the_options_that_they_lack() {
        let invocation = Invocation::new("synod-wallet-cold", &CommonArgs::default())
            .with("--dir", "UNSET", Some(&"Bob's wallets"))
            .with("-w", "UNSET", Some(&"a"));
        assert_eq!(
            invocation.complete_text("`synod-wallet seed`, or `synod-wallet seed -w b`; `x`"),
            r#"`synod-wallet-cold seed --dir "Bob's wallets" -w a`, or `synod-wallet-cold seed -w b --dir "Bob's wallets"`; `x`"#
        );
        assert_eq!(
            invocation.complete_text("`synod-wallet(hot) sync` with `synod-wallet`"),
            r#"`synod-wallet sync --dir "Bob's wallets" -w a` with `synod-wallet`"#
        );
    }
}

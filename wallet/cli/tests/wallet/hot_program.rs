//! The program as a user runs it.

use std::{fs, path::PathBuf};

use assert_cmd::Command;
use serde_json::Value;
use synod_wallet_core::bitcoin::Address;

use crate::mock_explorer::MockExplorer;
use crate::support::address;

/// A directory with a password file, and a mock explorer.
pub(crate) struct HotProgram {
    pub(crate) directory: tempfile::TempDir,
    pub(crate) mock: MockExplorer,
}

impl HotProgram {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().expect("temporary directory");
        fs::write(directory.path().join("password"), "right").expect("file");
        Self {
            directory,
            mock: MockExplorer::start(),
        }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path(name), bytes).expect("file");
    }

    /// Replaces the directory `to` by a copy of `from` that counts as the original. No process may have them open.
    pub(crate) fn copy_directory(&self, from: &str, to: &str) {
        let _ = fs::remove_dir_all(self.path(to));
        fs::create_dir(self.path(to)).expect("created");
        for entry in fs::read_dir(self.path(from))
            .expect("a directory")
            .flatten()
        {
            fs::copy(entry.path(), self.path(to).join(entry.file_name())).expect("copied");
        }
        synod_wallet_hot::marker::accept_databases(&self.path(to)).expect("accepted");
    }

    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::cargo_bin("synod-wallet").expect("built");
        command.env_clear().current_dir(self.directory.path());
        command
            .env("SYNOD_EXPLORER", self.mock.url())
            .env("SYNOD_WALLET_DIR", self.path("wallets"));
        command
            .env("SYNOD_WALLET_PASSWORD_FILE", self.path("password"))
            .args(words);
        command
    }

    /// Runs with `--json` and returns the exit code and the document.
    pub(crate) fn run(&self, mut command: Command) -> (i32, Value) {
        let output = command.arg("--json").output().expect("runs");
        let document = serde_json::from_slice(&output.stdout);
        let document = document
            .unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&output.stderr)));
        (output.status.code().expect("ended by itself"), document)
    }

    pub(crate) fn ok(&self, words: &[&str]) -> Value {
        synod_wallet_testing::ok(self.command(words))
    }

    pub(crate) fn fails(&self, words: &[&str], exit: i32) -> String {
        synod_wallet_testing::fails(self.command(words), exit)
    }

    /// Runs the command between backticks that a hint or warning suggests for this subcommand.
    pub(crate) fn follow(&self, hint: &Value, subcommand: &str) -> Value {
        let hint = text(hint);
        let start = format!("synod-wallet {subcommand}");
        let command = hint.split('`').find(|part| part.starts_with(&start));
        let words: Vec<&str> = command.expect(&hint).split(' ').skip(1).collect();
        self.ok(&words)
    }

    pub(crate) fn new_address(&self, wallet: &str) -> Address {
        let data = self.ok(&["address", "new", "-w", wallet]);
        address(&text(&data["address"]))
    }

    pub(crate) fn funded(amounts: &[u64]) -> Self {
        let program = Self::new();
        program.ok(&["create", "shop"]);
        program.mock.fund(&program.new_address("shop"), amounts);
        program
    }
}

pub(crate) fn text(value: &Value) -> String {
    value.as_str().expect("text").to_owned()
}

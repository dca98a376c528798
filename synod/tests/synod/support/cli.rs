//! Runs `synod` commands in a working directory.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

pub(crate) const FAILED: i32 = 1;
pub(crate) const USAGE: i32 = 2;
pub(crate) const NOT_RUNNING: i32 = 3;
pub(crate) const REFUSED: i32 = 5;
pub(crate) const TIMEOUT: i32 = 8;

/// Stops what a test leaves running in a folder, also when it fails.
pub(crate) struct StopAtEnd<'a>(pub(crate) &'a Path);

impl Drop for StopAtEnd<'_> {
    fn drop(&mut self) {
        type_in(self.0, "down");
    }
}

/// Builds a `synod` command that runs in the directory `here`.
pub(crate) fn command(here: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synod"));
    command
        .args(line.split_whitespace())
        .current_dir(here)
        .env_remove("SYNOD_DATA")
        .stdin(Stdio::null());
    command
}

pub(crate) fn type_in(here: &Path, line: &str) -> Output {
    command(here, line).output().expect("synod starts")
}

/// Runs a command with `--json`, checks that it succeeds, and returns its `data`.
pub(crate) fn ask(here: &Path, line: &str) -> Value {
    let output = type_in(here, &format!("{line} --json"));
    assert!(output.status.success(), "{line}: {output:?}");
    let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
    assert_eq!(answer["ok"], true, "{answer}");
    answer["data"].clone()
}

/// Returns the exit code and error message of a failing command, and checks that it also fails with `--json`.
pub(crate) fn refused(here: &Path, line: &str) -> (i32, String) {
    let output = type_in(here, line);
    let code = output.status.code().expect("it ends by itself");
    let text = String::from_utf8(output.stderr).expect("text");
    assert_eq!(text.trim().lines().count(), 1, "{line}: {text}");
    let output = type_in(here, &format!("{line} --json"));
    assert_eq!(output.status.code(), Some(code), "{line}");
    let answer: Value = serde_json::from_slice(&output.stdout).expect("one document");
    let message = answer["error"]["message"].as_str().expect("a message");
    assert!(answer["ok"] == false && !message.is_empty(), "{answer}");
    (code, text)
}

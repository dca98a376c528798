//! The wallet service as a program of its own, with all that it can log.

use std::{
    fs,
    path::PathBuf,
    process::{Command, Stdio},
    time::Duration,
};

use synod_api::WalletClient;
use synod_harness::{Process, Signal};

use crate::hot_program::HotProgram;
use crate::running::ready_client;

/// A running service on a program's wallets.
pub(crate) struct Served {
    pub(crate) child: Process,
    pub(crate) log: PathBuf,
    pub(crate) url: String,
}

impl Served {
    /// Starts it with some wallets unlocked.
    pub(crate) fn start(program: &HotProgram, unlocked: &[&str]) -> Self {
        let started = Self::start_with(program, unlocked, |_| {});
        started.expect("it serves")
    }

    /// Starts it in another environment; `None` when it ended before it was ready.
    pub(crate) fn start_with(
        program: &HotProgram,
        unlocked: &[&str],
        change: impl FnOnce(&mut Command),
    ) -> Option<Self> {
        let log = program.path("log");
        let mut command = Command::new(env!("CARGO_BIN_EXE_synod-wallet"));
        command
            .env_clear()
            .env("SYNOD_SELF_CHECKS", "1")
            .env("SYNOD_EXPLORER", program.mock.url())
            .env("SYNOD_WALLET_DIR", program.path("wallets"))
            .current_dir(program.directory.path())
            .args(["serve", "--listen", "127.0.0.1:0", "--log", "trace"])
            .stdout(Stdio::null())
            .stderr(fs::File::create(&log).expect("a log"));
        for name in unlocked {
            command.args(["--unlock", &format!("{name}=password")]);
        }
        change(&mut command);
        let mut child = Process::adopt(command.spawn().expect("runs"));
        loop {
            // The last line may be incomplete, and end within a character such as the `µ` of a duration.
            let seen = fs::read(&log).expect("a log");
            let seen = String::from_utf8_lossy(&seen);
            let ready = seen.split_once("the wallet service is ready address=");
            if let Some((address, _)) = ready.and_then(|(_, rest)| rest.split_once(' ')) {
                let url = format!("http://{address}");
                return Some(Self { child, log, url });
            }
            if !child.is_running() {
                return None;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Returns a client once the service answers; `None` when it ends before.
    pub(crate) async fn client(&mut self, program: &HotProgram) -> Option<WalletClient> {
        let file = program.path("wallets").join("wallet.token");
        while self.child.is_running() {
            if let Some(client) = ready_client(&self.url, &file).await {
                return Some(client);
            }
            tokio::task::yield_now().await;
        }
        None
    }

    /// Ends it as an operator does.
    pub(crate) fn stop(mut self) {
        self.child.stop(Signal::TERM);
    }
}

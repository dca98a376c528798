//! Runs the shell commands of `-blocknotify` and `-walletnotify`.

use std::process::{Command, Stdio};
use std::sync::Arc;

use bitcoin::{BlockHash, Txid};
use synod_api::HashHex;
use tokio::sync::Semaphore;

/// The most commands that run at once.
const MAX_RUNNING: usize = 16;
/// The most commands that run or wait; further ones are dropped with a warning.
const MAX_QUEUED: usize = 100_000;
const NAME_VARIABLE: &str = "WALLETNOTIFY_WALLET";

/// A command with Bitcoin Core's placeholders. It runs in the background, so it may call JSON-RPC.
#[derive(Debug, Clone)]
pub struct Notifier {
    template: String,
    running: Arc<Semaphore>,
    queued: Arc<Semaphore>,
}

impl Notifier {
    /// Takes a command for `/bin/sh`.
    #[must_use]
    pub fn new(template: &str) -> Self {
        Self {
            template: template.to_owned(),
            running: Arc::new(Semaphore::new(MAX_RUNNING)),
            queued: Arc::new(Semaphore::new(MAX_QUEUED)),
        }
    }

    /// Reports a new tip as `%s`.
    pub fn notify_block(&self, hash: HashHex) {
        self.run(shell(&self.template.replace("%s", &hash.to_string())));
    }

    /// Reports a wallet's transaction as `%w` and `%s`, and its block and height as `%b` and `%h`.
    pub(crate) fn notify_transaction(
        &self,
        wallet: &str,
        txid: Txid,
        block: Option<(BlockHash, u32)>,
    ) {
        let (hash, height) = match block {
            Some((hash, height)) => (hash.to_string(), i64::from(height)),
            None => ("unconfirmed".to_owned(), -1),
        };
        // Security: any client chooses the name, and quotes around `%w` would undo an escape. The shell never runs the
        // value of a variable.
        let is_plain = |character: char| character.is_alphanumeric() || "_-./".contains(character);
        let name = if wallet.chars().all(is_plain) {
            format!("'{wallet}'")
        } else {
            format!("\"${NAME_VARIABLE}\"")
        };
        let line = self
            .template
            .replace("%s", &txid.to_string())
            .replace("%b", &hash)
            .replace("%h", &height.to_string())
            .replace("%w", &name);
        let mut command = shell(&line);
        command.env(NAME_VARIABLE, wallet);
        self.run(command);
    }

    fn run(&self, mut command: Command) {
        let Ok(queued) = Arc::clone(&self.queued).try_acquire_owned() else {
            tracing::warn!(
                "a notification is dropped, since {MAX_QUEUED} commands have not finished"
            );
            return;
        };
        let running = Arc::clone(&self.running);
        tokio::spawn(async move {
            let permits = (queued, running.acquire_owned().await);
            // Unlike a blocking task, a thread does not delay the shutdown.
            std::thread::spawn(move || {
                // Security: the command is not logged, since it may have a password.
                match command.status() {
                    Ok(status) if status.success() => {}
                    Ok(status) => tracing::warn!(%status, "a notification command failed"),
                    Err(error) => {
                        tracing::warn!(%error, "a notification command cannot be started");
                    }
                }
                drop(permits);
            });
        });
    }
}

fn shell(line: &str) -> Command {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", line]).stdin(Stdio::null());
    command
}

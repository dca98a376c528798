//! Signal handling: a signal aborts a command until it begins to sign a payment; after that the command reports the payment
//! first.

use std::{
    future::{pending, poll_fn},
    sync::{Mutex, MutexGuard, PoisonError},
    task::Poll,
    time::Duration,
};

use synod_wallet_offline::{
    backup,
    exit::{Exit, Failure},
    io::restore_terminal,
    output::{self, Output},
};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// How long an interrupted command has to reach an `await`, where it is dropped and cleans up.
const GRACE: Duration = Duration::from_millis(250);

/// Whether the command must report its own result, because it is paying or has ended.
static IS_COMMITTED: Mutex<bool> = Mutex::new(false);

fn is_committed() -> MutexGuard<'static, bool> {
    IS_COMMITTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a command until it ends or Ctrl-C aborts it.
pub(crate) async fn abortable(
    command: impl Future<Output = Result<Output, Failure>>,
    as_json: bool,
) -> Result<Output, Failure> {
    if let Ok(interrupts) = signal(SignalKind::interrupt()) {
        tokio::spawn(exit_if_blocked(interrupts, as_json));
    }
    let outcome = tokio::select! {
        biased;
        () = aborted() => Err(Failure::interrupted()),
        outcome = command => outcome,
    };
    *is_committed() = true;
    outcome
}

async fn aborted() {
    if tokio::signal::ctrl_c().await.is_err() || *is_committed() {
        pending::<()>().await;
    }
}

/// Ends the process if an interrupted command stays blocked, as at a prompt or on standard input.
async fn exit_if_blocked(mut interrupts: Signal, as_json: bool) {
    interrupts.recv().await;
    backup::interrupt();
    tokio::time::sleep(GRACE).await;
    // Correctness: the lock is held until the exit, so no payment can begin meanwhile.
    let is_committed = is_committed();
    if !*is_committed {
        restore_terminal();
        output::print(Err(Failure::interrupted()), as_json);
        std::process::exit(Exit::Interrupted.number().into());
    }
}

/// Keeps SIGINT, SIGTERM and SIGHUP from ending the process. The returned future ends with the first of them.
pub(crate) fn defer() -> impl Future<Output = ()> {
    *is_committed() = true;
    let kinds = [
        SignalKind::interrupt(),
        SignalKind::terminate(),
        SignalKind::hangup(),
    ];
    let mut signals: Vec<_> = kinds.into_iter().flat_map(signal).collect();
    poll_fn(move |context| {
        if signals
            .iter_mut()
            .any(|it| it.poll_recv(context).is_ready())
        {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    })
}

//! Reporting how far an operation on the whole history has come.

use std::{io::IsTerminal as _, ops::Range};

use synod_service::errln;

/// Smaller jobs end before anyone wonders.
const MIN_REPORTED: i64 = 1000;

/// Reports a step that completes a further tenth of a job: in the log of a service, or on the terminal of a command.
pub(crate) fn report<T: TryInto<i64>>(task: &str, step: Range<T>, total: T) {
    let [before, done, total] = [step.start, step.end, total].map(|it| it.try_into().unwrap_or(0));
    let done = done.min(total);
    if total < MIN_REPORTED || before * 10 / total >= done * 10 / total {
        return;
    }
    if tracing::dispatcher::has_been_set() {
        tracing::info!(task, done, total, "progress");
    } else if std::io::stderr().is_terminal() {
        errln!("{task}: {done} of {total}");
    }
}

//! Progress reports of a backup or restore.

use std::sync::atomic::{AtomicBool, Ordering};

use synod_cli_output::errln;

use crate::exit::Failure;

const MIB: u64 = 1024 * 1024;
/// The fewest bytes between two reports, so that a small wallet has none.
const MIN_INTERVAL_BYTES: u64 = 32 * MIB;
/// The most reports of one step.
const MAX_REPORTS: u64 = 20;

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Makes every backup and restore of this process fail at its next chunk, so that it removes its temporary files.
pub fn interrupt() {
    IS_INTERRUPTED.store(true, Ordering::Relaxed);
}

/// Turns byte counts into lines such as `encrypting: 64 of 1100 MiB`.
pub struct Progress {
    report: Box<dyn Fn(&str) + Send>,
    step: &'static str,
    total: u64,
    done: u64,
}

impl Progress {
    /// Takes the function that shows a line.
    pub fn new(report: impl Fn(&str) + Send + 'static) -> Self {
        Self {
            report: Box::new(report),
            step: "",
            total: 0,
            done: 0,
        }
    }

    /// Reports on standard error.
    pub fn on_stderr() -> Self {
        Self::new(|line| errln!("{line}"))
    }

    /// Begins a step of this many bytes.
    pub fn begin(&mut self, step: &'static str, total: u64) {
        (self.step, self.total, self.done) = (step, total, 0);
    }

    /// Records how many bytes of the step are done.
    pub fn reach(&mut self, done: u64) {
        let interval = MIN_INTERVAL_BYTES.max(self.total / MAX_REPORTS);
        if done / interval > self.done / interval {
            let (step, total) = (self.step, self.total.max(done));
            (self.report)(&format!("{step}: {} of {} MiB", done / MIB, total / MIB));
        }
        self.done = done;
    }

    /// Records further bytes; fails after [`interrupt`].
    pub(super) fn advance(&mut self, bytes: u64) -> Result<(), Failure> {
        if IS_INTERRUPTED.load(Ordering::Relaxed) {
            return Err(Failure::interrupted());
        }
        self.reach(self.done + bytes);
        Ok(())
    }
}

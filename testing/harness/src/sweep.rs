//! Support for sweeps: tests that try many cases, seeds or crash points.

use std::ops::Range;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, Stdio};
use std::str::FromStr;

use crate::Signal;

/// Returns the number of cases to try: the value of an environment variable, or the default.
///
/// # Panics
/// The variable is set and is not a number.
pub fn sweep_size<T: FromStr>(variable: &str, default: T) -> T {
    let Ok(text) = std::env::var(variable) else {
        return default;
    };
    text.parse()
        .unwrap_or_else(|_| panic!("{variable} must be a number, not {text:?}"))
}

/// Returns the seed that `./test.sh --sweep NAME --seed N` has chosen, or the default.
pub fn sweep_seed(default: u64) -> u64 {
    sweep_size("SYNOD_SWEEP_SEED", default)
}

/// Returns the seeds to try. They start at [`sweep_seed`], and an environment variable sets their number.
pub fn sweep_seeds(variable: &str, default: Range<u64>) -> Range<u64> {
    let first = sweep_seed(default.start);
    first..first + sweep_size(variable, default.end - default.start)
}

/// A linear congruential generator. It is seeded, so that a failure can be reproduced.
pub struct Random(u64);

impl Random {
    /// Starts the sequence of a seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns a number below `end`, and below 2^31.
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % end
    }

    /// Returns an index into a slice of this length.
    pub fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }
}

/// Returns a command that runs one `#[ignore]` test of this executable, as a process to crash.
pub fn child_test(name: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().expect("the test executable"));
    command
        .args(["--exact", name, "--ignored", "-q"])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    command
}

/// Waits for a child; returns whether it was killed before it could finish.
///
/// # Panics
/// The child failed in another way.
pub fn was_killed(mut child: Child) -> bool {
    let status = child.wait().expect("a child can be waited for");
    let is_killed = status.signal() == Some(Signal::KILL.as_raw());
    assert!(is_killed || status.success(), "the child failed: {status}");
    is_killed
}

//! Signature checks, verified immediately or deferred for batching.

use synod_sigcheck::Check;

/// What to do with signature checks.
///
/// The interpreter calls [`check`](Self::check) where a script goes on with either result, and
/// [`defer`](Self::defer) where a false result fails the script whatever else is in it: the
/// signature of a taproot key path, every signature of a tapscript, CHECKSIGVERIFY, and a CHECKSIG
/// that is the last opcode of the last script.
pub trait SignatureChecks {
    /// Verifies a check now.
    fn check(&mut self, check: Check) -> bool;

    /// Verifies a check now, or keeps it for later and returns true.
    ///
    /// An implementation that defers a check must reject the input if the check later fails.
    fn defer(&mut self, check: Check) -> bool {
        self.check(check)
    }
}

/// Verifies every check immediately.
#[derive(Clone, Copy, Default, Debug)]
pub struct Immediate;

impl SignatureChecks for Immediate {
    fn check(&mut self, check: Check) -> bool {
        synod_sigcheck::verify(&check)
    }
}

/// Queues the checks that can be deferred, and verifies the others immediately.
///
/// An input is valid when [`verify_input`](crate::verify_input) accepts it and every check of the
/// queue holds. The name of the error may differ from that of [`Immediate`], since a script goes
/// on after a queued check; the result never does.
#[derive(Clone, Default, Debug)]
pub struct Deferred {
    /// The checks that are still to be verified.
    pub queue: Vec<Check>,
}

impl SignatureChecks for Deferred {
    fn check(&mut self, check: Check) -> bool {
        synod_sigcheck::verify(&check)
    }

    fn defer(&mut self, check: Check) -> bool {
        self.queue.push(check);
        true
    }
}

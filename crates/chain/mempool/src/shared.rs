//! Shared access to the mempool, so that it stays readable while a package is validated.

use crate::admission::{Prepared, Verified};
use crate::pool::Mempool;
use crate::rejected::Rejected;

/// Gives access to a mempool in short critical sections, so that slow work runs between them.
///
/// Correctness: the package submitter is the only writer, so the result of one section still holds in the
/// next. Readers may see individually valid members before the rest of their package.
pub trait Shared {
    /// Runs a closure with read access.
    fn read<T>(&self, look: impl FnOnce(&Mempool) -> T) -> T;

    /// Runs a closure with write access.
    fn write<T>(&mut self, change: impl FnOnce(&mut Mempool) -> T) -> T;

    /// Verifies scripts, which takes nearly all the time; never called from within the others.
    ///
    /// # Errors
    /// As [`Prepared::verify`].
    fn verify(&self, prepared: Prepared) -> Result<Verified, Rejected> {
        prepared.verify()
    }
}

/// A mempool without concurrent readers.
impl Shared for Mempool {
    fn read<T>(&self, look: impl FnOnce(&Mempool) -> T) -> T {
        look(self)
    }

    fn write<T>(&mut self, change: impl FnOnce(&mut Mempool) -> T) -> T {
        change(self)
    }
}

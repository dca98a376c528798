//! Reads go on while another process holds a wallet.
//!
//! A future in a [`scope`] does without a lock whose holder has timed out, and sees the wallet as of its last commit. From then
//! on the database refuses that future's writes, so the holder finds the wallet as it left it.

use std::cell::Cell;

use tokio::task::futures::TaskLocalFuture;

/// How a future uses the locks of wallets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// It fails without them.
    Locking,
    /// It may do without.
    Reading,
    /// It has done without.
    Unlocked,
}

tokio::task_local! {
    static MODE: Cell<Mode>;
}

/// Runs a future whose purpose is to read.
pub fn scope<F: Future>(read: F) -> TaskLocalFuture<Cell<Mode>, F> {
    MODE.scope(Cell::new(Mode::Reading), read)
}

/// Runs a part of a read that needs the lock, such as a sync.
pub fn locking<F: Future>(work: F) -> TaskLocalFuture<Cell<Mode>, F> {
    MODE.scope(Cell::new(Mode::Locking), work)
}

/// Returns whether the caller may go on without the lock. If so, it can no longer write.
pub fn go_unlocked() -> bool {
    let is_read = MODE.try_with(Cell::get).is_ok_and(|it| it != Mode::Locking);
    if is_read {
        MODE.with(|mode| mode.set(Mode::Unlocked));
    }
    is_read
}

/// Returns whether the caller has gone on without the lock.
pub fn is_unlocked() -> bool {
    MODE.try_with(Cell::get)
        .is_ok_and(|it| it == Mode::Unlocked)
}

//! Matching spends to requests after a restore, so that no request is paid twice.
//!
//! For example, a wallet pays request A after its backup was made. The restored copy sees that spend without a request. When the
//! caller repeats A, the wallet must not pay it again: it blocks A, or lets A claim the spend.
//!
//! Until its restore has ended, the copy holds back what may have changed since (`holds`), and lists what is open (`steps`).
//!
//! `matching` and `rules` are pure functions. The other modules load their inputs and store their results, with the SQL of
//! `store::restore`.

mod answers;
pub(super) mod batch_mark;
pub(super) mod claims;
pub(super) mod holds;
pub(super) mod matching;
mod named;
mod old_coins;
pub(super) mod payouts;
pub(super) mod rules;
pub(super) mod standby;
pub(super) mod steps;
pub(super) mod unexplained;
pub(super) mod upgrade;
mod wording;

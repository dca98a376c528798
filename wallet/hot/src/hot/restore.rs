//! Matching spends to requests after a restore, so that no request is paid twice.
//!
//! For example, a wallet pays request A after its backup was made. The restored copy sees that spend without a request. When the
//! caller repeats A, the wallet must not pay it again: it blocks A, or lets A claim the spend.
//!
//! Until its restore has ended, the copy holds back what may have changed since (`holds`), and lists what is open (`steps`).
//!
//! The rules are in `synod-wallet-rules`. These modules load their facts (`permits`) and store their results.

mod answers;
pub(super) mod claims;
pub(super) mod holds;
mod named;
mod old_coins;
pub(super) mod payouts;
pub(super) mod permits;
mod repeats;
pub(super) mod standby;
pub(super) mod steps;
pub(super) mod unexplained;
pub(super) mod upgrade;
mod witness;
mod wording;

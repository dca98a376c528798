//! The rules that decide whether a wallet may pay (ADR 55).
//!
//! Nothing here reads a database, a file, the network or a clock. `synod-wallet-hot` loads the facts, calls a rule, and commits
//! its result. That crate's documentation explains the terms.
//!
//! | module | decides |
//! |---|---|
//! | [`decide`] | whether a payment is signed or sent again, a payout cancelled, an address issued, or a token obeyed |
//! | [`witness`] | which markers and transactions open a [`restore`] |
//! | [`matching`], [`claims`] | which spends of another copy may have paid a request, and which one it claims |
//! | [`request`] | what a key means, the state of a request, and what becomes of its attempts |
//!
//! May depend on `synod-wallet-core`, and on the types of `synod-api`.

pub mod batch_mark;
pub mod claims;
pub mod decide;
pub mod matching;
pub mod request;
pub mod restore;
pub mod witness;

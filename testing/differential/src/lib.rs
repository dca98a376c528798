//! Differential tests against two reference implementations: Bitcoin Core's script code and
//! rust-bitcoin.
//!
//! Everything is behind the feature `bitcoin-core`, so that ordinary builds need no C++ compiler.
//! The tests run random spends, scripts, encodings and addresses through both sides and fail on the
//! first difference. Seeds are fixed; `SYNOD_DIFFERENTIAL_ROUNDS` multiplies the number of cases.
//!
//! The reference for scripts is the code of Core 26 that `bitcoinconsensus` vendors. Its public
//! function takes only consensus flags and returns a boolean; a shim (`core/shim.cpp`) calls the
//! same compiled code with every flag and returns the exact error. Core has changed one rule since:
//! version 28 allows pay-to-anchor where unknown witness programs are discouraged.

#![cfg(feature = "bitcoin-core")]

pub mod bench;
pub mod compare;
pub mod core;
pub mod lock;
pub mod mutation;
pub mod random;
pub mod script;
pub mod signer;
pub mod spend;

/// Returns how many cases to try: `count`, times `SYNOD_DIFFERENTIAL_ROUNDS` where that is set.
#[must_use]
pub fn rounds(count: usize) -> usize {
    let factor = std::env::var("SYNOD_DIFFERENTIAL_ROUNDS").ok();
    count * factor.and_then(|text| text.parse().ok()).unwrap_or(1)
}

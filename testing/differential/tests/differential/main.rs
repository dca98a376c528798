//! Differential tests against Bitcoin Core and rust-bitcoin.

#![cfg(feature = "bitcoin-core")]

mod blocks;
mod encoding;
mod limits;
mod opcodes;
mod signatures;
mod spends;
mod taproot;
mod text;

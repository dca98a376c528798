//! Third-party crates against the programs in `BITCOIND_EXE` and `ELECTRS_EXE`.

mod bdk;
mod electrs;
mod electrumx;
mod strict;

//! What the interfaces show, by topic. Each fact is worked out here, once.

pub(crate) mod blocks;
pub(crate) mod bodies;
pub(crate) mod filter;
pub(crate) mod members;
pub(crate) mod network;
pub(crate) mod parse;
pub(crate) mod paths;
pub(crate) mod period;
pub(crate) mod records;
pub(crate) mod scripts;
pub(crate) mod search;
pub(crate) mod secrets;
pub(crate) mod stake;
pub(crate) mod statements;
pub(crate) mod transactions;
pub(crate) mod wallet_scan;
pub(crate) mod wallets;

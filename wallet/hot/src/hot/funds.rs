//! A wallet's addresses, coins and labels.

pub(super) mod addresses;
pub(super) mod coins;
pub(super) mod gap_limit;
pub(super) mod label_list;
pub(super) mod labels;
mod retirement;
pub(super) mod siblings;

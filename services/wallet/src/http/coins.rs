//! `/v1/wallets/{name}/coins`.

mod consolidate;
mod freeze;
mod list;
mod release;
mod unfreeze;

pub(crate) use self::{consolidate::*, freeze::*, list::*, release::*, unfreeze::*};

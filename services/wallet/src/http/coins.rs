//! `/v1/wallets/{name}/coins`.

mod freeze;
mod list;
mod unfreeze;

pub(crate) use self::{freeze::*, list::*, unfreeze::*};

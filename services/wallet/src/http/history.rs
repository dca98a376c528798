//! `/v1/wallets/{name}/history`.

mod export;
mod list;

pub(crate) use self::{export::*, list::*};

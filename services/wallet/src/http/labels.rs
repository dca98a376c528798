//! `/v1/wallets/{name}/labels`.

mod export;
mod import;
mod list;
mod set;

pub(crate) use self::{export::*, import::*, list::*, set::*};

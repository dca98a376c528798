//! `/v1/wallets/{name}/history`.

mod export;
mod list;
mod statement;

pub(crate) use self::{export::*, list::*, statement::*};

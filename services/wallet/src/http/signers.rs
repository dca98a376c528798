//! `/v1/signers` and `/v1/wallets/{name}/signers`.

mod accounts;
mod list;
mod show;
mod sign;

pub(crate) use self::{accounts::*, list::*, show::*, sign::*};

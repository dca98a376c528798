//! `/v1/wallets/{name}/payments`.

mod abandon;
mod amend;
mod amend_psbt;
mod create;
mod list;
mod show;

pub(crate) use self::{abandon::*, amend::*, amend_psbt::*, create::*, list::*, show::*};

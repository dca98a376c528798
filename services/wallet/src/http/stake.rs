//! `/v1/wallets/{name}/stake`.

mod bond;
mod delegate;
mod show;
mod unbond;
mod withdraw;

pub(crate) use self::{bond::*, delegate::*, show::*, unbond::*, withdraw::*};

//! `/v1/wallets/{name}/stake`.

mod bond;
mod delegate;
mod psbts;
mod redelegate;
mod renew;
mod show;
mod unbond;
mod withdraw;

pub(crate) use self::{
    bond::*, delegate::*, psbts::*, redelegate::*, renew::*, show::*, unbond::*, withdraw::*,
};

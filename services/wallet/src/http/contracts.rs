//! `/v1/contracts[/status]`, `/v1/wallets/{name}/contracts/{keys,spend}`.

mod compile;
mod key;
mod spend;
mod status;

pub(crate) use self::{compile::*, key::*, spend::*, status::*};

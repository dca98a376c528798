//! `/v1/contracts[/status]`, `/v1/wallets/{name}/contracts/{keys,secrets,spend}`.

mod compile;
mod key;
mod secret;
mod spend;
mod status;

pub(crate) use self::{compile::*, key::*, secret::*, spend::*, status::*};

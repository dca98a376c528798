//! Pages whose forms change something.

pub(crate) mod developer;
pub(crate) mod faucet;
pub(crate) mod names;
pub(crate) mod session;

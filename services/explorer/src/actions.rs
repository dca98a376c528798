//! What requests may change, for whichever interface they come through.

pub(crate) mod broadcast;
pub(crate) mod faucet;
pub(crate) mod names;
pub(crate) mod outbox;
pub(crate) mod package;
pub(crate) mod webhooks;

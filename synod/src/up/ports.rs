//! The ports of a network.

pub(super) mod listeners;
pub(super) mod port_holder;

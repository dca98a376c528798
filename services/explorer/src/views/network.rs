//! The nodes, and the state of consensus.

pub(crate) mod condition;
pub(crate) mod progress;
pub(crate) mod topology;

//! The nodes, and the state of consensus.

pub(crate) mod topology;

//! The peer protocol, between real nodes and against fake peers.

mod announcements;
mod backlog;
mod hostile;
mod ipv6;
mod limits;
mod members;
mod orphans;
mod rows;
mod sealed;
mod sealed_chain;
mod snapshots;
mod support;
mod sync;
mod tls;

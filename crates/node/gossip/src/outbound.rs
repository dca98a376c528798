//! Connections that this node opens: one session for each peer, and the dialer that starts them.

mod admission;
mod announcements;
mod dialer;
mod error;
mod failure;
mod handshake;
mod push;
mod session;
mod stream;
mod sync;
mod transactions;

pub(crate) use dialer::Dialer;

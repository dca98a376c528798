//! TLS between nodes, with certificates on both sides.
//!
//! The protocol between peers is HTTP. With certificates configured it runs inside TLS 1.3: inbound connections are
//! decrypted and handed to a listener on loopback, outbound ones go through a Unix socket for each peer in the data
//! directory, which its owner alone can open. Who connects needs a certificate of the configured authority, and so does
//! who is connected to, for the name or address by which it is known.

mod certificates;
mod inbound;
mod outbound;
mod relay;

pub(crate) use certificates::Certificates;
pub(crate) use inbound::accept;
pub(crate) use outbound::Tunnels;

use std::time::Duration;

/// How long both sides have to agree on keys.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

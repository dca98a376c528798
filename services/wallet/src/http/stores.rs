//! `/v1/wallets/{name}/stores`, and the address as which a wallet writes to them.

mod create;
mod set_writers;
mod write;
mod writer;

pub(crate) use self::{create::*, set_writers::*, write::*, writer::*};

/// The longest body of a write: the largest batch with every character escaped.
pub(crate) const MAX_WRITE_BODY_BYTES: usize = 8 * synod_records::MAX_PAYLOAD_BYTES;

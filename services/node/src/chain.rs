//! The chain thread: the only place where the state of a node changes.

pub(crate) mod block_preparer;
mod bulk_import;
mod handle;
mod publisher;
mod recent_transactions;
mod request;
mod start;
mod thread;
mod transaction_queue;
pub mod warnings;

pub use handle::{ChainHandle, Unavailable};
pub use publisher::{EventBatch, EventReceiver, TipChanges};
pub use start::{Running, spawn};

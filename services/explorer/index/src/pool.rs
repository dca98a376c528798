//! The explorer's copy of the mempool, as a sequence of immutable views.

mod entry;
mod project;
mod relatives;
pub(crate) mod sample;
mod sharded;
mod view;
mod writes;

pub use entry::{PoolEntry, is_replaceable, script_key};
pub use project::{ProjectedBlock, Projection};
pub use view::PoolView;

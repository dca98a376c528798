//! The explorer's copy of the mempool, as a sequence of immutable views.

mod arrival_order;
mod derived;
mod entry;
mod histogram;
mod lookup;
mod project;
mod ranking;
mod relatives;
pub(crate) mod sample;
mod script_entries;
mod sharded;
mod view;
mod writes;

pub use entry::{PoolEntry, is_replaceable, script_key};
pub use histogram::FeeHistogram;
pub use project::{ProjectedBlock, Projection};
pub use script_entries::PoolSums;
pub use view::PoolView;

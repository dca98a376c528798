//! Following the node: one task owns the writer of the index, another reads the node's events.
//!
//! Events only signal a change; the state is then read from the node. A lost event, a broken connection or a restart
//! therefore causes a delay, never a wrong index. A slow poll covers the case that no event arrives.
//!
//! Reads wait until the index reflects what the node did before them: see [`FollowerHandle::catch_up`].

mod bulk;
mod catch_up;
mod events;
mod finality;
mod handle;
mod identity;
mod live;
mod mempool_updates;
mod monitor;
mod run;

pub use handle::{BlockBurst, BroadcastPermit, FollowerHandle, Lag, NodeFault, Progress};
pub use identity::{IdentityError, Network};
pub use live::Live;
pub use live::LiveEvent;
pub use run::Follower;

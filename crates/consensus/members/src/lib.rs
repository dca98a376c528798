//! The code that the consensus engines of permissioned networks (BFT, Raft, Paxos) share.
//!
//! Members that the chain spec lists decide on one block after the other. How they come to a decision is a
//! [`Protocol`]; everything around it is here, once for all of them:
//!
//! * [`PermissionedEngine`] implements the engine. It checks the signatures of messages, gives each
//!   input to the protocol, and reports final blocks to the node.
//! * [`MemberChain`] is the chain of decided blocks: who may decide on the next one, which stored blocks
//!   are decided, and the [`Certificate`](synod_seal::Certificate) that shows it.
//! * [`MemberSet`] has the members of one height, and how many of them must agree.
//! * [`LeaderLog`] is the protocol of all engines in which an elected leader appends blocks to a
//!   replicated log ([`ReplicatedLog`]).
//!
//! A block is stored only when it is decided, and final as soon as it is connected. So there are no
//! branches. A node without a key connects what a certificate shows to be decided: it comes from members as
//! a message, and for each block but the last one also in the seal of the next.
//!
//! Depends on primitives, chainspec, seal and engine; knows nothing of coins, scripts or storage.

mod approvals;
mod barrier;
mod chain;
mod clock;
mod context;
mod engine;
mod heartbeat;
mod label;
mod leader_log;
mod member_set;
mod message;
mod overview;
mod peers;
mod protocol;
mod recovery;
mod rollback;
mod settings;
mod spec;
mod state_record;

pub use approvals::Approvals;
pub use chain::{MemberChain, choose_signatures};
pub use context::Context;
pub use engine::PermissionedEngine;
pub use leader_log::{LeaderLog, LogProgress, MessageEntries, ReplicatedLog};
pub use member_set::{FaultModel, MemberSet};
pub use message::{Message, SignedMessage};
pub use protocol::{Leadership, Protocol};
pub use settings::Settings;
pub use spec::{MembersSpec, kind_of};
pub use synod_engine::MessageLabel;

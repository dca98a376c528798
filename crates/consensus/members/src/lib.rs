//! The code that the consensus engines of permissioned networks (BFT, Raft, Paxos) share.
//!
//! The members, initially those in the chain spec, decide one block at a time. A [`Protocol`]
//! reaches the decision; this crate provides everything else:
//!
//! * [`PermissionedEngine`] implements the engine. It verifies the signatures of messages, passes
//!   each input to the protocol, and reports final blocks to the node.
//! * [`MemberChain`] tracks the decided blocks, the members that decide the next one, and the
//!   [`Certificate`](synod_seal::Certificate)s that prove the decisions.
//! * [`MemberSet`] holds the members at one height and computes their quorum sizes.
//! * [`LeaderLog`] is the protocol of the engines in which an elected leader appends blocks to a
//!   [`ReplicatedLog`]: Raft and Paxos.
//!
//! A block is connected only once it is decided, and is final from then on, so there are no reorgs.
//! A follower, which has no key, connects a block once it has a certificate for that block or a
//! descendant. Members send the latest certificate as a message, and the next block's seal normally
//! includes it.
//!
//! # Membership changes
//!
//! All three engines change their members in the same way, instead of using each protocol's own
//! reconfiguration. A quorum of the members signs the change, a proposer includes it in a seal, and
//! the new member set decides from the next block on. If the network has lost its quorum, a
//! recovery in the chain spec replaces the members (`recovery`).
//!
//! Depends on primitives, sigcheck, chainspec, seal and engine; knows nothing of coins, scripts or
//! storage.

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

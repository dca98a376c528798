//! Delegated proof of stake: coin holders elect delegates, which produce blocks in a shuffled
//! order. Finality follows Lisk-BFT (LIP-0014), in which every block is a vote.
//!
//! Conflicting blocks cannot both be final while fewer than a third of the delegates are Byzantine;
//! under rules version 1 this holds only for a stable delegate set. With a third or more offline,
//! blocks continue but finality stalls.
//!
//! # Protocol
//!
//! Time is divided into slots, and slots into rounds. A delegate with a *seat* in a round leads
//! some of its slots, which are that delegate's *turns*. A delegate signs its block with a *seal*
//! in the coinbase transaction. The chain starts with *bootstrap* blocks, which a key in the chain
//! spec seals and which create the first bonds.
//!
//! 1. Election: the seats of round r go to the candidates with the most stake voting for them at
//!    the last block of round r - 2 ([`Tally`]). The smaller delegate hash breaks a tie. The first
//!    two rounds use the state at the end of the bootstrap.
//! 2. Order: each block *reveals* the next preimage of a hash chain whose *anchor* its delegate has
//!    registered. The reveals up to the end of round r - 2 seed the shuffle of round r ([`Round`]).
//!    Withholding a block biases the seed by one bit, and costs that block. The slot of an offline
//!    delegate stays empty. If an amendment has added more seats than a round has slots, the
//!    shuffle uses no reveals, so the order is predictable (ADR 36).
//! 3. Voting: a seal declares the greatest height that its delegate has sealed on any branch
//!    (`previously_sealed`), and the greatest height with a quorum of prevotes (`prevoted`). The
//!    block implies a prevote for each height above `previously_sealed`, and precommits for heights
//!    that already have a quorum of prevotes ([`Votes`]). There are no other messages.
//! 4. Finality: a height with a quorum of precommits is final, with all its ancestors. A quorum is
//!    more than two thirds of the delegates, which have one vote each.
//! 5. Fork choice: among the branches that contain the final block, the greatest `prevoted` wins,
//!    then the greatest height, then a tip that arrived within its slot, then the tip that arrived
//!    first.
//!
//! A delegate whose seals contradict each other is slashed and never elected again. One that misses
//! too many slots is jailed for some rounds, and must renew its registration (ADR 39).
//!
//! Some rules depend on the rules version and on amendments. Each is a named *term* of the chain
//! spec, such as `orderly_turnover` (ADR 36). Under the term `has_caretakers`, if all seated
//! delegates are offline or slashed, former delegates keep producing blocks as *caretakers*.
//!
//! # Differences from LIP-0014
//!
//! * Lisk has 101 voting delegates and a quorum of 68. Here the chain spec sets 1 to 101 seats, and
//!   the quorum is `2n / 3 + 1` of n, rounded down.
//! * A Lisk round is a number of blocks. Here it is a number of slots, so it ends on time even if
//!   blocks are missing.
//! * In Lisk, a round's elected delegates vote at once, as under rules version 1 here. A
//!   partitioned minority can then elect its own delegates and finalize a conflicting chain. From
//!   version 2 on, only the *electorate* votes, and it changes by a *handover*: each height needs a
//!   quorum of the outgoing and of the incoming set, until they have finalized a block together
//!   (ADR 7).
//! * Votes reach back three rounds in Lisk, and six from rules version 2 on, since a handover can
//!   double the number of delegates.
//! * If a third of the electorate or its blocks are lost for good, the operators add a *recovery*
//!   to the chain spec (ADR 19).
//!
//! # Limits
//!
//! The crate uses no clock, randomness, floats or hash maps. Memory grows with the bonded outputs,
//! the delegates, and the stored blocks above the last final one. [`MAX_PENDING_ROUNDS`],
//! [`MAX_WATCHED_BLOCKS`], [`MAX_WATCHED_KEYS`], [`MAX_EARLY_BLOCKS`], [`MAX_OWN_KEYS`] and
//! [`MAX_REPORTED_KEYS`] limit the other collections, so that untrusted input cannot grow them
//! without bound.
//!
//! Depends on primitives, chainspec, seal and engine. Must never know: coins, scripts,
//! transactions. The node passes in each block's stake changes when it connects the block.

mod chain;
mod delegates;
mod duty;
mod electorate;
mod engine;
mod fields;
mod jail;
mod overview;
mod proof;
mod round;
mod settings;
mod spec;
mod state_record;
mod tally;
mod tree;
mod votes;

pub use delegates::{DelegateState, DelegateStatus};
pub use duty::MAX_OWN_KEYS;
pub use engine::{DelegatedStake, MAX_REPORTED_KEYS};
pub use jail::{Jailed, MAX_PENDING_ROUNDS, Participation};
pub use proof::FinalityProof;
pub use round::{ElectedDelegate, MAX_SEATS, Round, quorum};
pub use settings::{JailRule, Settings};
pub use spec::{Dpos, KIND};
pub use tally::{Registration, Tally, Turnout};
pub use tree::{MAX_EARLY_BLOCKS, MAX_WATCHED_BLOCKS, MAX_WATCHED_KEYS};
pub use votes::{BlockVote, Votes, VotesUndo};

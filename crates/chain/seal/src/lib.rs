//! Encodings, digests and pure checks of seals, checkpoint votes, evidence and stake outputs. A seal proves
//! who proposed a block under every engine except proof of work.
//!
//! | type | what it is |
//! |---|---|
//! | [`Seal`] | who made a block, for which slot; one push in the coinbase's witness-commitment output |
//! | [`UnsealedHeader`] | a template that is being sealed: coinbase, digest, signature, canonical nonce |
//! | [`SealedHeader`] | header, stripped coinbase and Merkle branch: what proves a seal without the block |
//! | [`CheckedSeal`] | a sealed header whose signature, root and nonce hold |
//! | [`Vote`] | a signed link between two checkpoints |
//! | [`Certificate`], [`ApprovedChange`] | a block or a membership change that the members have decided |
//! | [`Evidence`] | two signed statements of one key that contradict each other |
//! | [`StakeProgram`] | the witness program of a bond, a delegation or unbonding stake |
//! | [`Anchor`], [`Candidacy`] | the `OP_RETURN` outputs by which a sealing key is registered |
//! | [`StakeTable`] | all bonded outputs at one block, changed block by block |
//! | [`Backing`], [`KeyRecord`] | when stake backed a key, and who owns that key |
//! | [`RewardTurn`], [`RewardPool`] | what a block pays and credits, and the rewards that have accrued |
//! | [`HashChain`] | the secrets that a validator reveals one by one |
//!
//! A signature covers everything of a header but its nonce, and the nonce is canonical. So one
//! signature is exactly one block hash: only the holder of the key can make a second block for a
//! slot, and two of them are proof against that holder.
//!
//! Every encoding is canonical: what decodes encodes to the same bytes, every count has a
//! named limit, and nothing unknown is skipped.
//!
//! Depends on primitives and sigcheck. Must never know: coins, who may seal which slot,
//! storage, time, secret keys (signatures come in from outside).

mod build;
mod certificate;
mod commitment;
mod contradiction;
mod departure;
mod error;
mod evidence;
mod hash_chain;
mod history;
mod membership;
mod nonce;
mod ownership;
mod program;
mod quantity;
mod register;
mod reveal;
mod rewards;
mod seal;
mod sealed_header;
mod section;
mod signature;
mod stake;
mod stake_codec;
mod vote;
mod wire;

pub use build::UnsealedHeader;
pub use certificate::{Certificate, MAX_DECIDING_MEMBERS};
pub use commitment::{find_seal, has_seal_slot};
pub use contradiction::{contradicts_by_height, contradicts_by_slot, contradicts_votes};
pub use error::{EvidenceError, SealError};
pub use evidence::{Evidence, MAX_STATEMENT_SIZE, Statement};
pub use hash_chain::{HashChain, MAX_CHAIN_LENGTH, is_next_reveal};
pub use history::{Backing, HistoryChange, MovedStake, StakeMove};
pub use membership::{ApprovedChange, MemberChange};
pub use nonce::{MAX_NONCE_TRIES, SEALED_BITS, canonical_nonce};
pub use ownership::{Commission, KeyRecord, OwnerProof};
pub use program::{STAKE_PROGRAM_SIZE, StakeKind, StakeProgram};
pub use quantity::{DelegateHash, Epoch, OwnerHash, SealKey, Slot};
pub use register::{Anchor, Candidacy, MAX_CANDIDATE_NAME, commission_percent};
pub use reveal::{Reveal, RevealRule};
pub use rewards::{
    Account, AccountKey, MAX_EARNING_OUTPUTS, MAX_POOL_RECORD_SIZE, MAX_REWARD_OUTPUTS, PoolRecord,
    RewardPool, RewardShares, RewardTurn,
};
pub use seal::{MAX_SEAL_SIZE, Mode, SEAL_MAGIC, SEAL_VERSION, Seal};
pub use sealed_header::{
    CheckedSeal, MAX_COINBASE_SIZE, MAX_MERKLE_BRANCH, MAX_PROOF_SIZE, SealedHeader,
};
pub use section::{MAX_VOTE_GROUPS, MAX_VOTES_PER_SEAL, Sections, VoteGroup};
pub use signature::{Signature, is_signature};
pub use stake::{StakeChange, StakeCoin, StakeMismatch, StakeTable, StakeUndo};
pub use stake_codec::{put_count, put_outpoint, read_outpoint};
pub use vote::{Checkpoint, Vote, VoteLink};

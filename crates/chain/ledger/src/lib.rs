//! Block and transaction validation, the UTXO set, and connecting and disconnecting blocks.
//!
//! Under the `regtest` preset every result matches Bitcoin Core 28, including the reject code. Who may
//! propose a block and which branch wins is up to the consensus engine: this crate checks no proof of work,
//! slot leader, seal signature or vote. It does have the rules for stake outputs and evidence, which a chain
//! spec enables.
//!
//! The validation stages are types, so that no check can be skipped:
//!
//! | stage | made by | what holds |
//! |---|---|---|
//! | [`Block`](synod_primitives::Block) | decoding | it is an encoding |
//! | [`CheckedBlock`] | [`CheckedBlock::validate`] | everything that needs no context |
//! | [`ContextualBlock`] | [`CheckedBlock::in_context`] | everything that needs no coins |
//! | [`Connected`] | [`connect_block`] | amounts, lock times, scripts; the coins are changed |
//!
//! Depends on primitives, sigcheck, script, seal and chainspec. Must not know storage, services, the mempool
//! or consensus engines. The time, the key of [`CoinsCache`] and the thread pool are arguments, and no
//! result depends on the number or timing of threads.

mod chain_id;
mod check_block;
mod check_context;
mod check_header;
mod check_inputs;
mod check_transaction;
mod coin;
mod coin_codec;
mod coins;
mod connect;
mod connection;
mod disconnect;
mod error;
mod lock_time;
pub mod muhash;
mod rules;
mod scripts;
mod sip;
mod stake;
mod undo;
mod witness_commitment;

pub use chain_id::chain_id_script;
pub use check_block::{CheckedBlock, MAX_BLOCK_SIGOP_COST};
pub use check_context::{BlockContext, ContextualBlock, height_script};
pub use check_header::{HeaderContext, MAX_FUTURE_BLOCK_TIME_S, MAX_TIMEWARP_S, check_header};
pub use check_inputs::check_inputs;
pub use check_transaction::check_transaction;
pub use coin::{Coin, CoinScript};
pub use coin_codec::CodecError;
pub use coins::{CoinsCache, CoinsView, Flush, Lookup};
pub use connect::{Connected, check_connects, connect_block, connect_block_before_scripts};
pub use disconnect::{DisconnectError, disconnect_block};
pub use error::{BlockError, ConnectError, HeaderError, Misbehavior, TransactionError};
pub use lock_time::{
    LOCK_TIME_THRESHOLD, MEDIAN_TIME_SPAN, MedianTimes, SequenceLocks, is_final_transaction,
    median_time_past, sequence_locks,
};
pub use muhash::{MuHash, coin_element};
pub use rules::{Activations, Rules};
pub use scripts::{
    NoSignatureCache, PendingScripts, ScriptFailure, Scripts, SignatureCache, Workers,
    verify_transaction,
};
pub use sip::HashKey;
pub use stake::{
    LiableStake, MAX_SLASHED_INPUTS, MAX_STAKE_WITNESS_ITEM, Offense, PROOF_INDEX,
    REGISTRATION_INDEX, SealRuleError, StakeError, StakeRules, StakeTag, StakeView,
    check_key_owner, check_liability, check_owner_proof, check_reward_pool, check_stake_amounts,
    check_stake_history, check_stake_inputs, check_stake_outputs, has_owner_proof, is_stake_script,
    needs_stake_history, proven_offenders, report_transaction, stake_change, stake_lock,
    stake_sigop_cost,
};
pub use undo::BlockUndo;
pub use witness_commitment::{
    find_witness_commitment, witness_commitment, witness_commitment_script,
};

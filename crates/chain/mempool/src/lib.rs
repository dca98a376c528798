//! The mempool, with Bitcoin Core 28's admission policy.
//!
//! [`Mempool::accept`] admits a transaction in three steps:
//!
//! 1. [`Mempool::prepare`] checks standardness, inputs, fees, chain limits and replacement rules.
//! 2. [`Prepared::verify`] runs the scripts, which takes nearly all the time. It needs no mempool access.
//! 3. [`Mempool::insert`] adds the [`Verified`] transaction as an [`Entry`], and removes those that it replaces.
//!
//! Each step can fail with [`Rejected`]. The caller may keep a transaction with missing parents in an
//! [`OrphanPool`]. [`accept_package`] admits a child with its parents, and releases the mempool while scripts
//! run ([`Shared`]).
//!
//! An entry stays until it is confirmed, conflicted, replaced, evicted, expired or invalidated by a
//! reorganization ([`Removal`]). [`Mempool::remove_for_block`] applies a connected block.
//! [`Mempool::add_disconnected`] and [`Mempool::finish_reorg`] readmit the transactions of disconnected ones.
//!
//! [`Mempool::next_block`] selects the transactions to mine, and updates that selection incrementally.
//! [`Mempool::projected_blocks`] predicts the next blocks, from which [`Mempool::fee_estimates`] are derived.
//!
//! Depends on primitives, sigcheck, script and ledger. Must not know storage, services, consensus engines,
//! or peers beyond their id. It has no clock, randomness, IO or async: the time and the hash key are
//! arguments, and outputs are data. No result depends on hash table order.

mod admission;
mod chain;
mod disconnected;
mod entry;
mod event;
mod fee_rate;
mod graph;
mod invariants;
mod limits;
mod orphans;
mod package;
mod policy;
mod pool;
mod rejected;
mod save;
mod shared;
mod template;
mod verified;

pub use admission::{Accepted, Context, Options, Prepared, Verified};
pub use disconnected::MAX_DISCONNECTED_BYTES;
pub use entry::{Aggregate, Arrival, ChainFacts, Cost, Entry};
pub use event::{Event, Events, MAX_PENDING_EVENTS, Removal};
pub use fee_rate::{FeeRate, Ratio};
pub use invariants::BrokenInvariant;
pub use limits::ROLLING_FEE_HALF_LIFE_S;
pub use orphans::{
    MAX_ORPHAN_ANNOUNCERS, MAX_ORPHAN_WEIGHT, ORPHAN_EXPIRY_S, OrphanLimits, OrphanPool,
};
pub use package::{
    MemberResult, PackageError, PackageReplacementError, PackageResult, accept_package,
};
pub use policy::{
    ChainLimits, EXTRA_DESCENDANT_VSIZE_LIMIT, MAX_P2SH_SIGOPS, MAX_PACKAGE_COUNT,
    MAX_PACKAGE_WEIGHT, MAX_REPLACEMENT_CANDIDATES, MAX_STANDARD_MULTISIG_KEYS,
    MAX_STANDARD_P2WSH_SCRIPT_SIZE, MAX_STANDARD_P2WSH_STACK_ITEM_SIZE,
    MAX_STANDARD_P2WSH_STACK_ITEMS, MAX_STANDARD_SCRIPT_SIG_SIZE,
    MAX_STANDARD_TAPSCRIPT_STACK_ITEM_SIZE, MAX_STANDARD_VERSION, Policy, TRUC_CHILD_MAX_VSIZE,
    TRUC_MAX_VSIZE, TRUC_VERSION,
};
pub use pool::{MAX_FEE_DELTAS, Mempool, Summary, TooManyFeeDeltas};
pub use rejected::{
    ChainLimit, InsufficientFee, NotStandard, Rejected, RejectionClass, TrucViolation,
};
pub use save::{Restored, SaveError, SavedMempool, SavedTransaction};
pub use shared::Shared;
pub use template::{
    FeeEstimates, HistogramBin, MAX_PROJECTED_BLOCKS, ProjectedBlock, Template, TemplateLimits,
    TemplateTransaction,
};
pub use verified::MAX_CACHED_VERIFIED;

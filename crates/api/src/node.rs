//! The node's request and response bodies, one module per resource.

pub mod admission;
pub mod block;
pub mod chain;
pub mod coins;
pub mod connection;
pub mod dev;
pub mod dev_block;
pub mod duty;
pub mod event;
pub mod evidence;
pub mod finality;
pub mod frames;
mod issuance;
pub mod members;
pub mod mempool;
pub mod mempool_lookup;
pub mod mining;
pub mod output;
pub mod parameters;
pub mod peer;
pub mod status;
pub mod terms;
pub mod transaction;
pub mod validator;
mod validator_details;
mod validator_history;
mod voters;
mod warning;

pub use block::{
    BlockBody, BlockTransactions, FinalityProof, HeaderBody, SubmitBlock, SubmitStatus,
};
pub use chain::{
    BlockProduction, BlockRef, ChainStatus, ChainTip, ChainTips, Finalized, HeaderPage,
    SnapshotStatus, StakeTerms, StateDigest, TipStatus,
};
pub use dev::{DevClock, DevDecide, DevForward, DevHash, DevMine, DevMined, DevSlot, DevTime};
pub use duty::{CheckpointBody, Duties, DutiesQuery, DutiesTip, SealDuty, SignedVote, VoteDuty};
pub use event::{Event, EventKind, NewestEvent, RemovalReason, Topic};
pub use evidence::{
    EvidenceBody, EvidenceKind, EvidencePage, EvidenceStatus, SubmitEvidence, SubmittedEvidence,
};
pub use finality::{CheckpointWithHeight, EpochVotes, FinalityStatus, PublishedLag};
pub use issuance::{Allocation, FirstBalance, Issuance};
pub use members::{
    ApprovedChange, CertificateBody, ChangeMembers, DecidedChange, MemberBody, MemberHistory,
    MemberRole, MemberSignature, MemberStatus, MemberVote, MemberVotes, ProposedChange,
    VotingRound,
};
pub use mempool::{FeeEstimates, MempoolEntry, MempoolPage, MempoolStatus, Prioritise, Priority};
pub use mining::{SubmitWork, Template, TemplateQuery, TemplateTransaction};
pub use output::{OutputBody, OutputRef, OutputStatus, SpenderBody};
pub use parameters::{ChainParameters, Retarget};
pub use peer::{AddPeer, PeerBody, PeerDirection};
pub use terms::{
    AccruedReward, AmendedTerm, AmendmentStatus, Amendments, RewardPool, RewardPoolQuery,
};
pub use transaction::{
    InputBody, PackageResult, PackageTransaction, PrevoutBody, SubmitTransaction, TestTransaction,
    TransactionBlock, TransactionBody, TransactionContext, TransactionOutputBody,
};
pub use validator::{DelegateStatus, StakeTotals, Turn, ValidatorPage, ValidatorsQuery};
pub use validator_details::{KeyState, ValidatorDetails};
pub use validator_history::{MissedSlots, ValidatorHistory};
pub use voters::{Handover, Voter, VoterSet};
pub use warning::{NodeWarning, WarningCode};

/// The most items of any page of a list.
pub const MAX_PAGE: u32 = 1000;
/// The default page size.
pub const DEFAULT_PAGE: u32 = 50;
/// The most headers of one `GET /v1/chain/headers`.
pub const MAX_HEADERS: u32 = 2000;
/// The largest block that `POST /v1/blocks` takes, in bytes (raw form).
pub const MAX_BLOCK_BYTES: usize = 4_000_000;
/// The largest transaction that `POST /v1/transactions` takes, in bytes (raw form).
pub const MAX_TRANSACTION_BYTES: usize = 4_000_000;
/// The most transactions of one package (Core's `MAX_PACKAGE_COUNT`).
pub const MAX_PACKAGE: usize = 25;

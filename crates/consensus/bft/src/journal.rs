//! The write-ahead log of a member: its votes and proposals at the current height, and its locked block.
//!
//! Security: both are on disk before the message is sent. After a restart the member repeats its
//! votes and proposals (its *statements*), never contradicts them, and keeps its lock.
//!
//! There are three records. Numbers have 4 bytes, little-endian, and kinds one byte.
//!
//! * The statements: the height, then for each its round, kind (0 prevote, 1 precommit, 2
//!   proposal), block hash and signature.
//! * The lock: the height, the round, the number of prevotes, each prevote's key and signature, and
//!   the block.
//! * The height of a *lost vote*, if one was detected: a vote with this member's signature that the
//!   journal lacks, as after a restore from a backup.

use std::collections::BTreeMap;

use bytes::Bytes;
use malachitebft_core_types::{PolkaCertificate, PolkaSignature, Round, VoteType};
use synod_engine::{Record, RecordKey};
use synod_primitives::{Block, BlockHash, Height, Reader};
use synod_seal::{SealKey, Signature};

use crate::context::{BlockHeight, BlockId, Member, Types};
use crate::message::kind_code;

/// The key of the record that holds this member's votes and proposals.
const STATEMENTS: RecordKey = RecordKey(1);
/// The key of the record that holds the lock.
const LOCK: RecordKey = RecordKey(2);
/// The key of the record that holds the height of a lost vote.
const LOST: RecordKey = RecordKey(3);
/// The statement kind of a proposal; prevotes are 0 and precommits 1.
pub(crate) const PROPOSED: u8 = 2;

/// A vote's position in signing order: height, then round and kind. `None` sorts before all votes
/// of its height.
pub(crate) type Position = (Height, Option<(u32, u8)>);

/// The block that this member last precommitted, with the quorum of prevotes that justified it.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Lock {
    pub(crate) block: Block,
    pub(crate) votes: PolkaCertificate<Types>,
}

/// The messages that this member has signed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Journal {
    height: Height,
    statements: BTreeMap<(u32, u8), (BlockHash, Signature)>,
    lock: Option<Lock>,
    has_stale_lock: bool,
    /// The last vote that this journal has recorded.
    last_vote: Position,
    /// The height of a vote that this member signed but the journal lacks. Cleared when the member
    /// signs again.
    lost: Option<Height>,
}

impl Journal {
    pub(crate) fn restore(&mut self, records: &[Record]) {
        let find = |key| records.iter().find(|it| it.key == key);
        if let Some((height, statements)) = find(STATEMENTS).and_then(|it| read(&it.value)) {
            (self.height, self.statements) = (height, statements);
        }
        self.update_last_vote();
        self.lost =
            find(LOST).and_then(|it| Some(Height(u32::from_le_bytes(*it.value.first_chunk()?))));
        self.lock = find(LOCK).and_then(|it| read_lock(&it.value));
        self.lock = self
            .lock
            .take()
            .filter(|it| it.votes.height.0 == self.height.0);
        self.has_stale_lock = self.lock.is_none() && find(LOCK).is_some();
    }

    fn update_last_vote(&mut self) {
        let votes = self.statements.keys().filter(|(_, kind)| *kind != PROPOSED);
        self.last_vote = (self.height, votes.max().copied());
    }

    /// Returns the height that the statements belong to.
    pub(crate) fn height(&self) -> Height {
        self.height
    }

    /// Returns the journal's height if this member has precommitted a block at it, or else the
    /// height below.
    pub(crate) fn precommitted_height(&self) -> Height {
        let precommit = kind_code(VoteType::Precommit);
        let mut statements = self.statements.iter();
        if statements.any(|((_, kind), (hash, _))| *kind == precommit && *hash != BlockHash::ZERO) {
            self.height
        } else {
            self.height.previous().unwrap_or_default()
        }
    }

    /// Returns the height of a vote that this member has signed and this journal lacks.
    pub(crate) fn lost(&self) -> Option<Height> {
        self.lost
    }

    /// Checks a vote that this member is proven to have signed. If it is later than the journal's
    /// last vote, the journal has lost it; returns the record to persist for a newly detected loss.
    pub(crate) fn check_signed(&mut self, vote: Position) -> Option<(RecordKey, Bytes)> {
        let (height, _) = vote;
        (vote > self.last_vote && self.lost < Some(height)).then(|| {
            self.lost = Some(height);
            (LOST, height.0.to_le_bytes().to_vec().into())
        })
    }

    /// Drops the statements of lower heights.
    ///
    /// Correctness: a node that starts replays old blocks, which must not erase the restored statements.
    pub(crate) fn begin(&mut self, height: Height) {
        if self.height < height {
            self.height = height;
            self.statements.clear();
            self.has_stale_lock |= self.lock.take().is_some();
        }
    }

    pub(crate) fn lock(&self) -> Option<&Lock> {
        self.lock.as_ref()
    }

    /// Returns the greatest round in which this member has signed a message.
    pub(crate) fn last_round(&self) -> Option<u32> {
        self.statements.keys().map(|(round, _)| *round).max()
    }

    /// Returns the block hash and signature of the prevote, precommit or proposal (`kind`) that
    /// this member has made in a round.
    pub(crate) fn statement(&self, round: u32, kind: u8) -> Option<(BlockHash, Signature)> {
        self.statements.get(&(round, kind)).copied()
    }

    /// Adds a statement, and for a precommit its lock. Returns the records that must be persisted
    /// before the statement is sent.
    pub(crate) fn record(
        &mut self,
        (round, kind): (u32, u8),
        hash: BlockHash,
        signature: Signature,
        lock: Option<Lock>,
    ) -> Vec<(RecordKey, Bytes)> {
        self.statements.insert((round, kind), (hash, signature));
        self.update_last_vote();
        let mut records = vec![(STATEMENTS, self.encode())];
        records.extend(self.lost.take().map(|_| (LOST, Bytes::new())));
        if let Some(lock) = lock {
            records.push((LOCK, encode_lock(&lock)));
            self.lock = Some(lock);
            self.has_stale_lock = false;
        } else if std::mem::take(&mut self.has_stale_lock) {
            records.push((LOCK, Bytes::new()));
        }
        records
    }

    fn encode(&self) -> Bytes {
        let mut out = self.height.0.to_le_bytes().to_vec();
        for ((round, kind), (hash, signature)) in &self.statements {
            out.extend_from_slice(&round.to_le_bytes());
            out.push(*kind);
            out.extend_from_slice(hash.as_bytes());
            out.extend_from_slice(signature);
        }
        out.into()
    }
}

type Statements = BTreeMap<(u32, u8), (BlockHash, Signature)>;

fn read(bytes: &Bytes) -> Option<(Height, Statements)> {
    let mut reader = Reader::new(bytes);
    let height = Height(reader.read_u32().ok()?);
    let mut statements = BTreeMap::new();
    while reader.remaining() > 0 {
        let place = (reader.read_u32().ok()?, reader.read_u8().ok()?);
        let hash = BlockHash::from_bytes(reader.read_array().ok()?);
        statements.insert(place, (hash, reader.read_array().ok()?));
    }
    Some((height, statements))
}

fn encode_lock(lock: &Lock) -> Bytes {
    let votes = &lock.votes;
    let count = u32::try_from(votes.polka_signatures.len()).unwrap_or(0);
    let mut out = votes.height.0.to_le_bytes().to_vec();
    out.extend_from_slice(&votes.round.as_u32().unwrap_or(0).to_le_bytes());
    out.extend_from_slice(&count.to_le_bytes());
    for it in &votes.polka_signatures {
        out.extend_from_slice(&it.address.0.0);
        out.extend_from_slice(&it.signature);
    }
    out.extend_from_slice(lock.block.raw());
    out.into()
}

fn read_lock(bytes: &Bytes) -> Option<Lock> {
    let mut reader = Reader::new(bytes);
    let height = BlockHeight(reader.read_u32().ok()?);
    let round = Round::new(reader.read_u32().ok()?);
    let count = reader.read_u32().ok()?;
    let mut polka_signatures = Vec::new();
    for _ in 0..count {
        let address = Member(SealKey(reader.read_array().ok()?));
        let signature = reader.read_array().ok()?;
        polka_signatures.push(PolkaSignature { address, signature });
    }
    let block = Block::decode(&reader.read_bytes(reader.remaining()).ok()?).ok()?;
    let votes = PolkaCertificate {
        height,
        round,
        value_id: BlockId(block.hash()),
        polka_signatures,
    };
    Some(Lock { block, votes })
}

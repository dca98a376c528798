//! Who owns a validator key, and the commission that it charges (ADR 28).

use std::collections::BTreeMap;

use synod_primitives::{Height, OutPoint, Script, tagged_hash};

use crate::history::HistoryChange;
use crate::program::StakeProgram;
use crate::quantity::{DelegateHash, OwnerHash, SealKey};
use crate::signature::{Signature, is_signature};
use crate::stake::{StakeChange, StakeCoin, StakeTable};

/// `OP_RETURN`, `OP_PUSHDATA1`, the length 100, and the tag.
const PROOF_PREFIX: &[u8] = b"\x6a\x4c\x64SYNP";

/// A sealing key's signature that names its owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OwnerProof {
    /// The sealing key.
    pub key: SealKey,
    /// Its signature over [`OwnerProof::digest`].
    pub signature: Signature,
}

impl OwnerProof {
    /// Returns what the key signs.
    #[must_use]
    pub fn digest(chain_id: &[u8; 32], owner: OwnerHash) -> [u8; 32] {
        tagged_hash("synod/owner/1", &[chain_id, &owner.0])
    }

    /// Returns the output script.
    #[must_use]
    pub fn script(&self) -> Script {
        Script::new([PROOF_PREFIX, &self.key.0, &self.signature].concat())
    }

    /// Reads an output script; `None` if it is no proof.
    #[must_use]
    pub fn of_script(script: &[u8]) -> Option<Self> {
        let (key, signature) = script.strip_prefix(PROOF_PREFIX)?.split_first_chunk()?;
        Some(Self {
            key: SealKey(*key),
            signature: signature.try_into().ok()?,
        })
    }

    /// Returns whether the delegate of `bond` has named the owner of `bond` on this chain.
    #[must_use]
    pub fn proves(&self, bond: &StakeProgram, chain_id: &[u8; 32]) -> bool {
        self.key.delegate_hash() == bond.delegate
            && is_signature(
                &self.key,
                &self.signature,
                Self::digest(chain_id, bond.owner),
            )
    }
}

/// A commission, with the increase that may be pending.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Commission {
    /// The rate below `from`.
    pub former_percent: u8,
    /// The rate that the registration declares.
    pub declared_percent: u8,
    /// The first block with the declared rate.
    pub from: Height,
}

impl Commission {
    fn constant(percent: u8) -> Self {
        Self {
            former_percent: percent,
            declared_percent: percent,
            from: Height::GENESIS,
        }
    }

    /// Returns the rate of the block at `height`.
    #[must_use]
    pub fn percent_at(&self, height: Height) -> u8 {
        if height < self.from {
            self.former_percent
        } else {
            self.declared_percent
        }
    }

    fn declare(self, percent: u8, change: &HistoryChange) -> Self {
        let former_percent = self.percent_at(change.height.next());
        if percent <= former_percent {
            return Self::constant(percent);
        }
        let from = if percent <= self.declared_percent {
            self.from
        } else {
            Height(change.height.0.saturating_add(change.unbonding_blocks))
        };
        Self {
            former_percent,
            declared_percent: percent,
            from,
        }
    }
}

/// The owner and terms of a validator key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeyRecord {
    /// Whose registrations count.
    pub owner: OwnerHash,
    /// Whether the key or the chain spec has named that owner.
    pub is_proven: bool,
    /// The registration that counts, or the last one that did.
    pub registration: OutPoint,
    /// Its anchor.
    pub anchor: [u8; 32],
    /// The registration that introduced that anchor.
    pub anchored_by: OutPoint,
    /// The commission.
    pub commission: Commission,
}

impl KeyRecord {
    fn new(outpoint: OutPoint, coin: &StakeCoin, bootstrap_height: Height) -> Option<Self> {
        Some(Self {
            owner: coin.program.owner,
            is_proven: coin.height <= bootstrap_height,
            registration: outpoint,
            anchor: coin.anchor?,
            anchored_by: outpoint,
            commission: Commission::constant(coin.commission_percent),
        })
    }
}

impl StakeTable {
    /// Returns the record of a key. Until its registrations change under the amendment, the oldest determines it.
    #[must_use]
    pub fn key_record(
        &self,
        delegate: &DelegateHash,
        bootstrap_height: Height,
    ) -> Option<KeyRecord> {
        self.stored_record(delegate).copied().or_else(|| {
            let (outpoint, coin) = self.registrations(delegate).next()?;
            KeyRecord::new(*outpoint, coin, bootstrap_height)
        })
    }

    /// Returns the registration that counts for a key.
    #[must_use]
    pub fn registration(&self, delegate: &DelegateHash) -> Option<(&OutPoint, &StakeCoin)> {
        match self.stored_record(delegate) {
            Some(record) => self.coins.get_key_value(&record.registration),
            None => self.registrations(delegate).next(),
        }
    }

    /// Returns the anchor of a registered key, with the registration that introduced it.
    #[must_use]
    pub fn anchor(&self, delegate: &DelegateHash) -> Option<(OutPoint, [u8; 32])> {
        let (outpoint, coin) = self.registration(delegate)?;
        let first = self
            .stored_record(delegate)
            .map_or(*outpoint, |record| record.anchored_by);
        Some((first, coin.anchor?))
    }

    /// Returns a key's commission in the block at `height`; 0 without a registration.
    pub(crate) fn commission_percent(&self, delegate: &DelegateHash, height: Height) -> u8 {
        self.registration(delegate).map_or(0, |(_, coin)| {
            self.stored_record(delegate)
                .map_or(coin.commission_percent, |record| {
                    record.commission.percent_at(height)
                })
        })
    }

    fn stored_record(&self, delegate: &DelegateHash) -> Option<&KeyRecord> {
        self.history.as_ref()?.keys.get(delegate)
    }

    /// Before a block is applied: returns the keys whose registrations it changes, with their owners after it.
    pub(crate) fn claims(
        &self,
        change: &StakeChange,
        history: &HistoryChange,
    ) -> BTreeMap<DelegateHash, KeyRecord> {
        let spent = change
            .spent
            .iter()
            .filter_map(|outpoint| self.coins.get_key_value(outpoint));
        let created = change
            .created
            .iter()
            .map(|(outpoint, coin)| (outpoint, coin));
        let mut records = BTreeMap::new();
        for (outpoint, coin) in spent.chain(created) {
            if let Some(first) = KeyRecord::new(*outpoint, coin, history.bootstrap_height) {
                let delegate = coin.program.delegate;
                records.entry(delegate).or_insert_with(|| {
                    self.key_record(&delegate, history.bootstrap_height)
                        .unwrap_or_else(|| self.first_claim(&delegate, first))
                });
            }
        }
        for (outpoint, bond) in &history.proven {
            if let Some(record) = records
                .get_mut(&bond.delegate)
                .filter(|record| !record.is_proven)
            {
                record.owner = bond.owner;
                record.is_proven = true;
                record.registration = *outpoint;
            }
        }
        for step in history.moves.iter().filter(|step| step.is_registration) {
            if let Some(record) = records.get_mut(&step.program.delegate)
                && step
                    .sources
                    .iter()
                    .any(|(source, _)| *source == record.registration)
            {
                record.registration = step.outpoint;
            }
        }
        records
    }

    /// Delegators who precede a key's first registration have agreed to no commission, so it is an increase.
    fn first_claim(&self, delegate: &DelegateHash, mut record: KeyRecord) -> KeyRecord {
        if self
            .largest(delegate)
            .any(|(_, coin)| coin.program.owner != record.owner)
        {
            record.commission = Commission::constant(0);
        }
        record
    }

    /// After a block is applied: gives a record the terms of the registration that now counts.
    pub(crate) fn with_terms(
        &self,
        delegate: &DelegateHash,
        mut record: KeyRecord,
        history: &HistoryChange,
    ) -> KeyRecord {
        let current = self.coins.get_key_value(&record.registration).or_else(|| {
            self.registrations(delegate)
                .find(|(_, coin)| coin.program.owner == record.owner)
        });
        if let Some((outpoint, coin)) = current {
            record.registration = *outpoint;
            record.commission = record.commission.declare(coin.commission_percent, history);
            if let Some(anchor) = coin.anchor.filter(|anchor| *anchor != record.anchor) {
                record.anchor = anchor;
                record.anchored_by = *outpoint;
            }
        }
        record
    }
}

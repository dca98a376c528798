//! Serializes the chain state in the order of its fields, without undo data.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use synod_engine::FinalBlock;
use synod_primitives::Reader;
use synod_seal::{Epoch, Slot, StakeTable, put_count};

use super::{ActiveChain, RevealState, RoundSchedule};
use crate::electorate::Electorate;
use crate::fields::{read_delegate, read_height};
use crate::jail::Jail;
use crate::round::Round;
use crate::settings::Settings;
use crate::tally::Tally;
use crate::votes::Votes;

impl ActiveChain {
    /// Returns a copy of the chain rewound to `block`; `None` if the undo data does not lead there.
    pub(crate) fn at(&self, block: &FinalBlock) -> Option<Self> {
        let mut chain = self.clone();
        while chain.tip.height > block.height {
            let tip = chain.tip.hash;
            if !chain.disconnect(tip) {
                return None;
            }
        }
        (chain.tip == *block).then_some(chain)
    }

    /// Returns whether two chains have the same tip and state. Only the votes that both still keep are compared.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        let base = self.votes.base().max(other.votes.base());
        let encoded = |chain: &Self| {
            let mut chain = chain.clone();
            chain.votes.forget_up_to(base);
            let mut out = Vec::new();
            chain.encode(&mut out);
            out
        };
        self.tip == other.tip && encoded(self) == encoded(other)
    }

    /// Appends the state without the tip, which the caller stores separately.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.slot.0.to_le_bytes());
        out.extend_from_slice(&self.mix);
        self.tally.table().encode(out);
        self.votes.encode(out);
        put_count(out, self.revealed.len());
        for (delegate, revealed) in &self.revealed {
            out.extend_from_slice(&delegate.0);
            out.extend_from_slice(&revealed.anchor);
            out.extend_from_slice(&revealed.last);
        }
        out.push(u8::from(self.schedule.is_some()));
        if let Some(schedule) = &self.schedule {
            schedule.encode(out);
        }
        self.jail.encode(self.terms().orderly_turnover, out);
        put_count(out, self.sealed_slots.len());
        for slot in &self.sealed_slots {
            out.extend_from_slice(&slot.0.to_le_bytes());
        }
    }

    /// Reads what [`ActiveChain::encode`] wrote.
    pub(crate) fn decode(
        settings: Settings,
        tip: FinalBlock,
        reader: &mut Reader<'_>,
    ) -> Option<Self> {
        let slot = Slot(reader.read_u64().ok()?);
        let mix = reader.read_array().ok()?;
        let tally = Tally::of(StakeTable::decode(reader)?);
        let votes = Votes::decode(&settings, reader)?;
        let mut revealed = BTreeMap::new();
        for _ in 0..reader.read_u32().ok()? {
            let delegate = read_delegate(reader)?;
            let state = RevealState {
                anchor: reader.read_array().ok()?,
                last: reader.read_array().ok()?,
            };
            revealed.insert(delegate, state);
        }
        let schedule = match reader.read_u8().ok()? {
            0 => None,
            _ => Some(Arc::new(RoundSchedule::decode(&settings, reader)?)),
        };
        let has_laps = settings.terms.at(tip.height).orderly_turnover;
        let jail = Arc::new(Jail::decode(has_laps, reader)?);
        let mut sealed_slots = Vec::new();
        for _ in 0..reader.read_u32().ok()? {
            sealed_slots.push(Slot(reader.read_u64().ok()?));
        }
        Some(Self {
            settings,
            recoveries: Arc::default(),
            tip,
            slot,
            mix,
            tally,
            votes,
            revealed,
            schedule,
            jail,
            sealed_slots,
            undo: VecDeque::new(),
        })
    }
}

impl RoundSchedule {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.current.0.to_le_bytes());
        put_count(out, self.since.len());
        for (delegate, since) in &self.since {
            out.extend_from_slice(&delegate.0);
            out.extend_from_slice(&since.0.to_le_bytes());
        }
        put_count(out, self.rounds.len());
        for round in self.rounds.values() {
            round.encode(out);
        }
        if let Some(electorate) = &self.electorate {
            electorate.encode(out);
        }
    }

    fn decode(settings: &Settings, reader: &mut Reader<'_>) -> Option<Self> {
        let current = Epoch(reader.read_u64().ok()?);
        let mut since = BTreeMap::new();
        for _ in 0..reader.read_u32().ok()? {
            let delegate = read_delegate(reader)?;
            since.insert(delegate, read_height(reader)?);
        }
        let mut rounds = BTreeMap::new();
        for _ in 0..reader.read_u32().ok()? {
            let round = Round::decode(settings, reader)?;
            rounds.insert(round.number(), Arc::new(round));
        }
        let electorate = if settings.terms.founding().has_handover {
            Some(Arc::new(Electorate::decode(reader)?))
        } else {
            None
        };
        Some(Self {
            current,
            since,
            rounds,
            electorate,
        })
    }
}

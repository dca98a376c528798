//! Serializes the state at the finalized block, so that a restart need not replay the chain.
//!
//! Version 1 has these fields. Each list is preceded by its length in 4 bytes.
//!
//! 1. The version, in one byte.
//! 2. The finalized block, as in [`crate::record`].
//! 3. The mix and the stake table.
//! 4. Four lists: the creation epoch of each bond, the last proposal epoch of each validator, the
//!    latest reveals, and the included votes.
//! 5. The list of validator snapshots taken at or below the block, each preceded by a byte that is
//!    1 if it is in `Snapshots::rooted`.
//! 6. From rules version 2 on, the electorate of the finalized checkpoint.
//! 7. The list of the last epoch in which each validator led a slot, unless it is empty.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use synod_engine::FinalBlock;
use synod_primitives::{BlockHash, Reader};
use synod_seal::{
    Checkpoint, DelegateHash, Epoch, SealKey, StakeTable, VoteLink, put_count, put_outpoint,
    read_outpoint,
};

use crate::electorate::Electorate;
use crate::record::Finality;
use crate::snapshot::Snapshot;
use crate::state::ChainState;
use crate::tree::Tree;
use crate::{ActiveChain, ProofOfStake, Snapshots};

const VERSION: u8 = 1;
/// The encoded size of the finalized block's record, in bytes.
const FINALITY_SIZE: usize = 52;

/// A decoded state record.
struct Restored {
    finality: Finality,
    state: ChainState,
    snapshots: Snapshots,
    electorate: Option<Electorate>,
}

impl ProofOfStake {
    /// Encodes the state at the final block, when that is connected.
    pub(crate) fn encode_state(&self) -> Option<(FinalBlock, Bytes)> {
        let finality = self.checkpoints.finality?;
        if finality.block != self.tree.root {
            return None;
        }
        let mut state = self.active.state.clone();
        for undo in self.active.undos.iter().rev() {
            state.disconnect(undo.clone());
        }
        if state.tip != finality.block {
            return None;
        }
        let mut out = vec![VERSION];
        out.extend_from_slice(&finality.record().value);
        put_state(&mut out, &state);
        let rooted = self.snapshots.rooted.values().map(|it| (true, it));
        let at_root = self.snapshots.taken.iter();
        let at_root = at_root.filter(|((_, at), _)| *at == finality.block.hash);
        let at_root = at_root.map(|(_, it)| (false, it));
        let all: Vec<(bool, &Arc<Snapshot>)> = rooted.chain(at_root).collect();
        put_count(&mut out, all.len());
        for (is_rooted, snapshot) in all {
            out.push(u8::from(is_rooted));
            snapshot.encode(&mut out);
        }
        if self.has_handover() {
            self.checkpoints
                .electorates
                .get(&finality.checkpoint())?
                .encode(&mut out);
        }
        if !state.drawn_in.is_empty() {
            put_epochs(&mut out, &state.drawn_in);
        }
        Some((finality.block, out.into()))
    }

    /// Returns whether an encoded state matches the state at the active tip. The checkpoint's
    /// epoch, its electorate and the included votes are not compared, because they depend on later
    /// blocks.
    pub(crate) fn confirms(&self, bytes: &Bytes) -> bool {
        let Some(given) = decode(bytes, self.has_handover()) else {
            return false;
        };
        let encoded = |state: &ChainState| {
            let mut out = Vec::new();
            let included = BTreeSet::new();
            put_state(
                &mut out,
                &ChainState {
                    included,
                    ..state.clone()
                },
            );
            out
        };
        let own = &self.active.state;
        let rooted = given.snapshots.rooted.values();
        let mut snapshots = rooted.chain(given.snapshots.taken.values());
        (own.tip, own.slot) == (given.state.tip, given.state.slot)
            && own.drawn_in == given.state.drawn_in
            && encoded(own) == encoded(&given.state)
            && snapshots.all(|it| {
                let is_past = it.epoch < given.finality.epoch;
                is_past || self.snapshot(&own.tip.hash, it.epoch).as_ref() == Some(it)
            })
    }

    /// Restores the engine from an encoded state. An undecodable state is ignored.
    pub(crate) fn restore_state(&mut self, bytes: &Bytes) {
        let Some(restored) = decode(bytes, self.has_handover()) else {
            return;
        };
        let Restored {
            finality,
            state,
            snapshots,
            electorate,
        } = restored;
        if let Some(electorate) = electorate {
            self.checkpoints
                .electorates
                .insert(finality.checkpoint(), electorate);
        }
        self.tree = Tree::new(finality.block);
        self.tree.root_slot = finality.slot;
        self.active = ActiveChain {
            state,
            undos: Vec::new(),
        };
        self.snapshots = snapshots;
        self.checkpoints.justified.insert(finality.checkpoint());
        let last = self.checkpoints.finality.get_or_insert(finality);
        if last.epoch < finality.epoch {
            *last = finality;
        }
    }
}

fn put_state(out: &mut Vec<u8>, state: &ChainState) {
    out.extend_from_slice(&state.mix);
    state.table.encode(out);
    put_count(out, state.bonded_in.len());
    for (outpoint, epoch) in &state.bonded_in {
        put_outpoint(out, outpoint);
        out.push(u8::from(epoch.is_some()));
        out.extend_from_slice(&epoch.unwrap_or_default().0.to_le_bytes());
    }
    put_epochs(out, &state.proposed_in);
    put_count(out, state.reveals.len());
    for (outpoint, reveal) in &state.reveals {
        put_outpoint(out, outpoint);
        out.extend_from_slice(reveal);
    }
    put_count(out, state.included.len());
    for (link, key) in &state.included {
        out.extend_from_slice(&link.encode());
        out.extend_from_slice(&key.0);
    }
}

fn decode(bytes: &Bytes, has_electorate: bool) -> Option<Restored> {
    let mut reader = Reader::new(bytes);
    if reader.read_u8().ok()? != VERSION {
        return None;
    }
    let finality = Finality::decode(&reader.read_bytes(FINALITY_SIZE).ok()?)?;
    let mut state = read_state(&mut reader, &finality)?;
    let mut snapshots = Snapshots::default();
    for _ in 0..reader.read_u32().ok()? {
        let is_rooted = reader.read_u8().ok()? != 0;
        let snapshot = Arc::new(Snapshot::decode(&mut reader)?);
        let (epoch, at) = (snapshot.epoch, snapshot.at);
        if is_rooted {
            snapshots.rooted.insert(epoch, snapshot);
        } else {
            snapshots.taken.insert((epoch, at), snapshot);
        }
    }
    let electorate = if has_electorate {
        Some(Electorate::decode(&mut reader)?)
    } else {
        None
    };
    if reader.remaining() > 0 {
        state.drawn_in = read_epochs(&mut reader).filter(|it| !it.is_empty())?;
    }
    reader.finish().ok()?;
    Some(Restored {
        finality,
        state,
        snapshots,
        electorate,
    })
}

fn read_state(reader: &mut Reader<'_>, finality: &Finality) -> Option<ChainState> {
    let mix = reader.read_array().ok()?;
    let table = StakeTable::decode(reader)?;
    let mut bonded_in = BTreeMap::new();
    for _ in 0..reader.read_u32().ok()? {
        let outpoint = read_outpoint(reader)?;
        let is_some = reader.read_u8().ok()? != 0;
        let epoch = Epoch(reader.read_u64().ok()?);
        bonded_in.insert(outpoint, is_some.then_some(epoch));
    }
    let proposed_in = read_epochs(reader)?;
    let mut reveals = BTreeMap::new();
    for _ in 0..reader.read_u32().ok()? {
        let outpoint = read_outpoint(reader)?;
        reveals.insert(outpoint, reader.read_array().ok()?);
    }
    let mut included = BTreeSet::new();
    for _ in 0..reader.read_u32().ok()? {
        let link = VoteLink {
            source: read_checkpoint(reader)?,
            target: read_checkpoint(reader)?,
        };
        included.insert((link, SealKey(reader.read_array().ok()?)));
    }
    Some(ChainState {
        tip: finality.block,
        slot: finality.slot,
        table,
        bonded_in,
        proposed_in,
        drawn_in: BTreeMap::new(),
        reveals,
        mix,
        included,
    })
}

fn put_epochs(out: &mut Vec<u8>, epochs: &BTreeMap<DelegateHash, Epoch>) {
    put_count(out, epochs.len());
    for (delegate, epoch) in epochs {
        out.extend_from_slice(&delegate.0);
        out.extend_from_slice(&epoch.0.to_le_bytes());
    }
}

fn read_epochs(reader: &mut Reader<'_>) -> Option<BTreeMap<DelegateHash, Epoch>> {
    (0..reader.read_u32().ok()?)
        .map(|_| {
            Some((
                DelegateHash(reader.read_array().ok()?),
                Epoch(reader.read_u64().ok()?),
            ))
        })
        .collect()
}

fn read_checkpoint(reader: &mut Reader<'_>) -> Option<Checkpoint> {
    Some(Checkpoint {
        epoch: Epoch(reader.read_u64().ok()?),
        hash: BlockHash::from_bytes(reader.read_array().ok()?),
    })
}

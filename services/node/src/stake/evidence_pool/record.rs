//! Saves the evidence pool, and brings it back to the tip after a start.
//!
//! The record is a list of pairs of byte strings, each after its length: the two statements of each piece of evidence
//! in the order of arrival, and then [`INDEX_TAG`] with what was derived from the chain. That is the height and hash
//! of the last block, the unbonding stake, and the key, height and txid of each piece that is in a block.

use std::sync::Mutex;

use bytes::Bytes;
use synod_node_core::{MIN_BLOCKS_KEPT, Node, StorageError};
use synod_primitives::encode::write_var_bytes;
use synod_primitives::{BlockHash, Height, Reader, Txid};
use synod_seal::{Evidence, SealKey};

use super::{EvidencePool, Inner, UnbondingStake};

const INDEX_TAG: &[u8] = b"index/1";
/// After how many blocks the pool is saved. Correctness: pruning keeps those that a start has to read again.
const SAVE_INTERVAL: u32 = MIN_BLOCKS_KEPT - 1;
/// How many headers are read at once.
const HEADERS_PER_READ: u32 = 1024;

impl EvidencePool {
    /// Decodes a saved pool. Evidence that is damaged or invalid is left out; peers can send it again.
    #[must_use]
    pub fn restore(chain_id: [u8; 32], saved: Option<&Bytes>) -> Self {
        let mut inner = Inner::default();
        let saved = saved.cloned().unwrap_or_default();
        let mut reader = Reader::new(&saved);
        while let (Ok(first), Ok(second)) = (reader.read_var_bytes(), reader.read_var_bytes()) {
            if first == INDEX_TAG {
                inner.position = inner.read_index(&mut Reader::new(&second));
            } else if let Ok(evidence) = Evidence::decode(&first, &second)
                && let Ok(key) = evidence.check(&chain_id)
            {
                inner.add(key, &evidence, None);
            }
        }
        inner.is_unsaved = false;
        Self {
            chain_id,
            inner: Mutex::new(inner),
        }
    }

    /// Reads the blocks since the last save; without one, those of the unbonding period.
    pub(in crate::stake) fn catch_up(
        &self,
        node: &mut Node,
        unbonding_blocks: u32,
    ) -> Result<(), StorageError> {
        let (tip, position) = (node.view().height.0, self.lock().position);
        let first = match position {
            Some((height, hash)) => node.chain().fork_height(hash)?.min(height).next(),
            None => Height(
                tip.saturating_sub(unbonding_blocks.max(SAVE_INTERVAL))
                    .max(1),
            ),
        };
        self.disconnect(first);
        let first = first.max(node.chain().pruned_below()).0;
        if tip.saturating_sub(first) > HEADERS_PER_READ {
            tracing::info!(from = first, to = tip, "indexing unbonding stake");
        }
        for start in (first..=tip).step_by(HEADERS_PER_READ as usize) {
            let records = node
                .chain()
                .active_headers(Height(start), HEADERS_PER_READ)?;
            // A node that started from a snapshot lacks the blocks below it.
            for record in records.iter().filter(|record| record.status.has_block()) {
                match node.chain_mut().block(record.hash) {
                    Err(StorageError::Corrupt(error)) => {
                        tracing::warn!(
                            height = record.height.0,
                            error,
                            "cannot index the unbonding stake of a damaged block"
                        );
                    }
                    block => self.connect(&*block?, record.height),
                }
            }
        }
        Ok(())
    }

    /// Writes the record if it lacks any block, so that the next start reads none.
    pub(in crate::stake) fn flush(&self, node: &mut Node) -> Result<(), StorageError> {
        let mut inner = self.lock();
        inner.is_unsaved |= inner.unsaved_blocks > 0;
        drop(inner);
        self.save(node)
    }

    /// Writes the record if there is new evidence, or enough new blocks.
    pub(in crate::stake) fn save(&self, node: &mut Node) -> Result<(), StorageError> {
        let inner = self.lock();
        if !inner.is_unsaved && inner.unsaved_blocks < SAVE_INTERVAL {
            return Ok(());
        }
        let record = inner.encode();
        // Correctness: only the chain thread changes the pool, so readers need not wait for the disk.
        drop(inner);
        node.set_record(super::EVIDENCE_RECORD, record)?;
        let mut inner = self.lock();
        (inner.is_unsaved, inner.unsaved_blocks) = (false, 0);
        Ok(())
    }
}

impl Inner {
    fn encode(&self) -> Bytes {
        let mut pieces: Vec<_> = self.by_key.values().collect();
        pieces.sort_by_key(|piece| piece.order);
        let mut out = Vec::new();
        for piece in &pieces {
            write_var_bytes(&mut out, &piece.evidence.first.encode());
            write_var_bytes(&mut out, &piece.evidence.second.encode());
        }
        if let Some((height, hash)) = self.position {
            let mut index = height.0.to_le_bytes().to_vec();
            index.extend(hash.as_bytes());
            self.unbonding.encode(&mut index);
            for piece in pieces {
                if let Some((height, txid)) = piece.included {
                    index.extend(piece.key.0);
                    index.extend(height.0.to_le_bytes());
                    index.extend(txid.as_bytes());
                }
            }
            write_var_bytes(&mut out, INDEX_TAG);
            write_var_bytes(&mut out, &index);
        }
        out.into()
    }

    /// Restores what was derived from the chain; returns its position.
    fn read_index(&mut self, reader: &mut Reader<'_>) -> Option<(Height, BlockHash)> {
        let height = Height(reader.read_u32().ok()?);
        let hash = BlockHash::from_bytes(reader.read_array().ok()?);
        self.unbonding = UnbondingStake::decode(reader)?;
        while reader.remaining() > 0 {
            let piece = self.by_key.get_mut(&SealKey(reader.read_array().ok()?))?;
            let at = Height(reader.read_u32().ok()?);
            piece.included = Some((at, Txid::from_bytes(reader.read_array().ok()?)));
        }
        Some((height, hash))
    }
}

#[cfg(test)]
mod tests {
    use synod_seal::{Checkpoint, Epoch, OwnerHash, StakeKind, StakeProgram, Statement, VoteLink};
    use synod_testkit::{Author, Bond, SealedSpec, Signer, open_in_memory};

    use super::*;
    use crate::stake::unbonding::tests::block;

    fn double_vote(signer: &Signer, chain_id: &[u8; 32]) -> Evidence {
        let checkpoint = |epoch, byte| Checkpoint {
            epoch: Epoch(epoch),
            hash: BlockHash::from_bytes([byte; 32]),
        };
        let [first, second] = [1, 2].map(|byte| {
            let link = VoteLink {
                source: checkpoint(0, 0),
                target: checkpoint(1, byte),
            };
            Statement::Vote(Box::new(signer.vote(link, chain_id)))
        });
        Evidence { first, second }
    }

    #[test]
    fn a_restart_keeps_the_evidence_and_the_unbonding_stake_of_blocks_that_it_does_not_read() {
        let bonds = vec![Bond {
            seed: 1,
            amount_sat: 5_000_000_000,
        }];
        let spec = SealedSpec {
            engine: "pos",
            rules: String::new(),
            settings: String::new(),
            time: 1_800_000_000,
            blocks: 3,
            bonds,
        };
        let author = Author::new(spec.spec(), &[1]);
        let (chain_id, mut node) = (
            author.spec.chain_id().0,
            open_in_memory(&author.spec, spec.time.into()),
        );
        let blocks = author.bootstrap(&mut node);
        let running = EvidencePool::restore(chain_id, None);
        for signer in [3, 1, 2].map(Signer::new) {
            let included = Some((Height(1), Txid::from_bytes(signer.public().0)));
            running
                .lock()
                .add(signer.public(), &double_vote(&signer, &chain_id), included);
        }
        let delegate = Signer::new(2).public().delegate_hash();
        let program = StakeProgram {
            kind: StakeKind::Unbonding,
            owner: OwnerHash([1; 20]),
            delegate,
        };
        // The node does not have this block, so only the record can supply its output.
        running.connect(
            &block(synod_primitives::OutPoint::NULL, program.script()),
            Height(1),
        );
        running.connect(&blocks[1], Height(2));
        let saved = running.lock().encode();
        running.connect(&blocks[2], Height(3));

        let restarted = EvidencePool::restore(chain_id, Some(&saved));
        restarted.catch_up(&mut node, 256).expect("storage works");
        assert!(restarted.has_unbonding_stake(&delegate));
        assert_eq!(restarted.newest_first(), running.newest_first());
        assert_eq!(restarted.lock().encode(), running.lock().encode());
    }
}

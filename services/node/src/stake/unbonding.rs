//! Unbonding stake, which no longer counts for the engine but can still be slashed.

mod record;

use std::collections::BTreeMap;

use synod_ledger::{LiableStake, REGISTRATION_INDEX, StakeTag};
use synod_primitives::{Amount, Block, Height, OutPoint, Transaction};
use synod_seal::{DelegateHash, StakeKind, StakeProgram};

/// The most outputs that are tracked. Further ones are not slashed by this node; anyone with the
/// evidence can build the transaction.
const MAX_UNBONDING_OUTPUTS: usize = 50_000;

/// Unbonding outputs of the active chain.
#[derive(Debug, Default)]
pub(super) struct UnbondingStake {
    outputs: BTreeMap<OutPoint, UnbondingOutput>,
    /// The heights of the bonded outputs in the blocks seen, and of their spends.
    bonded: BTreeMap<OutPoint, (Height, Option<Height>)>,
}

/// The stake that an unbonding output came from. The ledger does not know it, but this node's blocks respect it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Origin {
    /// The height of its oldest output; 0 if that is unknown.
    pub(super) bonded: Height,
    pub(super) has_registration: bool,
}

#[derive(Clone, Copy, Debug)]
struct UnbondingOutput {
    program: StakeProgram,
    amount: Amount,
    created: Height,
    origin: Origin,
    spent: Option<Height>,
}

impl UnbondingStake {
    /// Adds a connected block.
    pub(super) fn connect(&mut self, block: &Block, height: Height) {
        for transaction in block.transactions() {
            let origin = self.origin(transaction);
            for input in transaction.inputs() {
                if let Some((_, spent)) = self.bonded.get_mut(&input.prevout) {
                    *spent = Some(height);
                }
                if let Some(unbonding) = self.outputs.get_mut(&input.prevout) {
                    unbonding.spent = Some(height);
                }
            }
            for (vout, output) in (0..).zip(transaction.outputs()) {
                let program = StakeProgram::of_script(output.script_pubkey.as_bytes());
                if program.is_some_and(|stake| stake.kind == StakeKind::Bonded)
                    && self.bonded.len() < MAX_UNBONDING_OUTPUTS
                {
                    self.bonded
                        .insert(transaction.outpoint(vout), (height, None));
                }
                let program = program.filter(|it| {
                    it.kind == StakeKind::Unbonding && it.delegate != DelegateHash::ZERO
                });
                if let Some(program) =
                    program.filter(|_| self.outputs.len() < MAX_UNBONDING_OUTPUTS)
                {
                    let unbonding = UnbondingOutput {
                        program,
                        amount: output.value,
                        created: height,
                        origin,
                        spent: None,
                    };
                    self.outputs.insert(transaction.outpoint(vout), unbonding);
                }
            }
        }
    }

    fn origin(&self, transaction: &Transaction) -> Origin {
        let mut unbonded = transaction
            .inputs()
            .iter()
            .filter(|input| input.witness.last() == Some(&[StakeTag::Unbond.byte()]))
            .map(|input| input.prevout);
        let heights = unbonded
            .clone()
            .map(|outpoint| self.bonded.get(&outpoint).map(|(created, _)| *created));
        Origin {
            bonded: heights.min().flatten().unwrap_or(Height::GENESIS),
            has_registration: unbonded.any(|outpoint| outpoint.vout == REGISTRATION_INDEX),
        }
    }

    /// Undoes the blocks from a height on.
    pub(super) fn disconnect(&mut self, height: Height) {
        self.bonded.retain(|_, (created, spent)| {
            *spent = spent.filter(|at| *at < height);
            *created < height
        });
        self.outputs
            .retain(|_, unbonding| unbonding.created < height);
        for unbonding in self.outputs.values_mut() {
            unbonding.spent = unbonding.spent.filter(|at| *at < height);
        }
    }

    /// Forgets outputs that were spent in final blocks.
    pub(super) fn prune(&mut self, finalized: Height) {
        self.bonded
            .retain(|_, (_, spent)| spent.is_none_or(|at| at > finalized));
        self.outputs
            .retain(|_, unbonding| unbonding.spent.is_none_or(|at| at > finalized));
    }

    /// Returns the unspent outputs of a delegate.
    pub(super) fn of(&self, delegate: &DelegateHash) -> Vec<LiableStake> {
        self.matching(delegate, |_, _| true)
    }

    /// Returns the unspent outputs of a delegate whose heights and origins match.
    pub(super) fn matching(
        &self,
        delegate: &DelegateHash,
        is_match: impl Fn(Height, Origin) -> bool,
    ) -> Vec<LiableStake> {
        let theirs = self.outputs.iter();
        let theirs =
            theirs.filter(|(_, it)| it.program.delegate == *delegate && it.spent.is_none());
        theirs
            .filter(|(_, output)| is_match(output.created, output.origin))
            .map(|(outpoint, it)| LiableStake {
                outpoint: *outpoint,
                program: it.program,
                amount: it.amount,
                created: it.created,
            })
            .collect()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use synod_primitives::{
        BlockHash, CompactTarget, Header, MerkleRoot, Script, Transaction, TxIn, TxOut, Witness,
    };
    use synod_seal::OwnerHash;

    use super::*;

    fn program(delegate: u8) -> StakeProgram {
        StakeProgram {
            kind: StakeKind::Unbonding,
            owner: OwnerHash([1; 20]),
            delegate: DelegateHash([delegate; 20]),
        }
    }

    pub(in crate::stake) fn block(prevout: OutPoint, script: Script) -> Block {
        let input = TxIn {
            prevout,
            script_sig: Script::default(),
            sequence: 0,
            witness: Witness::from_items(&[vec![StakeTag::Unbond.byte()]]),
        };
        let output = TxOut {
            value: Amount::from_sat(5),
            script_pubkey: script,
        };
        let header = Header {
            version: 1,
            previous_block_hash: BlockHash::ZERO,
            merkle_root: MerkleRoot::ZERO,
            time: 1,
            bits: CompactTarget(0x207f_ffff),
            nonce: 0,
        };
        let transaction = Transaction::new(2, vec![input], vec![output], 0);
        Block::new(header, vec![transaction])
    }

    #[test]
    fn unbonding_stake_keeps_the_height_and_kind_of_its_origin() {
        let mut stake = UnbondingStake::default();
        let bonded = StakeProgram {
            kind: StakeKind::Bonded,
            ..program(2)
        };
        let delegation = block(OutPoint::NULL, bonded.script());
        stake.connect(&delegation, Height(5));
        // Output 1 represents a registration that this node has not seen.
        for (vout, expected) in [(0, (Height(5), false)), (1, (Height::GENESIS, true))] {
            let outpoint = delegation.transactions()[0].outpoint(vout);
            stake.connect(&block(outpoint, program(2).script()), Height(9));
            let found = stake.matching(&bonded.delegate, |_, origin| {
                (origin.bonded, origin.has_registration) == expected
            });
            assert_eq!(found.len(), 1);
            let mut saved = Vec::new();
            stake.encode(&mut saved);
            let restored =
                UnbondingStake::decode(&mut synod_primitives::Reader::new(&saved.into()));
            assert_eq!(format!("{restored:?}"), format!("Some({stake:?})"));
            stake.disconnect(Height(9));
        }
    }

    #[test]
    fn unbonding_stake_is_found_until_it_is_spent_or_its_block_is_disconnected() {
        let mut unbonding = UnbondingStake::default();
        let made = block(OutPoint::NULL, program(2).script());
        unbonding.connect(&made, Height(5));
        let outpoint = made.transactions()[0].outpoint(0);
        let found = unbonding.of(&DelegateHash([2; 20]));
        let expected = LiableStake {
            outpoint,
            program: program(2),
            amount: Amount::from_sat(5),
            created: Height(5),
        };
        assert_eq!(found, [expected]);
        assert!(unbonding.of(&DelegateHash([3; 20])).is_empty());
        // The rest of a slashed bond belongs to no delegate.
        let rest = block(outpoint, program(2).slashed().script());
        unbonding.connect(&rest, Height(6));
        assert!(unbonding.of(&DelegateHash([2; 20])).is_empty());
        assert!(unbonding.of(&DelegateHash::ZERO).is_empty());
        unbonding.disconnect(Height(6));
        assert_eq!(unbonding.of(&DelegateHash([2; 20])), found);
        unbonding.connect(&rest, Height(6));
        unbonding.prune(Height(5));
        assert_eq!(unbonding.outputs.len(), 1, "the block can still be undone");
        unbonding.prune(Height(6));
        assert!(unbonding.outputs.is_empty());
        unbonding.connect(&made, Height(5));
        unbonding.disconnect(Height(5));
        assert!(unbonding.outputs.is_empty());
    }
}

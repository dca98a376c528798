//! Unbonding stake, which no longer counts for the engine but can still be slashed.

use std::collections::BTreeMap;

use synod_primitives::{Amount, Block, Height, OutPoint};
use synod_seal::{DelegateHash, StakeKind, StakeProgram};

/// The most outputs that are tracked. Further ones are not slashed by this node; anyone with the
/// evidence can build the transaction.
const MAX_UNBONDING_OUTPUTS: usize = 50_000;

/// Unbonding outputs of the active chain.
#[derive(Debug, Default)]
pub(super) struct UnbondingStake {
    outputs: BTreeMap<OutPoint, UnbondingOutput>,
}

#[derive(Clone, Copy, Debug)]
struct UnbondingOutput {
    program: StakeProgram,
    amount: Amount,
    created: Height,
    spent: Option<Height>,
}

impl UnbondingStake {
    /// Adds a connected block.
    pub(super) fn connect(&mut self, block: &Block, height: Height) {
        for transaction in block.transactions() {
            for input in transaction.inputs() {
                if let Some(unbonding) = self.outputs.get_mut(&input.prevout) {
                    unbonding.spent = Some(height);
                }
            }
            for (vout, output) in (0..).zip(transaction.outputs()) {
                let program = StakeProgram::of_script(output.script_pubkey.as_bytes());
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
                        spent: None,
                    };
                    self.outputs.insert(transaction.outpoint(vout), unbonding);
                }
            }
        }
    }

    /// Undoes the blocks from a height on.
    pub(super) fn disconnect(&mut self, height: Height) {
        self.outputs
            .retain(|_, unbonding| unbonding.created < height);
        for unbonding in self.outputs.values_mut() {
            unbonding.spent = unbonding.spent.filter(|at| *at < height);
        }
    }

    /// Forgets outputs that were spent in final blocks.
    pub(super) fn prune(&mut self, finalized: Height) {
        self.outputs
            .retain(|_, unbonding| unbonding.spent.is_none_or(|at| at > finalized));
    }

    /// Returns the unspent outputs of a delegate.
    pub(super) fn of(&self, delegate: &DelegateHash) -> Vec<(OutPoint, StakeProgram, Amount)> {
        self.matching(delegate, |_| true)
    }

    /// Returns the unspent outputs of a delegate whose heights match.
    pub(super) fn matching(
        &self,
        delegate: &DelegateHash,
        is_match: impl Fn(Height) -> bool,
    ) -> Vec<(OutPoint, StakeProgram, Amount)> {
        let theirs = self.outputs.iter();
        let theirs =
            theirs.filter(|(_, it)| it.program.delegate == *delegate && it.spent.is_none());
        theirs
            .filter(|(_, output)| is_match(output.created))
            .map(|(outpoint, it)| (*outpoint, it.program, it.amount))
            .collect()
    }
}

#[cfg(test)]
mod tests {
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

    fn block(prevout: OutPoint, script: Script) -> Block {
        let input = TxIn {
            prevout,
            script_sig: Script::default(),
            sequence: 0,
            witness: Witness::default(),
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
    fn unbonding_stake_is_found_until_it_is_spent_and_a_left_branch_leaves_nothing() {
        let mut unbonding = UnbondingStake::default();
        let made = block(OutPoint::NULL, program(2).script());
        unbonding.connect(&made, Height(5));
        let outpoint = made.transactions()[0].outpoint(0);
        let found = unbonding.of(&DelegateHash([2; 20]));
        assert_eq!(found, [(outpoint, program(2), Amount::from_sat(5))]);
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

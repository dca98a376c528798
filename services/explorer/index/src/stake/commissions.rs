//! A validator's commissions. Its registrations are replayed on a [`StakeTable`], which decides whose rate counts, and when.

use std::collections::BTreeMap;

use serde::Serialize;
use synod_api::node::StakeTerms;
use synod_api::{HashHex, KeyHashHex};
use synod_primitives::{Amount, Height, OutPoint, Transaction};
use synod_seal::{
    Anchor, Backing, DelegateHash, HistoryChange, OwnerProof, StakeChange, StakeCoin, StakeMove,
    StakeProgram, StakeTable, commission_percent,
};
use utoipa::ToSchema;

use super::REGISTRATION;
use crate::store::TxNumber;

/// The index of the output with a registration's proof of ownership.
const PROOF: usize = 2;

/// What commissions depend on beside the blocks.
#[derive(Clone, Copy, Debug)]
pub struct CommissionRules {
    /// The chain that proofs of ownership name.
    pub chain_id: [u8; 32],
    /// The staking parameters.
    pub terms: StakeTerms,
    /// The first block with the stake amendment.
    pub amendment_height: Option<u32>,
    /// False under stake rules version 1, where validators keep everything.
    pub shares_rewards: bool,
}

/// A commission that a validator has declared.
#[derive(Debug, Serialize, ToSchema)]
pub struct CommissionChange {
    /// The height of the block that declared it.
    pub height: u32,
    /// The registration.
    pub txid: HashHex,
    /// The percentage of its delegators' rewards that the validator keeps.
    pub percent: u8,
    /// The first block with this rate; null if another replaced it before that block.
    pub from_height: Option<u32>,
}

/// Whose registrations of a key count. Under the stake amendment a key keeps its owner after the bond is gone.
#[derive(Debug, Serialize, ToSchema)]
pub struct KeyOwner {
    /// The hash of the owner's key.
    pub owner: KeyHashHex,
    /// Whether the key or the chain spec has named that owner, so that no other can claim the key.
    pub is_proven: bool,
}

/// A bonded output, spent or not.
pub(crate) struct BondedOutput {
    pub(crate) number: TxNumber,
    pub(crate) transaction: Transaction,
    pub(crate) vout: u32,
    pub(crate) program: StakeProgram,
    pub(crate) amount: Amount,
    pub(crate) spent_by: Option<TxNumber>,
}

impl BondedOutput {
    fn outpoint(&self) -> OutPoint {
        self.transaction.outpoint(self.vout)
    }

    /// Returns a script of its transaction; empty unless it is a registration.
    fn script(&self, index: usize) -> &[u8] {
        let output = self
            .transaction
            .outputs()
            .get(index)
            .filter(|_| self.vout == REGISTRATION);
        output
            .map(|output| output.script_pubkey.as_bytes())
            .unwrap_or_default()
    }

    fn coin(&self) -> StakeCoin {
        StakeCoin {
            program: self.program,
            amount: self.amount,
            height: Height(self.number.height()),
            anchor: Anchor::of_script(self.script(0)).map(|found| found.anchor),
            candidate: None,
            commission_percent: commission_percent(self.script(0)),
        }
    }

    /// Describes a registration as the successor of those among `spent` that its transaction spends.
    fn succession(&self, spent: &[&Self]) -> StakeMove {
        let source = |source: &&Self| {
            let backing = Backing {
                delegate: source.program.delegate,
                from: Height(source.number.height()),
                left: None,
                is_registration: true,
            };
            let is_source = source.spent_by == Some(self.number) && source.program == self.program;
            is_source.then(|| (source.outpoint(), backing))
        };
        StakeMove {
            outpoint: self.outpoint(),
            program: self.program,
            amount: self.amount,
            is_registration: self.vout == REGISTRATION,
            sources: spent.iter().filter_map(source).collect(),
            continues: None,
            slashed_for: None,
        }
    }
}

/// The outputs that one block creates and spends.
#[derive(Default)]
struct BlockOutputs<'o> {
    created: Vec<&'o BondedOutput>,
    spent: Vec<&'o BondedOutput>,
}

impl BlockOutputs<'_> {
    fn change(
        &self,
        height: u32,
        bootstrap_height: Height,
        rules: &CommissionRules,
    ) -> StakeChange {
        let is_amended = rules.amendment_height.is_some_and(|from| from <= height);
        let proven = self.created.iter().filter(|output| {
            OwnerProof::of_script(output.script(PROOF))
                .is_some_and(|proof| proof.proves(&output.program, &rules.chain_id))
        });
        let lasting = self
            .created
            .iter()
            .filter(|output| output.spent_by.map(TxNumber::height) != Some(height));
        let earlier = self
            .spent
            .iter()
            .filter(|output| output.number.height() < height);
        StakeChange {
            created: lasting
                .map(|output| (output.outpoint(), output.coin()))
                .collect(),
            spent: earlier.map(|output| output.outpoint()).collect(),
            guilty: Vec::new(),
            pool: None,
            history: is_amended.then(|| HistoryChange {
                height: Height(height),
                bootstrap_height,
                unbonding_blocks: rules.terms.unbonding_blocks,
                moves: self
                    .created
                    .iter()
                    .map(|output| output.succession(&self.spent))
                    .collect(),
                spent: Vec::new(),
                proven: proven
                    .map(|output| (output.outpoint(), output.program))
                    .collect(),
            }),
        }
    }
}

/// Returns the changes, newest first, and the key's owner after them; `None` if the outputs, which are in chain order, contradict each other.
pub(crate) fn replay(
    delegate: DelegateHash,
    outputs: &[BondedOutput],
    bootstrap_height: Height,
    rules: &CommissionRules,
) -> Option<(Vec<CommissionChange>, Option<KeyOwner>)> {
    let mut blocks: BTreeMap<u32, BlockOutputs<'_>> = BTreeMap::new();
    for output in outputs {
        blocks
            .entry(output.number.height())
            .or_default()
            .created
            .push(output);
        if let Some(spender) = output.spent_by {
            blocks
                .entry(spender.height())
                .or_default()
                .spent
                .push(output);
        }
    }
    let mut table = StakeTable::default();
    let mut changes: Vec<CommissionChange> = Vec::new();
    for (height, block) in blocks {
        table
            .apply(&block.change(height, bootstrap_height, rules))
            .ok()?;
        let Some(record) = table.key_record(&delegate, bootstrap_height) else {
            continue;
        };
        let percent = if rules.shares_rewards {
            record.commission.declared_percent
        } else {
            100
        };
        if let Some(last) = changes.last_mut() {
            if last.percent == percent {
                continue;
            }
            last.from_height = last.from_height.filter(|from| *from <= height + 1);
        }
        changes.push(CommissionChange {
            height,
            txid: HashHex::from_internal(record.registration.txid.to_bytes()),
            percent,
            from_height: Some(record.commission.from.0.max(height + 1)),
        });
    }
    changes.reverse();
    let record = table.key_record(&delegate, bootstrap_height);
    let owner = record.map(|it| KeyOwner {
        owner: KeyHashHex::from_bytes(it.owner.0),
        is_proven: it.is_proven,
    });
    Some((changes, owner))
}

//! Sealed chains: what their coinbases must show, and how blocks change the stake.

use synod_fixtures::{BlockBuilder, TestChain};
use synod_ledger::{
    BlockError, Lookup, Rules, StakeRules, StakeTag, chain_id_script, stake_change,
};
use synod_primitives::{Block, Header, Height, OutPoint, Script, Transaction, TxOut};
use synod_seal::{Mode, Slot, StakeChange, StakeKind, StakeProgram, StakeTable};

use crate::stake::kit::{
    BOND, Delegate, Owner, Spend, burn, output, payment, program, spec, stake,
};

/// A chain under the preset `sealed`, with the stake of its tip.
struct Chain {
    ledger: TestChain,
    table: StakeTable,
}

/// What a block is made of.
struct Draft {
    mode: Mode,
    slot: Slot,
    time: u32,
    outputs: Vec<TxOut>,
    transactions: Vec<Transaction>,
}

impl Chain {
    fn new() -> Self {
        Self {
            ledger: TestChain::new(Rules::from(&spec("pos"))),
            table: StakeTable::default(),
        }
    }

    /// A chain at the end of its bootstrap.
    fn bootstrapped() -> Self {
        let mut chain = Self::new();
        while chain.ledger.next_height() <= chain.stake().bootstrap_height {
            let block = chain.seal(&chain.draft());
            chain.connect(&block).expect("a bootstrap block is valid");
        }
        chain
    }

    fn stake(&self) -> &StakeRules {
        self.ledger
            .rules
            .stake
            .as_ref()
            .expect("an engine with stake")
    }

    fn draft(&self) -> Draft {
        let height = self.ledger.next_height();
        let stake = self.stake();
        let is_bootstrap = height <= stake.bootstrap_height;
        let start = stake.start_time - stake.bootstrap_height.0;
        let slot = if is_bootstrap {
            height.0
        } else {
            height.0 - stake.bootstrap_height.0
        };
        let slot = Slot(slot.into());
        let mut outputs = stake.bootstrap_outputs(height);
        outputs.push(output(Script::new(vec![0x51]), 0));
        if let Some(id) = self
            .ledger
            .rules
            .chain_id_output
            .filter(|_| height == Height(1))
        {
            outputs.push(output(chain_id_script(&id), 0));
        }
        Draft {
            mode: if is_bootstrap {
                Mode::Bootstrap
            } else {
                Mode::Pos
            },
            slot,
            time: if is_bootstrap {
                start + height.0
            } else {
                stake.slot_time(slot).expect("a near slot")
            },
            outputs,
            transactions: Vec::new(),
        }
    }

    /// Gives the draft's coinbase what the outputs leave of the subsidy, and seals it.
    fn seal(&self, draft: &Draft) -> Block {
        let delegate = Delegate::of_text("synod/sealed/validator/1");
        let template = self.template(draft);
        delegate.seal(&template, draft.mode, draft.slot, &self.stake().chain_id)
    }

    fn template(&self, draft: &Draft) -> Block {
        let (first, others) = draft.outputs.split_first().expect("an output");
        let builder = BlockBuilder {
            version: 0x2000_0000,
            time: draft.time,
            reward: first.value.sat(),
            reward_script: first.script_pubkey.clone(),
            coinbase_outputs: others.to_vec(),
            transactions: draft.transactions.clone(),
            ..self.ledger.next()
        };
        builder.build()
    }

    fn connect(&mut self, block: &Block) -> Result<StakeChange, BlockError> {
        let height = self.ledger.next_height();
        let undo = self.ledger.connect(block)?.undo;
        let change = stake_change(block, &undo, height, self.stake()).expect("its own undo data");
        self.table.apply(&change).expect("the chain's own change");
        Ok(change)
    }

    fn code(&mut self, draft: &Draft) -> Option<&'static str> {
        let block = self.seal(draft);
        self.connect(&block).err().map(|error| error.code())
    }

    /// Connects a block with these transactions.
    fn add(&mut self, transactions: Vec<Transaction>) -> StakeChange {
        let draft = Draft {
            transactions,
            ..self.draft()
        };
        let block = self.seal(&draft);
        self.connect(&block).expect("a valid block")
    }

    fn spend(&self, outpoints: &[OutPoint], outputs: Vec<TxOut>) -> Spend {
        let coin = |outpoint: &OutPoint| match self.ledger.cache.lookup(outpoint) {
            Lookup::Coin(coin) => (*outpoint, coin.clone()),
            Lookup::Absent | Lookup::Unknown => panic!("no coin at {outpoint}"),
        };
        Spend {
            coins: outpoints.iter().map(coin).collect(),
            outputs,
        }
    }

    fn first_bond(&self) -> OutPoint {
        self.ledger.blocks[1].0.transactions()[0].outpoint(1)
    }
}

fn preset_program(kind: StakeKind) -> StakeProgram {
    let delegate = Delegate::of_text("synod/sealed/validator/1");
    program(kind, &Owner::of_preset(), &delegate)
}

#[test]
fn the_bootstrap_adds_the_specs_bond_to_the_stake_table() {
    let chain = Chain::bootstrapped();
    let coins: Vec<_> = chain.table.coins().collect();
    let [(outpoint, coin)] = coins[..] else {
        panic!("the preset has one bond");
    };
    assert_eq!(*outpoint, chain.first_bond());
    assert_eq!(coin.program, preset_program(StakeKind::Bonded));
    assert_eq!((coin.amount.sat(), coin.height), (BOND, Height(1)));
    assert_eq!(
        coin.anchor,
        Some(spec("pos").consensus.bootstrap_seal.expect("sealed").bonds[0].anchor)
    );
}

#[test]
fn a_bootstrap_coinbase_must_create_exactly_the_specified_bond() {
    let mut chain = Chain::new();
    let mut draft = chain.draft();
    draft.outputs.swap(0, 1);
    assert_eq!(chain.code(&draft), Some("bad-cb-bond"));
    let mut draft = chain.draft();
    draft.outputs[1].value = synod_primitives::Amount::from_sat(BOND - 1);
    assert_eq!(chain.code(&draft), Some("bad-cb-bond"));
    let mut draft = chain.draft();
    draft
        .outputs
        .push(stake(preset_program(StakeKind::Bonded), 0));
    assert_eq!(chain.code(&draft), Some("bad-cb-stake"));
    let draft = chain.draft();
    assert_eq!(chain.code(&draft), None);
    let mut draft = chain.draft();
    draft
        .outputs
        .push(stake(preset_program(StakeKind::Unbonding), 0));
    assert_eq!(chain.code(&draft), Some("bad-cb-stake"));
}

#[test]
fn a_seal_with_the_wrong_slot_or_mode_is_rejected() {
    let mut chain = Chain::new();
    let wrong = Draft {
        slot: Slot(2),
        ..chain.draft()
    };
    assert_eq!(chain.code(&wrong), Some("bad-seal-slot"));
    let wrong = Draft {
        mode: Mode::Pos,
        ..chain.draft()
    };
    assert_eq!(chain.code(&wrong), Some("bad-seal-mode"));
    let mut chain = Chain::bootstrapped();
    let good = chain.draft();
    for time in [good.time - 1, good.time + 1, good.time + 2] {
        let wrong = Draft {
            time,
            ..chain.draft()
        };
        assert_eq!(chain.code(&wrong), Some("bad-seal-slot"), "{time}");
    }
    let wrong = Draft {
        slot: Slot(0),
        time: good.time - 2,
        ..chain.draft()
    };
    assert_eq!(chain.code(&wrong), Some("bad-seal-slot"));
    for mode in [Mode::Bootstrap, Mode::Dpos] {
        let wrong = Draft {
            mode,
            ..chain.draft()
        };
        assert_eq!(chain.code(&wrong), Some("bad-seal-mode"));
    }
    assert_eq!(chain.code(&good), None);
}

#[test]
fn a_block_without_a_seal_or_with_another_nonce_is_refused() {
    let mut chain = Chain::bootstrapped();
    let unsealed = chain.template(&chain.draft());
    let code = chain.connect(&unsealed).err().map(|it| it.code());
    assert_eq!(code, Some("bad-seal-push"));
    let block = chain.seal(&chain.draft());
    let header = Header {
        nonce: block.header().nonce + 1,
        ..*block.header()
    };
    let moved = Block::new(header, block.transactions().to_vec());
    let code = chain.connect(&moved).err().map(|it| it.code());
    assert_eq!(code, Some("bad-seal-nonce"));
}

#[test]
fn stake_is_unbonded_and_withdrawn_and_disconnecting_restores_it() {
    let mut chain = Chain::bootstrapped();
    // The bond's coinbase is mature since block 101.
    let bond = chain.first_bond();
    let before = chain.table.clone();
    let unbond = chain
        .spend(
            &[bond],
            vec![stake(preset_program(StakeKind::Unbonding), BOND)],
        )
        .signed(&Owner::of_preset(), StakeTag::Unbond);
    let change = chain.add(vec![unbond.clone()]);
    assert_eq!((change.spent, change.created.len()), (vec![bond], 0));
    assert!(chain.table.is_empty());
    let unbonding = unbond.outpoint(0);
    let withdraw = chain
        .spend(&[unbonding], vec![payment(BOND)])
        .signed(&Owner::of_preset(), StakeTag::Withdraw);
    let early = Draft {
        transactions: vec![withdraw.clone()],
        ..chain.draft()
    };
    assert_eq!(chain.code(&early), Some("bad-stake-locked"));
    for _ in 0..255 {
        chain.add(Vec::new());
    }
    let change = chain.add(vec![withdraw]);
    assert_eq!(
        change,
        StakeChange::default(),
        "unbonding stake has not counted"
    );
    // Back to the block before the unbonding.
    let mut changes = Vec::new();
    while chain.ledger.next_height() > Height(144) {
        let (_, undo) = chain.ledger.blocks.last().expect("a block").clone();
        let block = chain.ledger.disconnect();
        let height = chain.ledger.next_height();
        changes.push(stake_change(&block, &undo, height, chain.stake()).expect("its undo data"));
    }
    assert!(matches!(chain.ledger.cache.lookup(&bond), Lookup::Coin(_)));
    let last = changes.pop().expect("the block that unbonds");
    assert_eq!(last.spent, vec![bond], "the same change again");
    let mut table = before.clone();
    let undo = table.apply(&last).expect("it fits");
    table.undo(undo);
    assert_eq!(table, before);
}

#[test]
fn slashing_removes_the_bond_marks_the_delegate_and_cannot_be_repeated() {
    let mut chain = Chain::bootstrapped();
    let delegate = Delegate::of_text("synod/sealed/validator/1");
    let evidence = delegate.double_vote(&chain.stake().chain_id);
    let penalty = BOND / 2;
    let reward = penalty / 64;
    let rest = preset_program(StakeKind::Bonded).slashed();
    let outputs = vec![
        burn(penalty - reward),
        stake(rest, penalty),
        payment(reward),
    ];
    let slash = chain
        .spend(&[chain.first_bond()], outputs)
        .slashing(&evidence);
    let change = chain.add(vec![slash.clone()]);
    assert_eq!(change.guilty, vec![delegate.hash()]);
    assert!(chain.table.is_empty() && chain.table.is_guilty(&delegate.hash()));
    // The same evidence again, against what is left.
    let again = chain
        .spend(&[slash.outpoint(1)], vec![burn(penalty)])
        .slashing(&evidence);
    let draft = Draft {
        transactions: vec![again],
        ..chain.draft()
    };
    assert_eq!(chain.code(&draft), Some("bad-stake-tag"));
}

#[test]
fn a_bond_created_and_spent_in_one_block_leaves_the_stake_table_unchanged() {
    let mut chain = Chain::bootstrapped();
    let owner = Owner::of_preset();
    let unbond = chain
        .spend(
            &[chain.first_bond()],
            vec![stake(preset_program(StakeKind::Unbonding), BOND)],
        )
        .signed(&owner, StakeTag::Unbond);
    chain.add(vec![unbond.clone()]);
    for _ in 0..255 {
        chain.add(Vec::new());
    }
    let delegate = Delegate::new(8);
    let bonded = program(StakeKind::Bonded, &owner, &delegate);
    let bond = chain
        .spend(&[unbond.outpoint(0)], vec![stake(bonded, BOND)])
        .signed(&owner, StakeTag::Withdraw);
    let made = TxOut {
        value: synod_primitives::Amount::from_sat(BOND),
        script_pubkey: bonded.script(),
    };
    let again = Spend {
        coins: vec![(
            bond.outpoint(0),
            synod_ledger::Coin::new(&made, chain.ledger.next_height(), false),
        )],
        outputs: vec![stake(bonded.unbonding(), BOND)],
    };
    let again = again.signed(&owner, StakeTag::Unbond);
    let change = chain.add(vec![bond, again]);
    assert!(change.is_empty(), "{change:?}");
}

//! A minimal node for an engine: timers, stored blocks and fork choice. There is no ledger, so a
//! block's stake change is the difference between the desired bonds and those of its parent.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use synod_chainspec::{ChainSpec, genesis_block};
use synod_engine::{
    BranchEnd, Connected, Engine, Input, Millis, Output, Proposal, RequestId, StoredBlock, TimerId,
};
use synod_primitives::{Block, BlockHash, Height, OutPoint, PeerId, Work};
use synod_seal::{
    DelegateHash, HistoryChange, Mode, Seal, SealKey, Sections, Slot, StakeChange, StakeCoin,
};

use crate::keys::{KEYS, Key, Voting, block, index_of};

/// The time of the only bootstrap block, from which slots of one second count.
pub(crate) const START: u32 = 1_800_000_001;
pub(crate) const UNBONDING_BLOCKS: u32 = 1000;

/// What a node sends to its peers.
#[derive(Clone)]
pub(crate) enum Message {
    Block(Connected),
    Engine(Input),
}

#[derive(Clone)]
pub(crate) struct Node<E> {
    pub(crate) engine: E,
    /// The bonded outputs after this node's next block. That block fills in their heights.
    pub(crate) bonds: BTreeMap<OutPoint, StakeCoin>,
    pub(crate) guilty: Vec<DelegateHash>,
    pub(crate) tip: BranchEnd,
    pub(crate) outbox: Vec<Message>,
    pub(crate) now: Millis,
    chain_id: [u8; 32],
    has_history: bool,
    blocks: BTreeMap<BlockHash, Connected>,
    /// The tips of the side branches.
    ends: Vec<BranchEnd>,
    timers: BTreeMap<TimerId, Millis>,
    outputs: VecDeque<Output>,
}

impl<E: Engine> Node<E> {
    pub(crate) fn new(engine: E, spec: &ChainSpec, bonds: BTreeMap<OutPoint, StakeCoin>) -> Self {
        let genesis = genesis_block().hash();
        let mut node = Self {
            engine,
            bonds,
            guilty: Vec::new(),
            tip: end(genesis, Height::GENESIS, 0),
            outbox: Vec::new(),
            now: Millis::from_seconds(START.into()),
            chain_id: spec.chain_id().0,
            has_history: spec.terms().founding().has_stake_history,
            blocks: BTreeMap::new(),
            ends: Vec::new(),
            timers: BTreeMap::new(),
            outputs: VecDeque::new(),
        };
        node.input(Input::Restart { records: vec![] });
        let seal = Seal {
            mode: Mode::Bootstrap,
            slot: Slot(1),
            round: 0,
            previously_sealed: Height::GENESIS,
            prevoted: Height::GENESIS,
            reveal: [0; 32],
            key: KEYS[0].public,
            signature: [0; 64],
            sections: Sections::default(),
        };
        let proposal = Proposal {
            request: RequestId(0),
            parent: genesis,
            time: START,
            seal,
        };
        node.publish(&block(&proposal, Height(1)));
        node.outbox.clear();
        node
    }

    pub(crate) fn input(&mut self, input: Input) {
        self.outputs.extend(self.engine.handle(self.now, input));
    }

    /// Fires the due timers and executes all outputs. `signs` returns how a key votes, if it responds to a request.
    pub(crate) fn run(&mut self, mut signs: impl FnMut(usize) -> Option<Voting>) {
        let now = self.now;
        for (id, _) in Vec::from_iter(self.timers.extract_if(.., |_, at| *at <= now)) {
            self.input(Input::Timer(id));
        }
        let mut signer = |key: SealKey| {
            let index = index_of(key.delegate_hash());
            signs(index).map(|voting| (&KEYS[index], voting))
        };
        while let Some(output) = self.outputs.pop_front() {
            match output {
                Output::SetTimer { id, at } => drop(self.timers.insert(id, at)),
                Output::BuildBlock(proposal) if proposal.parent == self.tip.hash => {
                    if let Some((key, voting)) = signer(proposal.seal.key) {
                        self.seal(*proposal, key, voting);
                    }
                }
                Output::SignVote { key, link } => {
                    if let Some((key, voting)) = signer(key)
                        && voting.signs(link.source.epoch.0, link.target.epoch.0)
                    {
                        self.input(Input::Voted(key.vote(link, &self.chain_id)));
                    }
                }
                Output::CheckBlock(block) => self.publish(&block),
                Output::Broadcast(bytes) => {
                    let from = PeerId(1);
                    self.outbox
                        .push(Message::Engine(Input::Message { from, bytes }));
                }
                Output::Connect(_) | Output::Disconnect(_) => self.choose_branch(),
                Output::Misbehaviour(_) | Output::Punish(_) => panic!("{output:?}"),
                _ => {}
            }
        }
    }

    fn seal(&mut self, mut proposal: Proposal, key: &Key, voting: Voting) {
        let (height, request) = (self.tip.height.next(), proposal.request);
        let declared = voting.declared(height);
        if proposal.seal.mode == Mode::Dpos && proposal.seal.previously_sealed < declared {
            // Like the validator, post a block that differs from the requested one.
            proposal.seal.previously_sealed = declared;
            self.publish(&key.seal(&proposal, height));
        } else {
            let block = Box::new(key.seal(&proposal, height));
            self.input(Input::Template { request, block });
        }
    }

    fn publish(&mut self, block: &Block) {
        if block.header().previous_block_hash != self.tip.hash {
            return;
        }
        let height = self.tip.height.next();
        let table = self.engine.stake_table().expect("an engine with stake");
        let created = self.bonds.iter().filter(|(it, _)| table.coin(it).is_none());
        let spent = table.coins().filter(|(it, _)| !self.bonds.contains_key(it));
        let stake = StakeChange {
            created: Vec::from_iter(created.map(|(it, coin)| {
                (
                    *it,
                    StakeCoin {
                        height,
                        ..coin.clone()
                    },
                )
            })),
            spent: Vec::from_iter(spent.map(|(it, _)| *it)),
            guilty: Vec::from_iter(
                self.guilty
                    .iter()
                    .copied()
                    .filter(|it| !table.is_guilty(it)),
            ),
            history: self.has_history.then(|| HistoryChange {
                height,
                bootstrap_height: Height(1),
                unbonding_blocks: UNBONDING_BLOCKS,
                moves: Vec::new(),
                spent: Vec::new(),
                proven: Vec::new(),
            }),
            ..StakeChange::default()
        };
        let message = Message::Block(Connected {
            block: Arc::new(StoredBlock::new(block, height).expect("a coinbase")),
            stake: Arc::new(stake),
        });
        self.outbox.push(message.clone());
        self.receive(message);
    }

    pub(crate) fn receive(&mut self, message: Message) {
        let connected = match message {
            Message::Engine(input) => return self.input(input),
            Message::Block(connected) => connected,
        };
        let block = Arc::clone(&connected.block);
        let parent = block.header.previous_block_hash;
        let new = end(block.hash, block.height, self.now.0);
        let has_parent = parent == self.tip.hash || self.blocks.contains_key(&parent);
        if has_parent && self.engine.is_worth_storing(&new, &self.tip) {
            self.blocks.insert(block.hash, connected);
            self.input(Input::Stored(block));
            self.ends.retain(|it| it.hash != parent);
            self.ends.push(new);
            self.choose_branch();
        }
    }

    fn choose_branch(&mut self) {
        for index in (0..self.ends.len()).rev() {
            if self.engine.prefers(&self.ends[index], &self.tip) {
                let former = std::mem::replace(&mut self.tip, self.ends.remove(index));
                if self.switch_from(former.hash) {
                    self.ends.push(former);
                }
            }
        }
    }

    /// Connects the tip's branch; returns whether that disconnected a block.
    fn switch_from(&mut self, former: BlockHash) -> bool {
        let height = |node: &Self, hash| node.blocks.get(&hash).map(|it| it.block.height);
        let (mut old, mut new) = (former, self.tip.hash);
        let mut branch = Vec::new();
        while old != new {
            if height(self, old) >= height(self, new) {
                self.input(Input::Disconnected(old));
                old = self.blocks[&old].block.header.previous_block_hash;
            } else {
                branch.push(self.blocks[&new].clone());
                new = self.blocks[&new].block.header.previous_block_hash;
            }
        }
        for connected in branch.into_iter().rev() {
            self.input(Input::Connected(connected));
        }
        let connected = self.engine.last_connected().map(|it| it.hash);
        assert_eq!(connected, Some(self.tip.hash), "the engine refused a block");
        old != former
    }

    pub(crate) fn final_height(&self) -> Height {
        self.engine
            .finalized()
            .expect("the bootstrap is final")
            .height
    }

    /// Returns whether the active chain has this block. It must not have been pruned.
    pub(crate) fn follows(&self, hash: BlockHash) -> bool {
        let parent = |it: &BlockHash| Some(self.blocks.get(it)?.block.header.previous_block_hash);
        std::iter::successors(Some(self.tip.hash), parent).any(|it| it == hash)
    }

    /// Forgets the blocks below a final one, which makes copies of the node cheap.
    pub(crate) fn prune(&mut self, height: Height) {
        self.blocks.retain(|_, it| it.block.height >= height);
        self.ends.retain(|it| it.height > height);
    }
}

fn end(hash: BlockHash, height: Height, arrival: u64) -> BranchEnd {
    BranchEnd {
        hash,
        height,
        chainwork: Work::ZERO,
        block_work: Work::ZERO,
        arrival,
    }
}

//! The initial state of a network: its chain spec, bootstrap blocks and spendable coins.

use std::sync::Arc;

use synod_chainspec::{ChainSpec, EngineKind};
use synod_mempool::Options;
use synod_node_core::{Admission, Durability, FoundWork, Node, SubmittedTransaction};
use synod_primitives::{
    Amount, Block, Height, OutPoint, PeerId, Script, Transaction, TxIn, TxOut, Witness, hex, sha256,
};
use synod_testkit::{
    Author, Bond, Payer, SealedSpec, bootstrap_signer, member_key, open_in_memory,
};

use crate::packet::SentBlock;
use crate::rules::Rules;

/// The Unix time before the first block.
const START: u32 = 1_800_000_000;
/// Blocks after which a coinbase of proof of work can be spent.
const POW_MATURITY: u32 = 100;
/// The most outputs of the funding transaction.
pub(crate) const MAX_COINS: u32 = 3_000;
/// The bond of each validator.
const BOND_SAT: u64 = 5_000_000_000;
/// The same in a run with stake changes, where one coin pays for many such bonds.
pub(crate) const SMALL_BOND_SAT: u64 = 12_000;
/// The fee of a payment or a renewal, in satoshis.
pub(crate) const FEE_SAT: i64 = 1_000;
/// The script that anyone can spend.
pub(crate) const OP_TRUE: u8 = 0x51;

/// The initial state of all nodes of a network.
pub struct BaseChain {
    pub(crate) spec: ChainSpec,
    pub(crate) blocks: Vec<Arc<SentBlock>>,
    /// When the run begins, in milliseconds since 1970.
    pub(crate) start_ms: u64,
    /// The funding transaction; payment n spends its output n.
    pub(crate) coins: Option<Transaction>,
    /// Owns the coins; without one anyone can spend them.
    payer: Option<Payer>,
}

impl BaseChain {
    /// Prepares a network whose signers have the seeds 1 to `signers`, with `coins` spendable
    /// outputs.
    ///
    /// # Panics
    /// The engine does not support that many signers.
    #[must_use]
    pub fn new(engine: &'static EngineKind, signers: u8, coins: u32) -> Self {
        Self::of_spec(spec_with(engine, signers, &SpecOptions::default()), coins)
    }

    /// As [`BaseChain::new`], with coins that need no signature. Signing and verifying payments would take a quarter
    /// of a short run, and consensus does not depend on it. Members have no limit on the block rate, as in a new network.
    pub(crate) fn with_unsigned_payments(
        engine: &'static EngineKind,
        signers: u8,
        coins: u32,
    ) -> Self {
        let options = SpecOptions {
            allow_time_at_median: true,
            ..SpecOptions::default()
        };
        Self::build(spec_with(engine, signers, &options), coins, None)
    }

    /// As [`BaseChain::with_unsigned_payments`], with these stake rules and bonds that the coins outweigh.
    ///
    /// `amended_after` blocks, the network adopts the recommended terms and grows from one seat per signer to almost two.
    pub(crate) fn for_stake_changes(
        engine: &'static EngineKind,
        signers: u8,
        coins: u32,
        rules: Rules,
        amended_after: Option<u32>,
    ) -> Self {
        let least = SMALL_BOND_SAT / 10;
        let mut settings = format!("min_bond_sat = {least}\nfee_cap_sat = {FEE_SAT}\n");
        settings += &if engine.has_elections {
            format!("seats = {signers}\njail_needs_quorum = true\nmin_vote_sat = {least}\n")
        } else {
            // Short epochs fit several handovers into a run.
            "epoch_slots = 4\n".to_owned()
        };
        if amended_after.is_some() && !engine.has_elections {
            settings += &format!("max_validators = {signers}\n");
        }
        let bonds = (1..=signers).map(|seed| Bond {
            seed,
            amount_sat: SMALL_BOND_SAT,
        });
        let mut spec = staked_spec(engine, rules, &settings, bonds.collect());
        if let Some(blocks) = amended_after {
            let height = Height(spec.bootstrap_height().0.saturating_add(blocks));
            let seats = (2 * u32::from(signers) - 1).min(101);
            let terms = [
                "recommended".to_owned(),
                "reward_interval_blocks=5".to_owned(),
                format!("seats={seats}"),
            ];
            spec = spec
                .amended(height, &terms)
                .expect("rules version 3 takes these terms");
        }
        Self::build(spec, coins, None)
    }

    /// Prepares a network of any chain spec whose bootstrap is sealed by the test kit's key, or mined.
    ///
    /// # Panics
    /// The bootstrap is too short for coins, or has blocks that are mined.
    #[must_use]
    pub fn of_spec(spec: ChainSpec, coins: u32) -> Self {
        Self::build(spec, coins, Some(Payer::new()))
    }

    pub(crate) fn build(spec: ChainSpec, coins: u32, payer: Option<Payer>) -> Self {
        let coins = coins.min(MAX_COINS);
        let mut builder = ChainBuilder {
            author: Author::new(spec.clone(), &[]).paying_to(Payer::new().script()),
            node: open_in_memory(&spec, START.into()),
            blocks: Vec::new(),
        };
        let is_mined = spec.consensus.bootstrap.is_none();
        let seal = spec.consensus.bootstrap_seal.as_ref();
        let bonds = seal.map_or(0, |it| it.bonds.len() as u32);
        let mut made = None;
        if coins > 0 {
            // Mine the funding coinbase, let it mature, then split it into coins.
            builder.make(bonds + 1);
            let coinbase = builder.blocks.last().map(|it| it.transactions()[0].clone());
            builder.make(if is_mined { POW_MATURITY - 1 } else { 0 });
            let coinbase = coinbase.expect("a block was made");
            let mut split = Payer::new().split(&coinbase, coins);
            if payer.is_none() {
                let outputs = split.outputs().iter().map(|it| unlocked(it.value));
                let outputs: Vec<TxOut> = outputs.collect();
                split = Payer::new().spend(&coinbase, split.inputs()[0].prevout.vout, &outputs);
            }
            builder.admit(&split);
            builder.make(1);
            made = Some(split);
        }
        if let Some(bootstrap) = &spec.consensus.bootstrap {
            builder.make(bootstrap.blocks - builder.blocks.len() as u32);
        }
        let start_ms = match spec.consensus.engine.slot_s() {
            Some(_) => builder.author.slot_time(0) * 1000,
            None => u64::from(START) * 1000 + builder.blocks.len() as u64 * 1000,
        };
        Self {
            blocks: builder
                .blocks
                .iter()
                .map(|it| Arc::new(SentBlock::new(it)))
                .collect(),
            coins: made,
            payer,
            start_ms,
            spec,
        }
    }

    /// Returns the funding transaction. Payment n spends its output n, which belongs to [`Payer`].
    #[must_use]
    pub fn coins(&self) -> Option<&Transaction> {
        self.coins.as_ref()
    }

    /// Builds the payment that spends a coin; `None` if the index is out of range.
    pub(crate) fn payment(&self, coin: u32) -> Option<Transaction> {
        let coins = self.coins.as_ref().filter(|_| coin < self.payments())?;
        if let Some(payer) = &self.payer {
            return Some(payer.pay(coins, coin, 1));
        }
        let input = TxIn {
            prevout: OutPoint {
                txid: coins.txid(),
                vout: coin,
            },
            script_sig: Script::default(),
            sequence: u32::MAX,
            witness: Witness::from_items(&[vec![OP_TRUE]]),
        };
        let value = Amount::from_sat(coins.outputs()[coin as usize].value.sat() - FEE_SAT);
        Some(Transaction::new(2, vec![input], vec![unlocked(value)], 0))
    }

    /// Returns how many payments can be made.
    #[must_use]
    pub fn payments(&self) -> u32 {
        let coins = self.coins.as_ref().map_or(0, |it| it.outputs().len() - 1);
        coins as u32
    }
}

/// Returns a P2WSH output that anyone can spend.
pub(crate) fn unlocked(value: Amount) -> TxOut {
    let script = [&[0, 32][..], &sha256(&[OP_TRUE])].concat();
    TxOut {
        value,
        script_pubkey: Script::new(script),
    }
}

/// Builds the initial blocks.
struct ChainBuilder {
    author: Author,
    node: Node,
    blocks: Vec<Block>,
}

impl ChainBuilder {
    fn make(&mut self, count: u32) {
        for _ in 0..count {
            let block = if self.author.spec.consensus.bootstrap.is_some() {
                self.author.bootstrap_block(&mut self.node)
            } else {
                let now = u64::from(START) + self.blocks.len() as u64 + 1;
                mine(&mut self.node, Payer::new().script(), 0, now)
            };
            self.blocks.push(block);
        }
    }

    fn admit(&mut self, transaction: &Transaction) {
        let offer = SubmittedTransaction {
            transaction: transaction.clone(),
            options: Options::default(),
            from: PeerId(0),
        };
        let now = u64::from(START) + self.blocks.len() as u64 + 1;
        let admissions = self.node.submit_transactions(&[offer], now);
        let admission = admissions.expect("memory does not fail").remove(0);
        assert!(matches!(admission, Admission::Accepted(_)), "{admission:?}");
    }
}

/// Changes to the default chain spec of a simulated network.
#[derive(Default)]
pub(crate) struct SpecOptions {
    /// The slot, or the time after which idle members make an empty block.
    pub(crate) block_time_s: Option<u64>,
    /// The slots of an epoch under pos.
    pub(crate) epoch_slots: Option<u32>,
    /// The relative size of each bond; empty for equal bonds.
    pub(crate) shares: Vec<u64>,
    /// Lifts the limit of six blocks a second in a permissioned network.
    pub(crate) allow_time_at_median: bool,
}

pub(crate) fn spec_with(
    engine: &'static EngineKind,
    signers: u8,
    options: &SpecOptions,
) -> ChainSpec {
    if !engine.is_sealed() {
        return synod_registry::preset_with("regtest", engine).expect("a preset");
    }
    if engine.has_members {
        return members_spec(engine, signers, options);
    }
    let unit_sat = BOND_SAT / options.shares.iter().max().unwrap_or(&1);
    let mut settings = String::new();
    if engine.has_elections || !options.shares.is_empty() {
        // A bond has to stay above the minimum when it pays for its renewal.
        settings += &format!("min_bond_sat = {}\n", unit_sat / 2);
    }
    if engine.has_elections {
        settings += &format!(
            "{} = {signers}\njail_needs_quorum = true\n",
            engine.epoch_setting
        );
    } else if let Some(slots) = options.epoch_slots {
        settings += &format!("{} = {slots}\n", engine.epoch_setting);
    }
    settings.extend(options.block_time_s.map(|it| format!("slot_s = {it}\n")));
    let bond = |seed| Bond {
        seed,
        amount_sat: unit_sat * options.shares.get(usize::from(seed) - 1).unwrap_or(&1),
    };
    staked_spec(
        engine,
        Rules::Current,
        &settings,
        (1..=signers).map(bond).collect(),
    )
}

fn staked_spec(engine: &EngineKind, rules: Rules, settings: &str, bonds: Vec<Bond>) -> ChainSpec {
    let spec = SealedSpec {
        engine: engine.name,
        rules: "coinbase_maturity = 1".to_owned(),
        settings: settings.to_owned(),
        time: START,
        blocks: bonds.len() as u32 + 3,
        bonds,
    };
    rules.spec(spec)
}

/// Members decide on a block as soon as a transaction waits, and otherwise after the block time.
fn members_spec(engine: &EngineKind, signers: u8, options: &SpecOptions) -> ChainSpec {
    let keys = (1..=signers).map(|seed| format!("\"{}\"", hex::encode(member_key(seed).0)));
    let keys: Vec<String> = keys.collect();
    let text = format!(
        "base = \"sealed\"\nname = \"sim\"\nengine = \"{engine}\"\ncoinbase_maturity = 1\n[{engine}]\n\
         members = [{}]\nblock_time_s = {}\nallow_time_at_median = {}\n[bootstrap]\ntime = {START}\nblocks = 3\nkey = \"{}\"\n",
        keys.join(", "),
        options.block_time_s.unwrap_or(60),
        options.allow_time_at_median,
        hex::encode(bootstrap_signer().public().0),
        engine = engine.name,
    );
    synod_registry::parse_spec(&text).expect("a chain spec")
}

/// Mines a block on a node's tip and submits it. Half of all nonces meet the target.
pub(crate) fn mine(node: &mut Node, payout: Script, extra_nonce: u64, now: u64) -> Block {
    let template = node.template(payout, now);
    let target = template.bits.to_target().expect("a target");
    let mut work = FoundWork {
        extra_nonce: extra_nonce.to_le_bytes(),
        time: template.time,
        nonce: 0,
        version: None,
    };
    while !target.is_met_by(template.header(&work).block_hash()) {
        work.nonce += 1;
    }
    let block = template.assemble(&work);
    let raws = [block.raw().clone()];
    let verdicts = node.submit_blocks(&raws, now, Durability::Deferred);
    let verdict = verdicts.expect("memory does not fail").remove(0);
    verdict.expect("a node takes the block that it has made");
    block
}

//! What keeps `pos` and `dpos` chains running, on one node that signs for all online keys.

mod liveness;
mod renewal;
mod rewards;

use synod_chainspec::ChainSpec;
use synod_mempool::Options;
use synod_node_core::{Admission, Node, SubmittedTransaction};
use synod_primitives::{Amount, Block, Height, OutPoint, PeerId, Script, Transaction, TxOut};
use synod_seal::{Anchor, SealKey, StakeKind, StakeProgram, find_seal};
use synod_testkit::{Author, Bond, Owner, Payer, SealedSpec, Signer};

use crate::chain::kit::{Disk, open_spec};

const ENGINES: [&str; 2] = ["pos", "dpos"];
const COIN: i64 = 100_000_000;
const FEE: i64 = 10_000;

/// Keys 1 and 2 have bonds of 10 coins. An epoch has four slots.
fn spec(engine: &'static str, version: u32) -> ChainSpec {
    let length = if engine == "pos" {
        "max_validators = 4\nepoch_slots"
    } else {
        "seats"
    };
    let bond = |seed| Bond {
        seed,
        amount_sat: 1_000_000_000,
    };
    SealedSpec {
        engine,
        rules: "coinbase_maturity = 1\n[subsidy]\ninitial_sat = 5_000_000_000\nhalving_interval = 200_000".to_owned(),
        settings: format!("rules_version = {version}\n{length} = 4\nmin_bond_sat = {COIN}\nunbonding_blocks = 8\nslash_percent = 100"),
        time: 1_800_000_000,
        blocks: 8,
        bonds: vec![bond(1), bond(2)],
    }.spec()
}

struct Chain {
    author: Author,
    disk: Disk,
    node: Node,
    slot: u64,
    /// The bootstrap blocks whose coinbases have not funded a transaction.
    bootstrap: Vec<Block>,
}

impl Chain {
    /// Keys 1 to 3 are online.
    fn new(spec: ChainSpec) -> Self {
        Self::with_author(Author::new(spec, &[1, 2, 3]))
    }

    fn with_author(author: Author) -> Self {
        let author = author.paying_to(Payer::new().script());
        let disk = Disk::default();
        let mut node = open_spec(&author.spec, &disk);
        let bootstrap = author.bootstrap(&mut node);
        Self {
            author,
            disk,
            node,
            slot: 0,
            bootstrap,
        }
    }

    fn run(&mut self, slots: u64) -> Vec<Block> {
        let first = self.slot + 1;
        self.slot += slots;
        (first..=self.slot)
            .flat_map(|slot| self.author.run_slot(&mut self.node, slot))
            .collect()
    }

    fn restart(&mut self) {
        self.node.flush().expect("storage works");
        self.node = open_spec(&self.author.spec, &self.disk);
    }

    fn final_height(&self) -> Height {
        self.node
            .chain()
            .engine()
            .finalized()
            .expect("a final block")
            .height
    }

    fn send(&mut self, transaction: Transaction) -> Result<(), String> {
        let offer = SubmittedTransaction {
            transaction,
            options: Options::default(),
            from: PeerId(0),
        };
        let admissions = self
            .node
            .submit_transactions(&[offer], self.author.slot_time(self.slot));
        match admissions.expect("storage works").remove(0) {
            Admission::Accepted(_) => Ok(()),
            Admission::Held(rejected) | Admission::Rejected(rejected) => {
                Err(rejected.code().to_owned())
            }
        }
    }

    fn fund(&mut self, mut outputs: Vec<TxOut>) -> Result<(), String> {
        let block = self.bootstrap.pop().expect("an unspent coinbase");
        let paid: i64 = outputs.iter().map(|output| output.value.sat()).sum();
        outputs.push(output(Payer::new().script(), 50 * COIN - paid - FEE));
        self.send(Payer::new().spend(&block.transactions()[0], 0, &outputs))
    }

    fn register(&mut self, key: u8, coins: i64, commission_percent: u8) -> Result<(), String> {
        let program = bonded(key, key);
        let anchor = Anchor {
            delegate: program.delegate,
            anchor: Signer::new(key).reveals.anchor(),
        };
        self.fund(vec![
            output(anchor.registration_script("", commission_percent), 0),
            output(program.script(), coins * COIN),
        ])
    }

    fn delegate(&mut self, owner: u8, key: u8, coins: i64) {
        self.fund(vec![output(bonded(owner, key).script(), coins * COIN)])
            .expect("a valid delegation");
    }

    fn initial_bond(&self, key: u8) -> (OutPoint, TxOut) {
        let coinbase = &self.bootstrap[usize::from(key) - 1].transactions()[0];
        (coinbase.outpoint(1), coinbase.outputs()[1].clone())
    }
}

fn bonded(owner: u8, key: u8) -> StakeProgram {
    StakeProgram {
        kind: StakeKind::Bonded,
        owner: Owner::new(owner).hash(),
        delegate: Signer::new(key).public().delegate_hash(),
    }
}

fn output(script_pubkey: Script, sat: i64) -> TxOut {
    TxOut {
        value: Amount::from_sat(sat),
        script_pubkey,
    }
}

fn proposer(block: &Block) -> SealKey {
    find_seal(&block.transactions()[0]).expect("a seal").key
}

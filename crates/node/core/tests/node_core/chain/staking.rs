//! What keeps `pos` and `dpos` chains running, on one node that signs for all online keys.

mod accrual;
mod amended;
mod in_place;
mod liability;
mod liveness;
mod ownership;
mod renewal;
mod restarts;
mod rewards;
mod terms;

use synod_chainspec::ChainSpec;
use synod_primitives::{Block, Height, TxOut};
use synod_seal::{Anchor, SealKey, StakeKind, StakeProgram, find_seal};
use synod_testkit::{Author, Bond, Owner, Payer, SealedSpec, Signer};

use crate::chain::kit::open_spec;
use crate::chain::staked_chain::{Chain, output};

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

impl Chain {
    /// Keys 1 to 3 are online.
    fn new(spec: ChainSpec) -> Self {
        Self::with_author(Author::new(spec, &[1, 2, 3]))
    }

    fn with_author(author: Author) -> Self {
        Self::start(author.paying_to(Payer::new().script()))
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

    fn fund(&mut self, mut outputs: Vec<TxOut>) -> Result<(), String> {
        let block = self.bootstrap.pop().expect("an unspent coinbase");
        let paid: i64 = outputs.iter().map(|output| output.value.sat()).sum();
        outputs.push(output(Payer::new().script(), 50 * COIN - paid - FEE));
        self.offer(&Payer::new().spend(&block.transactions()[0], 0, &outputs))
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
}

fn bonded(owner: u8, key: u8) -> StakeProgram {
    StakeProgram {
        kind: StakeKind::Bonded,
        owner: Owner::new(owner).hash(),
        delegate: Signer::new(key).public().delegate_hash(),
    }
}

fn proposer(block: &Block) -> SealKey {
    find_seal(&block.transactions()[0]).expect("a seal").key
}

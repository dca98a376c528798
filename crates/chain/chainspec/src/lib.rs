//! Chain specs: the parameters that all nodes of a network must share.
//!
//! A spec is a preset ([`ChainSpec::preset`]) or a TOML file ([`ChainSpec::parse`]), which may extend a
//! preset (`base = "devnet"`). The consensus parameters determine the [`ChainId`]; names, peers,
//! relay policy and `[trust]` do not.
//!
//! Parsing takes the list of available engines; `synod-registry` supplies all of them.
//!
//! Depends on primitives, on seal for the seal modes, on script for addresses, and on payment-text for tickers. Has the parameters of rules, but no rules.
//!
//! Tests: parsing needs the engines, so the tests of specs, chain ids and amendments are in
//! `crates/consensus/registry/src` (`cargo test-crate synod-registry --lib`).

mod amendment;
mod bootstrap;
mod chain_id;
pub mod check;
mod coin;
mod engine;
mod error;
mod file;
mod founding;
mod genesis;
mod recovery;
mod terms;

pub use amendment::{Amendment, Term};
pub use bootstrap::{BootstrapBond, BootstrapSeal};
pub use chain_id::ChainId;
pub use coin::Balance;
pub use engine::*;
pub use error::SpecError;
pub use founding::Rewards;
pub use genesis::genesis_block;
pub use recovery::Recovery;
pub use terms::{TermSchedule, Terms};

use synod_primitives::{BlockHash, Height};

/// The network that a node belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChainSpec {
    /// What people call the network.
    pub name: String,
    /// What people call its coin.
    pub ticker: Option<synod_payment_text::Ticker>,
    /// The address that the blocks of all members pay.
    pub fee_address: Option<String>,
    /// What all its nodes must agree on.
    pub consensus: Consensus,
    /// The disaster recoveries of the network, oldest first; all its nodes must have the same.
    pub recoveries: Vec<Recovery>,
    /// Its `[[amendments]]`, ordered by height; all its nodes must have each before that height.
    pub amendments: Vec<Amendment>,
    /// What this operator takes for granted.
    pub trust: Trust,
    /// Nodes to connect to at the start, as base URLs.
    pub peers: Vec<String>,
    /// Keys of nodes that may connect, as X-only hex. With any, a node refuses all others but the current members.
    pub members: Vec<String>,
    /// Whether nodes accept only members and listed followers as peers, and no foreign web origin; `None` if the spec does not say.
    pub closed: Option<bool>,
    /// The longest `OP_RETURN` script that nodes relay, in bytes. Blocks may contain longer ones.
    pub max_data_bytes: u32,
    /// The lowest fee rate that nodes relay and put into blocks, in satoshis per 1,000 vbytes; `None` leaves Bitcoin Core's.
    pub min_fee_sat_kvb: Option<u32>,
}

/// The parameters of consensus; the chain id is their hash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Consensus {
    /// Marks `regtest`, whose rules are exactly Bitcoin Core's: no chain id in block 1, no
    /// bootstrap.
    pub is_core_regtest: bool,
    /// New coins per block.
    pub subsidy: Subsidy,
    /// The first balances.
    pub balances: Vec<Balance>,
    /// Blocks on top of a coinbase before its outputs can be spent.
    pub coinbase_maturity: u32,
    /// From which height each deployment is in force.
    pub activations: Activations,
    /// Who may add a block, and when it is final.
    pub engine: EngineSpec,
    /// The easy blocks at the start.
    pub bootstrap: Option<Bootstrap>,
    /// Who seals them, and the bonds that they make; under every engine but proof of work.
    pub bootstrap_seal: Option<BootstrapSeal>,
}

/// New coins per block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Subsidy {
    /// Satoshis of the first blocks.
    pub initial_sat: u64,
    /// Blocks after which the subsidy is halved, again and again.
    pub halving_interval: u32,
    /// Satoshis that each bootstrap block creates in addition: the initial allocation.
    pub bootstrap_sat: Option<u64>,
}

/// Heights from which deployments are in force, named as Core's `-testactivationheight`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Activations {
    /// The height in the coinbase (BIP34).
    pub bip34: Height,
    /// Strict DER signatures (BIP66).
    pub dersig: Height,
    /// `OP_CHECKLOCKTIMEVERIFY` (BIP65).
    pub cltv: Height,
    /// Relative lock times and median time past (BIP68, BIP112, BIP113).
    pub csv: Height,
    /// The witness commitment and NULLDUMMY (BIP141, BIP147).
    pub segwit: Height,
}

impl Activations {
    /// Sets one deployment by its name.
    ///
    /// # Errors
    /// A name that is none of the five.
    pub fn set(&mut self, name: &str, height: Height) -> Result<(), SpecError> {
        let slot = match name {
            "bip34" => &mut self.bip34,
            "dersig" => &mut self.dersig,
            "cltv" => &mut self.cltv,
            "csv" => &mut self.csv,
            "segwit" => &mut self.segwit,
            other => return Err(SpecError::UnknownActivation(other.to_owned())),
        };
        *slot = height;
        Ok(())
    }
}

/// Blocks 1 to `blocks` have `bits` at the limit and the time `time` + height.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bootstrap {
    /// The time just before the first block, in Unix seconds.
    pub time: u32,
    /// How many blocks.
    pub blocks: u32,
}

/// What an operator takes for granted, outside consensus.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trust {
    /// Blocks that must be on the active chain.
    pub checkpoints: Vec<(Height, BlockHash)>,
    /// Sets of coins that a new node may start from.
    pub snapshots: Vec<Snapshot>,
}

/// The coins at a block, by their hash.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// The height of the block.
    pub height: Height,
    /// The block.
    pub hash: BlockHash,
    /// The MuHash3072 of the coins, in hash order; files have it reversed, as Core's
    /// `gettxoutsetinfo muhash` shows it.
    pub muhash: [u8; 32],
    /// The SHA-256 of what the engine has come to at the block, in hash order; `None` under an
    /// engine that needs nothing but headers.
    pub engine_state: Option<[u8; 32]>,
}

impl Snapshot {
    /// Formats the entry as a spec file has it.
    #[must_use]
    pub fn to_toml(&self) -> String {
        let reversed = BlockHash::from_bytes;
        let engine_state = self.engine_state.map_or_else(String::new, |it| {
            format!("engine_state = \"{}\"\n", reversed(it))
        });
        format!(
            "[[trust.snapshots]]\nheight = {}\nhash = \"{}\"\nmuhash = \"{}\"\n{engine_state}",
            self.height,
            self.hash,
            reversed(self.muhash)
        )
    }
}

impl ChainSpec {
    /// Returns whether it says that the network is closed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.closed == Some(true)
    }

    /// The names of the presets.
    pub const PRESETS: [&'static str; 3] = ["devnet", "regtest", "sealed"];
    /// Bitcoin Core 28's `max_data_bytes`, which also applies to a file without that setting.
    pub const CORE_DATA_BYTES: u32 = 83;
    /// The highest `max_data_bytes`: no larger transaction is relayed.
    pub const MAX_DATA_BYTES: u32 = 100_000;

    /// Returns a preset by its name.
    ///
    /// # Errors
    /// A name that is none of [`ChainSpec::PRESETS`].
    pub fn preset(name: &str, engines: &[&'static EngineKind]) -> Result<Self, SpecError> {
        file::preset(name, engines)
    }

    /// Reads a spec file that names one of these engines.
    ///
    /// # Errors
    /// Text that is no TOML, unknown or missing fields, values that contradict.
    pub fn parse(text: &str, engines: &[&'static EngineKind]) -> Result<Self, SpecError> {
        file::parse(text, engines)
    }

    /// Writes the spec as a file that [`ChainSpec::parse`] reads back.
    #[must_use]
    pub fn format(&self) -> String {
        file::format(self)
    }

    /// Overrides one activation height, written `NAME@HEIGHT`.
    ///
    /// # Errors
    /// Text of another form, or an unknown name.
    pub fn override_activation(&mut self, text: &str) -> Result<(), SpecError> {
        let bad = || SpecError::BadActivation(text.to_owned());
        let (name, height) = text.split_once('@').ok_or_else(bad)?;
        let height = height.parse().map(Height).map_err(|_| bad())?;
        self.consensus.activations.set(name, height)
    }

    /// Computes the chain id.
    #[must_use]
    pub fn chain_id(&self) -> ChainId {
        ChainId::of(&self.consensus)
    }

    /// Returns the chain id that block 1's coinbase must carry; `None` under regtest.
    #[must_use]
    pub fn chain_id_output(&self) -> Option<ChainId> {
        (!self.consensus.is_core_regtest).then(|| self.chain_id())
    }

    /// Returns the height of the last bootstrap block, 0 without a bootstrap.
    #[must_use]
    pub fn bootstrap_height(&self) -> Height {
        Height(
            self.consensus
                .bootstrap
                .map_or(0, |bootstrap| bootstrap.blocks),
        )
    }
}

//! Spec files in TOML.

use serde::{Deserialize, Serialize};
use synod_primitives::{BlockHash, Height, hex};

use crate::amendment::{self, AmendmentFile};
use crate::bootstrap::{BondFile, bootstrap_seal};
use crate::check::{check, refuse};
use crate::coin::{self, BalanceFile};
use crate::recovery::{self, RecoveryFile};
use crate::{
    Activations, Bootstrap, ChainSpec, Consensus, EngineKind, EngineSpec, EngineTable, Snapshot,
    SpecError, Subsidy, Trust,
};

/// The newest version of spec files that this build supports. A file without one is of the first.
const VERSION: i64 = 1;

/// The engines that a file may name.
type Engines<'a> = &'a [&'static EngineKind];

/// The file without the tables of engines.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SpecFile {
    /// The version of the format: 1.
    #[serde(default = "first_version")]
    version: i64,
    /// What people call the network: 1 to 64 letters, digits, dots, dashes and underscores.
    name: String,
    /// What people call its coin: 2 to 8 letters. No part of the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ticker: Option<String>,
    /// Under `bft`, `raft` and `paxos`, the address that blocks pay, in place of each member's `--payout`. No part of the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fee_address: Option<String>,
    /// Who adds blocks: the name of one of the tables of engines, which is in force then.
    engine: String,
    /// Under `bft`, `raft` and `paxos`, whether nodes accept only members and listed followers as peers, and nodes and explorers no foreign web origin. If absent, a node that was closed stays closed, and any other is open. No part of the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    closed: Option<bool>,
    /// The blocks after which the coins of a block can be spent.
    coinbase_maturity: u32,
    /// The longest `OP_RETURN` script that nodes relay, in bytes, at most 100,000; 83 if absent. No part of the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    max_data_bytes: Option<u32>,
    /// The lowest fee rate that nodes relay and put into blocks, in satoshis per 1,000 vB; 1,000 if absent. 0 is only for `bft`, `raft` and `paxos`. No part of the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    min_fee_sat_kvb: Option<u32>,
    /// The new coins of each block.
    subsidy: SubsidyFile,
    /// The first balances, 300 at most, which block 1 must pay in addition to its subsidy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    balances: Vec<BalanceFile>,
    /// The heights from which rules hold.
    activation: ActivationFile,
    /// The first blocks, which give a new network coins at once; every spec but regtest has them.
    #[serde(skip_serializing)]
    bootstrap: Option<BootstrapFile>,
    /// Disaster recoveries, oldest first, as `synod-node recover` writes them; no part of the chain id, but peers must have the same.
    #[serde(default, skip_serializing)]
    recoveries: Vec<RecoveryFile>,
    /// Terms that change from a height on, as `synod-node amend` writes them; no part of the chain id.
    #[serde(default, skip_serializing)]
    amendments: Vec<AmendmentFile>,
    /// What nodes take for granted; no part of the chain id.
    #[serde(default, skip_serializing)]
    trust: TrustFile,
    /// Nodes to connect to, each `http://HOST:PORT`; no part of the chain id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    peers: Vec<String>,
    /// The keys of the only nodes that may connect besides the current members, as `synod-node member` prints them; no part of the chain id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    members: Vec<String>,
}

/// What is written after the engine's table.
#[derive(Serialize)]
struct LastTables<'a> {
    bootstrap: Option<&'a BootstrapFile>,
    trust: Option<&'a TrustFile>,
    recoveries: Option<&'a Vec<RecoveryFile>>,
    amendments: Option<&'a Vec<AmendmentFile>>,
}

fn first_version() -> i64 {
    1
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SubsidyFile {
    /// The satoshis of the first blocks; all subsidies together are 21 million coins at most.
    initial_sat: u64,
    /// The blocks after which the subsidy is halved.
    halving_interval: u32,
    /// The satoshis that each bootstrap block creates in addition, so that the first bonds can outweigh a block's reward.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    bootstrap_sat: Option<u64>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ActivationFile {
    /// The height in the coinbase (BIP34); at most 1 where blocks are sealed.
    bip34: u32,
    /// Strict DER signatures (BIP66).
    dersig: u32,
    /// `OP_CHECKLOCKTIMEVERIFY` (BIP65).
    cltv: u32,
    /// Relative lock times (BIP68, BIP112, BIP113); at most 1 where there is stake.
    csv: u32,
    /// Witnesses (BIP141, BIP147); at most 1 where blocks are sealed.
    segwit: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct BootstrapFile {
    /// The time just before the first block, in Unix seconds.
    time: u32,
    /// How many, 10,000 at most; where the target follows the miners, one less than a multiple of `pow.interval`.
    blocks: u32,
    /// The X-only key in hex that seals them; under every engine but `pow`.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// The first validators: block n pays the n-th bond.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    bonds: Vec<BondFile>,
}

#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields)]
struct TrustFile {
    /// Blocks that must be on the active chain.
    #[serde(default)]
    checkpoints: Vec<CheckpointFile>,
    /// Sets of coins that a new node may start from, as `synod-node snapshot write` prints them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    snapshots: Vec<SnapshotFile>,
}

impl TrustFile {
    fn is_empty(&self) -> bool {
        self.checkpoints.is_empty() && self.snapshots.is_empty()
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CheckpointFile {
    /// The height of the block.
    height: u32,
    /// Its hash.
    hash: BlockHash,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct SnapshotFile {
    /// The height of the block.
    height: u32,
    /// Its hash.
    hash: BlockHash,
    /// The MuHash3072 of the coins, written like a block's hash: 32 bytes, reversed.
    muhash: BlockHash,
    /// The SHA-256 of the engine's state at the block, written the same way; none under `pow`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    engine_state: Option<BlockHash>,
}

impl From<&Subsidy> for SubsidyFile {
    fn from(subsidy: &Subsidy) -> Self {
        Self {
            initial_sat: subsidy.initial_sat,
            halving_interval: subsidy.halving_interval,
            bootstrap_sat: subsidy.bootstrap_sat,
        }
    }
}

impl From<SubsidyFile> for Subsidy {
    fn from(file: SubsidyFile) -> Self {
        Self {
            initial_sat: file.initial_sat,
            halving_interval: file.halving_interval,
            bootstrap_sat: file.bootstrap_sat,
        }
    }
}

impl From<&Activations> for ActivationFile {
    fn from(activations: &Activations) -> Self {
        Self {
            bip34: activations.bip34.0,
            dersig: activations.dersig.0,
            cltv: activations.cltv.0,
            csv: activations.csv.0,
            segwit: activations.segwit.0,
        }
    }
}

impl From<ActivationFile> for Activations {
    fn from(file: ActivationFile) -> Self {
        Self {
            bip34: Height(file.bip34),
            dersig: Height(file.dersig),
            cltv: Height(file.cltv),
            csv: Height(file.csv),
            segwit: Height(file.segwit),
        }
    }
}

impl From<TrustFile> for Trust {
    fn from(file: TrustFile) -> Self {
        let checkpoints = file.checkpoints.into_iter();
        Self {
            checkpoints: checkpoints.map(|it| (Height(it.height), it.hash)).collect(),
            snapshots: file.snapshots.into_iter().map(Snapshot::from).collect(),
        }
    }
}

impl From<&Trust> for TrustFile {
    fn from(trust: &Trust) -> Self {
        let checkpoint = |(height, hash): &(Height, BlockHash)| CheckpointFile {
            height: height.0,
            hash: *hash,
        };
        Self {
            checkpoints: trust.checkpoints.iter().map(checkpoint).collect(),
            snapshots: trust.snapshots.iter().map(SnapshotFile::from).collect(),
        }
    }
}

impl From<SnapshotFile> for Snapshot {
    fn from(file: SnapshotFile) -> Self {
        Self {
            height: Height(file.height),
            hash: file.hash,
            muhash: file.muhash.to_bytes(),
            engine_state: file.engine_state.map(BlockHash::to_bytes),
        }
    }
}

impl From<&Snapshot> for SnapshotFile {
    fn from(snapshot: &Snapshot) -> Self {
        Self {
            height: snapshot.height.0,
            hash: snapshot.hash,
            muhash: BlockHash::from_bytes(snapshot.muhash),
            engine_state: snapshot.engine_state.map(BlockHash::from_bytes),
        }
    }
}

fn preset_text(name: &str, engines: Engines) -> Result<String, SpecError> {
    let (text, is_sealed) = match name {
        "regtest" => (include_str!("../presets/regtest.toml"), false),
        "devnet" => (include_str!("../presets/devnet.toml"), false),
        "sealed" => (include_str!("../presets/sealed.toml"), true),
        other => return Err(SpecError::UnknownPreset(other.to_owned())),
    };
    let fitting = engines.iter().filter(|kind| kind.is_sealed() == is_sealed);
    Ok(fitting.fold(text.to_owned(), |text, kind| text + kind.preset))
}

pub(crate) fn preset(name: &str, engines: Engines) -> Result<ChainSpec, SpecError> {
    parse(&preset_text(name, engines)?, engines)
}

pub(crate) fn parse(text: &str, engines: Engines) -> Result<ChainSpec, SpecError> {
    let mut table: toml::Table = toml::from_str(text)?;
    // The version comes first: what else a newer file holds is not known here.
    let version = table.get("version").and_then(toml::Value::as_integer);
    if let Some(found) = version.filter(|it| *it > VERSION) {
        let known = VERSION;
        return Err(SpecError::Newer { found, known });
    }
    if let Some(base) = table.remove("base") {
        let name = base
            .as_str()
            .ok_or(SpecError::Value("base must be the name of a preset"))?;
        let mut merged: toml::Table = toml::from_str(&preset_text(name, engines)?)?;
        merge(&mut merged, table);
        table = merged;
    }
    let tables: Vec<_> = engines
        .iter()
        .map(|kind| (*kind, EngineTable::take(&mut table, kind.name)))
        .collect();
    let file: SpecFile = table.try_into()?;
    let engine = read_engine(&file.engine, tables)?;
    let spec = from_file(file, engine)?;
    spec.check_amendments()?;
    Ok(spec)
}

/// Reads the table of the engine that a file names. Tables of other engines may also be present, as
/// in the preset `sealed`, if they are well-formed; but no target that is to be followed.
fn read_engine(
    name: &str,
    tables: Vec<(&'static EngineKind, Option<EngineTable>)>,
) -> Result<EngineSpec, SpecError> {
    let kinds = || tables.iter().map(|(kind, _)| *kind);
    let named = kinds().find(|kind| kind.name == name);
    let named = named.ok_or_else(|| SpecError::UnknownEngine {
        name: name.to_owned(),
        known: EngineKind::list(kinds(), ""),
    })?;
    let mut found = Err(SpecError::MissingTable(named.name));
    for (kind, table) in tables {
        let Some(table) = table else { continue };
        refuse(
            named.is_sealed() && !kind.is_sealed(),
            "the [pow] table is valid only for the engine pow",
        )?;
        match (kind.read)(kind, table) {
            Err(error @ SpecError::Syntax(_)) => return Err(error),
            read if kind == named => found = read,
            _ => {}
        }
    }
    found
}

/// Lays the values of `over` on top of `base`, table by table.
fn merge(base: &mut toml::Table, over: toml::Table) {
    for (key, value) in over {
        match (base.get_mut(&key), value) {
            (Some(toml::Value::Table(below)), toml::Value::Table(above)) => merge(below, above),
            (_, value) => {
                base.insert(key, value);
            }
        }
    }
}

fn from_file(file: SpecFile, engine: EngineSpec) -> Result<ChainSpec, SpecError> {
    let bootstrap = file.bootstrap.as_ref();
    let key = bootstrap.and_then(|it| it.key.as_deref());
    let bonds = bootstrap.map_or(&[][..], |it| &it.bonds);
    let mut bootstrap_seal = key.map(|key| bootstrap_seal(key, bonds)).transpose()?;
    let has_bonds_alone = bootstrap_seal.is_none() && !bonds.is_empty();
    // Like the tables of other engines, a preset's bonds may be present without being in effect.
    if let Some(seal) = bootstrap_seal
        .as_mut()
        .filter(|_| engine.kind().has_members)
    {
        seal.bonds.clear();
    }
    let consensus = Consensus {
        is_core_regtest: file.name == "regtest",
        engine,
        subsidy: file.subsidy.into(),
        balances: coin::read_balances(file.balances)?,
        coinbase_maturity: file.coinbase_maturity,
        activations: file.activation.into(),
        bootstrap: file.bootstrap.map(|it| Bootstrap {
            time: it.time,
            blocks: it.blocks,
        }),
        bootstrap_seal,
    };
    if has_bonds_alone {
        return Err(SpecError::Value("bootstrap.bonds need a bootstrap.key"));
    }
    check(&file.name, &consensus)?;
    let max_data_bytes = file.max_data_bytes.unwrap_or(ChainSpec::CORE_DATA_BYTES);
    refuse(
        max_data_bytes > ChainSpec::MAX_DATA_BYTES,
        "max_data_bytes must be at most 100000",
    )?;
    refuse(
        file.min_fee_sat_kvb == Some(0) && !consensus.engine.kind().has_members,
        "min_fee_sat_kvb = 0 needs an engine with members",
    )?;
    refuse(
        file.closed == Some(true) && !consensus.engine.kind().has_members,
        "closed needs an engine with members",
    )?;
    Ok(ChainSpec {
        ticker: coin::read_ticker(file.ticker.as_deref())?,
        fee_address: coin::read_fee_address(file.fee_address, &consensus)?,
        name: file.name,
        recoveries: recovery::read(&file.recoveries, &consensus)?,
        amendments: amendment::read(&file.amendments)?,
        consensus,
        trust: file.trust.into(),
        peers: file.peers,
        members: file.members,
        closed: file.closed,
        max_data_bytes,
        min_fee_sat_kvb: file.min_fee_sat_kvb,
    })
}

pub(crate) fn format(spec: &ChainSpec) -> String {
    let consensus = &spec.consensus;
    let seal = consensus.bootstrap_seal.as_ref();
    let bonds = seal.map_or(&[][..], |it| &it.bonds);
    let file = SpecFile {
        version: VERSION,
        name: spec.name.clone(),
        ticker: spec.ticker.map(|it| it.to_string()),
        fee_address: spec.fee_address.clone(),
        engine: consensus.engine.name().to_owned(),
        closed: spec.closed,
        coinbase_maturity: consensus.coinbase_maturity,
        // The default is omitted, so that releases without this setting can read the file.
        max_data_bytes: Some(spec.max_data_bytes).filter(|it| *it != ChainSpec::CORE_DATA_BYTES),
        min_fee_sat_kvb: spec.min_fee_sat_kvb,
        subsidy: (&consensus.subsidy).into(),
        balances: consensus.balances.iter().map(BalanceFile::from).collect(),
        activation: (&consensus.activations).into(),
        bootstrap: consensus.bootstrap.map(|it| BootstrapFile {
            time: it.time,
            blocks: it.blocks,
            key: seal.map(|it| hex::encode(it.key)),
            bonds: bonds.iter().map(BondFile::from).collect(),
        }),
        recoveries: spec.recoveries.iter().map(RecoveryFile::from).collect(),
        amendments: amendment::files(&spec.amendments),
        trust: (&spec.trust).into(),
        peers: spec.peers.clone(),
        members: spec.members.clone(),
    };
    let last = EngineTable::format(&LastTables {
        bootstrap: file.bootstrap.as_ref(),
        trust: Some(&file.trust).filter(|it| !it.is_empty()),
        amendments: Some(&file.amendments).filter(|it| !it.is_empty()),
        recoveries: Some(&file.recoveries).filter(|it| !it.is_empty()),
    });
    let (first, engine) = (EngineTable::format(&file), consensus.engine.settings());
    let text = format!("{first}\n[{}]\n{}\n{last}", file.engine, engine.format());
    text.trim_end().to_owned() + "\n"
}

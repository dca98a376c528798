//! A network whose blocks are sealed: its spec, and the keys that follow from the network's seed.
//!
//! The seed file gives the key of the bootstrap, the validators' keys and the owner of the first
//! bonds, so that an interrupted start can resume.

use std::fmt::Write as _;

use anyhow::{Context, Result, anyhow, ensure};
use k256::schnorr::SigningKey;
use synod_chainspec::{ChainSpec, EngineKind, StakeSettings};
use synod_primitives::{hex, tagged_hash};
use synod_seal::{SealKey, Signature};
use synod_validator::keys::{DEFAULT_CHAIN_LENGTH, SealingKey};
use synod_wallet_core::keys::{AccountKeys, ScriptKind};

/// The validators of a new network.
const DEFAULT_VALIDATORS: u16 = 4;
/// Seconds of a slot.
const DEFAULT_SLOT_S: u32 = 2;
/// Slots of an epoch under proof of stake: with two seconds each, blocks are final after half a
/// minute.
const DEFAULT_EPOCH_SLOTS: u32 = 8;

/// The minimum bond, which equals the faucet's maximum payment.
const MIN_BOND_SAT: u64 = 1_000_000_000;

/// The subsidy after the bootstrap: the smallest that can pay a delegator. The default validators earn 79 % a year.
const SUBSIDY_SAT: u64 = 1_000;
/// Four years of default slots.
const HALVING_BLOCKS: u32 = 1461 * 86_400 / DEFAULT_SLOT_S;

/// The options for creating a network.
pub(in crate::up) struct Choices {
    /// The time of the last bootstrap block; slots count from it.
    pub(in crate::up) time: u32,
    pub(in crate::up) validators: Option<u16>,
    pub(in crate::up) slot_s: Option<u32>,
    pub(in crate::up) epoch_slots: Option<u32>,
}

/// The secrets of a network that its process keeps.
pub(in crate::up) struct Sealing {
    bootstrap: SigningKey,
    /// The validators' keys in the order of their bonds.
    pub(in crate::up) validators: Vec<SealingKey>,
}

impl Sealing {
    /// Derives the keys of a network's spec.
    ///
    /// # Errors
    /// The spec was made with another seed.
    pub(in crate::up) fn open(spec: &ChainSpec, seed: &[u8; 32]) -> Result<Self> {
        let fixed = spec.consensus.bootstrap_seal.as_ref();
        let fixed = fixed.context("the spec has no bootstrap key")?;
        let bootstrap = bootstrap_key(seed)?;
        let is_ours = public(&bootstrap).0 == fixed.key;
        let validators = validator_keys(seed, fixed.bonds.len())?;
        let mut pairs = validators.iter().zip(&fixed.bonds);
        let are_ours = pairs.all(|(key, bond)| key.public().delegate_hash().0 == bond.delegate);
        ensure!(
            is_ours && are_ours,
            "faucet.seed is not the seed that network.toml was made with"
        );
        Ok(Self {
            bootstrap,
            validators,
        })
    }

    /// Returns the bootstrap's public key and what signs with it (BIP340, zero auxiliary
    /// randomness).
    pub(in crate::up) fn bootstrap_signer(
        &self,
    ) -> (SealKey, impl FnMut([u8; 32]) -> Signature + use<>) {
        let key = self.bootstrap.clone();
        let sign = move |digest: [u8; 32]| {
            let signature = key.sign_raw(&digest, &[0; 32]);
            signature
                .expect("a nonce of zero has a chance of 2^-256")
                .to_bytes()
        };
        (public(&self.bootstrap), sign)
    }
}

/// Makes the spec of a new network.
///
/// # Errors
/// The choices contradict what the engine allows.
pub(in crate::up) fn new_spec(
    engine: &EngineKind,
    choices: &Choices,
    seed: &[u8; 32],
) -> Result<ChainSpec> {
    let base = synod_registry::preset("sealed")?.consensus;
    let blocks = base.bootstrap.map_or(0, |it| it.blocks);
    let validators = choices.validators.unwrap_or(DEFAULT_VALIDATORS);
    let slot_s = choices.slot_s.unwrap_or(DEFAULT_SLOT_S);
    let name = engine.name;
    let epoch_slots = if engine.has_elections {
        let others = synod_registry::staked().filter(|it| !it.has_elections);
        ensure!(
            choices.epoch_slots.is_none(),
            "--epoch-slots is for {}; a round of {name} has a slot for each delegate",
            EngineKind::list(others, "--engine ")
        );
        // One seat per initial delegate; later candidates have to be elected.
        u32::from(validators)
    } else {
        choices.epoch_slots.unwrap_or(DEFAULT_EPOCH_SLOTS)
    };
    let jail = if engine.has_elections {
        "jail_needs_quorum = true\n"
    } else {
        ""
    };
    // Each bootstrap block pays the subsidy of the preset, as a bond or to the faucet.
    let allocation_sat = base.subsidy.initial_sat - SUBSIDY_SAT;
    let mut text = format!(
        "base = \"sealed\"\nengine = \"{name}\"\n[{name}]\nrules_version = {}\n{jail}slot_s = {slot_s}\n{} = {epoch_slots}\nmin_bond_sat = {MIN_BOND_SAT}\n\
         [subsidy]\ninitial_sat = {SUBSIDY_SAT}\nhalving_interval = {HALVING_BLOCKS}\nbootstrap_sat = {allocation_sat}\n\
         [bootstrap]\ntime = {}\nblocks = {blocks}\nkey = \"{}\"\n",
        StakeSettings::LATEST_RULES,
        engine.epoch_setting,
        choices.time - blocks,
        public(&bootstrap_key(seed)?),
    );
    let keys = AccountKeys::from_seed(seed, ScriptKind::Wpkh, 0)?;
    let owner = keys.descriptors().stake_owner()?;
    for (number, key) in (1..).zip(validator_keys(seed, validators.into())?) {
        // Writing to a string does not fail.
        let _ = write!(
            text,
            "[[bootstrap.bonds]]\nowner = \"{}\"\ndelegate = \"{}\"\nanchor = \"{}\"\namount_sat = {}\n",
            hex::encode(owner.hash()),
            key.public().delegate_hash(),
            hex::encode(key.anchor()),
            base.subsidy.initial_sat,
        );
        if engine.has_elections {
            let _ = writeln!(text, "name = \"{}\"", validator_name(number));
        }
    }
    Ok(synod_registry::parse_spec(&text)?)
}

/// Returns the name of a validator, counted from 1.
pub(in crate::up) fn validator_name(number: usize) -> String {
    format!("validator-{number}")
}

pub(in crate::up) fn public(key: &SigningKey) -> SealKey {
    SealKey(key.verifying_key().to_bytes().into())
}

pub(in crate::up) fn bootstrap_key(seed: &[u8; 32]) -> Result<SigningKey> {
    let secret = tagged_hash("synod/up/bootstrap", &[seed]);
    SigningKey::from_slice(&secret)
        .map_err(|_| anyhow!("this seed gives no valid key; use another"))
}

/// Derives the keys of the first validators, in parallel: each has a hash chain to compute.
fn validator_keys(seed: &[u8; 32], count: usize) -> Result<Vec<SealingKey>> {
    std::thread::scope(|scope| {
        let derive = |number| scope.spawn(move || validator_key(seed, number));
        let deriving: Vec<_> = (1..=count).map(derive).collect();
        let keys = deriving.into_iter().map(|key| {
            let derived = key
                .join()
                .map_err(|_| anyhow!("a key could not be derived"));
            derived.and_then(|it| it)
        });
        keys.collect()
    })
}

fn validator_key(seed: &[u8; 32], number: usize) -> Result<SealingKey> {
    let number = u64::try_from(number)?.to_le_bytes();
    let mut secrets = [0; 64];
    let (signing, chain) = secrets.split_at_mut(32);
    signing.copy_from_slice(&tagged_hash("synod/up/validator", &[seed, &number]));
    chain.copy_from_slice(&tagged_hash("synod/up/reveals", &[seed, &number]));
    SealingKey::from_secrets(&secrets, DEFAULT_CHAIN_LENGTH)
        .context("this seed gives no valid key; use another")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn engine(name: &str) -> &'static EngineKind {
        synod_registry::find(name).expect("an engine")
    }

    fn choices() -> Choices {
        Choices {
            time: 1_800_000_000,
            validators: None,
            slot_s: Some(1),
            epoch_slots: None,
        }
    }

    #[test]
    fn a_new_network_has_a_bond_for_every_validator() {
        let pos = new_spec(engine("pos"), &choices(), &[1; 32]).expect("a spec");
        let slots = pos.consensus.engine.settings().slots().expect("slots");
        assert_eq!(pos.consensus.engine.name(), "pos");
        assert_eq!((slots.slot_s, slots.per_epoch), (1, 8));
        let bootstrap = pos.consensus.bootstrap.expect("a bootstrap");
        assert_eq!(bootstrap.time + bootstrap.blocks, 1_800_000_000);
        let many = Choices {
            validators: Some(32),
            ..choices()
        };
        let dpos = new_spec(engine("dpos"), &many, &[1; 32]).expect("a spec");
        let slots = dpos.consensus.engine.settings().slots().expect("slots");
        assert_eq!(
            (dpos.consensus.engine.name(), slots.per_epoch),
            ("dpos", 32)
        );
        let seal = dpos.consensus.bootstrap_seal.as_ref().expect("sealed");
        assert_eq!(seal.bonds.len(), 32);
        assert_eq!(seal.bonds[31].name, "validator-32");
    }

    #[test]
    fn validator_keys_are_derived_from_the_network_seed_and_another_seed_is_refused() {
        let spec = new_spec(engine("pos"), &choices(), &[1; 32]).expect("a spec");
        let keys = Sealing::open(&spec, &[1; 32]).expect("the same seed");
        assert_eq!(keys.validators.len(), 4);
        assert!(Sealing::open(&spec, &[2; 32]).is_err());
    }

    #[test]
    fn epoch_slots_is_accepted_for_pos_and_refused_for_dpos() {
        let with_epochs = Choices {
            epoch_slots: Some(4),
            ..choices()
        };
        assert!(new_spec(engine("dpos"), &with_epochs, &[1; 32]).is_err());
        assert!(new_spec(engine("pos"), &with_epochs, &[1; 32]).is_ok());
    }
}

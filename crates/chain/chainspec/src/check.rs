//! Validation of chain spec values, also used by engines for their settings.

use synod_primitives::{Amount, Height};

use crate::{Bootstrap, BootstrapSeal, Consensus, SpecError};

/// The longest name of a network, in bytes.
const MAX_NAME: usize = 64;
/// The most blocks of a bootstrap.
const MAX_BOOTSTRAP_BLOCKS: u32 = 10_000;

/// Refuses a spec when the condition holds.
///
/// # Errors
/// The reason.
pub fn refuse(condition: bool, reason: &'static str) -> Result<(), SpecError> {
    if condition {
        Err(SpecError::Value(reason))
    } else {
        Ok(())
    }
}

/// Returns whether a value is less than `least` or more than `most`.
#[must_use]
pub fn is_outside(value: u32, least: u32, most: u32) -> bool {
    !(least..=most).contains(&value)
}

/// Checks the values of a spec against their ranges and each other.
pub(crate) fn check(name: &str, consensus: &Consensus) -> Result<(), SpecError> {
    let printable = name
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    refuse(
        name.is_empty() || name.len() > MAX_NAME || !printable,
        "the name must be 1 to 64 letters, digits, dots, dashes and underscores",
    )?;
    let subsidy = &consensus.subsidy;
    refuse(
        subsidy.halving_interval == 0,
        "halving_interval must be at least 1",
    )?;
    // Each halving at least halves, so twice the first period bounds the sum for ever.
    let supply = u128::from(subsidy.initial_sat) * u128::from(subsidy.halving_interval) * 2;
    let blocks = consensus.bootstrap.map_or(0, |bootstrap| bootstrap.blocks);
    let allocated = u128::from(subsidy.bootstrap_sat.unwrap_or(0)) * u128::from(blocks);
    refuse(
        supply + allocated + crate::coin::checked_total(consensus)?
            > Amount::MAX_MONEY.sat().cast_unsigned().into(),
        "the first balances and the subsidies add up to more than 21 million coins",
    )?;
    refuse(
        consensus.is_core_regtest && consensus.engine.kind().is_sealed(),
        "the name regtest is reserved for the engine pow; choose another name",
    )?;
    consensus.engine.settings().check(consensus)
}

/// Checks the length of a bootstrap.
///
/// # Errors
/// It is too long.
pub fn check_bootstrap(bootstrap: &Bootstrap) -> Result<(), SpecError> {
    refuse(
        bootstrap.blocks > MAX_BOOTSTRAP_BLOCKS,
        "bootstrap.blocks must be at most 10,000",
    )
}

/// Checks what holds under every engine whose blocks are sealed; returns who seals the first ones.
///
/// # Errors
/// Seals need a rule that is not in force, or a bootstrap that is not there.
pub fn check_sealed_start(consensus: &Consensus) -> Result<&BootstrapSeal, SpecError> {
    let activations = &consensus.activations;
    // A seal is stored in the witness commitment and states the height of the coinbase.
    refuse(
        activations.bip34 > Height(1) || activations.segwit > Height(1),
        "sealed blocks need bip34 and segwit from height 1",
    )?;
    let bootstrap = consensus.bootstrap.as_ref().ok_or(SpecError::Value(
        "every spec except regtest needs a [bootstrap] table",
    ))?;
    check_bootstrap(bootstrap)?;
    refuse(bootstrap.blocks == 0, "bootstrap.blocks must be at least 1")?;
    consensus
        .bootstrap_seal
        .as_ref()
        .ok_or(SpecError::Value("sealed blocks need a bootstrap.key"))
}

/// Checks what holds under every engine with stake.
///
/// # Errors
/// As [`check_sealed_start`]; or the bootstrap's bonds are not valid.
pub fn check_staked(consensus: &Consensus) -> Result<(), SpecError> {
    let is_late = consensus.activations.csv > Height(1);
    refuse(is_late, "stake needs csv from height 1")?;
    let seal = check_sealed_start(consensus)?;
    let stake = consensus.engine.settings().stake().ok_or(SpecError::Value(
        "bootstrap.bonds need an engine with stake",
    ))?;
    let has_names = consensus.engine.kind().has_elections;
    let allocation = consensus.subsidy.bootstrap_sat.unwrap_or(0);
    let subsidy = consensus.subsidy.initial_sat.saturating_add(allocation);
    let blocks = consensus.bootstrap.map_or(0, |it| it.blocks);
    seal.check(blocks, subsidy, stake, has_names)
}

//! The `[pos]` table of a chain spec.

use serde::{Deserialize, Serialize};
use synod_chainspec::check::{check_staked, is_outside, refuse};
use synod_chainspec::{
    Consensus, EngineKind, EngineSettings, EngineSpec, EngineTable, MAX_SLOT_S, Slots, SpecError,
    StakeSettings, Term, Terms,
};
use synod_seal::Mode;

/// The engine `pos`.
pub const KIND: EngineKind = EngineKind {
    name: "pos",
    summary: "Proof of stake: one bonded validator a slot; final by votes on checkpoints",
    seal_mode: Some(Mode::Pos),
    has_elections: false,
    has_checkpoint_votes: true,
    epoch_setting: "epoch_slots",
    has_members: false,
    tolerates_lies: true,
    preset: include_str!("../preset.toml"),
    read: |_, table| Ok(EngineSpec::new(Pos::from(table.parse::<PosFile>()?))),
};

/// The maximum epoch length, in slots.
const MAX_EPOCH_SLOTS: u32 = 65_536;
/// The maximum size of an epoch's validator set.
const MAX_VALIDATORS: u32 = 128;
/// The upper limit of `min_age_epochs`.
const MAX_AGE_EPOCHS: u32 = 10_000;

/// Settings of proof of stake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pos {
    /// The slot length in seconds.
    pub slot_s: u32,
    /// The epoch length in slots.
    pub epoch_slots: u32,
    /// The maximum number of validators per epoch; the largest stakes are selected.
    pub max_validators: u32,
    /// The age in epochs from which a bond counts in the leader lottery.
    pub min_age_epochs: u32,
    /// The cap on a bond's age in epochs; at most twice `min_age_epochs`.
    pub max_age_epochs: u32,
    /// The rules for bonds.
    pub stake: StakeSettings,
}

/// The table `[pos]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PosFile {
    /// The version of the stake rules: 3 for a new network, 1 or 2 for one that was founded with it. A spec without it has
    /// version 1, and serves only nodes that have the chain already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rules_version: Option<u32>,
    /// The height from which a network of version 1 or 2 has the stake amendment of version 3. It is outside the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    amendment_height: Option<u32>,
    /// The slot length in seconds, 1 to 86,400.
    slot_s: u32,
    /// The slots of an epoch, 2 to 65,536; a block is final after two epochs at best.
    epoch_slots: u32,
    /// The maximum number of validators per epoch, 1 to 128; the largest bonds are chosen.
    max_validators: u32,
    /// The minimum bond of a validator, in satoshis.
    min_bond_sat: u64,
    /// The epochs after which a bond counts for sealing, 1 to 10,000.
    min_age_epochs: u32,
    /// The epochs past which a bond's age does not grow; at most twice `min_age_epochs`.
    max_age_epochs: u32,
    /// The blocks after which unbonded stake can be withdrawn, 1 to 10,000,000.
    unbonding_blocks: u32,
    /// The percentage of a bond that is slashed, 1 to 100.
    slash_percent: u32,
    /// The reporter of evidence gets the penalty divided by this; at least 2.
    reporter_divisor: u32,
    /// The maximum fee of a transaction that moves bonds, less than `min_bond_sat`.
    fee_cap_sat: u64,
}

impl From<PosFile> for Pos {
    fn from(file: PosFile) -> Self {
        Self {
            slot_s: file.slot_s,
            epoch_slots: file.epoch_slots,
            max_validators: file.max_validators,
            min_age_epochs: file.min_age_epochs,
            max_age_epochs: file.max_age_epochs,
            stake: StakeSettings {
                rules_version: file.rules_version.unwrap_or(1),
                is_version_stated: file.rules_version.is_some(),
                amendment_height: file.amendment_height,
                min_bond_sat: file.min_bond_sat,
                unbonding_blocks: file.unbonding_blocks,
                slash_percent: file.slash_percent,
                reporter_divisor: file.reporter_divisor,
                fee_cap_sat: file.fee_cap_sat,
            },
        }
    }
}

impl From<&Pos> for PosFile {
    fn from(pos: &Pos) -> Self {
        Self {
            rules_version: pos.stake.stated_rules_version(),
            amendment_height: pos.stake.amendment_height,
            slot_s: pos.slot_s,
            epoch_slots: pos.epoch_slots,
            max_validators: pos.max_validators,
            min_bond_sat: pos.stake.min_bond_sat,
            min_age_epochs: pos.min_age_epochs,
            max_age_epochs: pos.max_age_epochs,
            unbonding_blocks: pos.stake.unbonding_blocks,
            slash_percent: pos.stake.slash_percent,
            reporter_divisor: pos.stake.reporter_divisor,
            fee_cap_sat: pos.stake.fee_cap_sat,
        }
    }
}

impl EngineSettings for Pos {
    fn kind(&self) -> &'static EngineKind {
        &KIND
    }

    fn check(&self, consensus: &Consensus) -> Result<(), SpecError> {
        refuse(
            is_outside(self.slot_s, 1, MAX_SLOT_S),
            "pos.slot_s must be 1 to 86,400",
        )?;
        refuse(
            is_outside(self.epoch_slots, 2, MAX_EPOCH_SLOTS),
            "pos.epoch_slots must be 2 to 65,536",
        )?;
        refuse(
            is_outside(self.max_validators, 1, MAX_VALIDATORS),
            "pos.max_validators must be 1 to 128",
        )?;
        refuse(
            is_outside(self.min_age_epochs, 1, MAX_AGE_EPOCHS),
            "pos.min_age_epochs must be 1 to 10,000",
        )?;
        // Security: with this cap, accumulating coin age at most doubles a validator's share of
        // slots.
        refuse(
            is_outside(
                self.max_age_epochs,
                self.min_age_epochs,
                2 * self.min_age_epochs,
            ),
            "pos.max_age_epochs must be between pos.min_age_epochs and twice that",
        )?;
        self.stake.check()?;
        check_staked(consensus)
    }

    fn format(&self) -> String {
        EngineTable::format(&PosFile::from(self))
    }

    fn encode(&self) -> Vec<u64> {
        let stake = &self.stake;
        let mut numbers = vec![
            self.slot_s.into(),
            self.epoch_slots.into(),
            self.max_validators.into(),
            self.min_age_epochs.into(),
            self.max_age_epochs.into(),
            stake.min_bond_sat,
            stake.unbonding_blocks.into(),
            stake.slash_percent.into(),
            stake.reporter_divisor.into(),
            stake.fee_cap_sat,
        ];
        numbers.extend(stake.explicit_rules_version().map(u64::from));
        numbers
    }

    fn founding_terms(&self) -> Terms {
        Terms {
            seats: self.max_validators,
            cycle_slots: self.epoch_slots,
            ..self.stake.founding_terms()
        }
    }

    fn recommended_terms(&self, _terms: &Terms) -> Vec<Term> {
        self.stake
            .recommended_terms(self.slot_s)
            .chain([Term::MissesUseAge])
            .collect()
    }

    fn check_terms(&self, amended: &Terms) -> Result<(), SpecError> {
        refuse(
            is_outside(amended.seats, 1, MAX_VALIDATORS),
            "pos has 1 to 128 seats",
        )
    }

    fn slots(&self) -> Option<Slots> {
        Some(Slots {
            slot_s: self.slot_s,
            per_epoch: self.epoch_slots,
        })
    }

    fn stake(&self) -> Option<&StakeSettings> {
        Some(&self.stake)
    }
}

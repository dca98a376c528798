//! The `[dpos]` table of a chain spec.

use serde::{Deserialize, Serialize};
use synod_chainspec::check::{check_staked, is_outside, refuse};
use synod_chainspec::{
    Consensus, EngineKind, EngineSettings, EngineSpec, EngineTable, MAX_SLOT_S, Slots, SpecError,
    StakeSettings, Term, Terms,
};
use synod_seal::Mode;

use crate::round::MAX_SEATS;

/// The engine `dpos`.
pub const KIND: EngineKind = EngineKind {
    name: "dpos",
    summary: "Delegated proof of stake: elected delegates in turn; final once two thirds built on it",
    seal_mode: Some(Mode::Dpos),
    has_elections: true,
    has_checkpoint_votes: false,
    epoch_setting: "seats",
    has_members: false,
    tolerates_lies: true,
    preset: include_str!("../preset.toml"),
    read: |_, table| Ok(EngineSpec::new(Dpos::from(table.parse::<DposFile>()?))),
};

/// The upper limit of `jail_window_slots`.
const MAX_JAIL_WINDOW: u32 = 1024;

/// Settings of delegated proof of stake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dpos {
    /// The slot length in seconds.
    pub slot_s: u32,
    /// The initial number of delegates, which is also the round length in slots.
    pub seats: u32,
    /// The least amount of an output that counts as a vote, in satoshis.
    pub min_vote_sat: u64,
    /// The number of a delegate's most recent slots in which misses count.
    pub jail_window_slots: u32,
    /// The number of misses in that window that jail a delegate.
    pub jail_misses: u32,
    /// The minimum jail term, in rounds.
    pub jail_rounds: u32,
    /// Whether misses count only in rounds in which a quorum sealed.
    pub jail_needs_quorum: bool,
    /// The rules for bonds.
    pub stake: StakeSettings,
}

/// The table `[dpos]`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct DposFile {
    /// The version of the stake rules: 3 for a new network, 1 or 2 for one that was founded with it. A spec without it has
    /// version 1, and serves only nodes that have the chain already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rules_version: Option<u32>,
    /// The height from which a network of version 1 or 2 has the stake amendment of version 3. It is outside the chain id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    amendment_height: Option<u32>,
    /// The slot length in seconds, 1 to 86,400.
    slot_s: u32,
    /// The delegates of a round, and its slots, 1 to 101.
    seats: u32,
    /// The minimum bond of a validator, in satoshis.
    min_bond_sat: u64,
    /// The smallest output that counts as a vote, 1 to `min_bond_sat`.
    min_vote_sat: u64,
    /// The window of a delegate's last slots in which misses count, 1 to 1,024.
    jail_window_slots: u32,
    /// The misses within that window that jail a delegate.
    jail_misses: u32,
    /// The minimum jail term, in rounds.
    jail_rounds: u32,
    /// Count misses only in rounds in which more than two thirds of the delegates sealed, so that a long outage or
    /// partition does not jail the majority. Off when absent; `synod up` sets it for new networks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    jail_needs_quorum: bool,
    /// The blocks after which unbonded stake can be withdrawn, 1 to 10,000,000.
    unbonding_blocks: u32,
    /// The percentage of a bond that is slashed, 1 to 100.
    slash_percent: u32,
    /// The reporter of evidence gets the penalty divided by this; at least 2.
    reporter_divisor: u32,
    /// The maximum fee of a transaction that moves bonds, less than `min_bond_sat`.
    fee_cap_sat: u64,
}

impl From<DposFile> for Dpos {
    fn from(file: DposFile) -> Self {
        Self {
            slot_s: file.slot_s,
            seats: file.seats,
            min_vote_sat: file.min_vote_sat,
            jail_window_slots: file.jail_window_slots,
            jail_misses: file.jail_misses,
            jail_rounds: file.jail_rounds,
            jail_needs_quorum: file.jail_needs_quorum,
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

impl From<&Dpos> for DposFile {
    fn from(dpos: &Dpos) -> Self {
        Self {
            rules_version: dpos.stake.stated_rules_version(),
            amendment_height: dpos.stake.amendment_height,
            slot_s: dpos.slot_s,
            seats: dpos.seats,
            min_bond_sat: dpos.stake.min_bond_sat,
            min_vote_sat: dpos.min_vote_sat,
            jail_window_slots: dpos.jail_window_slots,
            jail_misses: dpos.jail_misses,
            jail_rounds: dpos.jail_rounds,
            jail_needs_quorum: dpos.jail_needs_quorum,
            unbonding_blocks: dpos.stake.unbonding_blocks,
            slash_percent: dpos.stake.slash_percent,
            reporter_divisor: dpos.stake.reporter_divisor,
            fee_cap_sat: dpos.stake.fee_cap_sat,
        }
    }
}

impl EngineSettings for Dpos {
    fn kind(&self) -> &'static EngineKind {
        &KIND
    }

    fn check(&self, consensus: &Consensus) -> Result<(), SpecError> {
        refuse(
            is_outside(self.slot_s, 1, MAX_SLOT_S),
            "dpos.slot_s must be 1 to 86,400",
        )?;
        refuse(
            is_outside(self.seats, 1, MAX_SEATS),
            "dpos.seats must be 1 to 101",
        )?;
        refuse(
            self.min_vote_sat == 0 || self.min_vote_sat > self.stake.min_bond_sat,
            "dpos.min_vote_sat must be 1 to dpos.min_bond_sat",
        )?;
        refuse(
            is_outside(self.jail_window_slots, 1, MAX_JAIL_WINDOW),
            "dpos.jail_window_slots must be 1 to 1,024",
        )?;
        refuse(
            is_outside(self.jail_misses, 1, self.jail_window_slots),
            "dpos.jail_misses must be 1 to dpos.jail_window_slots",
        )?;
        refuse(self.jail_rounds == 0, "dpos.jail_rounds must be at least 1")?;
        self.stake.check()?;
        check_staked(consensus)
    }

    fn format(&self) -> String {
        EngineTable::format(&DposFile::from(self))
    }

    fn encode(&self) -> Vec<u64> {
        let stake = &self.stake;
        let mut numbers = vec![
            self.slot_s.into(),
            self.seats.into(),
            self.min_vote_sat,
            self.jail_window_slots.into(),
            self.jail_misses.into(),
            self.jail_rounds.into(),
            stake.min_bond_sat,
            stake.unbonding_blocks.into(),
            stake.slash_percent.into(),
            stake.reporter_divisor.into(),
            stake.fee_cap_sat,
        ];
        // Encoded only when set, so that the chain ids of existing networks do not change.
        numbers.extend(self.jail_needs_quorum.then_some(1));
        numbers.extend(stake.explicit_rules_version().map(u64::from));
        numbers
    }

    fn founding_terms(&self) -> Terms {
        Terms {
            seats: self.seats,
            cycle_slots: self.seats,
            ..self.stake.founding_terms()
        }
    }

    fn recommended_terms(&self, terms: &Terms) -> Vec<Term> {
        self.stake
            .recommended_terms(self.slot_s)
            .chain(terms.has_handover.then_some(Term::JailOutliersOnly))
            .chain(terms.has_handover.then_some(Term::HandoverNeedsVotes))
            .collect()
    }

    fn check_terms(&self, amended: &Terms) -> Result<(), SpecError> {
        refuse(
            is_outside(amended.seats, 1, MAX_SEATS),
            "dpos has 1 to 101 seats",
        )
    }

    fn slots(&self) -> Option<Slots> {
        Some(Slots {
            slot_s: self.slot_s,
            per_epoch: self.seats,
        })
    }

    fn stake(&self) -> Option<&StakeSettings> {
        Some(&self.stake)
    }

    fn min_delegation_sat(&self) -> Option<u64> {
        Some(self.min_vote_sat)
    }
}

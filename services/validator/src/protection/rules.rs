//! The slashing protection rules, as pure functions of the signing history.
//!
//! The watermarks alone keep a key safe. A seal needs a later slot and round than every earlier
//! seal. A vote needs a later target than every earlier vote, and no earlier source. This is
//! EIP-3076's minimal strategy: it refuses more than the slashing rules require, and needs no
//! history. The history only identifies the rule that would be violated, and supplies the stored
//! signature for a repeated request.

use synod_seal::Mode;

/// The hash of the message to sign.
pub(crate) type Digest = [u8; 32];
/// 64 bytes of a BIP340 signature.
pub(crate) type Signature = [u8; 64];

/// The fields of a seal that slashing protection checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SealRecord {
    /// The engine's kind of seal.
    pub mode: Mode,
    /// The slot.
    pub slot: u64,
    /// The round within the slot.
    pub round: u32,
    /// The block's height.
    pub height: u32,
    /// The greatest height that the seal declares as previously sealed.
    pub previously_sealed: u32,
    /// The greatest height that the seal declares to have a quorum of prevotes.
    pub prevoted: u32,
    /// The hash of the message to sign.
    pub digest: Digest,
}

/// The fields of a vote that slashing protection checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VoteRecord {
    /// The source's epoch.
    pub source: u64,
    /// The target's epoch.
    pub target: u64,
    /// The hash of the message to sign.
    pub digest: Digest,
}

/// A digest with the signature that was released for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Signed {
    pub(crate) digest: Digest,
    pub(crate) signature: Signature,
}

/// The watermarks of one key: the highest slots, heights and epochs that it has signed. A new
/// message must not fall below them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Marks {
    /// The low watermark of seals: the history up to this slot is pruned or unknown.
    pub low_slot: Option<u64>,
    /// The low watermark of votes: the history up to this target epoch is pruned or unknown.
    pub low_target: Option<u64>,
    /// The slot and round of the latest seal.
    pub sealed: Option<(u64, u32)>,
    /// The greatest height that the key has sealed, or declared as previously sealed.
    pub sealed_height: u32,
    /// The greatest prevoted height that a seal has declared.
    pub prevoted: u32,
    /// The greatest height of a block that declared `prevoted`.
    pub prevoted_height: u32,
    /// The highest source epoch and the highest target epoch of the key's votes.
    pub voted: Option<(u64, u64)>,
}

/// The result of checking a request that is not refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Decision {
    /// The message conflicts with no earlier one, and may be signed.
    Sign,
    /// The same message was signed before, with this signature.
    Repeat(Signature),
}

/// The slashing protection rule that refuses a signature.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Refusal {
    /// Another block was sealed for the same slot and round.
    #[error("slot {slot} was sealed already with another block; a second seal would be slashed")]
    DoubleSeal {
        /// The slot.
        slot: u64,
    },
    /// A block was already sealed for this or a later slot and round.
    #[error("slot {slot} is not after slot {last}, the last that was sealed")]
    SlotPassed {
        /// The requested slot.
        slot: u64,
        /// The last sealed slot.
        last: u64,
    },
    /// The slot is not above the low watermark, where the history is unknown.
    #[error("slot {slot} is not above {low}, the low watermark of this database")]
    SlotBelowWatermark {
        /// The requested slot.
        slot: u64,
        /// The watermark.
        low: u64,
    },
    /// The seal's `previously_sealed` is below a height that the key has sealed or declared.
    #[error(
        "the seal states that nothing above height {stated} was sealed before, but {known} was"
    )]
    PreviouslySealedTooLow {
        /// The seal's `previously_sealed`.
        stated: u32,
        /// The lowest allowed `previously_sealed`: the greatest height that the key has sealed or
        /// declared before.
        known: u32,
    },
    /// The seal declares a lower prevoted height than an earlier seal.
    #[error("the seal states prevotes up to height {stated}, an earlier one up to {known}")]
    PrevotedDecreased {
        /// The seal's prevoted height.
        stated: u32,
        /// The earlier seal's prevoted height.
        known: u32,
    },
    /// The block is not higher than an earlier one that declares the same prevoted height.
    #[error("height {height} is not above {known}, which was sealed with the same prevotes")]
    HeightNotIncreased {
        /// The requested height.
        height: u32,
        /// The earlier block's height.
        known: u32,
    },
    /// The seal is for neither `pos` nor `dpos`.
    #[error("this signer does not sign seals of that kind")]
    Mode,
    /// Another vote was signed for this target.
    #[error("a vote for epoch {target} was signed already; another one would be slashed")]
    DoubleVote {
        /// The target.
        target: u64,
    },
    /// The vote surrounds an earlier one.
    #[error(
        "the vote {source_epoch} to {target} surrounds the vote {known_source} to {known_target}; it would be slashed"
    )]
    Surrounds {
        /// The requested source.
        source_epoch: u64,
        /// The requested target.
        target: u64,
        /// The earlier vote's source.
        known_source: u64,
        /// The earlier vote's target.
        known_target: u64,
    },
    /// An earlier vote surrounds this one.
    #[error(
        "the vote {source_epoch} to {target} is surrounded by the vote {known_source} to {known_target}; it would be slashed"
    )]
    Surrounded {
        /// The requested source.
        source_epoch: u64,
        /// The requested target.
        target: u64,
        /// The earlier vote's source.
        known_source: u64,
        /// The earlier vote's target.
        known_target: u64,
    },
    /// The key has already voted for this or a later target.
    #[error("epoch {target} is not after epoch {last}, the last that was voted for")]
    TargetPassed {
        /// The requested target.
        target: u64,
        /// The latest target that the key has voted for.
        last: u64,
    },
    /// The key has already signed a vote with a later source epoch.
    #[error("the vote starts from epoch {source_epoch}, an earlier one from {last}")]
    SourcePassed {
        /// The requested source.
        source_epoch: u64,
        /// The latest source epoch among the key's votes.
        last: u64,
    },
    /// The target is not above the low watermark, where the history is unknown.
    #[error("epoch {target} is not above {low}, the low watermark of this database")]
    TargetBelowWatermark {
        /// The requested target.
        target: u64,
        /// The watermark.
        low: u64,
    },
    /// A vote whose target is not after its source.
    #[error("a vote's target must come after its source")]
    VoteOrder,
    /// A number that the database cannot hold.
    #[error("a slot or epoch past 2^63 - 1")]
    Range,
}

impl Refusal {
    /// Returns the stable code.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::DoubleSeal { .. } => "slashable-double-seal",
            Self::SlotPassed { .. } => "slot-passed",
            Self::SlotBelowWatermark { .. } => "slot-below-watermark",
            Self::PreviouslySealedTooLow { .. } => "slashable-forgets-height",
            Self::PrevotedDecreased { .. } => "slashable-prevotes-fall",
            Self::HeightNotIncreased { .. } => "slashable-height-stays",
            Self::Mode => "seal-mode",
            Self::DoubleVote { .. } => "slashable-double-vote",
            Self::Surrounds { .. } => "slashable-surrounds",
            Self::Surrounded { .. } => "slashable-surrounded",
            Self::TargetPassed { .. } => "target-passed",
            Self::SourcePassed { .. } => "source-passed",
            Self::TargetBelowWatermark { .. } => "target-below-watermark",
            Self::VoteOrder => "vote-order",
            Self::Range => "number-out-of-range",
        }
    }
}

fn fits_column(number: u64) -> bool {
    i64::try_from(number).is_ok()
}

/// Checks whether a seal may be signed. `at_slot` is the stored signature for its slot and round,
/// if any.
pub(crate) fn check_seal(
    marks: &Marks,
    at_slot: Option<&Signed>,
    seal: &SealRecord,
) -> Result<Decision, Refusal> {
    let slot = seal.slot;
    if !fits_column(slot) {
        return Err(Refusal::Range);
    }
    if !matches!(seal.mode, Mode::Pos | Mode::Dpos) {
        return Err(Refusal::Mode);
    }
    match at_slot {
        Some(signed) if signed.digest == seal.digest => {
            return Ok(Decision::Repeat(signed.signature));
        }
        Some(_) => return Err(Refusal::DoubleSeal { slot }),
        None => {}
    }
    if let Some(low) = marks.low_slot.filter(|low| slot <= *low) {
        return Err(Refusal::SlotBelowWatermark { slot, low });
    }
    if let Some((last, _)) = marks.sealed.filter(|last| (slot, seal.round) <= *last) {
        return Err(Refusal::SlotPassed { slot, last });
    }
    if seal.mode.has_heights() {
        check_heights(marks, seal)?;
    }
    Ok(Decision::Sign)
}

/// Checks that a `dpos` seal contradicts no earlier one under Lisk-BFT (LIP-0014).
///
/// The rule orders two headers by `previously_sealed`, then `prevoted`, then height. The later one
/// must declare the earlier one's height as previously sealed, must not lower `prevoted`, and must
/// be higher if `prevoted` is equal. Checking this against the watermarks covers all earlier seals.
fn check_heights(marks: &Marks, seal: &SealRecord) -> Result<(), Refusal> {
    if seal.previously_sealed < marks.sealed_height {
        return Err(Refusal::PreviouslySealedTooLow {
            stated: seal.previously_sealed,
            known: marks.sealed_height,
        });
    }
    if seal.prevoted < marks.prevoted {
        return Err(Refusal::PrevotedDecreased {
            stated: seal.prevoted,
            known: marks.prevoted,
        });
    }
    let has_sealed = marks.sealed.is_some();
    if has_sealed && seal.prevoted == marks.prevoted && seal.height <= marks.prevoted_height {
        return Err(Refusal::HeightNotIncreased {
            height: seal.height,
            known: marks.prevoted_height,
        });
    }
    Ok(())
}

/// Checks whether a vote may be signed. `at_target` is the stored signature for its target epoch,
/// if any. `surround` is the source and target of a stored vote that it surrounds or that surrounds
/// it.
pub(crate) fn check_vote(
    marks: &Marks,
    at_target: Option<&Signed>,
    surround: Option<(u64, u64)>,
    vote: &VoteRecord,
) -> Result<Decision, Refusal> {
    let VoteRecord { source, target, .. } = *vote;
    if !fits_column(target) {
        return Err(Refusal::Range);
    }
    if source >= target {
        return Err(Refusal::VoteOrder);
    }
    match at_target {
        Some(signed) if signed.digest == vote.digest => {
            return Ok(Decision::Repeat(signed.signature));
        }
        Some(_) => return Err(Refusal::DoubleVote { target }),
        None => {}
    }
    if let Some((known_source, known_target)) = surround {
        return Err(if source < known_source {
            Refusal::Surrounds {
                source_epoch: source,
                target,
                known_source,
                known_target,
            }
        } else {
            Refusal::Surrounded {
                source_epoch: source,
                target,
                known_source,
                known_target,
            }
        });
    }
    if let Some(low) = marks.low_target.filter(|low| target <= *low) {
        return Err(Refusal::TargetBelowWatermark { target, low });
    }
    match marks.voted {
        Some((_, last)) if target <= last => Err(Refusal::TargetPassed { target, last }),
        Some((last, _)) if source < last => Err(Refusal::SourcePassed {
            source_epoch: source,
            last,
        }),
        _ => Ok(Decision::Sign),
    }
}

impl Marks {
    /// Returns the watermarks after signing a seal.
    #[must_use]
    pub(crate) fn after_seal(self, seal: &SealRecord) -> Self {
        let slot_and_round = Some((seal.slot, seal.round));
        let (prevoted, prevoted_height) =
            (self.prevoted, self.prevoted_height).max((seal.prevoted, seal.height));
        Self {
            sealed: self.sealed.max(slot_and_round),
            sealed_height: self
                .sealed_height
                .max(seal.height)
                .max(seal.previously_sealed),
            prevoted,
            prevoted_height,
            ..self
        }
    }

    /// Returns the watermarks after signing a vote.
    #[must_use]
    pub(crate) fn after_vote(self, vote: &VoteRecord) -> Self {
        let (source, target) = self.voted.unwrap_or((vote.source, vote.target));
        Self {
            voted: Some((source.max(vote.source), target.max(vote.target))),
            ..self
        }
    }

    /// Merges two sets of watermarks, keeping the higher of each.
    #[must_use]
    pub(crate) fn merged(self, other: &Self) -> Self {
        let (prevoted, prevoted_height) =
            (self.prevoted, self.prevoted_height).max((other.prevoted, other.prevoted_height));
        let voted = match (self.voted, other.voted) {
            (Some(a), Some(b)) => Some((a.0.max(b.0), a.1.max(b.1))),
            (a, b) => a.or(b),
        };
        Self {
            low_slot: self.low_slot.max(other.low_slot),
            low_target: self.low_target.max(other.low_target),
            sealed: self.sealed.max(other.sealed),
            sealed_height: self.sealed_height.max(other.sealed_height),
            prevoted,
            prevoted_height,
            voted,
        }
    }
}

#[cfg(test)]
mod tests;

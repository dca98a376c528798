//! Validator snapshots: the validator set of an epoch, and the lottery for its slot leaders.

use std::collections::BTreeMap;

use synod_chainspec::{Recovery, Terms};
use synod_primitives::{BlockHash, OutPoint, Reader, Txid, tagged_hash};
use synod_seal::{DelegateHash, Epoch, Slot, read_outpoint};

use crate::spec::Pos;
use crate::state::ChainState;

/// A key counts as online if it proposed within this many epochs of the chain's last block.
const ONLINE_EPOCHS: u64 = 8;

/// A validator of an epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Validator {
    pub(crate) delegate: DelegateHash,
    /// The bond that registered the validator's hash chain.
    pub(crate) registration: OutPoint,
    /// The commitment to the validator's hash chain: the hash of its first reveal.
    pub(crate) anchor: [u8; 32],
    /// The validator's bonded satoshis, which are its voting weight; 0 for a caretaker.
    pub(crate) amount: u64,
    /// The validator's weight in the leader lottery: the sum of amount times age over its bonds.
    weight: u128,
}

/// The validators of one epoch on one branch, sorted by delegate hash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Snapshot {
    pub(crate) epoch: Epoch,
    /// The snapshot block, whose state the validators were selected from.
    pub(crate) at: BlockHash,
    seed: [u8; 32],
    validators: Vec<Validator>,
    /// The total voting weight, in satoshis.
    pub(crate) total: u64,
    total_weight: u128,
}

impl Snapshot {
    /// Selects the validators of `epoch` from the state at its snapshot block.
    pub(crate) fn take(
        state: &ChainState,
        epoch: Epoch,
        settings: &Pos,
        terms: &Terms,
        chain_id: &[u8; 32],
        recoveries: &[Recovery],
    ) -> Self {
        let mut validators = candidates(state, epoch, settings);
        validators.retain(|validator| !state.is_excluded(&validator.delegate, recoveries));
        // The largest stakes get the seats. The smaller hash breaks a tie.
        validators.sort_by_key(|it| (std::cmp::Reverse(it.amount), it.delegate));
        validators.truncate(terms.seats as usize);
        if validators.iter().all(|it| it.weight == 0) {
            // No bond has reached the minimum age. Weight by amount alone, so that blocks continue.
            for validator in &mut validators {
                validator.weight = u128::from(validator.amount);
            }
        }
        if terms.has_caretakers {
            validators.extend(caretakers(state, &validators, terms, recoveries));
        }
        validators.sort_by_key(|validator| validator.delegate);
        let mix: &[u8] = if epoch.0 < 2 { &[] } else { &state.mix };
        Self {
            epoch,
            at: state.tip.hash,
            seed: tagged_hash("synod/seed/1", &[chain_id, &epoch.0.to_le_bytes(), mix]),
            total: validators.iter().map(|it| it.amount).sum(),
            total_weight: validators.iter().map(|it| it.weight).sum(),
            validators,
        }
    }

    /// Appends the block hash, the epoch, the seed, the validator count (4 bytes) and the
    /// validators.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.at.as_bytes());
        out.extend_from_slice(&self.epoch.0.to_le_bytes());
        out.extend_from_slice(&self.seed);
        let count = u32::try_from(self.validators.len()).expect("the settings bound them");
        out.extend_from_slice(&count.to_le_bytes());
        for validator in &self.validators {
            out.extend_from_slice(&validator.delegate.0);
            out.extend_from_slice(validator.registration.txid.as_bytes());
            out.extend_from_slice(&validator.registration.vout.to_le_bytes());
            out.extend_from_slice(&validator.anchor);
            out.extend_from_slice(&validator.amount.to_le_bytes());
            out.extend_from_slice(&validator.weight.to_le_bytes());
        }
    }

    /// Reads what [`Snapshot::encode`] wrote.
    pub(crate) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let at = BlockHash::from_bytes(reader.read_array().ok()?);
        let epoch = Epoch(reader.read_u64().ok()?);
        let seed = reader.read_array().ok()?;
        let mut validators = Vec::new();
        for _ in 0..reader.read_u32().ok()? {
            validators.push(Validator {
                delegate: DelegateHash(reader.read_array().ok()?),
                registration: read_outpoint(reader)?,
                anchor: reader.read_array().ok()?,
                amount: reader.read_u64().ok()?,
                weight: u128::from_le_bytes(reader.read_array().ok()?),
            });
        }
        let amounts = validators.iter().map(|it| it.amount);
        let weights = validators.iter().map(|it| it.weight);
        Some(Self {
            epoch,
            at,
            seed,
            total: amounts.fold(0, u64::saturating_add),
            total_weight: weights.fold(0, u128::saturating_add),
            validators,
        })
    }

    /// Draws the leader of a slot, with a probability proportional to its weight; `None` if no
    /// validator has any.
    pub(crate) fn leader(&self, slot: Slot) -> Option<&Validator> {
        if self.total_weight == 0 {
            return None;
        }
        let hash = tagged_hash("synod/slot/1", &[&self.seed, &slot.0.to_le_bytes()]);
        let number = hash[..16].iter();
        let number = number.fold(0u128, |sum, byte| sum << 8 | u128::from(*byte));
        // The modulo bias is below 2^-50, because the weights sum to less than 2^78.
        let mut left = number % self.total_weight;
        self.validators.iter().find(|it| {
            let is_leader = left < it.weight;
            left = left.saturating_sub(it.weight);
            is_leader
        })
    }

    /// Returns the validators, sorted by delegate hash.
    pub(crate) fn validators(&self) -> &[Validator] {
        &self.validators
    }

    /// Returns a validator's index in the sorted set.
    pub(crate) fn seat_of(&self, delegate: &DelegateHash) -> Option<u32> {
        let index = self
            .validators
            .binary_search_by_key(delegate, |it| it.delegate);
        index.ok().and_then(|it| u32::try_from(it).ok())
    }

    /// Returns a validator by its delegate hash.
    pub(crate) fn find(&self, delegate: &DelegateHash) -> Option<&Validator> {
        let index = self
            .validators
            .binary_search_by_key(delegate, |it| it.delegate);
        index.ok().map(|index| &self.validators[index])
    }
}

/// Returns the caretakers: the recent proposers, if none of them is among the selected validators.
/// They keep producing blocks after all online validators were unbonded, slashed or displaced. They
/// lead half of the slots, or all if no validator is selected, and have no voting weight.
fn caretakers(
    state: &ChainState,
    selected: &[Validator],
    terms: &Terms,
    recoveries: &[Recovery],
) -> Vec<Validator> {
    let tip_epoch = state.slot.0.saturating_sub(1) / u64::from(terms.cycle_slots);
    let is_online = |delegate: &DelegateHash| {
        state
            .proposed_in
            .get(delegate)
            .is_some_and(|epoch| tip_epoch.saturating_sub(epoch.0) < ONLINE_EPOCHS)
    };
    if selected
        .iter()
        .any(|validator| is_online(&validator.delegate))
    {
        return Vec::new();
    }
    let mut keys: Vec<DelegateHash> = state
        .proposed_in
        .keys()
        .copied()
        .filter(|key| is_online(key) && !state.is_excluded(key, recoveries))
        .collect();
    if keys.iter().any(|key| !state.table.is_guilty(key)) {
        keys.retain(|key| !state.table.is_guilty(key));
    }
    keys.truncate(terms.seats as usize);
    let selected_weight: u128 = selected.iter().map(|validator| validator.weight).sum();
    keys.iter()
        .map(|delegate| {
            // Without a registration there is no anchor, so the key's first block renews its hash chain.
            let placeholder = tagged_hash("synod/caretaker/1", &[&delegate.0]);
            Validator {
                delegate: *delegate,
                registration: OutPoint::new(Txid::from_bytes(placeholder), 0),
                anchor: placeholder,
                amount: 0,
                weight: (selected_weight / keys.len() as u128).max(1),
            }
        })
        .collect()
}

/// Returns every registered, unslashed key with its total stake and lottery weight.
fn candidates(state: &ChainState, epoch: Epoch, settings: &Pos) -> Vec<Validator> {
    let mut found: BTreeMap<DelegateHash, Candidate> = BTreeMap::new();
    for (outpoint, coin) in state.table.coins() {
        let delegate = coin.program.delegate;
        if state.table.is_guilty(&delegate) {
            continue;
        }
        let amount = coin.amount.to_sat_unsigned();
        let candidate = found.entry(delegate).or_default();
        candidate.amount = candidate.amount.saturating_add(amount);
        let age = age(state, *outpoint, delegate, epoch, settings);
        candidate.weight += u128::from(amount) * u128::from(age);
    }
    let registered = found.into_iter().filter_map(|(delegate, candidate)| {
        let (registration, anchor) = state.table.anchor(&delegate)?;
        Some(Validator {
            delegate,
            registration,
            anchor,
            amount: candidate.amount,
            weight: candidate.weight,
        })
    });
    registered.collect()
}

#[derive(Default)]
struct Candidate {
    amount: u64,
    weight: u128,
}

/// Returns a bond's coin age in epochs. It is zero until the bond is `min_age_epochs` old. After
/// that it is the time since the bond was created or its validator last led a slot, whichever is
/// shorter, clamped to `min_age_epochs..=max_age_epochs`.
///
/// Security: age affects only the leader lottery, is at most twice the minimum, and is reset by a
/// block. So accumulating age at most doubles a validator's weight.
fn age(
    state: &ChainState,
    outpoint: OutPoint,
    delegate: DelegateHash,
    epoch: Epoch,
    settings: &Pos,
) -> u64 {
    let least = u64::from(settings.min_age_epochs);
    let since_made = match state.bonded_in.get(&outpoint) {
        Some(Some(bonded)) => epoch.0.saturating_sub(bonded.0),
        // Bootstrap bonds start with the minimum age.
        Some(None) | None => epoch.0.saturating_add(least),
    };
    if since_made < least {
        return 0;
    }
    let since_proposed = state
        .proposed_in
        .get(&delegate)
        .max(state.drawn_in.get(&delegate));
    let since_proposed =
        since_proposed.map_or(since_made, |proposed| epoch.0.saturating_sub(proposed.0));
    since_made
        .min(since_proposed)
        .clamp(least, u64::from(settings.max_age_epochs))
}

#[cfg(test)]
mod tests;

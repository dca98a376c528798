//! Selects the anonymity set.
//!
//! The set is every key with a coin of at least the amount, so all provers at one block have the same set.
//!
//! Security: any sample around the prover's coin depends on that coin. Fresh samples intersect in it, and fixed ones differ by
//! exactly that coin and its change after a payment.

use super::{MAX_KEYS, PrivateProofError, TaprootCoin, check_size};
use crate::{
    keys::{AccountKeys, ScriptKind},
    psbt::KeychainPosition,
};

/// An unspent coin of at least the amount to prove.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    /// The coin.
    pub coin: TaprootCoin,
    /// The position of its key, if that is the wallet's.
    pub own: Option<KeychainPosition>,
}

/// An anonymity set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selection {
    /// One coin for each key, in the order of a claim.
    pub coins: Vec<TaprootCoin>,
    /// The key to prove with.
    pub position: KeychainPosition,
    /// How many of the keys are the wallet's.
    pub own_keys: usize,
    /// Whether there are too many keys for one proof, so that the set reveals the first bits of the prover's key.
    pub is_partial: bool,
}

/// Checks what can be known before the candidates are fetched.
///
/// # Errors
/// When the wallet is of another type, or the size is out of range.
pub fn check_request(size: usize, keys: &AccountKeys) -> Result<(), PrivateProofError> {
    if keys.kind() != ScriptKind::Tr {
        return Err(PrivateProofError::NotTaproot);
    }
    check_size(size)
}

/// Selects all distinct, valid keys. There must be at least `size`, where all of the wallet's count as one.
///
/// # Errors
/// When the candidates do not allow that, and as [`check_request`].
pub fn select(
    mut candidates: Vec<Candidate>,
    size: usize,
    keys: &AccountKeys,
) -> Result<Selection, PrivateProofError> {
    check_request(size, keys)?;
    // Of several coins with one key, the lowest outpoint is kept, whoever owns it.
    candidates.sort_by_key(|candidate| candidate.coin);
    candidates.dedup_by_key(|it| it.coin.key);
    let first_own = candidates.iter().find_map(|it| Some((*it, it.own?)));
    let (real, position) = first_own.ok_or(PrivateProofError::NoCoin)?;
    let group = prefix_group(&candidates, &real.coin.key, MAX_KEYS);
    let chosen: Vec<&Candidate> = valid(group).collect();
    let own_keys = chosen.iter().filter(|it| it.own.is_some()).count();
    if own_keys == chosen.len() {
        return Err(PrivateProofError::OnlyOwnKeys);
    }
    // Security: the wallet does not hide among its own keys.
    let (found, wanted) = (chosen.len() - own_keys + 1, size);
    if found < wanted {
        return Err(PrivateProofError::TooFewKeys { found, wanted });
    }
    Ok(Selection {
        coins: chosen.iter().map(|candidate| candidate.coin).collect(),
        is_partial: group.len() < candidates.len(),
        position,
        own_keys,
    })
}

fn valid(candidates: &[Candidate]) -> impl Iterator<Item = &Candidate> {
    candidates
        .iter()
        .filter(|candidate| candidate.coin.point().is_some())
}

/// Splits sorted candidates by the leading bits of their keys, until the group with `key` has at most `limit` valid ones.
/// Every key of that group leads to the same group.
pub(super) fn prefix_group<'a>(
    mut group: &'a [Candidate],
    key: &[u8; 32],
    limit: usize,
) -> &'a [Candidate] {
    for bit in 0..8 * key.len() {
        if group.len() <= limit || valid(group).nth(limit).is_none() {
            break;
        }
        let is_clear = |key: &[u8; 32]| key[bit / 8] & (0x80 >> (bit % 8)) == 0;
        let (clear, set) =
            group.split_at(group.partition_point(|candidate| is_clear(&candidate.coin.key)));
        group = if is_clear(key) { clear } else { set };
    }
    group
}

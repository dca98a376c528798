//! Selects the anonymity set.
//!
//! Every key is ranked by a hash that is keyed with the wallet's secret, and the first keys are taken. To everyone else that is a
//! uniformly random choice.
//!
//! Security: a fresh random choice for each proof would be worse, because two such sets have little in common but the prover's
//! key. For a similar reason the wallet's other keys are ranked like all others: keys that were never chosen would stand out.

use super::{PrivateProofError, TaprootCoin, check_size};
use crate::{
    keys::{AccountKeys, ScriptKind},
    psbt::KeychainPosition,
};

const RANK_DOMAIN: &[u8] = b"synod/private-reserves/rank";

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

/// Selects exactly `size` distinct, valid keys, of which at least one is the wallet's and one is not.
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
    candidates.sort_by_cached_key(|it| (keys.keyed_hash(RANK_DOMAIN, &it.coin.key), it.coin));
    candidates.dedup_by_key(|it| it.coin.key);
    let first_own = candidates.iter().find_map(|it| Some((*it, it.own?)));
    let (real, position) = first_own.ok_or(PrivateProofError::NoCoin)?;
    let decoys = candidates.into_iter();
    let decoys = decoys.filter(|it| it.coin != real.coin && it.coin.point().is_some());
    let chosen: Vec<Candidate> = std::iter::once(real).chain(decoys).take(size).collect();
    if chosen.len() < size {
        let (found, wanted) = (chosen.len(), size);
        return Err(PrivateProofError::TooFewKeys { found, wanted });
    }
    let own_keys = chosen.iter().filter(|it| it.own.is_some()).count();
    if own_keys == size {
        return Err(PrivateProofError::OnlyOwnKeys);
    }
    let mut coins: Vec<TaprootCoin> = chosen.iter().map(|it| it.coin).collect();
    coins.sort_unstable();
    Ok(Selection {
        coins,
        position,
        own_keys,
    })
}

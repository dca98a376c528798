//! Proofs of ownership, and the relay policy for registrations. In a block, a registration that fails these checks
//! is valid, and does not count.

use synod_primitives::{Height, Transaction};
use synod_seal::{OwnerProof, StakeKind, StakeProgram};

use super::error::StakeError;
use super::history::StakeView;
use super::rules::{REGISTRATION_INDEX, StakeRules, is_registration};
use super::spend::program_of;
use crate::coin::Coin;

/// The index of the output with a registration's proof of ownership.
pub const PROOF_INDEX: u32 = 2;

/// Returns whether a transaction is a registration with a proof, valid or not.
#[must_use]
pub fn has_owner_proof(transaction: &Transaction) -> bool {
    registered(transaction).and(proof(transaction)).is_some()
}

/// Verifies the proof of a registration that has one.
///
/// # Errors
/// [`StakeError::Proof`].
pub fn check_owner_proof(transaction: &Transaction, rules: &StakeRules) -> Result<(), StakeError> {
    if has_owner_proof(transaction) && proven(transaction, rules).is_none() {
        return Err(StakeError::Proof);
    }
    Ok(())
}

/// Checks that a transaction in the block at `height` does not register another owner's key. `spent` are the coins of
/// its inputs. A proof is not verified.
///
/// # Errors
/// [`StakeError::KeyOwned`], or [`StakeError::Proof`] before the amendment.
pub fn check_key_owner(
    transaction: &Transaction,
    spent: &[Coin],
    height: Height,
    view: &dyn StakeView,
    rules: &StakeRules,
) -> Result<(), StakeError> {
    let Some(bond) = registered(transaction) else {
        return Ok(());
    };
    let has_proof = proof(transaction).is_some();
    if has_proof && !rules.has_history(height) {
        return Err(StakeError::Proof);
    }
    let is_renewal = transaction
        .inputs()
        .iter()
        .zip(spent)
        .any(|(input, coin)| is_registration(&input.prevout) && program_of(coin) == Some(bond));
    let is_taken = view
        .stake_table()
        .and_then(|table| table.key_record(&bond.delegate, rules.bootstrap_height))
        .is_some_and(|record| record.owner != bond.owner && (record.is_proven || !has_proof));
    if is_taken && !is_renewal {
        return Err(StakeError::KeyOwned);
    }
    Ok(())
}

/// Returns the bond of a registration with a valid proof.
pub(super) fn proven(transaction: &Transaction, rules: &StakeRules) -> Option<StakeProgram> {
    let proof = proof(transaction)?;
    registered(transaction).filter(|bond| proof.proves(bond, &rules.chain_id))
}

fn registered(transaction: &Transaction) -> Option<StakeProgram> {
    let output = transaction.outputs().get(REGISTRATION_INDEX as usize)?;
    StakeProgram::of_script(output.script_pubkey.as_bytes())
        .filter(|program| program.kind == StakeKind::Bonded)
}

fn proof(transaction: &Transaction) -> Option<OwnerProof> {
    let output = transaction.outputs().get(PROOF_INDEX as usize)?;
    OwnerProof::of_script(output.script_pubkey.as_bytes())
}

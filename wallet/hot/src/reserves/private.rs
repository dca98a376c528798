//! Zero-knowledge proofs of reserves, for the command line and the service.

use std::sync::Arc;

use synod_api::{
    AmountSat, HashHex,
    wallet::{
        PrivateReservesClaim, PrivateReservesProof, PrivateReservesReport,
        PrivateReservesStatus as Status, ProvePrivateReserves,
    },
};
use synod_wallet_core::{
    bitcoin::{Amount, hashes::Hash as _},
    keys::AccountKeys,
    message::private_reserves::{self, Claim, DEFAULT_KEYS, LIBRARY_NOTICE, PrivateProofError},
};

use super::ReservesError;
use crate::{
    explorer::{Explorer, taproot_coins::CoinState},
    hot::HotWallet,
    responses::{amount, count},
};

/// Proves control of one coin of at least an amount, at the explorer's tip.
///
/// Security: the wallet is not synced, because that would send its addresses to the explorer just before the proof appears.
pub async fn prove(
    wallet: &HotWallet,
    explorer: &Explorer,
    request: ProvePrivateReserves,
    keys: Arc<AccountKeys>,
    allows_partial_set: bool,
) -> Result<PrivateReservesProof, ReservesError> {
    let size = request.anonymity_set.map_or(DEFAULT_KEYS, |it| it as usize);
    private_reserves::check_request(size, &keys)?;
    let min = Amount::from_sat(request.amount_sat.to_sat());
    let listed = explorer.taproot_coins(min).await?;
    let candidates = wallet.candidates(listed.coins).await?;
    let (block, challenge) = (listed.block, request.message.clone());
    let proven = blocking(move || {
        let selection = private_reserves::select(candidates, size, &keys)?;
        if selection.is_partial && !allows_partial_set {
            return Err(PrivateProofError::PartialSet);
        }
        let claim = Claim {
            block,
            amount: min,
            coins: selection.coins,
        };
        let proof =
            private_reserves::prove(challenge.as_bytes(), &claim, selection.position, &keys)?;
        Ok((proof, claim, selection.own_keys))
    });
    let (proof, claim, own_keys) = proven.await?;
    Ok(PrivateReservesProof {
        message: request.message,
        proof,
        claim: claim_body(&claim)?,
        height: listed.height,
        own_keys: count(own_keys),
        notice: LIBRARY_NOTICE.to_owned(),
    })
}

/// Verifies a proof for any one of the forms of a challenge, and checks its claim against the chain.
pub async fn verify(
    explorer: &Explorer,
    proof: String,
    challenges: Vec<String>,
    required: Option<AmountSat>,
) -> Result<PrivateReservesReport, ReservesError> {
    let mut result = verify_claim(explorer, proof, challenges).await?;
    result.status = match result.claim.as_ref().filter(|_| result.valid) {
        None => Status::Invalid,
        Some(claim) if required.is_some_and(|required| claim.amount_sat < required) => {
            Status::Insufficient
        }
        Some(claim) if result.spent_since == claim.anonymity_set => Status::Spent,
        Some(_) if result.spent_since > 0 => Status::PartlySpent,
        Some(_) => Status::Unspent,
    };
    // Security: the prover chooses the block, and any spent coin may be the prover's.
    result.valid = result.status == Status::Unspent;
    Ok(result)
}

async fn verify_claim(
    explorer: &Explorer,
    proof: String,
    challenges: Vec<String>,
) -> Result<PrivateReservesReport, ReservesError> {
    let verified = blocking(move || {
        let outcomes = challenges.iter();
        let mut outcomes = outcomes.map(|text| private_reserves::verify(&proof, text.as_bytes()));
        let decisive = outcomes.find(|outcome| *outcome != Err(PrivateProofError::Invalid));
        decisive.transpose()
    });
    let mut result = PrivateReservesReport {
        status: Status::Invalid,
        valid: false,
        claim: None,
        height: None,
        lost: Vec::new(),
        spent_since: 0,
        notice: LIBRARY_NOTICE.to_owned(),
    };
    let Some(claim) = verified.await? else {
        return Ok(result);
    };
    result.claim = Some(claim_body(&claim)?);
    let Some(state) = explorer.claim_state(&claim).await? else {
        return Ok(result);
    };
    for (outpoint, coin) in state.coins {
        match coin {
            CoinState::Unspent => {}
            CoinState::SpentSince => result.spent_since += 1,
            CoinState::Lost => result.lost.push(outpoint.to_string()),
        }
    }
    result.height = Some(state.height);
    // Security: the prover's key may be that of any coin, so a single false one voids the proof.
    result.valid = result.lost.is_empty();
    Ok(result)
}

/// Runs a computation that takes a core for a while.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, PrivateProofError> + Send + 'static,
) -> Result<T, ReservesError> {
    Ok(tokio::task::spawn_blocking(work).await??)
}

fn claim_body(claim: &Claim) -> Result<PrivateReservesClaim, ReservesError> {
    Ok(PrivateReservesClaim {
        amount_sat: amount(claim.amount.to_sat())?,
        anonymity_set: count(claim.coins.len()),
        block_hash: HashHex::from_internal(claim.block.to_byte_array()),
    })
}

//! The output of zero-knowledge proofs of reserves.

use serde_json::{Value, json};
use synod_api::wallet::{
    PrivateReservesClaim, PrivateReservesReport, PrivateReservesStatus as Status,
};
use synod_wallet_core::{amount::format_btc, message::private_reserves::PrivateProofError};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use super::{insufficient, shorten};
use crate::failure::proof_failure;

/// Describes a claim in words.
pub(super) fn describe(claim: &PrivateReservesClaim, height: u32) -> String {
    let (size, min) = (claim.anonymity_set, format_btc(claim.amount_sat.to_sat()));
    format!("one of {size} coins of at least {min} at height {height}")
}

/// Turns the result of a verification into the command's output or failure.
pub(super) fn output(
    report: &PrivateReservesReport,
    allows_partly_spent: bool,
) -> Result<Output, Failure> {
    let Some(claim) = &report.claim else {
        return Err(proof_failure(&PrivateProofError::Invalid));
    };
    let (size, block) = (claim.anonymity_set, claim.block_hash);
    let data = json!(report);
    let invalid = |code, message: String| {
        Failure::new(Exit::InvalidData, code, message)
            .hint("request a new proof")
            .with_output(data.clone(), "not valid".to_owned())
    };
    let Some(height) = report.height else {
        let message = format!("block {block} of the proof is not on the explorer's active chain");
        return Err(invalid("proof-block-inactive", message));
    };
    if !report.lost.is_empty() {
        let message = format!(
            "{} of {size} coins were not unspent at height {height} with the claimed key and amount: {}",
            report.lost.len(),
            shorten(&report.lost)
        );
        return Err(invalid("reserves-lost", message));
    }
    match report.status {
        Status::Insufficient => {
            Err(insufficient(claim.amount_sat).with_output(data, "not valid".to_owned()))
        }
        Status::Spent => Err(invalid(
            "reserves-spent",
            format!("all {size} coins have been spent since height {height}"),
        )),
        Status::PartlySpent if !allows_partly_spent => {
            let message = format!(
                "{} of {size} coins have been spent since height {height}, and the prover's may be among them",
                report.spent_since
            );
            Err(invalid("reserves-partly-spent", message)
                .hint("request a new proof; --allow-partly-spent accepts this one for its block"))
        }
        _ => Ok(accepted(report, claim, height, data)),
    }
}

fn accepted(
    report: &PrivateReservesReport,
    claim: &PrivateReservesClaim,
    height: u32,
    data: Value,
) -> Output {
    let headline = match report.status {
        Status::Unspent => "valid: the prover has",
        _ => "valid at its block only: the prover had",
    };
    let (size, block, spent) = (claim.anonymity_set, claim.block_hash, report.spent_since);
    let text = format!(
        "{headline} the key of {}\nblock: {block}\nanonymity set: {size} distinct keys\nspent since: {spent} of {size} coins",
        describe(claim, height)
    );
    Output::new(data, text).warn(&report.notice)
}

//! `psbt sign --signer`: reviews a PSBT and signs it on a hardware signer.

use serde_json::json;
use synod_cli_output::errln;
use synod_wallet_core::{
    bitcoin::{Psbt, Transaction, bip32::Fingerprint},
    descriptors::Descriptors,
    keystore::Revealed,
    psbt::{self, Context, Review},
    references::{self, DEVICE_LIMITS},
};

use super::{super::Session, SignArgs, psbt_output, sign::Approval};
use crate::{
    exit::{Exit, Failure},
    output::Output,
    signer,
};

/// The codes with which signing fails if a device cannot handle references.
pub const REFERENCE_FAILURES: [&str; 4] = [
    "signer-failed",
    "signer-signature",
    "psbt-changed",
    "hwi-answer",
];
/// The most references that an error names.
const MAX_NAMED_REFERENCES: usize = 8;

/// What a device has signed.
#[derive(Debug)]
pub struct DeviceSigned {
    /// The PSBT with its signatures, all of them verified.
    pub psbt: Psbt,
    /// The inputs that were signed now.
    pub inputs: Vec<usize>,
    /// Whether nothing is missing to broadcast it.
    pub is_complete: bool,
}

/// Reviews a PSBT and, where `approve` lets that pass, has a hardware signer sign it; verifies what comes back.
///
/// # Errors
/// When `approve` or the device refuses, or the device has no key of it.
pub fn sign_on_device(
    (signer, descriptors): (Fingerprint, &Descriptors),
    mut psbt: Psbt,
    revealed: Revealed,
    approve: impl FnOnce(&Review) -> Result<(), Failure>,
) -> Result<DeviceSigned, Failure> {
    descriptors.add_global_xpubs(&mut psbt);
    let context = Context {
        descriptors: Some(descriptors),
        signed: &[],
        revealed,
    };
    let review = psbt::review(psbt, context);
    approve(&review)?;
    let signed = signer::sign(signer, review.psbt())
        .map_err(|failure| name_references(failure, &review.psbt().unsigned_tx))?;
    let inputs = psbt::compare(&signed, review.psbt()).newly_signed;
    if inputs.is_empty() {
        let message = "the device signed nothing: its keys are not in this PSBT";
        return Err(Failure::new(Exit::Incomplete, "psbt-incomplete", message));
    }
    Ok(DeviceSigned {
        inputs,
        is_complete: psbt::finalize(signed.clone()).is_ok(),
        psbt: signed,
    })
}

/// Adds the references of a transaction to a failure that they may have caused. No device reports that cause.
fn name_references(failure: Failure, unsigned: &Transaction) -> Failure {
    let all = references::by_output(unsigned);
    if all.is_empty() || !REFERENCE_FAILURES.contains(&failure.code()) {
        return failure;
    }
    let named = all.values().take(MAX_NAMED_REFERENCES);
    let mut named = Vec::from_iter(named.map(|it| format!("\"{it}\""))).join(", ");
    if all.len() > MAX_NAMED_REFERENCES {
        named += &format!(" and {} more", all.len() - MAX_NAMED_REFERENCES);
    }
    let message = format!(
        "{}\nthe device may refuse the references {named}, which need {} bytes: {DEVICE_LIMITS}",
        failure.message(),
        references::data_bytes(unsigned)
    );
    let way_out = format!(
        "if the references are the cause, withdraw this PSBT: run `synod-wallet(hot) utxo release PAYMENT` with its number in \
         `synod-wallet(hot) utxo list`, then `synod-wallet(hot) cancel {} -o cancel.psbt`, and sign and broadcast that. Pay again with fewer \
         references or none. Cancel the payouts of a batch and queue them again, because a retry has the same references \
         (docs/wallet-keys.md#hardware-signers)",
        unsigned.compute_txid()
    );
    let hints = failure.hint_text().into_iter().chain([way_out.as_str()]);
    Failure::new(failure.exit(), failure.code(), message).hint(Vec::from_iter(hints).join("; "))
}

pub(super) fn sign(
    session: &Session,
    args: &SignArgs,
    signer: Fingerprint,
    psbt: Psbt,
    approval: Approval,
) -> Result<Output, Failure> {
    let public = session.public_wallet()?;
    let mut warnings = Vec::new();
    let signed = sign_on_device(
        (signer, &public.descriptors),
        psbt,
        approval.chain_state.revealed,
        |review| {
            warnings = approval.check(session, &mut review.clone())?;
            errln!("Compare and confirm on the device.");
            Ok(())
        },
    )?;
    if args.require_complete && !signed.is_complete {
        let message = "other signatures are still missing";
        return Err(Failure::new(Exit::Incomplete, "psbt-incomplete", message));
    }
    let data = json!({"signed_inputs": signed.inputs, "is_complete": signed.is_complete});
    Ok(psbt_output(&signed.psbt, &args.output, data)?.warn_all(warnings))
}

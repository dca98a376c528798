//! `psbt sign` for a multisig wallet, with its signers' keystores in this directory.

use serde_json::json;
use synod_cli_output::errln;
use synod_wallet_core::{
    bitcoin::Psbt,
    descriptors::Descriptors,
    keystore::{Keystore, Revealed, SignedRecord},
    psbt::{self, Context, Review, Signed, Signer},
};

use super::{
    super::{
        Session,
        shared::{SharedWallet, Unlocked},
    },
    SignArgs, missing_text, psbt_output,
    sign::{Approval, Approved},
};
use crate::{
    exit::{Exit, Failure},
    output::Output,
};

pub(super) fn run(
    session: &Session,
    args: &SignArgs,
    psbt: &Psbt,
    shared: &SharedWallet,
    approval: Approval,
) -> Result<Output, Failure> {
    let missing = missing_signatures(psbt, shared);
    let mut unlocked = shared
        .without_signed(psbt)
        .unlock(session, missing.max(1))?;
    let (signed, mut warnings) = sign_shared(
        shared,
        psbt,
        &mut unlocked,
        approval.chain_state.revealed,
        |review| approval.approve(session, review),
    )?;
    let missing = missing_signatures(&signed.psbt, shared);
    let is_complete = psbt::finalize(signed.psbt.clone()).is_ok();
    let status = report_signed(shared, &unlocked.names, missing, is_complete);
    if args.require_complete && !is_complete {
        return Err(Failure::new(Exit::Incomplete, "psbt-incomplete", status));
    }
    let refused = unlocked.refused.iter();
    warnings.extend(refused.map(|name| format!("wrong password for '{name}': it did not sign")));
    let data = json!({
        "signed_inputs": signed.inputs, "is_complete": is_complete, "wallet": shared.public.name.as_str(),
        "signed_by": unlocked.names, "missing_signatures": missing,
    });
    Ok(psbt_output(&signed.psbt, &args.output, data)?.warn_all(warnings))
}

/// Prints who has signed and how many signatures are still missing, and returns the text about the missing ones.
pub(super) fn report_signed(
    shared: &SharedWallet,
    signers: &[String],
    missing: usize,
    is_complete: bool,
) -> String {
    let (name, signers) = (shared.public.name.as_str(), signers.join(", "));
    let status = missing_text(missing, is_complete);
    errln!("signed for '{name}' with the keys of {signers}; {status}");
    status
}

/// Signs a PSBT of a shared wallet with the unlocked keystores, if `approve` accepts its review. Each keystore records the
/// transaction. Returns the signed PSBT and the review's warnings.
///
/// # Errors
/// When `approve` refuses, or a keystore cannot be written.
pub fn sign_shared(
    shared: &SharedWallet,
    psbt: &Psbt,
    unlocked: &mut Unlocked,
    revealed: Revealed,
    approve: impl FnOnce(Review) -> Result<Approved, Failure>,
) -> Result<(Signed, Vec<String>), Failure> {
    let records = unlocked
        .keystores
        .iter()
        .flat_map(|it| it.payload().signed());
    let records: Vec<SignedRecord> = records.cloned().collect();
    let descriptors = &shared.public.descriptors;
    let known = known_revealed(descriptors, &unlocked.keystores);
    let (permitted, warnings) = approve(review(psbt, shared, &records, known.max_each(revealed)))?;
    let record = permitted.record().clone();
    let revealed = known.max_each(permitted.revealed());
    let signed = unlocked.keys.sign(permitted)?;
    for keystore in &mut unlocked.keystores {
        let payload = keystore.payload_mut();
        payload.raise_shared_revealed(descriptors, revealed);
        payload.remember_signed(record.clone());
        // Security: the record is saved before the signature is returned, so that a conflicting transaction is always detected.
        keystore.save()?;
    }
    Ok((signed, warnings))
}

/// Returns how many addresses of a shared wallet its signers have seen in use. A review refuses change far beyond these.
pub(super) fn known_revealed(descriptors: &Descriptors, keystores: &[Keystore]) -> Revealed {
    keystores
        .iter()
        .map(|it| it.payload().shared_revealed(descriptors))
        .fold(Revealed::default(), Revealed::max_each)
}

/// Returns how many signatures a PSBT of a shared wallet still needs.
pub fn missing_signatures(psbt: &Psbt, shared: &SharedWallet) -> usize {
    let missing = review(psbt, shared, &[], Revealed::default()).missing_signatures();
    missing.unwrap_or(0)
}

/// Reviews a PSBT for the shared wallet, whose descriptors identify its change.
fn review(
    psbt: &Psbt,
    shared: &SharedWallet,
    signed: &[SignedRecord],
    revealed: Revealed,
) -> Review {
    let context = Context {
        descriptors: Some(&shared.public.descriptors),
        signed,
        revealed,
    };
    psbt::review(psbt.clone(), context)
}

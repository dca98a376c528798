//! `psbt sign`: reviews, confirms and signs a PSBT, and records it before the signature is returned.

use serde_json::json;
use synod_cli_output::errln;
use synod_wallet_core::{
    bitcoin::Psbt,
    keystore::{Keystore, Revealed},
    psbt::{self, ApprovedPsbt, ChainState, Context, Overrides, PsbtError, Review, Signed},
};

use super::{
    super::{Session, shared},
    AllowArgs, SignArgs, batch, device, psbt_output, render_prompt, sign_shared,
};
use crate::{
    exit::{Exit, Failure},
    io::{can_prompt, check_output, confirm},
    output::Output,
};

/// Runs `psbt sign` on a decoded PSBT or batch.
///
/// # Errors
/// As [`sign`], and when signatures are missing that `args` require.
pub fn run_sign(
    session: &Session,
    args: &SignArgs,
    psbts: Vec<Psbt>,
    chain_state: ChainState,
) -> Result<Output, Failure> {
    check_output(args.output.output.as_deref(), args.output.force)?;
    super::adopt_ticker(&psbts);
    if psbts.len() > 1 {
        return batch::sign(session, args, psbts, chain_state);
    }
    let psbt = batch::single(psbts)?;
    let approval = Approval {
        allow: args.allow,
        is_stdin_taken: args.file == "-",
        chain_state,
    };
    if let Some(signer) = args.signer {
        return device::sign(session, args, signer, psbt, approval);
    }
    if let Some(shared) = shared::find(session, &psbt)? {
        return sign_shared::run(session, args, &psbt, &shared, approval);
    }
    let (signed, warnings) = sign(session, psbt, approval)?;
    let is_complete = psbt::finalize(signed.psbt.clone()).is_ok();
    if args.require_complete && !is_complete {
        return Err(Failure::new(
            Exit::Incomplete,
            "psbt-incomplete",
            "other signatures are still missing",
        ));
    }
    let data = json!({"signed_inputs": signed.inputs, "is_complete": is_complete});
    Ok(psbt_output(&signed.psbt, &args.output, data)?.warn_all(warnings))
}

/// Reviews a PSBT, refuses or prompts, signs it with the wallet's keys and remembers that; returns the warnings too.
///
/// # Errors
/// When a rule refuses, the user does, or the keystore cannot be opened.
pub fn sign(
    session: &Session,
    psbt: Psbt,
    approval: Approval,
) -> Result<(Signed, Vec<String>), Failure> {
    let mut keystore = session.keystore()?;
    sign_with(
        &mut keystore,
        psbt,
        approval.chain_state.revealed,
        |review| approval.approve(session, review),
    )
}

/// Signs a PSBT with the keys of an open keystore, where `approve` lets its review pass, and remembers that; returns
/// the warnings too. `revealed` is from the wallet's database, since the keystore knows only the PSBTs that it has signed.
///
/// # Errors
/// When `approve` refuses, or the keystore cannot be written.
pub fn sign_with(
    keystore: &mut Keystore,
    psbt: Psbt,
    revealed: Revealed,
    approve: impl FnOnce(Review) -> Result<Approved, Failure>,
) -> Result<(Signed, Vec<String>), Failure> {
    let descriptors = keystore.descriptors()?;
    let payload = keystore.payload();
    let context = Context {
        descriptors: Some(&descriptors),
        signed: payload.signed(),
        revealed: payload.revealed().max_each(revealed),
    };
    let review = psbt::review(psbt, context);
    let (permitted, warnings) = approve(review)?;
    let (record, revealed) = (permitted.record().clone(), permitted.revealed());
    let signed = permitted.sign(&keystore.keys()?)?;
    keystore.payload_mut().remember_signed(record);
    keystore.payload_mut().raise_revealed(revealed);
    // Security: durable before the signature leaves, so that a second version is always noticed.
    keystore.save()?;
    Ok((signed, warnings))
}

/// What may be signed, and its warnings.
pub type Approved = (ApprovedPsbt, Vec<String>);

/// Approves a review without prompting; any warning is a refusal.
///
/// # Errors
/// When a rule refuses, or there is a warning.
pub fn approve_unattended(review: Review, overrides: Overrides) -> Result<Approved, Failure> {
    check_unattended(&review, overrides)?;
    Ok((review.permit(overrides)?, Vec::new()))
}

/// Refuses a review that violates a rule or has a warning.
///
/// # Errors
/// As [`approve_unattended`].
pub fn check_unattended(review: &Review, overrides: Overrides) -> Result<(), Failure> {
    let refusals = review.refusals(overrides);
    if !refusals.is_empty() {
        return Err(PsbtError::Refused(refusals).into());
    }
    check_warnings(review)
}

/// The rules for one run of `psbt sign`.
#[derive(Debug, Clone, Copy)]
pub struct Approval {
    /// The refusals that are overridden.
    pub allow: AllowArgs,
    /// Whether standard input carries data other than the password.
    pub is_stdin_taken: bool,
    /// What is known of the chain and the wallet.
    pub chain_state: ChainState,
}

impl Approval {
    /// Refuses, or prompts for confirmation; what passes may be signed. The warnings are returned with it.
    pub(super) fn approve(
        self,
        session: &Session,
        mut review: Review,
    ) -> Result<Approved, Failure> {
        let warnings = self.check(session, &mut review)?;
        Ok((review.permit(self.allow.overrides())?, warnings))
    }

    /// Refuses, or prompts for confirmation; returns the warnings.
    pub(super) fn check(
        self,
        session: &Session,
        review: &mut Review,
    ) -> Result<Vec<String>, Failure> {
        review.set_chain_state(self.chain_state);
        super::name_paid_wallets(session, std::slice::from_mut(review));
        let refusals = review.refusals(self.allow.overrides());
        if !refusals.is_empty() {
            errln!("{}", render_prompt(session, review));
            return Err(PsbtError::Refused(refusals).into());
        }
        ask(session, review, self.is_stdin_taken, "Sign this?")?;
        Ok(review.warnings().iter().map(ToString::to_string).collect())
    }
}

/// Returns whether [`ask`] waits for the user.
pub fn is_prompted(session: &Session, is_stdin_taken: bool) -> bool {
    !session.yes && can_prompt(is_stdin_taken || session.password.password_stdin)
}

/// Shows a review on standard error and has it confirmed on the terminal; `--yes` skips both. Without a terminal it
/// passes unless it has warnings.
///
/// # Errors
/// When the user declines, or a warning is not confirmed.
pub fn ask(
    session: &Session,
    review: &Review,
    is_stdin_taken: bool,
    question: &str,
) -> Result<(), Failure> {
    // Contract terms, record operations and fee bumps are always shown: addresses and amounts do not reveal them.
    if !session.yes
        || !review.contracts.is_empty()
        || review.record_operation.is_some()
        || review.fee_bump.is_some()
    {
        errln!("{}", render_prompt(session, review));
    }
    if is_prompted(session, is_stdin_taken) {
        confirm(question)
    } else if session.yes {
        Ok(())
    } else {
        check_warnings(review)
    }
}

pub(super) fn check_warnings(review: &Review) -> Result<(), Failure> {
    match review.warnings().first() {
        None => Ok(()),
        Some(warning) => {
            Err(Failure::new(Exit::Refused, warning.code(), warning).hint("--yes accepts warnings"))
        }
    }
}

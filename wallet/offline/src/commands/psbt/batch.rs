//! `psbt sign` for a batch: one password, one review, and either all signatures or none.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use serde_json::{Value, json};
use synod_cli_output::errln;
use synod_wallet_core::{
    amount::format_btc,
    bitcoin::Psbt,
    keystore::{Keystore, Revealed},
    psbt::{
        self, ApprovedPsbt, ChainState, Context, Finding, MAX_BATCH_BYTES, PsbtError, Review, Role,
        Signer,
    },
    stake::StakeKind,
    text::counted,
};

use super::{
    OutputArgs, Session, SignArgs, is_prompted, missing_signatures,
    output::Encoding,
    render, shared,
    sign::check_warnings,
    sign_shared::{known_revealed, report_signed},
};
use crate::{
    exit::{Exit, Failure},
    io::{confirm, read_or_paste, write_output},
    output::Output,
};

/// Reads a file that may hold a batch, or standard input for `-`.
///
/// # Errors
/// When it is missing or too large.
pub fn read_batch_file(file: &str) -> Result<Vec<u8>, Failure> {
    if fs::metadata(file).is_ok_and(|it| it.len() > MAX_BATCH_BYTES as u64) {
        let message = format!("{file} is larger than {MAX_BATCH_BYTES} bytes");
        return Err(Failure::new(Exit::InvalidData, "file-too-large", message));
    }
    read_or_paste(file, MAX_BATCH_BYTES)
}

/// Reads one PSBT or a batch; the result is not empty.
///
/// # Errors
/// When the file is missing, too large or invalid.
pub fn read_psbts(file: &str) -> Result<Vec<Psbt>, Failure> {
    Ok(psbt::decode_batch(&read_batch_file(file)?)?)
}

/// Returns the only PSBT of a file.
pub(super) fn single(mut psbts: Vec<Psbt>) -> Result<Psbt, Failure> {
    psbts
        .pop()
        .filter(|_| psbts.is_empty())
        .ok_or_else(|| unsupported("this command"))
}

fn unsupported(what: &str) -> Failure {
    Failure::new(Exit::Usage, "psbt-batch", format!("{what} takes one PSBT, not a batch"))
        .hint("`psbt inspect`, `psbt sign` and `tx broadcast` take a batch in base64; each of its lines is one PSBT")
}

pub(super) fn sign(
    session: &Session,
    args: &SignArgs,
    psbts: Vec<Psbt>,
    chain_state: ChainState,
) -> Result<Output, Failure> {
    if args.signer.is_some() {
        return Err(unsupported("--signer"));
    }
    let shared = shared::find(session, &psbts[0])?;
    let mut signers = Vec::new();
    let (descriptors, revealed, keys, mut keystores) = if let Some(shared) = &shared {
        let missing = missing_signatures(&psbts[0], shared).max(1);
        let unlocked = shared.without_signed(&psbts[0]).unlock(session, missing)?;
        signers = unlocked.names;
        let keys: Box<dyn Signer> = Box::new(unlocked.keys);
        (
            shared.public.descriptors.clone(),
            known_revealed(&shared.public.descriptors, &unlocked.keystores),
            keys,
            unlocked.keystores,
        )
    } else {
        let keystore = session.keystore()?;
        let keys: Box<dyn Signer> = Box::new(keystore.keys()?);
        (
            keystore.descriptors()?,
            keystore.payload().revealed(),
            keys,
            vec![keystore],
        )
    };
    let records: Vec<_> = keystores
        .iter()
        .flat_map(|it| it.payload().signed())
        .cloned()
        .collect();
    let context = Context {
        descriptors: Some(&descriptors),
        signed: &records,
        revealed: revealed.max_each(chain_state.revealed),
    };
    let mut reviews = psbt::review_batch(psbts, context, chain_state);
    super::name_paid_wallets(session, &mut reviews);
    let warnings: BTreeMap<_, _> = reviews
        .iter()
        .flat_map(Review::warnings)
        .map(|it| (it.code(), it.to_string()))
        .collect();
    let approved = approve(session, args, reviews)?;
    let used = approved.iter().map(ApprovedPsbt::revealed);
    let revealed = used.fold(revealed, Revealed::max_each);
    for payload in keystores.iter_mut().map(Keystore::payload_mut) {
        match shared {
            Some(_) => payload.raise_shared_revealed(&descriptors, revealed),
            None => payload.raise_revealed(revealed),
        }
        for it in &approved {
            payload.remember_signed(it.record().clone());
        }
    }
    let mut signed = Vec::new();
    for approved in approved {
        signed.push(keys.sign(approved)?.psbt);
    }
    let is_complete = check_complete(&signed, args.require_complete)?;
    // Security: the record is saved before the signatures are returned, so that a conflicting transaction is always detected.
    for keystore in &keystores {
        keystore.save()?;
    }
    let mut data = json!({"is_complete": is_complete});
    if let Some(shared) = &shared {
        let missing = signed.iter().map(|it| missing_signatures(it, shared));
        let missing = missing.max().unwrap_or(0);
        report_signed(shared, &signers, missing, is_complete);
        data["missing_signatures"] = json!(missing);
    }
    Ok(batch_output(&signed, &args.output, data)?.warn_all(warnings.into_values()))
}

fn approve(
    session: &Session,
    args: &SignArgs,
    reviews: Vec<Review>,
) -> Result<Vec<ApprovedPsbt>, Failure> {
    let overrides = args.allow.overrides();
    errln!("{}", render_batch(session, &reviews));
    let mut refusals = reviews.iter().map(|review| review.refusals(overrides));
    if let Some(refusals) = refusals.find(|found| !found.is_empty()) {
        return Err(PsbtError::Refused(refusals).into());
    }
    if is_prompted(session, args.file == "-") {
        confirm(&format!("Sign all {} transactions?", reviews.len()))?;
    } else if !session.yes {
        reviews.iter().try_for_each(check_warnings)?;
    }
    reviews
        .into_iter()
        .map(|review| Ok(review.permit(overrides)?))
        .collect()
}

pub(super) fn check_complete(psbts: &[Psbt], is_required: bool) -> Result<bool, Failure> {
    match psbts
        .iter()
        .position(|it| psbt::finalize(it.clone()).is_err())
    {
        Some(index) if is_required => {
            let message = format!("PSBT {} of the batch is not fully signed", index + 1);
            Err(Failure::new(Exit::Incomplete, "psbt-incomplete", message))
        }
        incomplete => Ok(incomplete.is_none()),
    }
}

/// Renders the full review of each transaction that is not internal, and then the totals of the batch.
pub fn render_batch(session: &Session, reviews: &[Review]) -> String {
    let sum =
        |of: fn(&Review) -> u64| format_btc(reviews.iter().map(of).fold(0, u64::saturating_add));
    let (internal, others): (Vec<&Review>, Vec<&Review>) =
        reviews.iter().partition(|it| is_internal(it));
    let mut lines: Vec<String> = others
        .iter()
        .map(|it| format!("{}\n", render(session, it)))
        .collect();
    let inputs = reviews.iter().map(|review| review.inputs.len()).sum();
    let fee = if reviews.iter().all(|review| review.fee_sat.is_some()) {
        sum(|review| review.fee_sat.unwrap_or(0))
    } else {
        "unknown: an amount is missing or wrong".to_owned()
    };
    lines.extend([
        format!(
            "batch        {} with {}",
            counted(reviews.len(), "transaction"),
            counted(inputs, "input")
        ),
        format!(
            "internal     {} of them, from this wallet to its own verified addresses",
            internal.len()
        ),
        format!("sent         {}", sum(|review| review.sent_sat)),
        format!("locked       {}", sum(|review| review.locked_sat)),
        format!("returned     {}", sum(|review| review.returned_sat)),
        format!("fee          {fee}"),
    ]);
    let notes: BTreeSet<_> = internal.iter().flat_map(|review| &review.notes).collect();
    lines.extend(notes.iter().map(|note| format!("note         {note}")));
    let mut codes = BTreeSet::new();
    let findings = reviews.iter().flat_map(|review| &review.findings);
    for first in findings.clone().filter(|it| codes.insert(it.code())) {
        let count = findings
            .clone()
            .filter(|it| it.code() == first.code())
            .count();
        let first = crate::output::sentence_for(&std::io::stderr(), &first.to_string());
        lines.push(format!("WARNING      {first} ({count} of this kind)"));
    }
    lines.join("\n")
}

/// Returns whether a transaction does nothing but move the wallet's coins or unbonded stake to its own addresses.
fn is_internal(review: &Review) -> bool {
    let (mut inputs, mut outputs) = (review.inputs.iter(), review.outputs.iter());
    review.findings.iter().all(|it| {
        matches!(
            it,
            Finding::FeeShareNotable(..) | Finding::FeeShareTooHigh(..) | Finding::FeeTooHigh(_)
        )
    }) && review.contracts.is_empty()
        && review.fee_bump.is_none()
        && inputs.all(|it| {
            it.is_own
                && it
                    .stake
                    .is_none_or(|stake| stake.kind == StakeKind::Unbonding)
        })
        && outputs.all(|it| matches!(it.role, Role::Change { .. } | Role::Own { .. }))
}

/// Writes a batch to its file, or returns it.
///
/// # Errors
/// When the file exists or cannot be written, or the encoding is not base64.
pub fn batch_output<'a>(
    psbts: impl IntoIterator<Item = &'a Psbt>,
    args: &OutputArgs,
    mut data: Value,
) -> Result<Output, Failure> {
    if args
        .encoding
        .is_some_and(|encoding| encoding != Encoding::Base64)
    {
        return Err(unsupported("this --encoding"));
    }
    let encode = |it: &Psbt| (it.unsigned_tx.compute_txid(), psbt::encode_base64(it));
    let (txids, lines): (Vec<_>, Vec<_>) = psbts.into_iter().map(encode).unzip();
    data["txids"] = json!(txids);
    let mut text = lines.join("\n");
    let Some(path) = &args.output else {
        data["psbts"] = json!(lines);
        return Ok(Output::new(data, text));
    };
    text.push('\n');
    write_output(path, text.as_bytes(), args.force)?;
    data["file"] = json!(path);
    Ok(Output::new(data, format!("Written to {}", path.display())))
}

//! Batches: several PSBTs in one file, which are reviewed and signed together.

use std::collections::HashSet;

use bdk_wallet::bitcoin::{OutPoint, Psbt};
use serde_json::Value;

use super::{
    ChainState, Context, Finding, MAX_FEE_SAT, PsbtError, Review, codec::MAGIC_BASE64, decode,
    review,
};
use crate::{keystore::Revealed, text};

/// The most PSBTs in a batch.
pub const MAX_BATCH_PSBTS: usize = 1000;
/// The largest batch, in bytes of text.
pub const MAX_BATCH_BYTES: usize = 512 * 1024 * 1024;

/// Reads one base64 PSBT per line, or JSON with a list `psbts`. Anything else is read as one PSBT, as by [`decode`].
///
/// # Errors
/// When a PSBT is invalid, two spend the same coin, or there are none or too many.
pub fn decode_batch(bytes: &[u8]) -> Result<Vec<Psbt>, PsbtError> {
    let text = text::decode(bytes).unwrap_or_default();
    let json: Value = serde_json::from_str(&text).unwrap_or_default();
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let starts = lines.clone().filter(|line| line.starts_with(MAGIC_BASE64));
    let texts: Vec<&str> = match json.get("data").unwrap_or(&json)["psbts"].as_array() {
        Some(items) => items
            .iter()
            .map(|item| {
                item.get("psbt")
                    .unwrap_or(item)
                    .as_str()
                    .unwrap_or_default()
            })
            .collect(),
        None if starts.count() > 1 => lines.take(MAX_BATCH_PSBTS + 1).collect(),
        None => return Ok(vec![decode(bytes)?]),
    };
    if !(1..=MAX_BATCH_PSBTS).contains(&texts.len()) {
        return Err(PsbtError::Malformed(format!(
            "a batch has 1 to {MAX_BATCH_PSBTS} PSBTs"
        )));
    }
    let (mut psbts, mut spent) = (Vec::new(), HashSet::new());
    for (number, text) in (1..).zip(texts) {
        let invalid = |reason: String| {
            PsbtError::Malformed(format!("number {number} of the batch: {reason}"))
        };
        let psbt = decode(text.as_bytes()).map_err(|error| invalid(error.to_string()))?;
        if let Some(coin) = inputs(&psbt).find(|coin| !spent.insert(*coin)) {
            return Err(invalid(format!("the coin {coin} is spent twice")));
        }
        psbts.push(psbt);
    }
    Ok(psbts)
}

/// Reviews each PSBT as if those before it were signed. The limit on a fee also applies to their sum.
pub fn review_batch(
    psbts: Vec<Psbt>,
    context: Context<'_>,
    chain_state: ChainState,
) -> Vec<Review> {
    let spent: HashSet<OutPoint> = psbts.iter().flat_map(inputs).collect();
    // Otherwise every review would search all inputs of earlier batches. Those of a replaced transaction lead to its other versions.
    let mut signed = context.signed.to_vec();
    let replaced =
        (context.signed.iter()).filter(|it| it.inputs.iter().any(|it| spent.contains(it)));
    let related: HashSet<&OutPoint> = replaced.flat_map(|it| &it.inputs).collect();
    for record in &mut signed {
        record.inputs.retain(|coin| related.contains(coin));
    }
    let mut reviews = Vec::new();
    for (position, psbt) in (0..).zip(psbts) {
        // Security: each PSBT may use one more address. Following their indexes would let the gaps add up.
        let revealed = Revealed {
            external: context.revealed.external.saturating_add(position),
            internal: context.revealed.internal.saturating_add(position),
        };
        let mut review = review(
            psbt,
            Context {
                descriptors: context.descriptors,
                signed: &signed,
                revealed,
            },
        );
        review.set_chain_state(chain_state);
        let record = review.record();
        if !record.payments.is_empty() || review.replaces.is_some() {
            signed.push(record);
        }
        reviews.push(review);
    }
    let fees = reviews.iter().filter_map(|review| review.fee_sat);
    let fee_sat = fees.fold(0, u64::saturating_add);
    if let Some(last) = reviews.last_mut().filter(|_| fee_sat > MAX_FEE_SAT) {
        last.findings.push(Finding::FeeTooHigh(fee_sat));
    }
    reviews
}

fn inputs(psbt: &Psbt) -> impl Iterator<Item = OutPoint> {
    psbt.unsigned_tx
        .input
        .iter()
        .map(|input| input.previous_output)
}

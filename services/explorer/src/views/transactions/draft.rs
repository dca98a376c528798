//! A transaction that a visitor has pasted, and that the network may never have seen.

use synod_explorer_index::explore::{ExploreError, TxView};
use synod_primitives::{Transaction, hex};
use synod_script::ScriptType;

use crate::state::Explorer;

/// Security: finalizing verifies signatures, for any visitor.
const MAX_FINALIZED_INPUTS: usize = 100;

/// Why a text is not read.
pub(crate) enum DraftError {
    Malformed,
    /// An output is negative, or their sum overflows.
    OutOfRange,
}

/// What the inputs have beyond the outputs.
#[derive(Clone, Copy)]
pub(crate) enum Fee {
    Paid {
        sat: i64,
    },
    /// The index lacks the coin of an input.
    Unknown,
    Overspent {
        excess_sat: i64,
    },
}

pub(crate) struct Draft {
    pub(crate) view: TxView,
    pub(crate) fee: Fee,
    /// An input that needs a signature has neither script nor witness.
    pub(crate) is_unsigned: bool,
}

/// Reads a transaction in hex, or that of a PSBT in base64 or hex. White space is ignored everywhere.
pub(crate) fn parse(text: &str) -> Result<Transaction, DraftError> {
    let text: String = text.split_whitespace().collect();
    let bytes = match hex::decode(text.as_str()) {
        Ok(bytes) => bitcoin::Psbt::deserialize(&bytes).map_or(bytes, finalize),
        Err(_) => finalize(text.parse().map_err(|_| DraftError::Malformed)?),
    };
    let transaction = Transaction::decode(&bytes.into()).map_err(|_| DraftError::Malformed)?;
    let mut amounts = transaction.outputs().iter().map(|it| it.value.sat());
    let sum = amounts.try_fold(0_i64, |sum, sat| sum.checked_add(sat).filter(|_| sat >= 0));
    sum.ok_or(DraftError::OutOfRange)?;
    Ok(transaction)
}

/// Returns the bytes of a PSBT's transaction. An input that lacks signatures stays as it is, so that it can still be shown.
fn finalize(mut psbt: bitcoin::Psbt) -> Vec<u8> {
    if psbt.inputs.len() <= MAX_FINALIZED_INPUTS && psbt.fee().is_ok() {
        let curve = bitcoin::secp256k1::Secp256k1::verification_only();
        let _ = miniscript::psbt::PsbtExt::finalize_mut(&mut psbt, &curve);
    }
    bitcoin::consensus::serialize(&psbt.extract_tx_unchecked_fee_rate())
}

impl Draft {
    /// Looks up what a transaction of [`parse`] spends.
    pub(crate) async fn read(
        explorer: &Explorer,
        transaction: Transaction,
    ) -> Result<Self, ExploreError> {
        let view = explorer.snapshot().await?.preview(transaction).await?;
        let fee = match view.fee_sat {
            _ if !view.has_known_fee() || view.transaction.is_coinbase() => Fee::Unknown,
            sat if sat < 0 => Fee::Overspent { excess_sat: -sat },
            sat => Fee::Paid { sat },
        };
        // Only pay-to-anchor outputs are spent without a signature.
        let mut inputs = view.transaction.inputs().iter().zip(&view.prevouts);
        let is_unsigned = inputs.any(|(input, prevout)| {
            let kind = prevout
                .as_ref()
                .map(|it| ScriptType::of(it.script_pubkey.as_bytes()));
            let is_bare = input.witness.is_empty() && input.script_sig.as_bytes().is_empty();
            is_bare && kind != Some(ScriptType::Anchor)
        });
        Ok(Self {
            view,
            fee,
            is_unsigned,
        })
    }
}

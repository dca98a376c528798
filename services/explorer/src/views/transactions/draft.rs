//! A transaction that a visitor has pasted, and that the network may never have seen.

use miniscript::psbt::{self, InputError, PsbtExt as _};
use synod_explorer_index::explore::{ExploreError, TxView};
use synod_primitives::{Transaction, hex};
use synod_script::ScriptType;

use crate::views::Views;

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
    /// It is of a PSBT with a signature that does not match.
    pub(crate) has_bad_signature: bool,
}

/// What a text has.
pub(crate) struct Pasted {
    transaction: Transaction,
    has_bad_signature: bool,
}

/// Returns whether a text is a transaction or a PSBT, and has nothing else but white space.
pub(crate) fn is_whole(text: &str) -> bool {
    let text: String = text.split_whitespace().collect();
    // The decoder of PSBTs ignores what follows one, so the lengths are compared.
    match hex::decode(text.as_str()) {
        Ok(bytes) => {
            bitcoin::Psbt::deserialize(&bytes)
                .is_ok_and(|psbt| psbt.serialize().len() == bytes.len())
                || Transaction::decode(&bytes.into()).is_ok()
        }
        Err(_) => text
            .parse::<bitcoin::Psbt>()
            .is_ok_and(|psbt| psbt.to_string().len() == text.len()),
    }
}

/// Reads a transaction in hex, or that of a PSBT in base64 or hex. White space is ignored everywhere.
pub(crate) fn parse(text: &str) -> Result<Pasted, DraftError> {
    let text: String = text.split_whitespace().collect();
    let (bytes, has_bad_signature) = match hex::decode(text.as_str()) {
        Ok(bytes) => bitcoin::Psbt::deserialize(&bytes).map_or((bytes, false), finalize),
        Err(_) => finalize(text.parse().map_err(|_| DraftError::Malformed)?),
    };
    let transaction = Transaction::decode(&bytes.into()).map_err(|_| DraftError::Malformed)?;
    let mut amounts = transaction.outputs().iter().map(|it| it.value.sat());
    let sum = amounts.try_fold(0_i64, |sum, sat| sum.checked_add(sat).filter(|_| sat >= 0));
    sum.ok_or(DraftError::OutOfRange)?;
    Ok(Pasted {
        transaction,
        has_bad_signature,
    })
}

/// Returns the bytes of a PSBT's transaction, and whether one of its signatures is invalid. An input that cannot be finalized
/// stays as it is, so that it can still be shown.
fn finalize(mut psbt: bitcoin::Psbt) -> (Vec<u8>, bool) {
    let mut errors = Vec::new();
    if psbt.inputs.len() <= MAX_FINALIZED_INPUTS && psbt.fee().is_ok() {
        let curve = bitcoin::secp256k1::Secp256k1::verification_only();
        errors = psbt.finalize_mut(&curve).err().unwrap_or_default();
    }
    let has_bad_signature = errors.iter().any(|error| {
        matches!(
            error,
            psbt::Error::InputError(
                InputError::Interpreter(_) | InputError::InvalidSignature { .. },
                _
            )
        )
    });
    (
        bitcoin::consensus::serialize(&psbt.extract_tx_unchecked_fee_rate()),
        has_bad_signature,
    )
}

impl Draft {
    /// Looks up what a transaction of [`parse`] spends.
    pub(crate) async fn read(explorer: &Views, pasted: Pasted) -> Result<Self, ExploreError> {
        let view = explorer
            .snapshot()
            .await?
            .preview(pasted.transaction)
            .await?;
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
            has_bad_signature: pasted.has_bad_signature,
        })
    }
}

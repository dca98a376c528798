//! Proofs of reserves: a signed message with additional inputs, which proves control of those coins.

use std::collections::{HashMap, HashSet};

use bdk_wallet::bitcoin::{OutPoint, Psbt, ScriptBuf, Transaction, TxOut, Txid};

use super::{
    MAX_MESSAGE_BYTES, MessageError,
    encoding::{Written, write_proof},
    scripts::{TIMELOCKED, check_inputs},
    signer::sign_all,
    transactions::{to_sign, to_spend},
    verify::{check_shape, check_version},
};
use crate::{keys::AccountKeys, psbt::KeychainPosition};

/// The most coins of one proof.
pub const MAX_RESERVES: usize = 20_000;
/// Longest proof that is read, in bytes of text.
pub const MAX_PROOF_BYTES: usize = 32 * 1024 * 1024;

/// A coin to be proven.
#[derive(Debug, Clone)]
pub struct Reserve {
    /// Where it is.
    pub outpoint: OutPoint,
    /// Script and amount.
    pub output: TxOut,
    /// Its address in the wallet.
    pub place: KeychainPosition,
    /// The transaction that made it; needed for `pkh`, once for all coins of one transaction.
    pub previous: Option<Transaction>,
}

/// The contents of a valid proof. Only the chain shows whether the coins exist and are unspent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proof {
    /// The script of the address that signed the text.
    pub challenge: ScriptBuf,
    /// The coins that the signer can spend, as the proof describes them.
    pub coins: Vec<(OutPoint, TxOut)>,
}

/// Signs a text as the owner of coins: as that of the first one's address, and for each of them.
///
/// # Errors
/// When there are none or too many, the text is too long, or signing fails.
pub fn sign_reserves(
    message: &[u8],
    reserves: &[Reserve],
    keys: &AccountKeys,
) -> Result<String, MessageError> {
    if message.len() > MAX_MESSAGE_BYTES {
        return Err(MessageError::TooLong);
    }
    if reserves.len() > MAX_RESERVES {
        return Err(MessageError::TooManyCoins);
    }
    let first = reserves.first().ok_or(MessageError::NoCoins)?;
    let spent = to_spend(&first.output.script_pubkey, message);
    let unsigned = to_sign(&spent, reserves.iter().map(|coin| coin.outpoint));
    let coins = reserves.iter().map(|coin| &coin.output);
    let coins: Vec<TxOut> = spent.output.iter().chain(coins).cloned().collect();
    let places = reserves.iter().map(|coin| coin.place);
    let places: Vec<KeychainPosition> = std::iter::once(first.place).chain(places).collect();
    let signed = sign_all(&unsigned, &coins, &places, keys)?;
    let mut psbt = Psbt::from_unsigned_tx(unsigned).expect("nothing is signed in it");
    let previous = reserves.iter().map(|coin| coin.previous.clone());
    let previous = std::iter::once(Some(spent)).chain(previous);
    for (((input, done), coin), previous) in psbt
        .inputs
        .iter_mut()
        .zip(signed.input)
        .zip(coins)
        .zip(previous)
    {
        // The previous transaction is for signatures that do not cover the amount.
        if done.witness.is_empty() {
            input.non_witness_utxo = previous;
        } else {
            input.witness_utxo = Some(coin);
            input.final_script_witness = Some(done.witness);
        }
        input.final_script_sig = Some(done.script_sig).filter(|script| !script.is_empty());
    }
    Ok(write_proof(&psbt))
}

/// Verifies a proof of reserves as far as that is possible without the chain.
///
/// # Errors
/// [`MessageError::Invalid`] when the text is another one or a signature is wrong; see [`MessageError`] for the others.
pub fn verify_reserves(proof: &str, message: &[u8]) -> Result<Proof, MessageError> {
    if message.len() > MAX_MESSAGE_BYTES {
        return Err(MessageError::TooLong);
    }
    let Written::Proof(psbt) = Written::read(proof)? else {
        return Err(MessageError::NoProof);
    };
    if psbt.inputs.len() > MAX_RESERVES + 1 {
        return Err(MessageError::TooManyCoins);
    }
    let coins = coins(&psbt)?;
    let challenge = coins.first().ok_or(MessageError::NoProof)?;
    let challenge = challenge.script_pubkey.clone();
    let signed = signed_transaction(*psbt);
    let spent = to_spend(&challenge, message);
    check_shape(&signed, &spent)?;
    // The first coin is described by the proof, and it is worth nothing.
    if coins[0] != spent.output[0] {
        return Err(MessageError::Invalid);
    }
    for coin in &coins {
        check_version(&coin.script_pubkey)?;
    }
    if check_inputs(&signed, &coins)? {
        return Err(TIMELOCKED);
    }
    let outpoints = signed.input.iter().map(|input| input.previous_output);
    let coins: Vec<_> = outpoints.zip(coins).skip(1).collect();
    // Security: a coin that is named twice would count twice.
    let different: HashSet<&OutPoint> = coins.iter().map(|(outpoint, _)| outpoint).collect();
    if different.len() != coins.len() {
        return Err(MessageError::Invalid);
    }
    Ok(Proof { challenge, coins })
}

fn signed_transaction(psbt: Psbt) -> Transaction {
    let mut signed = psbt.unsigned_tx;
    for (input, done) in signed.input.iter_mut().zip(psbt.inputs) {
        input.script_sig = done.final_script_sig.unwrap_or_default();
        input.witness = done.final_script_witness.unwrap_or_default();
    }
    signed
}

/// Returns the coins as the proof describes them; a previous transaction may be left out where an earlier input has it.
fn coins(psbt: &Psbt) -> Result<Vec<TxOut>, MessageError> {
    let missing = MessageError::Malformed("an input lacks its previous output");
    let mut known: HashMap<Txid, &Transaction> = HashMap::new();
    let mut coins = Vec::with_capacity(psbt.inputs.len());
    for (input, described) in psbt.unsigned_tx.input.iter().zip(&psbt.inputs) {
        let OutPoint { txid, vout } = input.previous_output;
        if let Some(previous) = &described.non_witness_utxo {
            if previous.compute_txid() != txid {
                return Err(MessageError::Invalid);
            }
            known.insert(txid, previous);
        }
        let previous = known.get(&txid).and_then(|previous| {
            let place = usize::try_from(vout).ok()?;
            previous.output.get(place)
        });
        let coin = previous.or(described.witness_utxo.as_ref());
        coins.push(coin.ok_or(missing.clone())?.clone());
    }
    Ok(coins)
}

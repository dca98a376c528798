//! Transaction inputs that users name or supply.

use synod_wallet_core::bitcoin::{OutPoint, Psbt, psbt::Input};

/// Reads a coin as people paste it.
pub fn outpoint(text: &str) -> Result<OutPoint, String> {
    let named = text.trim().to_ascii_lowercase().parse();
    named.map_err(|_| "expected TXID:VOUT, the 64 hex digits of a transaction and the number of its output, such as 4a5e...a33b:0".to_owned())
}

/// Returns whether previous transactions that prove input amounts are missing.
pub fn lacks_proof(psbt: &Psbt) -> bool {
    let is_unproven = |input: &Input| {
        let coin = input.witness_utxo.as_ref();
        input.non_witness_utxo.is_none() && !coin.is_some_and(|it| it.script_pubkey.is_p2tr())
    };
    psbt.inputs.iter().any(is_unproven)
}

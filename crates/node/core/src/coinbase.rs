//! Parts of a template's coinbase.

use synod_primitives::{Amount, Height, Script, TxOut, sha256d};
use synod_seal::PoolRecord;

use crate::template::TemplateParts;

/// The reserved value in the coinbase's witness (BIP141).
pub(crate) const WITNESS_RESERVED_VALUE: [u8; 32] = [0; 32];

/// Encodes the height as BIP34 requires: the minimal push that Core's script builder produces.
pub(crate) fn height_push(height: Height) -> Vec<u8> {
    match height.0 {
        0 => vec![0],
        n @ 1..=16 => vec![0x50 + n as u8],
        n => {
            let mut bytes = n.to_le_bytes().to_vec();
            while bytes.last() == Some(&0) {
                bytes.pop();
            }
            // The highest bit is the sign of a script number.
            if bytes.last().is_some_and(|byte| byte & 0x80 != 0) {
                bytes.push(0);
            }
            bytes.insert(0, bytes.len() as u8);
            bytes
        }
    }
}

/// Lays out the outputs of a coinbase that pays and credits `value` in all.
pub(crate) fn coinbase_outputs(parts: &TemplateParts, value: Amount) -> Vec<TxOut> {
    let data = |script: Vec<u8>| TxOut {
        value: Amount::ZERO,
        script_pubkey: Script::new(script),
    };
    let mut outputs = parts.fixed_outputs.clone();
    let record = PoolRecord::find(&outputs);
    let fixed: Option<Amount> = match &record {
        Some(record) => Some(record.reward()),
        None => outputs.iter().map(|it| it.value).sum(),
    };
    let rest = fixed
        .and_then(|fixed| value.checked_sub(fixed))
        .expect("bonds and shares are at most the reward");
    if record.is_none() || rest > Amount::ZERO {
        outputs.push(TxOut {
            value: rest,
            script_pubkey: parts.payout.clone(),
        });
    }
    if let Some(id) = parts.chain_id {
        outputs.push(data([&[0x6a, 36][..], b"SYND", &id].concat()));
    }
    if parts.has_witness_commitment {
        let commitment = sha256d(&[parts.chosen.witness_root, WITNESS_RESERVED_VALUE].concat());
        outputs.push(data(
            [&[0x6a, 36, 0xaa, 0x21, 0xa9, 0xed][..], &commitment].concat(),
        ));
    }
    outputs
}

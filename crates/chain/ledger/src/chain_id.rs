//! The chain id commitment in block 1's coinbase, required except under regtest.

use synod_primitives::{Script, Transaction};

/// `OP_RETURN`, a push of 36 bytes, and the tag that precedes the id.
const PREFIX: [u8; 6] = [0x6a, 36, b'S', b'Y', b'N', b'D'];

/// Returns the output script that carries a chain id: `OP_RETURN <"SYND" || id>`.
#[must_use]
pub fn chain_id_script(id: &[u8; 32]) -> Script {
    Script::new([PREFIX.as_slice(), id].concat())
}

/// Returns whether the coinbase has exactly one tagged output, and it carries this id.
pub(crate) fn carries_chain_id(coinbase: &Transaction, id: &[u8; 32]) -> bool {
    let outputs = coinbase.outputs().iter();
    let mut ids = outputs.filter_map(|output| {
        let id = output.script_pubkey.as_bytes().strip_prefix(&PREFIX)?;
        <&[u8; 32]>::try_from(id).ok()
    });
    ids.next() == Some(id) && ids.next().is_none()
}

//! What a script stands for: an address, or the scripts inside it.

use synod_explorer_index::ADDRESSES;
use synod_primitives::{TxIn, TxOut};
use synod_script::{Address, is_p2sh, redeem_script, witness_program};

/// The scripts that an input reveals.
#[derive(Default)]
pub(crate) struct InnerScripts {
    pub(crate) redeem: Option<Vec<u8>>,
    pub(crate) witness: Option<Vec<u8>>,
}

/// Finds the scripts that an input reveals: its redeem script and witness script.
pub(crate) fn inner_scripts(input: &TxIn, prevout: Option<&TxOut>) -> InnerScripts {
    let Some(prevout) = prevout else {
        return InnerScripts::default();
    };
    let locking = prevout.script_pubkey.as_bytes();
    let redeem = if is_p2sh(locking) {
        redeem_script(input.script_sig.as_bytes())
    } else {
        None
    };
    let program = witness_program(redeem.unwrap_or(locking));
    let items = input.witness.len();
    let witness = program.and_then(|program| match (program.version, program.program.len()) {
        (0, 32) => input.witness.last().map(<[u8]>::to_vec),
        (1, 32) if redeem.is_none() => tapscript(input, items),
        _ => None,
    });
    InnerScripts {
        redeem: redeem.map(<[u8]>::to_vec),
        witness,
    }
}

/// Writes the address of a locking script, where it has one.
pub(crate) fn address_of(script: &[u8]) -> Option<String> {
    Address::from_script(script).map(|address| address.format(ADDRESSES))
}

/// The leaf script of a taproot script path spend (BIP341), which precedes the control block.
fn tapscript(input: &TxIn, items: usize) -> Option<Vec<u8>> {
    let has_annex = items > 1
        && input
            .witness
            .last()
            .is_some_and(|item| item.first() == Some(&0x50));
    let count = items - usize::from(has_annex);
    let index = count.checked_sub(2)?;
    input.witness.iter().nth(index).map(<[u8]>::to_vec)
}

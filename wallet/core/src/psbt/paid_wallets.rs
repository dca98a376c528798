//! Finds the outputs that pay another known wallet, by deriving its addresses.

use std::collections::HashMap;

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Script, ScriptBuf},
};
use serde::Serialize;

use super::{Review, Role};
use crate::descriptors::Descriptors;

/// The wallet that an output pays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PaidWallet {
    /// Its name in the reviewer's directory.
    pub name: String,
    /// The index of its receiving address.
    pub index: u32,
}

/// Names a wallet in the payments to its first `count` receiving addresses. They stay payments, and no check depends on the name.
pub fn name_paid_wallet(reviews: &mut [Review], name: &str, descriptors: &Descriptors, count: u32) {
    let derive = |index| descriptors.script_at(KeychainKind::External, index).ok();
    // All scripts of a wallet are of one type, so those of other types need no search.
    let kind = |script: &Script| (script.len(), script.first_opcode());
    let own_kind = derive(0).map(|it| kind(&it));
    let mut wanted: HashMap<ScriptBuf, Vec<&mut Option<PaidWallet>>> = HashMap::new();
    for review in reviews {
        for (output, view) in review
            .psbt
            .unsigned_tx
            .output
            .iter()
            .zip(&mut review.outputs)
        {
            let script = &output.script_pubkey;
            if view.role == Role::Payment && view.wallet.is_none() && Some(kind(script)) == own_kind
            {
                wanted
                    .entry(script.clone())
                    .or_default()
                    .push(&mut view.wallet);
            }
        }
    }
    for index in 0..count {
        if wanted.is_empty() {
            break;
        }
        for paid in derive(index)
            .and_then(|it| wanted.remove(&it))
            .unwrap_or_default()
        {
            let name = name.to_owned();
            *paid = Some(PaidWallet { name, index });
        }
    }
}

//! Which payouts can share a batch, given their references.

use std::collections::BTreeMap;

use synod_wallet_core::{
    bitcoin::VarInt,
    references::{ScriptHash, script_bytes},
};

use super::{Outputs, Payout};

/// The addresses that some payouts pay, each with whether it has a reference.
#[derive(Debug, Default)]
pub(super) struct Addresses(BTreeMap<ScriptHash, bool>);

impl Addresses {
    /// Returns whether a payout can join them. A reference is not shown if its address is paid twice.
    pub(super) fn admit(&self, payout: &Payout) -> bool {
        let earlier = self.0.get(&payout.script);
        earlier.is_none_or(|has_reference| !has_reference && payout.entry_bytes == 0)
    }

    pub(super) fn add(&mut self, payout: &Payout) {
        self.0.insert(payout.script, payout.entry_bytes > 0);
    }
}

/// What limits the references of a batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct DataLimits {
    /// The longest data script that nodes relay.
    pub(super) max_bytes: usize,
    /// The script that gets the change.
    pub(super) change: ScriptHash,
}

impl DataLimits {
    /// Returns whether a batch with these outputs can carry the reference of one more payout.
    pub(super) fn admit(self, outputs: Outputs, payout: &Payout) -> bool {
        payout.entry_bytes == 0
            || (payout.script != self.change
                && script_bytes(outputs.entry_bytes + payout.entry_bytes) <= self.max_bytes)
    }
}

/// Returns the size of the data output apart from its entries, which count with their payouts.
pub(super) fn data_frame_vb(entry_bytes: usize) -> u64 {
    if entry_bytes == 0 {
        return 0;
    }
    let script = script_bytes(entry_bytes);
    // An output has an amount of eight bytes and the length of its script.
    (8 + VarInt::from(script).size() + script - entry_bytes) as u64
}

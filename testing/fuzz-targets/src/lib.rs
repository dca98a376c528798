//! Fuzz targets: invariants that must hold for any input.
//!
//! Each target takes bytes and panics when an invariant is violated: a decoder may fail only by
//! returning an error, and what it decodes must round-trip. The workspace `testing/fuzz/` runs the
//! targets under libFuzzer; this crate's tests replay the corpus and random bytes in every test
//! run.
//!
//! Depends on the crates that it tests; only the fuzzer may depend on it.

mod agreement;
mod backup;
mod blocks;
mod files;
mod messages;
mod node_files;
mod numbers;
mod payment_proof;
mod peers;
mod references;
mod scripts;
mod seals;
mod text;
mod wallets;

pub use scripts::spend;

/// A fuzz target; it panics when an invariant is violated.
pub type Target = fn(&[u8]);

/// All targets by name.
pub const TARGETS: &[(&str, Target)] = &[
    ("address", text::address),
    ("address_book", peers::address_book),
    ("backup", backup::check),
    ("block", blocks::block),
    ("block_file", files::block_file),
    ("chain_spec", text::chain_spec),
    ("coin", files::coin),
    ("compact_block", peers::compact_block),
    ("compact_target", numbers::compact_target),
    ("descriptor", wallets::descriptor),
    ("engine", agreement::engine),
    ("event_journal", node_files::event_journal),
    ("evidence", seals::evidence),
    ("frames", messages::frames),
    ("header", blocks::header),
    ("headers_message", messages::headers),
    ("interpreter", scripts::interpreter),
    ("json", messages::json),
    ("member_envelope", peers::member_envelope),
    ("mempool_file", files::mempool_file),
    ("merkle", numbers::merkle),
    ("muhash", files::muhash),
    ("news", peers::news),
    ("node_message", agreement::node_message),
    ("payment_proof", payment_proof::check),
    ("peer_url", text::peer_url),
    ("proof_in_text", payment_proof::find),
    ("psbt", wallets::psbt),
    ("references", references::check),
    ("registration", seals::registration),
    ("rpc_descriptor", synod_rpc::fuzz::descriptor),
    ("rpc_journal", synod_rpc::fuzz::journal),
    ("scanned_codes", wallets::scanned_codes),
    ("script", scripts::script),
    ("seal", seals::seal),
    ("sealed_header", seals::sealed_header),
    ("signature", scripts::signature),
    ("signed_message", wallets::signed_message),
    ("snapshot", node_files::snapshot),
    ("stake_table", seals::stake_table),
    ("transaction", blocks::transaction),
    ("undo", files::undo),
    ("vote", seals::vote),
    ("wallet_text", wallets::text),
    ("zmtp", synod_rpc::fuzz::zmtp),
];

/// Finds a target by its name.
#[must_use]
pub fn find(name: &str) -> Option<Target> {
    let found = TARGETS.iter().find(|(known, _)| *known == name);
    found.map(|(_, target)| *target)
}

/// Reads numbers and slices from the input; past the end it returns zeros and empty slices.
pub(crate) struct Input<'b>(pub(crate) &'b [u8]);

impl<'b> Input<'b> {
    pub(crate) fn byte(&mut self) -> u8 {
        self.array::<1>()[0]
    }

    pub(crate) fn array<const N: usize>(&mut self) -> [u8; N] {
        let mut array = [0; N];
        let taken = self.take(N);
        array[..taken.len()].copy_from_slice(taken);
        array
    }

    /// Takes at most this many bytes.
    pub(crate) fn take(&mut self, length: usize) -> &'b [u8] {
        let (piece, rest) = self.0.split_at(length.min(self.0.len()));
        self.0 = rest;
        piece
    }

    /// Takes a slice with a two-byte length prefix.
    pub(crate) fn sized(&mut self) -> &'b [u8] {
        let length = u16::from_le_bytes(self.array());
        self.take(length.into())
    }
}

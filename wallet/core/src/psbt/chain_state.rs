//! Findings that depend on the chain height and the used addresses: distant timelocks, and outputs beyond the gap limit.

use bdk_wallet::{
    KeychainKind,
    bitcoin::{Sequence, Transaction, absolute::LockTime, relative},
};

use super::{
    Finding, Review, Role,
    limits::{DISTANT_BLOCKS, DISTANT_BLOCKS_OFFLINE, DISTANT_SECONDS, RECOVERY_GAP},
};
use crate::{dates::utc, keystore::Revealed, text::counted, wallet::LOOKAHEAD};

/// What a reviewer knows of the chain and of the wallet's addresses.
#[derive(Debug, Clone, Copy, Default)]
pub struct ChainState {
    /// The height of the chain; `None` offline.
    pub height: Option<u32>,
    /// The current time (Unix seconds).
    pub now_unix: u64,
    /// How many addresses are known to be in use, where that is more than in the review's context.
    pub revealed: Revealed,
}

/// Describes an absolute lock time (BIP113).
pub(super) fn lock_text(lock: LockTime) -> String {
    match lock {
        LockTime::Blocks(height) => format!("after block {height}"),
        LockTime::Seconds(time) => format!("after {}", utc(time.to_consensus_u32().into())),
    }
}

/// Describes a relative lock time (BIP68).
pub(super) fn delay_text(delay: relative::LockTime) -> String {
    let delay = match delay {
        relative::LockTime::Blocks(blocks) => counted(blocks.value().into(), "block"),
        relative::LockTime::Time(time) => counted(usize::from(time.value()) * 512 / 60, "minute"),
    };
    format!("{delay} after its coin was confirmed")
}

/// Returns the lock time, where it is enforced.
fn absolute_lock(transaction: &Transaction) -> Option<LockTime> {
    let lock = transaction.lock_time;
    (transaction.is_lock_time_enabled() && lock != LockTime::ZERO).then_some(lock)
}

/// Returns the relative locks that are enforced, with their inputs.
fn relative_locks(transaction: &Transaction) -> Vec<(usize, relative::LockTime)> {
    // Consensus: BIP68 applies from version 2 on, and reads the version as unsigned.
    if transaction.version.0.cast_unsigned() < 2 {
        return Vec::new();
    }
    let sequences = transaction.input.iter().map(|input| input.sequence);
    let delay = |(index, sequence): (usize, Sequence)| {
        let delay = sequence.to_relative_lock_time()?;
        (sequence.0 & 0xffff != 0).then_some((index, delay))
    };
    sequences.enumerate().filter_map(delay).collect()
}

/// Describes all locks of a transaction.
pub(super) fn lock_texts(transaction: &Transaction) -> Vec<String> {
    let absolute = absolute_lock(transaction).map(|lock| format!("valid {}", lock_text(lock)));
    let relative = relative_locks(transaction).into_iter();
    let relative = relative.map(|(at, delay)| format!("input {at} is valid {}", delay_text(delay)));
    absolute.into_iter().chain(relative).collect()
}

impl Review {
    /// Evaluates locks and address indexes again, with what is known of the chain and the wallet.
    pub fn set_chain_state(&mut self, chain_state: ChainState) {
        self.findings.retain(|finding| {
            !matches!(
                finding,
                Finding::DistantLock(_) | Finding::DistantDelay(..) | Finding::BeyondScan(..)
            )
        });
        self.notes.retain(|note| !note.ends_with(BEYOND_SYNC));
        self.findings.extend(self.distant_lock(chain_state));
        self.findings.extend(self.distant_delay());
        self.check_indexes(chain_state.revealed);
    }

    fn distant_lock(&self, chain_state: ChainState) -> Option<Finding> {
        let lock = absolute_lock(&self.psbt.unsigned_tx)?;
        let mut contracts = self.own_contracts.iter().flatten();
        if contracts.any(|contract| contract.requires_lock) {
            return None;
        }
        let limit = match (lock, chain_state.height) {
            (LockTime::Seconds(_), _) => chain_state.now_unix + DISTANT_SECONDS,
            (_, Some(height)) => u64::from(height) + u64::from(DISTANT_BLOCKS),
            (_, None) => u64::from(self.proven_height()) + u64::from(DISTANT_BLOCKS_OFFLINE),
        };
        (u64::from(lock.to_consensus_u32()) > limit).then_some(Finding::DistantLock(lock))
    }

    /// Returns a height that the chain has reached: the highest lock of the transactions that created the own coins.
    fn proven_height(&self) -> u32 {
        let inputs = self.psbt.inputs.iter().zip(&self.inputs);
        let own = inputs.filter(|(_, view)| view.is_own && view.is_proven);
        let locks = own.filter_map(|(input, _)| absolute_lock(input.non_witness_utxo.as_ref()?));
        let heights = locks.filter(LockTime::is_block_height);
        heights.map(LockTime::to_consensus_u32).max().unwrap_or(0)
    }

    fn distant_delay(&self) -> Option<Finding> {
        let mut delays = relative_locks(&self.psbt.unsigned_tx).into_iter();
        let (input, delay) = delays.find(|(input, delay)| {
            let contract = self.own_contracts[*input].as_ref();
            let is_distant = match delay {
                relative::LockTime::Blocks(blocks) => u32::from(blocks.value()) > DISTANT_BLOCKS,
                relative::LockTime::Time(time) => u64::from(time.value()) * 512 > DISTANT_SECONDS,
            };
            is_distant && !contract.is_some_and(|contract| contract.requires_delay)
        })?;
        Some(Finding::DistantDelay(input, delay))
    }

    /// Security: coins at an address that no scan reaches can be held to ransom by the author of the PSBT.
    fn check_indexes(&mut self, revealed: Revealed) {
        let used = |keychain, known: u32| {
            let inputs = self.places.iter().flatten();
            let spent = inputs.filter(|place| place.keychain == keychain);
            spent.fold(known, |known, place| {
                known.max(place.index.saturating_add(1))
            })
        };
        let external = used(
            KeychainKind::External,
            revealed.external.max(self.known.external),
        );
        let internal = used(
            KeychainKind::Internal,
            revealed.internal.max(self.known.internal),
        );
        for (output, view) in self.outputs.iter().enumerate() {
            let (index, gap) = match view.role {
                Role::Change { index } => (index, index.saturating_sub(internal)),
                Role::Own { index } => (index, index.saturating_sub(external)),
                _ => continue,
            };
            if gap >= RECOVERY_GAP {
                self.findings.push(Finding::BeyondScan(output, index));
            } else if gap >= LOOKAHEAD {
                self.notes.push(format!(
                    "output {output} goes to this wallet's address {index}, {gap} past the last one known here: {BEYOND_SYNC}"
                ));
            }
        }
    }
}

const BEYOND_SYNC: &str = "recovery finds it, but an ordinary sync may not";

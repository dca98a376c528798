//! The rewards that have accrued, and the order in which blocks pay them (ADR 36).

use std::collections::{BTreeMap, BTreeSet};

use synod_primitives::{Height, Reader, Script};

use super::{MAX_REWARD_OUTPUTS, MIN_REWARD_SAT};
use crate::quantity::DelegateHash;
use crate::stake_codec::put_count;

/// How many intervals an account waits while it has less than the smallest reward output.
const DUST_INTERVALS: u32 = 30;
/// How far down the queue a block looks for accounts of the same validator.
const MAX_SCANNED_ACCOUNTS: usize = 256;

/// The validator whose blocks credit an account, and the script that it is paid to.
pub type AccountKey = (DelegateHash, Script);

/// Rewards that are owed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Account {
    /// The amount, never zero.
    pub sat: u64,
    /// The block of its first credit.
    opened: Height,
    /// The reward interval at that block.
    interval_blocks: u32,
}

impl Account {
    /// Returns the first block that can pay it.
    #[must_use]
    pub fn due(&self) -> Height {
        let intervals = if u128::from(self.sat) < MIN_REWARD_SAT {
            DUST_INTERVALS
        } else {
            1
        };
        Height(
            self.opened
                .0
                .saturating_add(self.interval_blocks.saturating_mul(intervals)),
        )
    }
}

/// The accrued rewards at one block.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RewardPool {
    /// Security: this is what the ledger has reported, and is never derived from the accounts.
    pub(crate) balance_sat: u64,
    accounts: BTreeMap<AccountKey, Account>,
    queue: BTreeSet<(Height, AccountKey)>,
}

impl RewardPool {
    /// Returns the balance that the last coinbase left.
    #[must_use]
    pub fn balance_sat(&self) -> u64 {
        self.balance_sat
    }

    /// Iterates over the accounts.
    pub fn accounts(&self) -> impl Iterator<Item = (&AccountKey, &Account)> {
        self.accounts.iter()
    }

    /// Returns the accounts that the block at `height` pays.
    pub(super) fn due(&self, height: Height) -> Vec<(AccountKey, Account)> {
        let validator = self.queue.first().map(|(_, key)| key.0);
        self.queue
            .iter()
            .take(MAX_SCANNED_ACCOUNTS)
            .take_while(|(due, _)| *due <= height)
            .filter(|(_, key)| Some(key.0) == validator)
            .take(MAX_REWARD_OUTPUTS)
            .map(|(_, key)| (key.clone(), self.accounts[key]))
            .collect()
    }

    pub(super) fn credit(
        &mut self,
        key: AccountKey,
        sat: u64,
        opened: Height,
        interval_blocks: u32,
    ) {
        let mut account = self.accounts.get(&key).copied().unwrap_or(Account {
            sat: 0,
            opened,
            interval_blocks,
        });
        account.sat += sat;
        self.set(key, account);
    }

    pub(super) fn debit(&mut self, key: AccountKey, sat: u64) {
        if let Some(mut account) = self.accounts.get(&key).copied() {
            account.sat = account.sat.saturating_sub(sat);
            self.set(key, account);
        }
    }

    /// Replaces an account, and closes it if it is empty.
    pub(super) fn set(&mut self, key: AccountKey, account: Account) {
        let due = (account.sat > 0).then(|| account.due());
        let replaced = match due {
            Some(_) => self.accounts.insert(key.clone(), account),
            None => self.accounts.remove(&key),
        };
        let was_due = replaced.map(|account| account.due());
        if was_due != due {
            if let Some(height) = was_due {
                self.queue.remove(&(height, key.clone()));
            }
            self.queue.extend(due.map(|height| (height, key)));
        }
    }

    /// Appends the balance and the number of accounts, then of each: validator, script after its length, amount, first
    /// height and interval.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.balance_sat.to_le_bytes());
        put_count(out, self.accounts.len());
        for ((delegate, script), account) in &self.accounts {
            out.extend_from_slice(&delegate.0);
            put_count(out, script.as_bytes().len());
            out.extend_from_slice(script.as_bytes());
            out.extend_from_slice(&account.sat.to_le_bytes());
            out.extend_from_slice(&account.opened.0.to_le_bytes());
            out.extend_from_slice(&account.interval_blocks.to_le_bytes());
        }
    }

    /// Reads what [`RewardPool::encode`] wrote of a pool that is not empty; `None` unless the accounts total the balance.
    pub(crate) fn decode(reader: &mut Reader<'_>) -> Option<Self> {
        let mut pool = Self {
            balance_sat: reader.read_u64().ok()?,
            ..Self::default()
        };
        let mut rest_sat = pool.balance_sat;
        for _ in 0..reader.read_u32().ok()? {
            let delegate = DelegateHash(reader.read_array().ok()?);
            let length = usize::try_from(reader.read_u32().ok()?).ok()?;
            let key = (
                delegate,
                Script::new(reader.read_bytes(length).ok()?.to_vec()),
            );
            let account = Account {
                sat: reader.read_u64().ok()?,
                opened: Height(reader.read_u32().ok()?),
                interval_blocks: reader.read_u32().ok()?,
            };
            let is_next = pool
                .accounts
                .last_key_value()
                .is_none_or(|(last, _)| *last < key);
            rest_sat = rest_sat
                .checked_sub(account.sat)
                .filter(|_| is_next && account.sat > 0)?;
            pool.set(key, account);
        }
        (rest_sat == 0 && pool.balance_sat > 0).then_some(pool)
    }
}

//! Collects the accounts found in an imported file and selects one.

use std::{collections::BTreeSet, fmt};

use bdk_wallet::bitcoin::bip32::{ChildNumber, KeySource, Xpub};

use super::{AccountFilter, DefinitionError};
use crate::{
    descriptors::{DescriptorError, Descriptors, SignerKey},
    keys::ScriptKind,
    wallet::LOOKAHEAD,
    watch_only::MAX_GAP_LIMIT,
};

/// The maximum number of distinct accounts; further ones are ignored.
const MAX_ACCOUNTS: usize = 1000;

/// Which addresses of an account a definition speaks of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Branch {
    /// `/0/*`.
    Receiving,
    /// `/1/*`.
    Change,
    /// Both.
    Both,
}

/// An account as far as a definition describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Account {
    pub(super) kind: Option<ScriptKind>,
    pub(super) origin: Option<KeySource>,
    pub(super) key: Xpub,
    pub(super) branch: Branch,
    /// Whether the other program still gives out addresses of it.
    pub(super) is_active: bool,
}

impl Account {
    pub(super) fn descriptors(&self) -> Result<Descriptors, DescriptorError> {
        let kind = self.kind.unwrap_or_default();
        Descriptors::of_account(kind, self.origin.as_ref(), &self.key)
    }

    /// Returns whether the key's path is one for multisig (BIP45, BIP48, BIP87), so that it has no addresses of its own.
    pub(super) fn is_cosigner(&self) -> bool {
        let purpose = self.origin.iter().flat_map(|(_, path)| path).next();
        matches!(
            purpose,
            Some(ChildNumber::Hardened {
                index: 45 | 48 | 87
            })
        )
    }

    fn number(&self) -> u32 {
        SignerKey::new(self.origin.clone(), self.key).account()
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            Some(kind) => write!(f, "{kind}")?,
            None => f.write_str("a key")?,
        }
        write!(f, " (account {})", self.number())
    }
}

/// The purpose of a derivation path (BIP43) as a kind; `None` for one that has no account of ours.
pub(super) fn kind_of_purpose(source: &KeySource) -> Option<ScriptKind> {
    let Some(ChildNumber::Hardened { index }) = source.1.into_iter().next() else {
        return None;
    };
    ScriptKind::ALL
        .into_iter()
        .find(|kind| kind.purpose() == *index)
}

/// All accounts that were found.
#[derive(Debug, Default)]
pub(super) struct Accounts {
    found: Vec<Account>,
    /// Wallets with several signers, each with whether it is active.
    shared: Vec<(Descriptors, bool)>,
    has_unsupported: bool,
    /// Descriptors that this wallet cannot be, as text.
    unsupported: Vec<String>,
    /// Why the first of them was refused.
    refusal: Option<DefinitionError>,
    /// Whether descriptors of single addresses, or inactive ones that cannot be derived, were skipped.
    has_skipped: bool,
    /// The highest address index that the file indicates may be in use.
    used_index: u64,
    notes: Vec<String>,
}

impl Accounts {
    /// Adds an account; what is known of it already is joined.
    pub(super) fn add(&mut self, account: Account) {
        let known = self.found.iter_mut().find(|known| {
            known.key == account.key && (known.kind == account.kind || account.kind.is_none())
        });
        match known {
            Some(known) => {
                known.origin = known.origin.take().or(account.origin);
                known.is_active |= account.is_active;
                if known.branch != account.branch {
                    known.branch = Branch::Both;
                }
            }
            None => {
                self.found.push(account);
                self.found.truncate(MAX_ACCOUNTS);
            }
        }
    }

    /// Adds a wallet with several signers; its receiving and its change descriptor both name it.
    pub(super) fn add_shared(&mut self, descriptors: Descriptors, is_active: bool) {
        let known = self.shared.iter_mut().find(|(it, _)| *it == descriptors);
        if let Some((_, known)) = known {
            *known |= is_active;
        } else if self.shared.len() < MAX_ACCOUNTS {
            self.shared.push((descriptors, is_active));
        }
    }

    /// Takes the wallet with several signers that is meant: where there is nothing else, or it was requested.
    pub(super) fn take_shared(
        &mut self,
        wanted: AccountFilter,
    ) -> Result<Option<Descriptors>, DefinitionError> {
        let is_asked = wanted.kind.is_some_and(ScriptKind::is_shared);
        let mut shared = std::mem::take(&mut self.shared);
        let has_active = shared.iter().any(|(_, is_active)| *is_active);
        let is_only_active = has_active && !self.found.iter().any(|account| account.is_active);
        let is_meant =
            self.found.is_empty() || is_asked || (is_only_active && wanted.kind.is_none());
        if shared.is_empty() || !is_meant {
            let mut kinds = shared.iter().map(|(it, _)| it.kind());
            if let (Some(kind), None) = (kinds.find(|kind| kind.is_shared()), wanted.kind) {
                self.add_note(format!(
                    "the file also has a multisig wallet; import that one with --type {kind}"
                ));
            }
            return Ok(None);
        }
        if has_active {
            shared.retain(|(_, is_active)| *is_active);
        }
        let there = Vec::from_iter(shared.iter().map(|(it, _)| describe(it)));
        shared.retain(|(it, _)| wanted.matches(it));
        let count = shared.len();
        match shared.pop() {
            Some((descriptors, _)) if count == 1 => Ok(Some(descriptors)),
            Some((descriptors, _)) => Err(DefinitionError::Several(count, descriptors.kind())),
            None => Err(DefinitionError::Missing(there.join(", "))),
        }
    }

    /// Notes that there is something that this wallet cannot be, such as one with several signers.
    pub(super) fn add_unsupported(&mut self) {
        self.has_unsupported = true;
    }

    /// Records a descriptor that this wallet cannot be.
    pub(super) fn add_unsupported_descriptor(
        &mut self,
        descriptor: String,
        refusal: Option<DefinitionError>,
    ) {
        self.add_unsupported();
        self.refusal = self.refusal.take().or(refusal);
        if self.unsupported.len() < MAX_ACCOUNTS {
            self.unsupported.push(descriptor);
        }
    }

    /// Returns why a descriptor was refused, unless there is an account of one key to import instead.
    pub(super) fn take_refusal(&mut self) -> Option<DefinitionError> {
        self.refusal.take().filter(|_| self.found.is_empty())
    }

    /// Records a warning about how the file was read.
    pub(super) fn add_note(&mut self, note: String) {
        if self.notes.len() < MAX_ACCOUNTS {
            self.notes.push(note);
        }
    }

    /// Records a descriptor that is left out without being a reason to refuse the file.
    pub(super) fn add_skipped(&mut self) {
        self.has_skipped = true;
    }

    pub(super) fn has_skipped(&self) -> bool {
        self.has_skipped
    }

    /// Records that addresses up to this index may be in use.
    pub(super) fn add_used_index(&mut self, index: Option<u64>) {
        self.used_index = self.used_index.max(index.unwrap_or(0));
    }

    /// Returns the gap limit that reaches past the addresses in use; `None` if every sync does.
    pub(super) fn gap_limit(&self) -> Option<u32> {
        let index = u32::try_from(self.used_index).unwrap_or(u32::MAX);
        (index >= LOOKAHEAD).then(|| index.saturating_add(LOOKAHEAD).min(MAX_GAP_LIMIT))
    }

    pub(super) fn take_notes(&mut self) -> Vec<String> {
        if self.has_skipped || !self.unsupported.is_empty() {
            self.add_note(
                "the file also has unsupported descriptors; their coins are not part of this wallet".to_owned(),
            );
        }
        std::mem::take(&mut self.notes)
    }

    /// Drops the keys that a file lists beside a descriptor which uses them: they are signers, not wallets.
    pub(super) fn drop_signers(&mut self) {
        let shared = self.shared.iter().map(|(it, _)| it.external());
        let texts: Vec<String> = shared.chain(self.unsupported.iter().cloned()).collect();
        self.found.retain(|account| {
            let key = account.key.to_string();
            !texts.iter().any(|text| text.contains(&key))
        });
    }

    /// Drops the keys of unknown kind, unless the file has nothing else: beside other keys, such a key is the master's.
    pub(super) fn drop_master_keys(&mut self) {
        let has_account = self.found.iter().any(|account| account.kind.is_some());
        if has_account || self.has_unsupported || !self.shared.is_empty() {
            self.found.retain(|account| account.kind.is_some());
        }
    }

    pub(super) fn has_unsupported(&self) -> bool {
        self.has_unsupported
    }

    pub(super) fn is_empty(&self) -> bool {
        self.found.is_empty() && self.shared.is_empty()
    }

    /// Chooses the account that is meant, with notes on the choice for the user.
    pub(super) fn choose(
        self,
        wanted: AccountFilter,
    ) -> Result<(Account, Vec<String>), DefinitionError> {
        let mut found = self.found;
        if found.iter().any(|account| account.is_active) {
            found.retain(|account| account.is_active);
        }
        let kinds: Vec<ScriptKind> = ScriptKind::ALL
            .into_iter()
            .filter(|kind| found.iter().any(|account| account.kind == Some(*kind)))
            .collect();
        let there = found.iter().map(Account::to_string).collect::<Vec<_>>();
        let there = there.join(", ");
        let kind = wanted.kind.or(kinds.first().copied()).unwrap_or_default();
        found.retain(|account| account.kind.unwrap_or(kind) == kind);
        if let Some(number) = wanted.account {
            found.retain(|account| account.number() == number);
        }
        let mut notes = Vec::new();
        if let [account] = found.as_mut_slice() {
            if account.kind.is_none() && wanted.kind.is_none() {
                notes.push(format!(
                    "the key does not specify an address type, so {kind} is assumed; if the first address differs from the other \
         program's, create the wallet with --type"
                ));
            }
            account.kind = Some(kind);
        }
        if kinds.len() > 1 && wanted.kind.is_none() {
            let others: Vec<String> = kinds[1..].iter().map(ToString::to_string).collect();
            let others = others.join(", ");
            notes.push(format!(
                "imported the {kind} account; select another one ({others}) with --type"
            ));
        }
        let count = found.len();
        let branches: Vec<Branch> = found.iter().map(|account| account.branch).collect();
        let is_torn = matches!(
            branches[..],
            [Branch::Receiving, Branch::Change] | [Branch::Change, Branch::Receiving]
        );
        match found.pop() {
            Some(account) if count == 1 => Ok((account, notes)),
            Some(_) if is_torn => Err(DescriptorError::Mismatch.into()),
            Some(_) => Err(DefinitionError::Several(count, kind)),
            None => Err(DefinitionError::Missing(there)),
        }
    }
}

/// Names a wallet's type and the account numbers of its keys.
pub(super) fn describe(descriptors: &Descriptors) -> String {
    let numbers = BTreeSet::from_iter(descriptors.signers().iter().map(SignerKey::account));
    let numbers = Vec::from_iter(numbers.iter().map(u32::to_string));
    format!("{} (account {})", descriptors.kind(), numbers.join(", "))
}

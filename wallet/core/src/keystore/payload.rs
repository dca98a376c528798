//! The encrypted payload of a keystore.

use std::collections::{BTreeMap, BTreeSet};

use bdk_wallet::bitcoin::{
    OutPoint, Txid,
    hashes::{Hash as _, sha256d},
};
use serde::{Deserialize, Serialize};
use zeroize::Zeroize;

mod marks;

use super::KeystoreError;
use crate::{
    descriptors::Descriptors,
    keys::ScriptKind,
    labels::MAX_LABEL_CHARS,
    likeness::{Likeness, compare},
    mnemonic::SeedWords,
};

/// Most signed transactions that are remembered; the oldest is forgotten first.
pub const MAX_SIGNED_RECORDS: usize = 10_000;
/// Most inputs and references of all remembered transactions, which take 7 MB.
const MAX_SIGNED_INPUTS: usize = 100_000;
/// Most bytes that the payments of all remembered transactions take in the file: about 230,000 recipients.
const MAX_SIGNED_PAYMENT_BYTES: usize = 16 * 1024 * 1024;
/// Most shared wallets whose addresses are counted. One more replaces another, whose count begins at 0 again.
const MAX_SHARED_WALLETS: usize = 10_000;
/// Most labels.
pub const MAX_LABELS: usize = 10_000;

/// The secret part: seed, labels, what was signed, which addresses were given out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Payload {
    words: Secret,
    /// BIP39's passphrase, since version 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    passphrase: Option<Secret>,
    kind: ScriptKind,
    account: u32,
    revealed: Revealed,
    /// The addresses in use of each shared wallet that this key signs for, by [`shared_id`]; since version 3.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    shared_revealed: BTreeMap<sha256d::Hash, Revealed>,
    labels: BTreeMap<String, String>,
    signed: Vec<SignedRecord>,
}

/// The number of addresses given out on each keychain (the next index).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Revealed {
    /// Receiving addresses.
    pub external: u32,
    /// Change addresses, as far as signed transactions used them.
    pub internal: u32,
}

impl Revealed {
    /// Returns the higher number of each keychain.
    #[must_use]
    pub fn max_each(self, other: Self) -> Self {
        Self {
            external: self.external.max(other.external),
            internal: self.internal.max(other.internal),
        }
    }
}

/// A transaction that was signed here once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignedRecord {
    /// Id of the unsigned transaction.
    pub txid: Txid,
    /// This wallet's coins that it spends.
    pub inputs: Vec<OutPoint>,
    /// What it pays to others: script in hex and satoshis, sorted.
    pub payments: Vec<(String, u64)>,
    /// A hash of each payment's script and reference if all payments have one, else none; since version 3.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub references: BTreeSet<sha256d::Hash>,
    /// What a fee bump is compared with; since version 3. Without it, no replacement counts as one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub terms: Option<SignedTerms>,
}

/// What a fee bump must keep of a signed transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignedTerms {
    /// The fee, in satoshis.
    pub fee_sat: u64,
    /// The lock time; 0 if it is not enforced.
    pub lock_time: u32,
    /// A hash of the inputs that are more than coins of this wallet, or have a relative lock.
    pub inputs: sha256d::Hash,
    /// A hash of all outputs but change.
    pub outputs: sha256d::Hash,
    /// If only one output has an amount: the same hash, with the fee added to that amount.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lone_output: Option<sha256d::Hash>,
    /// The oldest signed transaction that it conflicts with, which shows whether an earlier version was forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<Txid>,
}

impl SignedRecord {
    /// Returns the entry of `references` for a script, in hex, that is paid with a reference.
    pub(crate) fn reference_hash(script: &str, reference: &str) -> sha256d::Hash {
        sha256d::Hash::hash(format!("{script} {reference}").as_bytes())
    }

    /// Returns whether it has the recipients and amounts of an earlier one, unless each has a reference in both that differs.
    pub(crate) fn repeats(&self, earlier: &Self) -> bool {
        let [own, other] =
            [self, earlier].map(|it| it.payments.iter().map(|(to, sat)| (to, Some(*sat))));
        // Speed: a keystore has up to 10,000 records, and most differ in their number of payments.
        if self.payments.is_empty()
            || own.len() != other.len()
            || compare(own, other) != Likeness::Same
        {
            return false;
        }
        let (own, other) = (&self.references, &earlier.references);
        own.is_empty() || other.is_empty() || !own.is_disjoint(other)
    }

    fn input_count(&self) -> usize {
        self.inputs.len() + self.references.len()
    }

    fn payment_bytes(&self) -> usize {
        /// The longest amount, and JSON's punctuation.
        const BESIDE_SCRIPT: usize = 26;
        let scripts = self.payments.iter().map(|(script, _)| script.len());
        scripts.map(|length| length + BESIDE_SCRIPT).sum()
    }
}

fn shared_id(descriptors: &Descriptors) -> sha256d::Hash {
    let both = format!("{} {}", descriptors.external(), descriptors.internal());
    sha256d::Hash::hash(both.as_bytes())
}

/// Text whose memory is erased when it is dropped and that debug output hides.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
struct Secret(String);

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("hidden")
    }
}

impl Payload {
    pub(super) fn new(words: &SeedWords, kind: ScriptKind, account: u32) -> Self {
        Self {
            words: Secret(words.as_str().to_owned()),
            passphrase: Some(words.passphrase())
                .filter(|passphrase| !passphrase.is_empty())
                .map(|passphrase| Secret(passphrase.to_owned())),
            kind,
            account,
            revealed: Revealed::default(),
            shared_revealed: BTreeMap::new(),
            labels: BTreeMap::new(),
            signed: Vec::new(),
        }
    }

    /// Returns the seed words.
    pub fn words(&self) -> &str {
        &self.words.0
    }

    /// Returns whether the wallet needs BIP39's passphrase beside its words.
    pub fn has_passphrase(&self) -> bool {
        self.passphrase.is_some()
    }

    /// Returns the seed words with their passphrase.
    ///
    /// # Errors
    /// When they are none, which no file of ours holds.
    pub fn seed_words(&self) -> Result<SeedWords, KeystoreError> {
        let words = SeedWords::parse(&self.words.0)?;
        Ok(match &self.passphrase {
            Some(passphrase) => words.with_passphrase(&passphrase.0),
            None => words,
        })
    }

    /// Returns the kind of outputs.
    pub fn kind(&self) -> ScriptKind {
        self.kind
    }

    /// Returns the account number.
    pub fn account(&self) -> u32 {
        self.account
    }

    /// Returns how many addresses were given out.
    pub fn revealed(&self) -> Revealed {
        self.revealed
    }

    /// Raises the numbers of addresses given out; they never fall.
    pub fn raise_revealed(&mut self, revealed: Revealed) {
        self.revealed = self.revealed.max_each(revealed);
    }

    /// Returns how many addresses of a shared wallet were in use in what this key has signed.
    pub fn shared_revealed(&self, descriptors: &Descriptors) -> Revealed {
        let stored = self.shared_revealed.get(&shared_id(descriptors));
        let marked = self.marked_revealed(descriptors);
        stored.copied().unwrap_or_default().max_each(marked)
    }

    /// Raises those numbers; they never fall.
    pub fn raise_shared_revealed(&mut self, descriptors: &Descriptors, revealed: Revealed) {
        let raised = self.shared_revealed(descriptors).max_each(revealed);
        self.remove_revealed_marks(descriptors);
        let id = shared_id(descriptors);
        if self.shared_revealed.len() >= MAX_SHARED_WALLETS
            && !self.shared_revealed.contains_key(&id)
        {
            self.shared_revealed.pop_first();
        }
        self.shared_revealed.insert(id, raised);
    }

    /// Returns the labels by what they name (an address, a transaction id or an outpoint).
    pub fn labels(&self) -> &BTreeMap<String, String> {
        &self.labels
    }

    /// Takes all labels out, to be kept elsewhere.
    pub fn take_labels(&mut self) -> BTreeMap<String, String> {
        std::mem::take(&mut self.labels)
    }

    /// Sets a label; an empty text removes it.
    ///
    /// # Errors
    /// At [`MAX_LABELS`] labels or past [`MAX_LABEL_CHARS`] characters.
    pub fn set_label(&mut self, name: &str, label: &str) -> Result<(), KeystoreError> {
        if label.is_empty() {
            self.labels.remove(name);
            return Ok(());
        }
        if label.chars().count() > MAX_LABEL_CHARS || name.chars().count() > MAX_LABEL_CHARS {
            return Err(KeystoreError::Full("a label is longer than 255 characters"));
        }
        if self.labels.len() >= MAX_LABELS && !self.labels.contains_key(name) {
            return Err(KeystoreError::Full("too many labels"));
        }
        self.labels.insert(name.to_owned(), label.to_owned());
        Ok(())
    }

    /// Returns what was signed, oldest first.
    pub fn signed(&self) -> &[SignedRecord] {
        &self.signed
    }

    /// Remembers a signed transaction; one that is known already keeps one record, with all coins that were signed.
    pub fn remember_signed(&mut self, mut record: SignedRecord) {
        if let Some(position) = self.signed.iter().position(|it| it.txid == record.txid) {
            let known = &mut self.signed[position];
            let coins = BTreeSet::from_iter(&known.inputs);
            record.inputs.retain(|coin| !coins.contains(coin));
            if record.inputs.is_empty() {
                // Security: the txid does not show that the new signature covers less than the first.
                known.terms = record.terms.and(known.terms);
                return;
            }
            // Security: a key can sign one transaction for several wallets. The terms of one wallet do not describe the whole.
            let added = std::mem::replace(&mut record, self.signed.remove(position)).inputs;
            record.inputs.extend(added);
            record.terms = None;
        }
        if self.signed.len() >= MAX_SIGNED_RECORDS {
            self.signed.remove(0);
        }
        let mut inputs: usize = self.signed.iter().map(SignedRecord::input_count).sum();
        while inputs > MAX_SIGNED_INPUTS.saturating_sub(record.input_count()) {
            // Transfers within the wallet are forgotten first, since they cannot pay anyone twice.
            let internal = self
                .signed
                .iter()
                .position(|known| known.payments.is_empty());
            inputs -= self.signed.remove(internal.unwrap_or(0)).input_count();
        }
        let mut bytes: usize = self.signed.iter().map(SignedRecord::payment_bytes).sum();
        while bytes > MAX_SIGNED_PAYMENT_BYTES.saturating_sub(record.payment_bytes()) {
            bytes -= self.signed.remove(0).payment_bytes();
        }
        self.signed.push(record);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_withdrawals_neither_overfill_the_keystore_nor_displace_payments() {
        let words = SeedWords::parse(&format!("{}about", "abandon ".repeat(11))).expect("valid");
        let mut payload = Payload::new(&words, ScriptKind::Wpkh, 0);
        for number in 0..=250 {
            payload.remember_signed(SignedRecord {
                txid: Txid::from_byte_array([number; 32]),
                inputs: vec![OutPoint::null(); 1000],
                payments: Vec::from_iter((number == 0).then(|| ("51".to_owned(), 1))),
                references: BTreeSet::new(),
                terms: None,
            });
        }
        let kept = payload.signed().iter().map(|it| it.txid.to_byte_array()[0]);
        assert!(kept.eq([0].into_iter().chain(152..=250)));
    }
}

//! Setting, importing, exporting and looking up labels.

use std::collections::{BTreeMap, BTreeSet};

use synod_api::wallet::ImportedLabels;
use synod_wallet_core::{
    NETWORK,
    bdk_wallet::KeychainKind,
    bitcoin::{Address, OutPoint, Txid},
    keystore::Keystore,
    labels::{Label, LabelFile, LabelKind, normal_reference, origin},
    payment_text::parse_address,
    wallet::HistoryEntry,
};
use synod_wallet_offline::commands::label::{keep_replaced, sealed};

use crate::{
    history::labels::Labels,
    hot::{HotError, HotWallet},
    store::OnExisting,
};

/// How many addresses past the derived ones an import searches, because another program may have issued them.
const FAR_ADDRESSES: u32 = 1000;
/// The most transactions of one query.
const LOOKUP: usize = 64;

impl HotWallet {
    /// Labels an address, transaction or coin; an empty text removes the label.
    ///
    /// # Errors
    /// When a text is longer than 255 characters, or the database fails.
    pub async fn set_label(&self, reference: &str, label: &str) -> Result<(), HotError> {
        Ok(self.store.set_label(reference, label).await?)
    }

    /// Returns all labels, by their address, txid or outpoint.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn labels(&self) -> Result<BTreeMap<String, String>, HotError> {
        Ok(self.store.labels().await?)
    }

    /// Returns the label of one address, transaction or coin.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn label(&self, reference: &str) -> Result<Option<String>, HotError> {
        Ok(self.store.label(reference).await?)
    }

    /// Returns the labels of some addresses, transactions and coins.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn find_labels(&self, references: &[String]) -> Result<Labels, HotError> {
        Ok(Labels {
            by_reference: self.store.find_labels(references).await?,
            ..Labels::default()
        })
    }

    /// Returns the labels of these transactions.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn labels_for(&self, transactions: &[HistoryEntry]) -> Result<Labels, HotError> {
        let mut references = Vec::from_iter(transactions.iter().map(|it| it.txid.to_string()));
        let paid = self.paid_addresses(transactions).await?;
        references.extend(paid.iter().map(|(_, address)| address.clone()));
        let by_reference = self.store.find_labels(&references).await?;
        let mut of_paid_address = BTreeMap::new();
        for (txid, address) in paid {
            if let Some(label) = by_reference.get(&address) {
                of_paid_address.entry(txid).or_insert_with(|| label.clone());
            }
        }
        Ok(Labels {
            by_reference,
            of_paid_address,
        })
    }

    /// Returns the wallet's addresses that some transactions pay, in the order of their outputs.
    async fn paid_addresses(
        &self,
        transactions: &[HistoryEntry],
    ) -> Result<Vec<(Txid, String)>, HotError> {
        let mut paid = Vec::new();
        for part in transactions.chunks(LOOKUP) {
            let txids = Vec::from_iter(part.iter().map(|it| it.txid));
            let found = self.store.find_transactions(&txids).await?;
            let locked = self.lock_recent().await?;
            for (txid, transaction) in found {
                let outputs = transaction.output.iter();
                let addresses =
                    outputs.filter_map(|it| Address::from_script(&it.script_pubkey, NETWORK).ok());
                let own = addresses.filter(|it| locked.wallet().is_own(it));
                paid.extend(own.map(|it| (txid, it.to_string())));
            }
        }
        Ok(paid)
    }

    /// Returns whether an address, transaction or coin belongs to the wallet, or is an address that it has paid.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn has_reference(&self, reference: &str) -> Result<bool, HotError> {
        let kind = LabelKind::of(reference.trim());
        let reference = normal_reference(kind, reference);
        let locked = self.lock_about(txid_in(&reference).as_slice()).await?;
        let is_own = locked.wallet().has_reference(kind, &reference);
        drop(locked);
        Ok(is_own || (kind == LabelKind::Addr && self.has_paid(&reference).await?))
    }

    /// Atomically imports the labels of a file that belong to this wallet, and applies their `spendable` flags.
    ///
    /// # Errors
    /// When the database fails, or the file freezes a coin that may be the wallet's but is not known yet.
    pub async fn import_labels(&self, file: &LabelFile) -> Result<ImportedLabels, HotError> {
        let (ours, foreign) = self.split_by_owner(&file.labels).await?;
        let coins = |spendable| {
            let decided = ours
                .iter()
                .filter(move |it| it.spendable == Some(spendable));
            decided
                .filter_map(|it| it.reference.parse().ok())
                .collect::<Vec<OutPoint>>()
        };
        let (frozen, thawed) = (coins(false), coins(true));
        let known: BTreeSet<OutPoint> = self.store.frozen().await?.into_iter().collect();
        let mut old = self
            .with_flags(self.store.labels_like(&ours).await?)
            .await?;
        old.extend(self.unnamed_frozen().await?);
        self.keep(&overridden(old, &ours)).await?;
        self.store.put_labels(&ours, OnExisting::Replace).await?;
        for (coins, is_frozen) in [(&frozen, true), (&thawed, false)] {
            if !coins.is_empty() {
                self.store.set_frozen(coins, is_frozen).await?;
            }
        }
        Ok(ImportedLabels {
            imported: ours.iter().filter(|it| it.label.is_some()).count() as u64,
            frozen: frozen.iter().filter(|coin| !known.contains(coin)).count() as u64,
            thawed: thawed.iter().filter(|coin| known.contains(coin)).count() as u64,
            foreign: foreign as u64,
            unknown_types: file.unknown_kinds as u64,
            broken_lines: file.broken_lines.iter().map(|line| *line as u64).collect(),
        })
    }

    /// Moves the labels that earlier releases kept encrypted in the keystore to the database, and returns their number. A label
    /// that the database already has is kept.
    ///
    /// Correctness: the labels are committed to the database before they are removed from the keystore.
    ///
    /// # Errors
    /// When the database or the keystore fails.
    pub async fn take_sealed_labels(&self, keystore: &mut Keystore) -> Result<usize, HotError> {
        let labels = keystore.payload().labels();
        if labels.is_empty() {
            return Ok(0);
        }
        let labels = labels.iter().map(|(name, text)| sealed(name, text));
        let labels: Vec<Label> = labels.collect();
        self.keep(&overridden(
            labels.clone(),
            &self.store.labels_like(&labels).await?,
        ))
        .await?;
        self.store.put_labels(&labels, OnExisting::Keep).await?;
        keystore.payload_mut().take_labels();
        keystore.save()?;
        Ok(labels.len())
    }

    /// Saves labels that are about to be replaced, and adds a notice.
    async fn keep(&self, replaced: &[Label]) -> Result<(), HotError> {
        if let Some(notice) =
            keep_replaced(&self.lock_path.with_file_name(""), &self.name, replaced)?
        {
            tracing::info!(wallet = self.name, notice, "labels replaced");
            self.add_notice(notice).await;
        }
        Ok(())
    }

    /// Returns the labels that belong to this wallet, and the number of the others.
    async fn split_by_owner(&self, labels: &[Label]) -> Result<(Vec<Label>, usize), HotError> {
        let own = origin(&self.descriptors.external());
        let is_of_another = |label: &Label| {
            let named = label.origin.as_deref().and_then(origin);
            named.is_some() && own.is_some() && named != own
        };
        let (mut ours, mut others) = (Vec::new(), Vec::new());
        for part in labels.chunks(LOOKUP) {
            let txids = Vec::from_iter(part.iter().filter_map(|it| txid_in(&it.reference)));
            let locked = self.lock_about(&txids).await?;
            let wallet = locked.wallet();
            let has_transaction = |it: Txid| wallet.has_reference(LabelKind::Tx, &it.to_string());
            for label in part {
                if is_of_another(label) {
                    others.push(label);
                } else if wallet.has_reference(label.kind, &label.reference) {
                    ours.push(label.clone());
                } else if label.spendable == Some(false)
                    && !txid_in(&label.reference).is_some_and(has_transaction)
                {
                    return Err(HotError::UnseenFreeze(label.reference.clone()));
                } else {
                    others.push(label);
                }
            }
        }
        others.retain(|label| label.kind == LabelKind::Addr);
        if !others.is_empty() {
            let derived = self.read_recent(|it| it.revealed().external).await?;
            let far = self.addresses_past_gap(derived).await?;
            for label in others {
                if far.contains(&label.reference) || self.has_paid(&label.reference).await? {
                    ours.push(label.clone());
                }
            }
        }
        let foreign = labels.len() - ours.len();
        Ok((ours, foreign))
    }

    /// Returns whether this wallet has paid an address.
    async fn has_paid(&self, address: &str) -> Result<bool, HotError> {
        let Ok(address) = parse_address(address) else {
            return Ok(false);
        };
        let script = address.script_pubkey();
        for positions in self.store.positions_paying(&script).await?.chunks(LOOKUP) {
            let listed = self.store.listed_at(positions).await?;
            let mut entries = self
                .find_history_entries(&Vec::from_iter(listed.iter().map(|it| it.txid)))
                .await?;
            entries.retain(|_, it| it.sent_sat > 0);
            let sent = self
                .store
                .find_transactions(&Vec::from_iter(entries.into_keys()))
                .await?;
            if sent
                .values()
                .flat_map(|it| &it.output)
                .any(|it| it.script_pubkey == script)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Derives the receiving addresses that follow the known ones.
    async fn addresses_past_gap(&self, from: u32) -> Result<BTreeSet<String>, HotError> {
        let descriptors = self.descriptors.clone();
        let derived = tokio::task::spawn_blocking(move || {
            let indices = from..from.saturating_add(FAR_ADDRESSES);
            let address = |index| descriptors.address_at(KeychainKind::External, index).ok();
            indices
                .filter_map(address)
                .map(|it| it.to_string())
                .collect()
        });
        derived
            .await
            .map_err(|error| HotError::Lock(std::io::Error::other(error)))
    }
}

/// Returns the transaction in the reference of a transaction, input or output.
fn txid_in(reference: &str) -> Option<Txid> {
    reference.split(':').next()?.parse().ok()
}

/// Returns the `old` entries whose text or `spendable` flag one of `new` changes.
fn overridden(old: Vec<Label>, new: &[Label]) -> Vec<Label> {
    let key = |label: &Label| (label.kind.as_str(), label.reference.clone());
    let mut old: BTreeMap<_, _> = old.into_iter().map(|label| (key(&label), label)).collect();
    let changed = new.iter().filter_map(|label| {
        let before = old.get(&key(label))?;
        let is_changed = before
            .label
            .as_ref()
            .zip(label.label.as_ref())
            .is_some_and(|(a, b)| a != b)
            || before
                .spendable
                .zip(label.spendable)
                .is_some_and(|(a, b)| a != b);
        is_changed.then(|| old.remove(&key(label)))?
    });
    changed.collect()
}

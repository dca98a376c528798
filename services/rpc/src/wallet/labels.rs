//! The address book: the receiving addresses that were issued, and all addresses with a label.

use std::collections::{BTreeMap, BTreeSet};

use bitcoin::Txid;
use serde_json::{Map, Value, json};
use synod_api::wallet::SetLabel;

use super::addresses::encode_address;
use super::entry::Entry;
use super::options::address_script;
use super::{Wallet, invalid, refusal};
use crate::call::Call;
use crate::error::{Code, Result};

const INVALID_LABEL: Code = Code(-11);

/// The most labels that a request names; for more, all are read.
const MAX_NAMED_LABELS: usize = 50;

/// Labels can change over REST at any time, so each call reads those that it shows.
impl Wallet {
    pub(super) async fn read_all_labels(&mut self) -> Result<()> {
        if self.is_attached() {
            self.shared.labels = self.client.sync_test_wallet(&self.name, 0, 0).await?.labels;
        }
        Ok(())
    }

    /// Reads the labels of addresses and transaction ids.
    pub(super) async fn read_labels(&mut self, references: BTreeSet<String>) -> Result<()> {
        if references.len() > MAX_NAMED_LABELS {
            return self.read_all_labels().await;
        }
        if self.is_attached() && !references.is_empty() {
            let references = Vec::from_iter(references);
            let shared = self
                .client
                .sync_test_wallet_with_labels(&self.name, 0, 0, &references);
            self.shared.labels = shared.await?.labels;
        }
        Ok(())
    }

    /// Reads the labels of transactions and of the addresses that they pay.
    pub(super) async fn read_labels_of(&mut self, txids: &[Txid]) -> Result<()> {
        if !self.is_attached() {
            return Ok(());
        }
        let mut references = BTreeSet::new();
        for txid in txids.iter().take(MAX_NAMED_LABELS + 1) {
            references.insert(txid.to_string());
            let outputs = self.ledger.find(*txid)?.transaction.output.iter();
            references.extend(outputs.filter_map(|output| encode_address(&output.script_pubkey)));
        }
        self.read_labels(references).await
    }
}

pub(super) fn check_label(label: Option<String>) -> Result<Option<String>> {
    if label.as_deref() == Some("*") {
        return Err(INVALID_LABEL.error("Invalid label name"));
    }
    Ok(label)
}

/// Returns the label and the purpose of each address.
pub(super) fn address_book(wallet: &Wallet) -> BTreeMap<String, (&str, &'static str)> {
    let keychains = &wallet.ledger.keychains;
    let references = wallet
        .shared
        .labels
        .keys()
        .chain(wallet.ledger.labels.keys());
    let scripts = references
        .filter_map(|reference| address_script(reference).ok())
        .chain(keychains.receiving().cloned());
    scripts
        .filter_map(|script| {
            let purpose = if keychains.contains(&script) {
                "receive"
            } else {
                "send"
            };
            Some((encode_address(&script)?, (wallet.label(&script)?, purpose)))
        })
        .collect()
}

pub(super) async fn setlabel(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let address =
        encode_address(&address_script(&call.get::<String>("address")?)?).unwrap_or_default();
    let label = check_label(call.get("label")?)?.unwrap_or_default();
    if wallet.is_attached() {
        let shared = SetLabel {
            reference: address.clone(),
            label: label.clone(),
        };
        wallet
            .client
            .set_label(&wallet.name, &shared)
            .await
            .map_err(refusal)?;
    }
    wallet.ledger.record(Entry::Label { address, label })?;
    Ok(Value::Null)
}

pub(super) async fn listlabels(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let wanted = call.get_or("purpose", String::new())?;
    if !["", "send", "receive", "refund"].contains(&wanted.as_str()) {
        return Err(invalid(
            "Invalid 'purpose' argument, must be a known purpose string, typically 'send', or 'receive'.",
        ));
    }
    wallet.read_all_labels().await?;
    let labels: BTreeSet<&str> = address_book(wallet)
        .into_values()
        .filter(|(_, purpose)| wanted.is_empty() || wanted == *purpose)
        .map(|(label, _)| label)
        .collect();
    Ok(json!(labels))
}

pub(super) async fn getaddressesbylabel(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let wanted: String = call.get("label")?;
    wallet.read_all_labels().await?;
    let addresses: Map<String, Value> = address_book(wallet)
        .into_iter()
        .filter(|(_, (label, _))| wanted == *label)
        .map(|(address, (_, purpose))| (address, json!({"purpose": purpose})))
        .collect();
    if addresses.is_empty() {
        return Err(INVALID_LABEL.error(format!("No addresses with label {wanted}")));
    }
    Ok(addresses.into())
}

//! The record operation that a transaction carries. The signature of its first input authorizes it.

use bdk_wallet::bitcoin::{Address, Script, Transaction, Txid, hashes::Hash as _};
use serde::Serialize;
use synod_records::{Change, Condition, Payload};

use super::{Finding, Review};
use crate::{NETWORK, text::counted};

/// A record operation in words. Keys and values are quoted, with control characters escaped.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct RecordView {
    /// The store's name.
    pub store: String,
    /// What is done to the store.
    pub summary: String,
    /// Every writer, condition and change.
    pub details: Vec<String>,
}

impl RecordView {
    /// Decodes the payload that explorers would apply; `None` if it changes no store.
    pub(super) fn decode(transaction: &Transaction) -> Option<Self> {
        let payload = Payload::find(
            transaction
                .output
                .iter()
                .map(|output| output.script_pubkey.as_bytes()),
        )?;
        let (store, action, details) = match payload {
            Payload::Marker => return None,
            Payload::Create { store, writers } => {
                (store, "creates".to_owned(), writer_lines(&writers))
            }
            Payload::SetWriters { store, writers } => (
                store,
                "replaces the writers of".to_owned(),
                writer_lines(&writers),
            ),
            Payload::Batch {
                store,
                conditions,
                changes,
            } => {
                let lines = conditions
                    .iter()
                    .map(condition_line)
                    .chain(changes.iter().map(change_line));
                (
                    store,
                    format!("changes {} of", counted(changes.len(), "key")),
                    lines.collect(),
                )
            }
        };
        Some(Self {
            summary: format!("{action} store {store:?}"),
            store,
            details,
        })
    }

    /// Security: this warns whoever owns the first input, because `ANYONECANPAY` lets others reorder the inputs.
    pub(super) fn warning(&self) -> Finding {
        Finding::RecordOperation(self.summary.clone())
    }
}

impl Review {
    /// Drops the warning about a record operation that this wallet has built itself. The operation is still shown.
    pub fn accept_own_record(&mut self) {
        self.findings
            .retain(|finding| !matches!(finding, Finding::RecordOperation(_)));
    }
}

fn writer_lines(writers: &[Vec<u8>]) -> Vec<String> {
    if writers.is_empty() {
        return vec!["only the owner may write".to_owned()];
    }
    writers
        .iter()
        .map(|writer| Script::from_bytes(writer))
        .map(|script| match Address::from_script(script, NETWORK) {
            Ok(address) => format!("writer {address}"),
            Err(_) => format!("writer script {script:x}"),
        })
        .collect()
}

fn condition_line(Condition { key, version }: &Condition) -> String {
    match version {
        Some(version) => format!("if {key:?} has version {}", Txid::from_byte_array(*version)),
        None => format!("if {key:?} is absent"),
    }
}

fn change_line(Change { key, value }: &Change) -> String {
    match value {
        Some(value) => format!("put {key:?} = {value:?}"),
        None => format!("delete {key:?}"),
    }
}

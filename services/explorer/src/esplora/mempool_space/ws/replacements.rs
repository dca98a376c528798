//! Updates about replacements (RBF).

use serde_json::{Value, json};
use synod_explorer_index::snapshot::Snapshot;

use super::client::{Client, Fields, put};
use crate::esplora::mempool_space::rbf;
use crate::state::refusal::Refusal;

/// Replacements in a summary.
const SUMMARY: usize = 6;

/// Which replacements a client has subscribed to.
pub(super) struct RbfTopic {
    /// Whether to report only full-RBF replacements, whose original did not signal BIP125.
    is_full: bool,
    /// Whether to send a summary of each instead of its history.
    is_short: bool,
    /// The last state that it was sent.
    last_sent: Option<Value>,
}

impl Client {
    /// Applies a client's subscription to replacements.
    pub(super) fn follow_replacements(&mut self, all: Option<&Value>, in_short: Option<bool>) {
        let topic = |is_full, is_short| RbfTopic {
            is_full,
            is_short,
            last_sent: None,
        };
        match all.map(Value::as_str) {
            None => {}
            Some(Some("all")) => self.replacements = Some(topic(false, false)),
            Some(Some("fullRbf")) => self.replacements = Some(topic(true, false)),
            Some(_) => self.replacements = None,
        }
        match in_short {
            None => {}
            Some(true) => self.replacements = Some(topic(false, true)),
            Some(false) => self.replacements = None,
        }
    }

    /// Reports the latest replacements if they changed.
    pub(super) async fn report_replacements(
        &mut self,
        snapshot: &mut Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        let Some(topic) = &mut self.replacements else {
            return Ok(());
        };
        let (trees, _) = rbf::latest(snapshot, topic.is_full).await?;
        let (name, value) = if topic.is_short {
            let lines = trees
                .iter()
                .take(SUMMARY)
                .filter_map(rbf::ReplacementBody::in_short);
            ("rbfLatestSummary", json!(lines.collect::<Vec<_>>()))
        } else {
            let trees = serde_json::to_value(&trees).map_err(Refusal::internal)?;
            ("rbfLatest", trees)
        };
        if topic.last_sent.as_ref() != Some(&value) {
            put(fields, name, &value)?;
            topic.last_sent = Some(value);
        }
        Ok(())
    }
}

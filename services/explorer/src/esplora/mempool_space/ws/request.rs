//! The messages that clients send.

use serde::Deserialize;
use serde_json::Value;

/// A message of a client; it may say several things at once. What it says beyond this is passed over.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Request {
    /// `init`, `want` or `ping`.
    pub(super) action: Option<String>,
    /// With `want`: the topics from now on.
    pub(super) data: Vec<String>,
    /// True to get the last blocks again.
    pub(super) refresh_blocks: bool,
    /// A transaction to follow, or `stop`.
    pub(super) track_tx: Option<String>,
    /// Transactions to follow; an empty list ends it.
    pub(super) track_txs: Option<Vec<String>>,
    /// True to hear of all that enters and leaves the mempool, with the whole transactions.
    pub(super) track_mempool: Option<bool>,
    /// True to hear the same with their ids alone.
    pub(super) track_mempool_txids: Option<bool>,
    /// An address to follow, or `stop`.
    pub(super) track_address: Option<String>,
    /// Addresses to follow, or `stop`.
    pub(super) track_addresses: Option<Addresses>,
    /// The projected block whose transactions are reported, from 0; less than 0 for none.
    pub(super) track_mempool_block: Option<i64>,
    /// `all` or `fullRbf` for the replacements; anything else ends it.
    pub(super) track_rbf: Option<Value>,
    /// True for the latest replacements in short.
    pub(super) track_rbf_summary: Option<bool>,
}

/// Several addresses, or a word.
#[derive(Deserialize)]
#[serde(untagged)]
pub(super) enum Addresses {
    List(Vec<String>),
    Word(String),
}

/// What a client wants to hear of.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Topics {
    pub(super) blocks: bool,
    pub(super) mempool_blocks: bool,
    pub(super) stats: bool,
    pub(super) chart: bool,
}

impl Topics {
    /// Reads the names of topics; those that this explorer does not have are passed over.
    pub(super) fn of(names: &[String]) -> Self {
        let has = |wanted: &str| names.iter().any(|name| name == wanted);
        Self {
            blocks: has("blocks"),
            mempool_blocks: has("mempool-blocks"),
            stats: has("stats"),
            chart: has("live-2h-chart"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_read_as_mempool_js_writes_them() {
        let want = r#"{"action":"want","data":["blocks","stats","live-2h-chart"]}"#;
        let request: Request = serde_json::from_str(want).expect("a request");
        assert_eq!(request.action.as_deref(), Some("want"));
        let topics = Topics::of(&request.data);
        assert!(topics.blocks && topics.stats && !topics.mempool_blocks);
        let track: Request =
            serde_json::from_str(r#"{"track-addresses":["a","b"],"x":1}"#).expect("a request");
        assert!(matches!(track.track_addresses, Some(Addresses::List(list)) if list == ["a", "b"]));
        let stop: Request = serde_json::from_str(r#"{"track-tx":"stop"}"#).expect("a request");
        assert_eq!(stop.track_tx.as_deref(), Some("stop"));
    }
}

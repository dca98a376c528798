//! A WebSocket client: its subscriptions, and the last state that it was sent.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Map, Value, json};
use synod_explorer_index::names::Names;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::Txid;

use super::mempool_block::KnownBlock;
use super::mempool_changes::MempoolFeed;
use super::replacements::RbfTopic;
use super::request::{Addresses, Request, Topics};
use super::updates::Seen;
use crate::esplora::mempool_space::blocks;
use crate::esplora::mempool_space::overview::{BLOCKS, OverviewBody};
use crate::state::Explorer;
use crate::state::refusal::Refusal;
use crate::views::parse::{self, Subject};

/// Addresses that a client may follow at once.
const MAX_ADDRESSES: usize = 100;
/// The word that ends following.
const STOP: &str = "stop";

/// A client.
pub(super) struct Client {
    pub(super) explorer: Explorer,
    pub(super) topics: Topics,
    pub(super) tx: Option<Txid>,
    /// The transaction that was last reported as replaced.
    pub(super) reported_replaced: Option<Txid>,
    /// The transactions that are followed together, with the last reported status of each.
    pub(super) txs: BTreeMap<Txid, Value>,
    /// What it hears of all that enters and leaves the mempool.
    pub(super) mempool: MempoolFeed,
    /// The time of the last point of the mempool's chart that it knows, in Unix seconds.
    pub(super) charted: i64,
    /// The address that is followed for itself, with the key of its script.
    pub(super) address: Option<(String, [u8; 32])>,
    /// Those that are followed together.
    pub(super) addresses: BTreeMap<String, [u8; 32]>,
    /// The projected block whose transactions it knows.
    pub(super) mempool_block: Option<KnownBlock>,
    /// Which replacements it hears of.
    pub(super) replacements: Option<RbfTopic>,
    /// The state that it knows; `None` until it follows something.
    pub(super) seen: Option<Seen>,
}

/// A message in the making.
pub(super) type Fields = Map<String, Value>;

/// Adds a field to a message.
pub(super) fn put<T: Serialize>(fields: &mut Fields, name: &str, value: &T) -> Result<(), Refusal> {
    let value = serde_json::to_value(value).map_err(Refusal::internal)?;
    fields.insert(name.to_owned(), value);
    Ok(())
}

impl Client {
    pub(super) fn new(explorer: Explorer) -> Self {
        Self {
            explorer,
            topics: Topics::default(),
            tx: None,
            reported_replaced: None,
            txs: BTreeMap::new(),
            mempool: MempoolFeed::default(),
            charted: 0,
            address: None,
            addresses: BTreeMap::new(),
            mempool_block: None,
            replacements: None,
            seen: None,
        }
    }

    /// Returns whether it wants to hear of anything.
    pub(super) fn is_following(&self) -> bool {
        self.topics != Topics::default()
            || self.tx.is_some()
            || !self.txs.is_empty()
            || self.mempool.is_wanted()
            || self.address.is_some()
            || !self.addresses.is_empty()
            || self.mempool_block.is_some()
            || self.replacements.is_some()
    }

    /// Handles a message; returns the responses.
    pub(super) async fn reply(&mut self, text: &str) -> Vec<Value> {
        let Ok(request) = serde_json::from_str::<Request>(text) else {
            return vec![json!({ "error": "the message is not a valid JSON request" })];
        };
        match self.follow(request).await {
            Ok(fields) if fields.is_empty() => Vec::new(),
            Ok(fields) => vec![Value::Object(fields)],
            Err(refusal) => vec![json!({ "error": refusal.text })],
        }
    }

    async fn follow(&mut self, request: Request) -> Result<Fields, Refusal> {
        let mut fields = Fields::new();
        let mut snapshot = self.explorer.snapshot().await?;
        if !self.is_following() {
            // Changes from before the subscription are not reported.
            self.seen = None;
        }
        self.act(&request, &mut snapshot, &mut fields).await?;
        self.mempool
            .follow(request.track_mempool, request.track_mempool_txids);
        if let Some(txids) = &request.track_txs {
            self.follow_txs(txids, &mut fields)?;
            self.report_txs(&mut snapshot, &mut fields).await?;
        }
        if let Some(txid) = &request.track_tx {
            self.tx = (txid != STOP).then(|| parse::txid(txid)).transpose()?;
            self.report_position(&snapshot, &mut fields)?;
        }
        if let Some(address) = request.track_address {
            let key = (address != STOP).then(|| Subject::Address.key(&address));
            self.address = key.transpose()?.map(|key| (address, key));
        }
        self.follow_addresses(request.track_addresses, &mut fields)?;
        if let Some(index) = request.track_mempool_block {
            self.mempool_block = usize::try_from(index).ok().map(KnownBlock::new);
            self.report_mempool_block(&snapshot, &mut fields)?;
        }
        self.follow_replacements(request.track_rbf.as_ref(), request.track_rbf_summary);
        self.report_replacements(&mut snapshot, &mut fields).await?;
        // From here on it receives updates.
        self.seen.get_or_insert_with(|| Seen::of(&snapshot));
        Ok(fields)
    }

    /// Does what a message asks for once.
    async fn act(
        &mut self,
        request: &Request,
        snapshot: &mut Snapshot,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        match request.action.as_deref() {
            Some("ping") => put(fields, "pong", &true)?,
            Some("want") => self.topics = Topics::of(&request.data),
            Some("init") => {
                let overview = OverviewBody::of(&self.explorer, snapshot).await?;
                if let Ok(Value::Object(overview)) = serde_json::to_value(&overview) {
                    fields.extend(overview);
                }
            }
            _ => {}
        }
        if request.refresh_blocks {
            put(
                fields,
                "blocks",
                &last_blocks(&self.explorer.names, snapshot).await?,
            )?;
        }
        Ok(())
    }

    fn follow_addresses(
        &mut self,
        asked: Option<Addresses>,
        fields: &mut Fields,
    ) -> Result<(), Refusal> {
        match asked {
            Some(Addresses::List(list)) => match read_addresses(list) {
                Ok(addresses) => self.addresses = addresses,
                Err(text) => put(fields, "track-addresses-error", &text)?,
            },
            Some(Addresses::Word(word)) if word == STOP => self.addresses.clear(),
            Some(Addresses::Word(_)) => {
                let text = "a list of addresses is expected";
                put(fields, "track-addresses-error", &text)?;
            }
            None => {}
        }
        Ok(())
    }
}

/// Describes the last blocks, the newest last.
pub(super) async fn last_blocks(
    names: &Names,
    snapshot: &mut Snapshot,
) -> Result<Vec<blocks::ExtendedBody>, Refusal> {
    let height = snapshot.tip.height;
    let mut bodies = blocks::down_from(names, snapshot, height, BLOCKS).await?;
    bodies.reverse();
    Ok(bodies)
}

fn read_addresses(list: Vec<String>) -> Result<BTreeMap<String, [u8; 32]>, String> {
    if list.len() > MAX_ADDRESSES {
        return Err(format!("at most {MAX_ADDRESSES} addresses can be tracked"));
    }
    let read = |address: String| match Subject::Address.key(&address) {
        Ok(key) => Ok((address, key)),
        Err(refusal) => Err(format!("{address}: {}", refusal.text)),
    };
    list.into_iter().map(read).collect()
}

//! Reading the node's events and passing them on.

use std::time::Duration;

use synod_api::ClientError;
use synod_api::client::EventStream;
use synod_api::node::{Event, EventKind, RemovalReason};
use synod_primitives::Txid;
use synod_service::{Backoff, Shutdown};
use tokio::sync::mpsc;

use crate::node::{Node, event_txid};

/// Waits between attempts to connect: the first and the longest.
const FIRST_WAIT: Duration = Duration::from_millis(100);
const LONGEST_WAIT: Duration = Duration::from_secs(3);
/// Updates that may wait for the follower; beyond that the reader of the stream waits too.
pub(super) const QUEUE: usize = 32_768;

/// What happened at the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NodeUpdate {
    /// Events are read from now on; what happened before may have been missed. `newest` is the id of
    /// the newest event, from nodes that report it.
    Connected { node_id: u64, newest: Option<u64> },
    /// No events come at the moment.
    Lost,
    /// An event, with its id.
    Event(u64, Change),
}

/// What an event is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Change {
    /// The chain.
    Chain,
    /// A transaction joined the mempool.
    Added(Txid),
    /// A transaction left the mempool for a block, which takes it out of the view together with
    /// its effects.
    Mined(Txid),
    /// A transaction left the mempool.
    Removed(Txid),
    /// A transaction left the mempool for another, whose event follows.
    Replaced(Txid),
    /// Events were missed, or may not tell what has become of the mempool.
    Unknown,
}

/// Reads events until shutdown; starts over when the explorer is switched to another node.
pub(super) async fn read_events(node: Node, updates: mpsc::Sender<NodeUpdate>, shutdown: Shutdown) {
    node.pool.probed().await;
    let mut switches = node.pool.switches();
    loop {
        tokio::select! {
            () = read_from(&node, &updates, &shutdown) => return,
            Ok(()) = switches.changed() => {}
        }
    }
}

/// Reads events until shutdown; connects again when the stream breaks.
async fn read_from(node: &Node, updates: &mpsc::Sender<NodeUpdate>, shutdown: &Shutdown) {
    let node_id = node.id();
    let mut backoff = Backoff::new(FIRST_WAIT, LONGEST_WAIT);
    loop {
        // A new connection may be to a node that was started again; nothing is resumed.
        let mut stream = node.events();
        let connected = async {
            stream.connect().await?;
            node.newest_event().await
        };
        let connected = tokio::select! {
            () = shutdown.stopping() => return,
            connected = connected => connected,
        };
        let error = match connected {
            Ok(newest) => {
                backoff.reset();
                if updates
                    .send(NodeUpdate::Connected { node_id, newest })
                    .await
                    .is_err()
                {
                    return;
                }
                match pass_on(&mut stream, updates, shutdown).await {
                    Some(error) => error,
                    None => return,
                }
            }
            Err(error) => error,
        };
        tracing::debug!(%error, "the node's event stream ended");
        if updates.send(NodeUpdate::Lost).await.is_err() {
            return;
        }
        tokio::select! {
            () = shutdown.stopping() => return,
            () = tokio::time::sleep(backoff.next_delay()) => {}
        }
    }
}

/// Passes events on until the stream breaks; `None` when the receiver is gone.
async fn pass_on(
    stream: &mut EventStream,
    updates: &mpsc::Sender<NodeUpdate>,
    shutdown: &Shutdown,
) -> Option<ClientError> {
    loop {
        let next = tokio::select! {
            () = shutdown.stopping() => return None,
            next = stream.next() => next,
        };
        match next {
            Ok(event) => updates.send(update_of(&event)).await.ok()?,
            Err(error) => return Some(error),
        }
    }
}

fn update_of(event: &Event) -> NodeUpdate {
    let change = match event.kind {
        EventKind::BlockConnected { .. }
        | EventKind::Reorg { .. }
        | EventKind::Finalized { .. } => Change::Chain,
        EventKind::Transaction { txid, .. } => Change::Added(event_txid(txid)),
        EventKind::TransactionRemoved { txid, reason } => match reason {
            RemovalReason::Mined => Change::Mined(event_txid(txid)),
            RemovalReason::Replaced => Change::Replaced(event_txid(txid)),
            _ => Change::Removed(event_txid(txid)),
        },
        // A block that the index never had takes none of its transactions out of the view.
        EventKind::BlockDisconnected { .. } | EventKind::Resync { .. } => Change::Unknown,
    };
    NodeUpdate::Event(event.id, change)
}

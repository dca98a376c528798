//! Reading the announcement stream of a peer.

use std::pin::pin;
use std::sync::Arc;

use synod_primitives::PeerId;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, yield_now};

use crate::backend::NodeBackend;
use crate::client::PeerClient;
use crate::context::PeerContext;
use crate::wire::StreamMessage;

/// The most messages that are buffered; past it the stream is not read.
const MAX_BUFFERED_MESSAGES: usize = 16;

/// The stream of a peer. A task reads it until this is dropped.
pub(super) struct StreamReader<N: NodeBackend> {
    context: Arc<PeerContext<N>>,
    peer: PeerId,
    task: AbortHandle,
    /// The announcement that arrived during a request. It precedes `messages`.
    pub(super) deferred: Option<StreamMessage>,
    pub(super) messages: mpsc::Receiver<StreamMessage>,
}

impl<N: NodeBackend> StreamReader<N> {
    /// Opens the stream and reads it in a task of its own.
    pub(super) fn start(context: Arc<PeerContext<N>>, peer: PeerId, client: PeerClient) -> Self {
        let (sender, messages) = mpsc::channel(MAX_BUFFERED_MESSAGES);
        Self {
            context,
            peer,
            task: tokio::spawn(read(client, sender)).abort_handle(),
            deferred: None,
            messages,
        }
    }

    /// Awaits a request to the peer, and meanwhile processes the consensus messages up to the next announcement.
    ///
    /// Correctness: a follower that hears nothing of its leader for two round trips starts an election.
    pub(super) async fn during<T>(&mut self, request: impl Future<Output = T>) -> T {
        let mut request = pin!(request);
        loop {
            tokio::select! {
                biased;
                response = &mut request => return response,
                Some(message) = self.messages.recv(), if self.deferred.is_none() => match message {
                    StreamMessage::Heartbeat => {}
                    StreamMessage::Consensus(message) => {
                        self.context.relay.handle_messages(self.peer, vec![message]).await;
                        yield_now().await;
                    }
                    announcement => self.deferred = Some(announcement),
                },
            }
        }
    }
}

impl<N: NodeBackend> Drop for StreamReader<N> {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn read(client: PeerClient, messages: mpsc::Sender<StreamMessage>) {
    let mut stream = match client.open_stream().await {
        Ok(stream) => stream,
        Err(error) => {
            tracing::debug!(%error, "cannot open the announcement stream of a peer");
            return;
        }
    };
    loop {
        match stream.next().await {
            Ok(Some(message)) => {
                if messages.send(message).await.is_err() {
                    return;
                }
            }
            Ok(None) => return,
            Err(error) => {
                tracing::debug!(%error, "the announcement stream of a peer was interrupted");
                return;
            }
        }
    }
}

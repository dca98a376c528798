//! State shared by all handlers.

use std::sync::Arc;

use ldk_node::{ChannelDetails, Node};
use synod_api::lightning::LightningEventKind;
use synod_service::{ApiError, EventLog, Shutdown};
use tokio::sync::broadcast;

use crate::chain::Chain;
use crate::confirmed::Confirmed;
use crate::http::problems::ChannelProblem;
use crate::invoices::Invoices;
use crate::relay::Relay;
use crate::saved::Saved;
use crate::store::WitnessedStore;

/// The node, its events, and what stops them.
#[derive(Clone)]
pub(crate) struct State {
    pub(crate) node: Arc<Node>,
    /// Where others reach the node, `HOST:PORT`.
    pub(crate) peer_address: String,
    pub(crate) store: Arc<WitnessedStore>,
    pub(crate) relay: Relay,
    pub(crate) saved: Saved,
    pub(crate) confirmed: Confirmed,
    pub(crate) chain: Chain,
    pub(crate) invoices: Invoices,
    pub(crate) events: EventLog,
    /// The same events, for requests that wait for one.
    pub(crate) happened: broadcast::Sender<LightningEventKind>,
    pub(crate) shutdown: Shutdown,
}

impl State {
    /// Asks the node for something, on a thread that may wait for the disk or another node.
    ///
    /// # Errors
    /// The node's library panicked.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let node = Arc::clone(&self.node);
        let asked = tokio::task::spawn_blocking(move || question(&node));
        asked.await.map_err(ApiError::internal)
    }

    /// As [`Self::ask`], for the node's invoices.
    ///
    /// # Errors
    /// The node's library panicked.
    pub(crate) async fn ask_invoices<T: Send + 'static>(
        &self,
        question: impl FnOnce(&Invoices) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let invoices = self.invoices.clone();
        self.ask(move |_| question(&invoices)).await
    }

    /// Finds an open channel by this node's name of it.
    ///
    /// # Errors
    /// 404 when there is none.
    pub(crate) fn channel(&self, id: &str) -> Result<ChannelDetails, ApiError> {
        let channels = self.node.list_channels().into_iter();
        let mut found = channels.filter(|it| channel_name(it.user_channel_id.0) == id);
        let missing = || ChannelProblem::NotFound.error("There is no open channel with this id.");
        found.next().ok_or_else(missing)
    }
}

/// Writes this node's name of a channel.
pub(crate) fn channel_name(id: u128) -> String {
    format!("{id:032x}")
}

//! The log of the node's library, as part of the service's under the target `ldk`.
//!
//! Two of its lines are the library's only word of something that the store has to know before it happens.

use std::sync::Arc;

use ldk_node::logger::{LogLevel, LogRecord, LogWriter};

use crate::store::WitnessedStore;

/// The line before the library makes its record of all channels.
const RECORD_BEGINS: &str = "Persisting ChannelManager...";
/// The module that speaks to other nodes.
const PEERS: &str = "lightning::ln::peer_handler";
/// How its line begins before it tells a node that has connected anything of channels.
const PEER_CONNECTS: &str = "Received peer Init message";

/// Passes the library's lines on.
pub(crate) struct LibraryLog(pub(crate) Arc<WitnessedStore>);

impl LogWriter for LibraryLog {
    fn log(&self, record: LogRecord<'_>) {
        let (text, module) = (record.args, record.module_path);
        if text.as_str() == Some(RECORD_BEGINS) {
            self.0.record_begins();
        }
        if (record.level, module) == (LogLevel::Info, PEERS)
            && text.to_string().starts_with(PEER_CONNECTS)
        {
            self.0.peer_connects();
        }
        match record.level {
            LogLevel::Error => tracing::error!(target: "ldk", module, "{text}"),
            LogLevel::Warn => tracing::warn!(target: "ldk", module, "{text}"),
            LogLevel::Info => tracing::info!(target: "ldk", module, "{text}"),
            LogLevel::Debug => tracing::debug!(target: "ldk", module, "{text}"),
            LogLevel::Trace | LogLevel::Gossip => tracing::trace!(target: "ldk", module, "{text}"),
        }
    }
}

//! Why a miner could not run.

use synod_api::ClientError;

use crate::mining_settings::SavedSettingsError;

/// Why a miner could not run.
#[derive(Debug, thiserror::Error)]
pub enum MinerError {
    /// The node's URL is not one.
    #[error("the node: {0}")]
    Node(#[from] ClientError),
    /// The URL of a service to wait for is not one.
    #[error("a service to wait for: {0}")]
    WaitFor(ClientError),
    /// The settings saved by an earlier run cannot be read.
    #[error(transparent)]
    MiningSettings(#[from] SavedSettingsError),
    /// The listener failed.
    #[error("the listener: {0}")]
    Listener(#[from] std::io::Error),
    /// The system has no randomness.
    #[error("no randomness: {0}")]
    Random(String),
    /// A task ended by a panic.
    #[error("a task of the miner broke: {0}")]
    Task(#[from] tokio::task::JoinError),
}

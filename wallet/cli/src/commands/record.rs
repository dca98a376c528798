//! `record`: key-value stores on the ledger.

mod read;
mod watch;
mod write;

use clap::{Subcommand, ValueEnum};
use serde::Serialize;
use synod_api::records::RecordState;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use super::HotSession;

/// The record commands.
#[derive(Debug, Clone, Subcommand)]
pub(crate) enum RecordCommand {
    /// Show the address as which this wallet writes
    Writer,
    /// Create a store that this wallet owns
    Create(write::CreateArgs),
    /// List the stores
    Stores,
    /// Show a store's owner and writers, or change its writers
    Writers(write::WritersArgs),
    /// Set a key; with --if-version or --if-absent, compare and swap
    Put(write::PutArgs),
    /// Delete a key
    Delete(write::DeleteArgs),
    /// Apply several changes and conditions atomically
    Batch(write::BatchArgs),
    /// Print a key's value
    Get(read::GetArgs),
    /// List the keys that begin with a prefix
    List(read::ListArgs),
    /// List a key's versions, newest first
    History(read::HistoryArgs),
    /// Print changes as blocks confirm them, until Ctrl-C
    Watch(watch::WatchArgs),
}

/// The values of `--wait`.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Wait {
    /// In the mempool
    Pending,
    /// In a block
    Confirmed,
    /// In a final block
    Final,
}

impl From<Wait> for RecordState {
    fn from(wait: Wait) -> Self {
        match wait {
            Wait::Pending => Self::Pending,
            Wait::Confirmed => Self::Confirmed,
            Wait::Final => Self::Final,
        }
    }
}

pub(crate) async fn run(hot: &HotSession, command: RecordCommand) -> Result<Output, Failure> {
    match command {
        RecordCommand::Writer => write::writer(hot).await,
        _ if hot.offline => Err(Failure::new(
            Exit::Usage,
            "offline",
            "records are read and written through the explorer; leave out --offline",
        )),
        RecordCommand::Create(args) => write::create(hot, args).await,
        RecordCommand::Stores => read::stores(hot).await,
        RecordCommand::Writers(args) => write::writers(hot, args).await,
        RecordCommand::Put(args) => write::put(hot, args).await,
        RecordCommand::Delete(args) => write::delete(hot, args).await,
        RecordCommand::Batch(args) => write::batch(hot, args).await,
        RecordCommand::Get(args) => read::get(hot, args).await,
        RecordCommand::List(args) => read::list(hot, args).await,
        RecordCommand::History(args) => read::history(hot, args).await,
        RecordCommand::Watch(args) => watch::watch(hot, args).await,
    }
}

/// Returns the word for a state, as JSON has it.
fn word(state: impl Serialize) -> String {
    let word = serde_json::to_value(state).unwrap_or_default();
    word.as_str().unwrap_or_default().to_owned()
}

//! The commands of `synod-node` besides `run`.

pub mod amend;
pub mod backup;
pub mod check_finality;
pub mod check_payment;
pub mod check_record;
pub mod compact;
pub mod create_network;
mod doubt;
pub mod export;
pub mod import;
mod inclusion;
pub mod network;
mod new_file;
pub mod recover;
pub mod reindex;
pub mod repair;
pub mod snapshot;
pub mod verify;

use synod_sqlite::{OpenError, has_database};

use crate::config::NodeConfig;

/// Fails for a directory without a database, which commands that only read must not create.
fn check_database_exists(config: &NodeConfig) -> Result<(), OpenError> {
    if has_database(&config.data) {
        Ok(())
    } else {
        Err(OpenError::NoDatabase(config.data.clone()))
    }
}

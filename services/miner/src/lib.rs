//! The miner service: searches nonces for a node's templates.
//!
//! It long-polls one node for templates, hashes on its own threads, and submits what it finds; the
//! node builds the block. Port 9331 by default. Files in the data directory: `lock`, `token`, and
//! `choices.json` with the settings made over REST.
//!
//! [`run`] starts these tasks: the template follower (`follow`), the mining loop (`miner`), the
//! REST server (`http`), the status line, and one per node that posts accepted blocks to it
//! (`relay`). Hashing runs on dedicated threads (`searchers`). At shutdown the threads stop after
//! their current chunk of nonces, a submission in progress is completed, and open requests end.
//!
//! May depend on: `synod-input`, `synod-api`, `synod-service`, `synod-miner-kernel`. Must never know the UTXO set,
//! the consensus rules or a node's storage.

// These macros panic if the output is closed; `outln!` and `errln!` do not.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod app;
mod awaited_services;
pub mod config;
mod error;
mod follow;
mod handle;
mod hash_rate;
mod http;
mod metrics;
mod miner;
mod mining_settings;
mod policy;
mod relay;
mod search_state;
mod searchers;
mod state;
mod status_line;
mod throttle;
mod work;

pub use app::run;
pub use config::{MinerConfig, is_data_file};
pub use error::MinerError;
pub use handle::MinerHandle;
pub use http::openapi;
pub use mining_settings::{MiningSettings, SavedSettingsError, forget_saved_settings};
pub use synod_miner_kernel as kernel;

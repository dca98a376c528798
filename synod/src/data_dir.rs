//! The data directory of a network: what is in it, which of that belongs to the network, and all that copies or deletes it.
//!
//! `up` writes the directory, and `control` finds it. This module is below both, and imports neither.
//!
//! | topic | modules |
//! |---|---|
//! | names | `layout`, `hints` |
//! | whose a file is | `ownership`, `service_files`, `bitcoin_conf` |
//! | locking, copying and deleting | `ephemeral`, `directory_watch`, `snapshots`, `delete` |
//! | single files | `clock`, `endpoints`, `instance`, `log_file`, `saved_options`, `secrets`, `token` |

pub(crate) mod bitcoin_conf;
pub(crate) mod clock;
pub(crate) mod delete;
pub(crate) mod directory_watch;
pub(crate) mod endpoints;
pub(crate) mod ephemeral;
pub(crate) mod hints;
pub(crate) mod instance;
pub(crate) mod layout;
pub(crate) mod log_file;
pub(crate) mod ownership;
pub(crate) mod saved_options;
pub(crate) mod secrets;
pub(crate) mod service_files;
pub(crate) mod snapshots;
pub(crate) mod token;

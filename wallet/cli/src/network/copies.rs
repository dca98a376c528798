//! The wallets of a data directory that was copied or reverted together with its chain. They lack nothing that this chain
//! has, so they are no copies (ADR 47).

use std::{io, path::Path};

pub use synod_wallet_hot::marker::accept_databases;
use synod_wallet_hot::marker::{Marker, Marking};

use super::{INSTANCE_FILE, SERVICE_WALLETS};

/// The marker of [`INSTANCE_FILE`], which stands for the chain.
pub const CHAIN_MARKER: &str = "network.instance-mark";

/// Accepts the wallets in a directory if they are those of a network whose chain is a copy too. Call it before any of them
/// is opened.
///
/// Correctness: the chain's marker is last, so a crash in between only repeats this.
///
/// # Errors
/// When the system refuses.
pub fn follow_chain(wallets: &Path) -> io::Result<()> {
    let files = wallets.ancestors().nth(2);
    let Some(files) = files.filter(|_| wallets.ends_with(SERVICE_WALLETS)) else {
        return Ok(());
    };
    let instance = files.join(INSTANCE_FILE);
    let chain = Marker::of(&instance);
    if !instance.exists() || matches!(chain.read()?, Marking::Original(_)) {
        return Ok(());
    }
    accept_databases(wallets)?;
    chain.create()
}

/// Makes the earlier copies of a data directory recognizable, also if they are written over it in place.
pub fn renew_chain(files: &Path) {
    Marker::of(&files.join(INSTANCE_FILE)).renew();
}

//! Distinguishes the `bitcoin.conf` that a network writes from the user's own.

use std::path::Path;

/// With this file, `bitcoin-cli -datadir` and libraries that read Core's configuration find the network.
pub(crate) const CONF_FILE: &str = "bitcoin.conf";
/// Its first line.
pub(crate) const HEADER: &str = "# Written by `synod up`.\n";

/// Returns whether a data directory has a `bitcoin.conf` that `synod up` did not write.
pub(crate) fn has_users_conf(data: &Path) -> bool {
    let text = synod_input::read(data.join(CONF_FILE));
    text.is_ok_and(|it| !it.is_empty() && !it.starts_with(HEADER.as_bytes()))
}

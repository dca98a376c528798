//! The library's list of the nodes that it connects to again.

#![expect(clippy::drop_non_drop, reason = "within the library's macro")]

use std::collections::BTreeMap;

use ldk_node::bitcoin::secp256k1::PublicKey;
use lightning::impl_writeable_tlv_based;
use lightning::io::{Error, ErrorKind};
use lightning::ln::msgs::SocketAddress;
use lightning::util::ser::{Readable, Writeable as _};

use super::database::Key;

/// Where the list is stored.
pub(super) const PEERS: Key<'static> = ("", "", "peers");

struct Peer {
    key: PublicKey,
    address: SocketAddress,
}

impl_writeable_tlv_based!(Peer, { (0, key, required), (2, address, required) });

/// Returns the list with other addresses.
pub(super) fn readdressed(
    mut stored: &[u8],
    other: impl Fn(&SocketAddress) -> SocketAddress,
) -> Result<Vec<u8>, Error> {
    let reason = "the list of other nodes cannot be read";
    let mut peers: BTreeMap<PublicKey, Peer> =
        Readable::read(&mut stored).map_err(|_| Error::new(ErrorKind::InvalidData, reason))?;
    for peer in peers.values_mut() {
        peer.address = other(&peer.address);
    }
    Ok(peers.encode())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addresses_change() {
        let key = "0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798";
        let list = |port| const_hex::decode(format!("0001{key}2c0021{key}0207017f000001{port}"));
        let other = |_: &SocketAddress| "127.0.0.1:1".parse().expect("an address");
        let changed = readdressed(&list("2607").expect("hex"), other).expect("a list");
        assert_eq!(changed, list("0001").expect("hex"));
        assert!(readdressed(&[0, 1], other).is_err());
    }
}

//! Copying between the node's plain connection and the encrypted one with a peer.

use std::future::pending;
use std::io;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, copy, split};

/// Copies in both directions until one fails or the node closes its side. A dead peer would never close the other.
pub(super) async fn relay(node: impl AsyncRead + AsyncWrite, peer: impl AsyncRead + AsyncWrite) {
    let (mut from_node, mut to_node) = split(node);
    let (mut from_peer, mut to_peer) = split(peer);
    let send = async {
        copy(&mut from_node, &mut to_peer).await?;
        to_peer.shutdown().await
    };
    let receive = async {
        copy(&mut from_peer, &mut to_node).await?;
        to_node.shutdown().await?;
        pending::<io::Result<()>>().await
    };
    // The HTTP client or server reports a connection that breaks.
    tokio::select! {
        _ = send => {}
        _ = receive => {}
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, duplex};

    use super::*;

    #[tokio::test]
    async fn a_connection_that_the_node_closes_is_delivered_and_ends_without_the_peer() {
        let ((mut node, inside), (outside, mut peer)) = (duplex(64), duplex(64));
        node.write_all(b"last").await.expect("written");
        drop(node);
        assert_eq!(relay(inside, outside).now_or_never(), Some(()));
        let mut received = Vec::new();
        peer.read_to_end(&mut received).await.expect("read");
        assert_eq!(received, b"last");
    }
}

//! Downloading old blocks from peers that have them.

use bytes::Bytes;
use synod_gossip::{BlockStreamItem, ClientError, PeerClient, PeerState};
use synod_primitives::{BlockHash, Header, Height};

use crate::state::AppState;

/// Blocks per request.
pub(super) const BLOCKS_PER_REQUEST: usize = 64;
/// Bytes of a response after which no further block is read.
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// Requests blocks from one of the peers that have them; another one for each `turn`.
pub(super) async fn download(
    state: &AppState,
    wanted: &[BlockHash],
    tip: Height,
    turn: u64,
) -> Vec<Bytes> {
    let has_blocks = |peer: &PeerState| {
        let lowest = peer.handshake.as_ref().and_then(|it| it.prune_height);
        let lowest_wanted = tip.next().0;
        peer.is_connected && !peer.is_inbound() && lowest.is_none_or(|it| it <= lowest_wanted)
    };
    let mut peers = state.peers.registry().list();
    peers.retain(has_blocks);
    let index = turn.checked_rem(peers.len() as u64).unwrap_or(0);
    let chosen = usize::try_from(index).unwrap_or(0);
    let Some(peer) = peers.get(chosen) else {
        return Vec::new();
    };
    let Some(client) = state.peers.registry().client(peer.id) else {
        return Vec::new();
    };
    let mut blocks = Vec::new();
    if let Err(error) = receive(&client, wanted, &mut blocks).await {
        tracing::debug!(%error, "downloading old blocks failed");
    }
    blocks
}

async fn receive(
    client: &PeerClient,
    wanted: &[BlockHash],
    blocks: &mut Vec<Bytes>,
) -> Result<(), ClientError> {
    let mut stream = client.blocks(wanted).await?;
    let mut expected = wanted.iter();
    let mut bytes = 0;
    while let Some(step) = stream.next().await? {
        let BlockStreamItem::Block(block) = step else {
            continue;
        };
        // Security: an invalid block stops the node, so only blocks of the chain are accepted.
        if !is_block(&block, expected.next()) {
            let what = "a block that was not requested";
            return Err(ClientError::Malformed(what.to_owned()));
        }
        bytes += block.len();
        blocks.push(block);
        if bytes > MAX_RESPONSE_BYTES {
            break;
        }
    }
    Ok(())
}

/// Returns whether the bytes begin with the header of the expected block.
fn is_block(raw: &[u8], expected: Option<&BlockHash>) -> bool {
    let header = raw.first_chunk::<{ Header::SIZE }>().map(Header::decode);
    header.is_some_and(|it| Some(&it.block_hash()) == expected)
}

#[cfg(test)]
mod tests {
    use synod_primitives::{BlockHash, Header};

    use super::is_block;

    #[test]
    fn only_the_requested_block_is_accepted() {
        let raw = [0; Header::SIZE + 1];
        let hash = Header::decode(&[0; Header::SIZE]).block_hash();
        assert!(is_block(&raw, Some(&hash)));
        assert!(is_block(&raw[..Header::SIZE], Some(&hash)));
        assert!(!is_block(&raw[..Header::SIZE - 1], Some(&hash)));
        assert!(!is_block(&raw, Some(&BlockHash::from_bytes([1; 32]))));
        assert!(!is_block(&raw, None));
    }
}

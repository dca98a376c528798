//! Pages of headers for peers, with the proofs of the consensus engine, and single blocks.

use bytes::Bytes;
use synod_gossip::wire::{HEADERS_RESPONSE_BYTES, header_size};
use synod_node_core::{Chain, StorageError};
use synod_primitives::{BlockHash, Header, Height};
use synod_sqlite::{Reader, StoreError};

use crate::chain::{ChainHandle, Unavailable};

/// Headers whose proofs are read at once.
const HEADERS_PER_READ: usize = 128;

/// The requested headers, before their proofs are read.
struct FoundHeaders {
    headers: Vec<(Header, BlockHash)>,
    has_proofs: bool,
}

/// Returns the headers of the active chain above the height that `find` returns, with their proofs:
/// at most `limit`, none after `stop` or above `last`, and no further one after [`HEADERS_RESPONSE_BYTES`].
/// `None` if `find` returns none.
///
/// # Errors
/// The chain thread is busy or stopping.
pub(crate) async fn headers_after(
    chain: &ChainHandle,
    reader: &Reader,
    limit: usize,
    stop: Option<BlockHash>,
    last: Option<Height>,
    find: impl FnOnce(&Chain) -> Result<Option<Height>, StorageError> + Send + 'static,
) -> Result<Option<Vec<(Header, Bytes)>>, Unavailable> {
    let found = chain.query(move |node, _| {
        let chain = node.chain();
        let has_proofs = chain.engine().has_proofs();
        let headers = find(chain)?.map(|height| headers_above(chain, height, limit, stop, last));
        Ok(headers.transpose()?.map(|headers| FoundHeaders {
            headers,
            has_proofs,
        }))
    });
    let Some(found) = found.await? else {
        return Ok(None);
    };
    if found.has_proofs {
        return Ok(Some(with_proofs(reader, &found.headers).await));
    }
    let bare = found.headers.into_iter();
    Ok(Some(
        bare.map(|(header, _)| (header, Bytes::new())).collect(),
    ))
}

/// Reads a stored block, unless it is above `last`.
///
/// # Errors
/// The database failed.
pub(crate) async fn block_up_to(
    reader: &Reader,
    hash: BlockHash,
    last: Option<Height>,
) -> Result<Option<Bytes>, StoreError> {
    if let Some(last) = last
        && reader
            .find_header(hash)
            .await?
            .is_none_or(|it| it.height > last)
    {
        return Ok(None);
    }
    reader.block(hash).await
}

fn headers_above(
    chain: &Chain,
    height: Height,
    limit: usize,
    stop: Option<BlockHash>,
    last: Option<Height>,
) -> Result<Vec<(Header, BlockHash)>, StorageError> {
    let mut headers = Vec::new();
    for record in chain.active_headers(height.next(), u32::try_from(limit).unwrap_or(u32::MAX))? {
        if last.is_some_and(|last| record.height > last) {
            break;
        }
        headers.push((record.header, record.hash));
        if Some(record.hash) == stop {
            break;
        }
    }
    Ok(headers)
}

/// Reads the proofs of headers, up to the size limit of a page.
///
/// Correctness: a bulk import connects blocks before they are written. The page then ends before
/// them, and the peer retries later.
async fn with_proofs(reader: &Reader, headers: &[(Header, BlockHash)]) -> Vec<(Header, Bytes)> {
    let mut page = Vec::new();
    let mut bytes = 0;
    for chunk in headers.chunks(HEADERS_PER_READ) {
        let hashes: Vec<BlockHash> = chunk.iter().map(|(_, hash)| *hash).collect();
        let headers = match reader.headers_with_proofs(&hashes).await {
            Ok(headers) => headers,
            Err(error) => {
                tracing::debug!(%error, "a page of headers ends early: reading proofs failed");
                return page;
            }
        };
        for (header, proof) in headers {
            if bytes >= HEADERS_RESPONSE_BYTES || proof.is_empty() {
                return page;
            }
            bytes += header_size(&proof);
            page.push((header, proof));
        }
    }
    page
}

//! The certificate of a decided block: beside the last one, and in the seal of the next for all others.

use synod_api::HashHex;
use synod_api::HexBytes;
use synod_api::node::{BlockRef, CertificateBody, MemberSignature};
use synod_primitives::{BlockHash, Height};
use synod_seal::{Certificate, SealedHeader, find_seal};
use synod_service::ApiError;

use crate::http::error;
use crate::state::AppState;

/// How many blocks above the requested one are searched. Each but the last has a certificate for its parent,
/// unless messages were late.
const MAX_BLOCKS_SEARCHED: u32 = 64;

/// Finds a certificate that covers the active block at `height`; `None` while the members' signatures on the
/// last block are on their way.
///
/// # Errors
/// The chain is busy, or a block cannot be read.
pub(super) async fn find(
    state: &AppState,
    (height, hash): (Height, BlockHash),
) -> Result<Option<(Certificate, CertificateBody)>, ApiError> {
    let mut headers = Vec::new();
    let mut block = synod_engine::FinalBlock { height, hash };
    for _ in 0..MAX_BLOCKS_SEARCHED {
        let known = state
            .chain
            .query(move |node, _| Ok(node.chain().engine().certificate(&block)));
        let known = known.await.map_err(error::unavailable)?;
        let next = next_block(state, block.height).await?;
        let stated = next
            .as_ref()
            .and_then(|next| certificate_in(next, &block.hash));
        if let Some(certificate) = known.or(stated) {
            let body = body(&certificate, headers);
            return Ok(Some((certificate, body)));
        }
        let Some(next) = next else { break };
        headers.push(HexBytes::from(&next.header.encode()[..]));
        block = synod_engine::FinalBlock {
            height: block.height.next(),
            hash: next.header.block_hash(),
        };
    }
    Ok(None)
}

/// Reads the header and the coinbase of the next block, which has the seal.
async fn next_block(state: &AppState, height: Height) -> Result<Option<SealedHeader>, ApiError> {
    let next = state.reader.active_hash(height.next()).await;
    let Some(hash) = next.map_err(error::store)? else {
        return Ok(None);
    };
    let found = state.reader.headers_with_proofs(&[hash]).await;
    let found = found.map_err(error::store)?.pop();
    Ok(found.and_then(|(header, proof)| SealedHeader::decode_proof(header, &proof).ok()))
}

fn certificate_in(block: &SealedHeader, parent: &BlockHash) -> Option<Certificate> {
    let seal = find_seal(&block.coinbase).ok()?;
    let certificate = seal.sections.certificate()?;
    (certificate.hash == *parent).then(|| certificate.clone())
}

fn body(certificate: &Certificate, headers: Vec<HexBytes>) -> CertificateBody {
    let signatures = certificate.signatures.iter();
    CertificateBody {
        block: BlockRef {
            height: certificate.height.0,
            hash: HashHex::from_internal(certificate.hash.to_bytes()),
        },
        round: certificate.round,
        signatures: signatures
            .map(|(key, signature)| MemberSignature {
                member: HashHex::from_bytes(key.0),
                signature: HexBytes::from(&signature[..]),
            })
            .collect(),
        headers,
    }
}

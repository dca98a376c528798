//! Verifies that a record transaction is in a block, and who its author is.

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use synod_api::HashHex;
use synod_api::records::InclusionProof;
use synod_chainspec::ChainSpec;
use synod_node_core::TrustedMembers;
use synod_primitives::{Header, Script, Transaction, Txid, sha256d};
use synod_records::Payload;

use crate::tools::check_finality::{self, check_engine, decode_header};

/// A record transaction in a block. In a permissioned network the block is final.
pub(super) struct Included {
    pub(super) txid: Txid,
    pub(super) payload: Payload,
    /// The script that its first input spends.
    pub(super) author: Script,
    pub(super) header: Header,
    pub(super) height: u32,
    pub(super) position: u32,
}

impl Included {
    /// Verifies a proof.
    pub(super) fn verify(
        spec: &ChainSpec,
        members: TrustedMembers<'_>,
        proof: &InclusionProof,
    ) -> Result<Self> {
        let transaction =
            decode(proof.transaction.as_bytes()).context("its transaction is malformed")?;
        let outputs = transaction.outputs().iter();
        // Security: a transaction with a payload has more than 64 bytes, so it is no inner node of the Merkle tree.
        let payload = Payload::find(outputs.map(|it| it.script_pubkey.as_bytes()))
            .context("its transaction contains no record")?;
        let header = decode_header(&proof.header)?;
        ensure!(
            merkle_root(transaction.txid(), proof)? == header.merkle_root.to_bytes(),
            "its Merkle path does not lead from the transaction to the header"
        );
        check_final(spec, members, proof, &header)?;
        Ok(Self {
            txid: transaction.txid(),
            payload,
            author: author(&transaction, proof.previous_transaction.as_bytes())?,
            header,
            height: proof.height,
            position: proof.position,
        })
    }
}

fn decode(bytes: &[u8]) -> Result<Transaction> {
    Ok(Transaction::decode(&Bytes::copy_from_slice(bytes))?)
}

fn author(transaction: &Transaction, previous: &[u8]) -> Result<Script> {
    let previous = decode(previous).context("its previous transaction is malformed")?;
    let spent = transaction.inputs().first().map(|it| it.prevout);
    let output = spent
        .filter(|it| it.txid == previous.txid())
        .and_then(|it| previous.outputs().get(it.vout as usize))
        .context("its first input does not spend the previous transaction")?;
    Ok(output.script_pubkey.clone())
}

/// Follows the path to the root. The proof does not state the size of the tree, so each step is checked instead.
fn merkle_root(txid: Txid, proof: &InclusionProof) -> Result<[u8; 32]> {
    let (mut hash, mut position) = (txid.to_bytes(), proof.position);
    for sibling in proof.merkle_path.iter().map(|it| it.to_internal()) {
        let is_left = position.is_multiple_of(2);
        // Security: the last hash of an odd row is paired with itself; its copy is at no position (CVE-2012-2459).
        ensure!(
            is_left || sibling != hash,
            "its position is past the block's last transaction"
        );
        let pair = if is_left {
            [hash, sibling]
        } else {
            [sibling, hash]
        };
        // Security: a transaction of 64 bytes can pose as two hashes, one of a forged transaction (CVE-2017-12842).
        // Two real hashes are a transaction once in a billion times.
        ensure!(
            decode(pair.as_flattened()).is_err(),
            "its Merkle path passes through a transaction of 64 bytes"
        );
        (hash, position) = (sha256d(pair.as_flattened()), position / 2);
    }
    ensure!(
        position == 0,
        "its position is too high for its Merkle path"
    );
    Ok(hash)
}

fn check_final(
    spec: &ChainSpec,
    members: TrustedMembers<'_>,
    proof: &InclusionProof,
    header: &Header,
) -> Result<()> {
    if !spec.consensus.engine.kind().has_members {
        return proof
            .finality
            .as_ref()
            .map_or(Ok(()), |it| check_engine(spec, it));
    }
    let finality = proof
        .finality
        .as_ref()
        .context("its block has no finality certificate: read the record again shortly")?;
    let hash = HashHex::from_internal(header.block_hash().to_bytes());
    ensure!(
        (finality.hash, finality.height) == (hash, proof.height),
        "its finality certificate is for another block or height"
    );
    check_finality::verify(spec, members, finality).map(drop)
}

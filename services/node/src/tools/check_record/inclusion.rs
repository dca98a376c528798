//! Verifies that a record transaction is in a block, and who its author is.

use anyhow::{Context, Result, ensure};
use synod_api::HashHex;
use synod_api::records::InclusionProof;
use synod_chainspec::ChainSpec;
use synod_node_core::TrustedMembers;
use synod_primitives::{Header, Script, Transaction, Txid};
use synod_records::Payload;

use crate::tools::check_finality::{self, check_engine};
use crate::tools::doubt::Doubt;
use crate::tools::inclusion::{self, decode};

/// A record transaction in a block. In a permissioned network the block has a valid certificate.
pub(super) struct Included {
    pub(super) txid: Txid,
    pub(super) payload: Payload,
    /// The script that its first input spends.
    pub(super) author: Script,
    pub(super) header: Header,
    pub(super) height: u32,
    pub(super) position: u32,
    pub(super) doubt: Option<Doubt>,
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
        let payload = Payload::find(outputs.map(|it| it.script_pubkey.as_bytes()))
            .context("its transaction contains no record")?;
        let header = inclusion::verify(
            &transaction,
            proof.position,
            &proof.merkle_path,
            &proof.header,
        )?;
        Ok(Self {
            doubt: check_final(spec, members, proof, &header)?,
            txid: transaction.txid(),
            payload,
            author: author(&transaction, proof.previous_transaction.as_bytes())?,
            header,
            height: proof.height,
            position: proof.position,
        })
    }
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

fn check_final(
    spec: &ChainSpec,
    members: TrustedMembers<'_>,
    proof: &InclusionProof,
    header: &Header,
) -> Result<Option<Doubt>> {
    if !spec.consensus.engine.kind().has_members {
        return proof
            .finality
            .as_ref()
            .map_or(Ok(None), |it| check_engine(spec, it).map(|()| None));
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
    Ok(check_finality::verify(spec, members, finality)?.1)
}

//! The first blocks of a network whose blocks are sealed, which the bootstrap key seals.

use bytes::Bytes;
use synod_node_core::{BlockTemplate, Durability, FoundWork, Node, Refusal, StorageError};
use synod_primitives::{Block, Height, Script};
use synod_seal::{Mode, Seal, SealError, SealKey, Sections, Slot, UnsealedHeader};

/// Why the bootstrap blocks could not be sealed.
#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    /// The chain spec has no bootstrap key.
    #[error("the chain spec has no bootstrap key")]
    NoKey,
    /// The template cannot be sealed.
    #[error("a bootstrap block cannot be sealed: {0}")]
    Seal(#[from] SealError),
    /// The node rejects the block, since the signature is not that of the bootstrap key.
    #[error("the node rejects a bootstrap block: {0}")]
    Refused(Refusal),
}

/// Seals and submits the bootstrap blocks that the chain does not have yet; returns them, for other
/// nodes of the network.
///
/// Their coinbases pay `payout`, the first ones the bonds of the chain spec. `sign` signs a
/// digest with the bootstrap's key and zero auxiliary randomness (BIP340).
///
/// # Errors
/// Storage failed. The inner error is anything else.
pub fn seal_bootstrap(
    node: &mut Node,
    key: SealKey,
    payout: &Script,
    sign: &mut dyn FnMut([u8; 32]) -> [u8; 64],
    now: u64,
) -> Result<Result<Vec<Bytes>, BootstrapError>, StorageError> {
    seal_bootstrap_paying(node, key, std::slice::from_ref(payout), sign, now)
}

/// As [`seal_bootstrap`]; the blocks pay the scripts in turn, of which there is at least one.
pub(crate) fn seal_bootstrap_paying(
    node: &mut Node,
    key: SealKey,
    payouts: &[Script],
    sign: &mut dyn FnMut([u8; 32]) -> [u8; 64],
    now: u64,
) -> Result<Result<Vec<Bytes>, BootstrapError>, StorageError> {
    let chain_id = node.chain().rules().chain_id_output;
    let Some(chain_id) = chain_id.filter(|_| node.chain().engine().has_proofs()) else {
        return Ok(Err(BootstrapError::NoKey));
    };
    let is_bootstrap = |node: &Node| {
        let next = node.view().height.next();
        node.chain().engine().required_time(next).is_some()
    };
    let mut sealed = Vec::new();
    while is_bootstrap(node) {
        let template = node.template(payouts[sealed.len() % payouts.len()].clone(), now);
        let block = match seal(&template, key, &chain_id, sign) {
            Ok(block) => block,
            Err(error) => return Ok(Err(error.into())),
        };
        let raw = block.raw().clone();
        let verdicts = node.submit_blocks(std::slice::from_ref(&raw), now, Durability::Deferred)?;
        if let Some(Err(refusal)) = verdicts.into_iter().next() {
            return Ok(Err(BootstrapError::Refused(refusal)));
        }
        sealed.push(raw);
    }
    node.sync()?;
    Ok(Ok(sealed))
}

fn seal(
    template: &BlockTemplate,
    key: SealKey,
    chain_id: &[u8; 32],
    sign: &mut dyn FnMut([u8; 32]) -> [u8; 64],
) -> Result<Block, SealError> {
    let work = FoundWork {
        extra_nonce: [0; 8],
        time: template.time,
        nonce: 0,
        version: None,
    };
    let block = template.assemble(&work);
    let seal = Seal {
        mode: Mode::Bootstrap,
        slot: Slot(template.height.0.into()),
        round: 0,
        previously_sealed: Height::GENESIS,
        prevoted: Height::GENESIS,
        reveal: [0; 32],
        key,
        signature: [0; 64],
        sections: Sections::default(),
    };
    let unsealed = UnsealedHeader::of_block(&block, &seal)?;
    let signature = sign(unsealed.digest(chain_id));
    unsealed.seal_block(&block, signature)
}

//! Finding the block of a timestamp.

use bdk_esplora::esplora_client::MerkleProof;
use serde::Deserialize;
use synod_wallet_core::{
    bitcoin::{
        BlockHash, Txid, block::Header, consensus::encode::deserialize_hex, hex::FromHex as _,
    },
    stamp::{BlockProof, Stamp},
};

use super::{Explorer, ExplorerError, http::invalid};

/// How often a lookup starts over because its responses do not agree, as during a reorganization.
const MAX_LOOKUPS: usize = 3;

/// Where a timestamp is.
#[derive(Debug, Clone)]
pub enum StampState {
    /// A block of the active chain commits to it.
    Confirmed(Box<StampBlock>),
    /// Its transaction is in the mempool.
    Pending(Txid),
    /// A transaction without it spends its coin.
    Replaced(Txid),
    /// Nothing spends its coin.
    Unknown,
    /// It was made on a network with another chain id.
    OtherNetwork,
}

/// A block whose Merkle root a proof leads to.
#[derive(Debug, Clone)]
pub struct StampBlock {
    /// The path from the transaction to the block.
    pub proof: BlockProof,
    /// The block's header.
    pub header: Header,
    /// The block's confirmations.
    pub confirmations: u32,
    /// Whether the block is final.
    pub is_final: bool,
}

#[derive(Deserialize)]
struct Backend {
    chain_id: String,
}

impl Explorer {
    /// Returns the network's chain id; `None` from explorers that do not report it.
    pub async fn chain_id(&self) -> Option<[u8; 32]> {
        let response = self.http.get("/v1/backend-info").await.ok()?;
        <[u8; 32]>::from_hex(&response.json::<Backend>().ok()?.chain_id).ok()
    }

    /// Checks the path of a receipt against the active chain. If it has none, or that block was reverted, finds the
    /// transaction by the coin that it spends.
    pub async fn find_stamp(
        &self,
        stamp: Stamp,
        known: Option<&BlockProof>,
    ) -> Result<StampState, ExplorerError> {
        if let Some(proof) = known
            && let Some(state) = self.check_block(proof.clone()).await?
        {
            return Ok(state);
        }
        if let Some(expected) = stamp.locator.chain_id
            && self.chain_id().await.is_some_and(|it| it != expected)
        {
            return Ok(StampState::OtherNetwork);
        }
        for _ in 0..MAX_LOOKUPS {
            if let Some(state) = self.locate(stamp).await? {
                return Ok(state);
            }
        }
        let message = "the timestamp's transaction or its Merkle proof does not match the chain";
        Err(ExplorerError::Invalid(message.to_owned()))
    }

    /// Returns `None` when the responses do not agree.
    async fn locate(&self, stamp: Stamp) -> Result<Option<StampState>, ExplorerError> {
        let Some(txid) = self.spender(stamp.locator.input).await? else {
            return Ok(Some(StampState::Unknown));
        };
        let Some(transaction) = self.transaction(txid).await? else {
            return Ok(None);
        };
        if !stamp.is_in(&transaction) {
            return Ok(Some(StampState::Replaced(txid)));
        }
        let response = self.http.get(&format!("/tx/{txid}/merkle-proof")).await?;
        if response.status == 404 {
            return Ok(Some(StampState::Pending(txid)));
        }
        let branch: MerkleProof = response.json()?;
        let proof = stamp.prove(
            &transaction,
            (branch.pos, &branch.merkle),
            branch.block_height,
        );
        self.check_block(proof.map_err(|error| invalid(&error))?)
            .await
    }

    /// Returns `None` unless the active chain has the proof's Merkle root at its height.
    async fn check_block(&self, proof: BlockProof) -> Result<Option<StampState>, ExplorerError> {
        // Correctness: finality is read first. Afterwards it could refer to a block that has replaced this one.
        let is_final = Some(proof.height) <= self.final_height().await;
        let response = self
            .http
            .get(&format!("/block-height/{}", proof.height))
            .await?;
        if response.status == 404 {
            return Ok(None);
        }
        let hash: BlockHash = response.parse()?;
        let response = self.http.get(&format!("/block/{hash}/header")).await?;
        if response.status == 404 {
            return Ok(None);
        }
        let header: Header =
            deserialize_hex(&response.parse::<String>()?).map_err(|e| invalid(&e))?;
        if header.block_hash() != hash {
            let message = format!("the returned header is not that of block {hash}");
            return Err(ExplorerError::Invalid(message));
        }
        if header.merkle_root != proof.merkle_root {
            return Ok(None);
        }
        let depth = self.height().await?.saturating_sub(proof.height);
        Ok(Some(StampState::Confirmed(Box::new(StampBlock {
            proof,
            header,
            confirmations: depth.saturating_add(1),
            is_final,
        }))))
    }
}

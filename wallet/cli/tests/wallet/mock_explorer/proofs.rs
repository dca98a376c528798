//! Headers and Merkle proofs of the mock explorer's blocks.

use serde_json::json;
use synod_wallet_core::bitcoin::{
    BlockHash, TxMerkleNode, Txid, block::Header, consensus::encode::serialize_hex,
    constants::genesis_block, hashes::Hash as _, merkle_tree::calculate_root,
};

use super::Chain;

impl Chain {
    /// Makes the next block of the unconfirmed transactions, after two made-up ones, and returns its hash.
    pub(super) fn build_block(&mut self) -> BlockHash {
        let made_up = [0, 1].map(|it| Txid::hash(&[self.salt, it].map(u32::to_le_bytes).concat()));
        let waiting = self.transactions.iter().filter(|(_, (_, at))| at.is_none());
        let txids: Vec<Txid> = made_up
            .into_iter()
            .chain(waiting.map(|(txid, _)| *txid))
            .collect();
        let root = calculate_root(txids.iter().copied()).expect("not empty");
        let header = Header {
            merkle_root: TxMerkleNode::from_raw_hash(root.to_raw_hash()),
            time: 1_700_000_001 + self.tip(),
            ..genesis_block(synod_wallet_core::NETWORK).header
        };
        self.contents.insert(header.block_hash(), (header, txids));
        header.block_hash()
    }

    pub(super) fn header(&self, hash: &str) -> Option<String> {
        Some(serialize_hex(
            &self.contents.get(&hash.parse::<BlockHash>().ok()?)?.0,
        ))
    }

    pub(super) fn merkle_proof(&self, txid: &str) -> Option<String> {
        let txid: Txid = txid.parse().ok()?;
        let height = self.transactions.get(&txid)?.1?;
        let mut level = self.contents.get(&self.blocks[height as usize])?.1.clone();
        let position = level.iter().position(|it| *it == txid)?;
        let mut branch = Vec::new();
        while level.len() > 1 {
            branch.push(level[((position >> branch.len()) ^ 1).min(level.len() - 1)]);
            let join =
                |pair: &[Txid]| Txid::hash(&[&pair[0][..], &pair[pair.len() - 1][..]].concat());
            level = level.chunks(2).map(join).collect();
        }
        if self.forges_proofs {
            branch[0] = Txid::all_zeros();
        }
        Some(json!({"block_height": height, "merkle": branch, "pos": position}).to_string())
    }
}

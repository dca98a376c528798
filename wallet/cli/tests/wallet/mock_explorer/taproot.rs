//! The routes that private proofs of reserves use.

use serde_json::{Value, json};
use synod_wallet_core::bitcoin::{BlockHash, OutPoint, Txid, hex::DisplayHex};

use super::Chain;

/// Coins in one page.
const PAGE: usize = 3;

impl Chain {
    pub(super) fn taproot_coins(&self, query: &str) -> Value {
        let parameter = |name: &str| {
            let value = query.split('&').find_map(|pair| pair.strip_prefix(name));
            value.map_or(0, |value| value.parse().expect("a number"))
        };
        let (min_sat, start): (u64, u64) = (parameter("min_sat="), parameter("cursor="));
        let mut coins = Vec::new();
        for (txid, (transaction, height)) in &self.transactions {
            for (vout, output) in (0..).zip(&transaction.output) {
                let (script, amount_sat) = (&output.script_pubkey, output.value.to_sat());
                let is_unspent = self.spender(OutPoint::new(*txid, vout)).is_none();
                if script.is_p2tr() && amount_sat >= min_sat && height.is_some() && is_unspent {
                    let key = script.as_bytes()[2..].to_lower_hex_string();
                    coins.push(json!({"txid": txid, "vout": vout, "key": key,
                        "amount_sat": amount_sat, "height": height}));
                }
            }
        }
        let end = coins.len().min(start as usize + PAGE);
        let next_cursor = (end < coins.len()).then(|| end.to_string());
        json!({"items": coins[start as usize..end], "next_cursor": next_cursor})
    }

    pub(crate) fn block(&self, height: u32) -> BlockHash {
        self.blocks[height as usize]
    }

    pub(super) fn block_status(&self, hash: &str) -> Value {
        let height = self.blocks.iter().position(|it| it.to_string() == hash);
        json!({"in_best_chain": height.is_some(), "height": height})
    }

    pub(super) fn outspends(&self, txid: &str) -> Value {
        let txid: Txid = txid.parse().expect("a txid");
        let outputs = (0..).zip(&self.transactions[&txid].0.output);
        let spenders = outputs.map(|(vout, _)| self.spender(OutPoint::new(txid, vout)));
        let status = |spender: Option<Txid>| {
            let status = spender.map(|it| self.status(self.transactions[&it].1));
            json!({"spent": spender.is_some(), "txid": spender, "status": status})
        };
        spenders.map(status).collect()
    }
}

//! Mining rewards, and payments with many inputs.

use synod_wallet_core::bitcoin::{
    Address, Amount, OutPoint, ScriptBuf, TxIn, TxOut, Txid, hashes::Hash as _,
};

use super::{MockExplorer, transaction};

impl MockExplorer {
    /// Mines a block whose coinbase transaction pays an address.
    pub(crate) fn reward(&self, address: &Address, sat: u64) -> Txid {
        self.mine_payment(address, sat, &[OutPoint::null()])
    }

    /// Mines a payment with this many inputs from nowhere.
    pub(crate) fn fund_from_many(&self, address: &Address, sat: u64, inputs: u32) -> Txid {
        let source = Txid::hash(&u64::from(self.chain().salt).to_le_bytes());
        let coins = Vec::from_iter((0..inputs).map(|vout| OutPoint::new(source, vout)));
        self.mine_payment(address, sat, &coins)
    }

    /// Removes the rewards of stale blocks, with all that spends them.
    pub(crate) fn drop_stale_rewards(&self) {
        let mut chain = self.chain();
        let stale = chain
            .transactions
            .iter()
            .filter(|(_, (tx, height))| tx.is_coinbase() && height.is_none());
        let mut gone = Vec::from_iter(stale.map(|(txid, _)| *txid));
        while let Some(txid) = gone.pop() {
            let outputs = chain
                .transactions
                .remove(&txid)
                .map_or(0, |(tx, _)| tx.output.len());
            gone.extend(
                (0..)
                    .take(outputs)
                    .filter_map(|vout| chain.spender(OutPoint::new(txid, vout))),
            );
        }
    }

    fn mine_payment(&self, address: &Address, sat: u64, coins: &[OutPoint]) -> Txid {
        let mut chain = self.chain();
        let output = TxOut {
            value: Amount::from_sat(sat),
            script_pubkey: address.script_pubkey(),
        };
        let mut payment = transaction(coins[0], vec![output]);
        payment.input[0].script_sig = ScriptBuf::builder()
            .push_int(chain.salt.into())
            .into_script();
        payment.input.extend(coins[1..].iter().map(|coin| TxIn {
            previous_output: *coin,
            ..TxIn::default()
        }));
        let txid = payment.compute_txid();
        chain.transactions.insert(txid, (payment, None));
        chain.mine();
        txid
    }
}

//! Review notes that need wallet state: frozen or unconfirmed inputs, and reduced amounts.

use bdk_wallet::bitcoin::{Address, Transaction, Txid};

use super::{Wallet, view::Coin};
use crate::{NETWORK, amount::format_btc};

impl Wallet {
    /// Returns what is to be known before an unsigned transaction is signed, as sentences; `instead_of` is the payment
    /// whose place it takes.
    pub fn notes(&self, unsigned: &Transaction, instead_of: Option<Txid>) -> Vec<String> {
        let inputs = unsigned.input.iter().map(|input| input.previous_output);
        let spent: Vec<&Coin> = inputs
            .filter_map(|coin| self.view().coins.get(&coin))
            .collect();
        let count = |is: &dyn Fn(&Coin) -> bool| spent.iter().filter(|coin| is(coin)).count();
        let mut notes = Vec::new();
        let frozen = count(&|coin| self.frozen.contains(&coin.outpoint));
        if frozen > 0 {
            notes.push(format!("frozen coins are spent: {frozen}"));
        }
        let foreign = count(&|coin| coin.height.is_none() && !coin.is_own);
        if foreign > 0 {
            notes.push(format!(
                "unconfirmed coins from others are spent: {foreign}; this payment fails if a sender replaces one"
            ));
        }
        notes.extend(instead_of.and_then(|txid| self.reduction(unsigned, txid)));
        notes
    }

    /// Reports which recipient gets less than by the payment that is replaced.
    fn reduction(&self, unsigned: &Transaction, replaced: Txid) -> Option<String> {
        let replaced = self.graph.graph().get_tx(replaced)?;
        let mut pairs = unsigned.output.iter().filter_map(|now| {
            let mut outputs = replaced.output.iter();
            let before = outputs.find(|it| it.script_pubkey == now.script_pubkey)?;
            let is_own = self.graph.index.index_of_spk(now.script_pubkey.clone());
            (is_own.is_none() && now.value < before.value).then_some((now, before))
        });
        let (now, before) = pairs.next()?;
        let address = Address::from_script(&now.script_pubkey, NETWORK).ok()?;
        Some(format!(
            "{address} gets {} instead of {}, because the payment has no change to pay the fee from",
            format_btc(now.value.to_sat()),
            format_btc(before.value.to_sat()),
        ))
    }
}

//! A wallet's transactions, with one entry for each output that it sent or received.

use bitcoin::Transaction;
use serde_json::{Value, json};
use synod_api::wallet::raw::WalletTransaction;
use synod_api::{HashHex, NodeClient};

use super::addresses::{Keychains, address_of, label_of};
use super::balances::last_processed_block;
use super::{MAX_PAGES, PAGE, Wallet, object};
use crate::amount::{btc, signed_btc};
use crate::call::Call;
use crate::error::{Code, Found as _, Result};
use crate::render::{self, decode};

/// A transaction of the wallet.
pub(super) struct Known {
    pub(super) body: WalletTransaction,
    pub(super) transaction: Transaction,
}

impl Known {
    pub(super) async fn find(wallet: &Wallet<'_>, txid: HashHex) -> Result<Self> {
        let body = wallet
            .client
            .transaction(&wallet.name, txid)
            .await
            .found()?;
        let unknown = || Code::INVALID_ADDRESS_OR_KEY.error("Invalid or non-wallet transaction id");
        Self::new(body.ok_or_else(unknown)?)
    }

    fn new(body: WalletTransaction) -> Result<Self> {
        let transaction = decode(body.raw.as_bytes())?;
        Ok(Self { body, transaction })
    }

    /// Returns what the wallet's inputs exceed the outputs by, as Core does; `None` if it has no inputs.
    pub(super) fn fee_sat(&self) -> Option<i64> {
        let paid: u64 = self
            .transaction
            .output
            .iter()
            .map(|it| it.value.to_sat())
            .sum();
        let sent = self.body.sent_sat.to_sat();
        (sent > 0).then(|| sent.cast_signed() - paid.cast_signed())
    }

    /// Lists the sent outputs and then the received ones. Change is neither.
    fn details(&self, keychains: &Keychains) -> Vec<Value> {
        let (mut sent, mut received) = (Vec::new(), Vec::new());
        let (body, fee) = (&self.body, self.fee_sat());
        for (vout, (output, known)) in self
            .transaction
            .output
            .iter()
            .zip(&body.outputs)
            .enumerate()
        {
            let label = known.key.map_or(known.label.clone(), |key| {
                label_of(key, known.label.clone())
            });
            if fee.is_some() && known.key.is_some() && label.is_none() {
                continue;
            }
            let common = json!({
                "address": address_of(&output.script_pubkey),
                "label": label,
                "vout": vout,
                // The wallet has released the inputs of such a transaction.
                "abandoned": !body.active && body.conflicts.is_empty(),
            });
            let value = output.value.to_sat();
            sent.extend(fee.map(|fee| {
                let amount = signed_btc(-value.cast_signed());
                object([
                    common.clone(),
                    json!({"category": "send", "amount": amount, "fee": signed_btc(-fee)}),
                ])
            }));
            received.extend(known.key.map(|key| {
                let parents = [keychains.parent(key)];
                object([common, json!({"category": self.category(), "amount": btc(value), "parent_descs": parents})])
            }));
        }
        sent.extend(received);
        sent
    }

    fn category(&self) -> &'static str {
        match self.transaction.is_coinbase() {
            false => "receive",
            true if self.body.confirmations < 1 => "orphan",
            true if self.body.immature => "immature",
            true => "generate",
        }
    }

    /// Returns the fields that all entries of the transaction share.
    async fn summary(&self, node: &NodeClient) -> Result<Value> {
        let body = &self.body;
        let is_confirmed = body.confirmations > 0;
        let block = if is_confirmed {
            node.transaction(body.txid)
                .await
                .found()?
                .and_then(|it| it.block)
        } else {
            None
        };
        let block = block.map(|it| {
            json!({"blockhash": it.hash, "blockheight": it.height, "blockindex": it.position, "blocktime": it.time})
        });
        let rest = json!({
            "confirmations": body.confirmations,
            "generated": self.transaction.is_coinbase().then_some(true),
            "trusted": (!is_confirmed).then_some(body.trusted),
            "txid": body.txid,
            "wtxid": self.transaction.compute_wtxid().to_string(),
            "walletconflicts": body.conflicts,
            "mempoolconflicts": body.mempool_conflicts,
            "replaces_txid": body.replaces,
            "replaced_by_txid": body.replaced_by,
            "time": body.time,
            "timereceived": body.time,
            "bip125-replaceable": self.replaceable(node).await?,
            "comment": body.label,
        });
        Ok(object([block.unwrap_or_default(), rest]))
    }

    /// Returns whether the transaction or an unconfirmed ancestor signals replaceability (BIP125).
    async fn replaceable(&self, node: &NodeClient) -> Result<&'static str> {
        if self.body.confirmations > 0 {
            return Ok("no");
        }
        if self.transaction.is_explicitly_rbf() {
            return Ok("yes");
        }
        let found = node.look_up_entries(&[self.body.txid]).await?.entries.pop();
        Ok(found.map_or(
            "unknown",
            |it| if it.signals_replacement { "yes" } else { "no" },
        ))
    }
}

pub(super) async fn gettransaction(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let known = Known::find(&wallet, call.get("txid")?).await?;
    let state = wallet.client.outputs(&wallet.name, 1, None).await?.state;
    let outputs = known.transaction.output.iter().zip(&known.body.outputs);
    let credited = outputs.filter(|(_, it)| it.key.is_some() && !known.body.immature);
    let credit: u64 = credited.map(|(output, _)| output.value.to_sat()).sum();
    let net = credit.cast_signed() - known.body.sent_sat.to_sat().cast_signed();
    let fee = known.fee_sat();
    let is_verbose = call.get_or("verbose", false)?;
    let own = json!({
        "amount": signed_btc(net + fee.unwrap_or(0)),
        "fee": fee.map(|it| signed_btc(-it)),
        "details": known.details(&Keychains::of(&wallet).await?),
        "hex": known.body.raw,
        "decoded": is_verbose.then(|| render::transaction(&known.transaction, &[])),
        "lastprocessedblock": last_processed_block(&state),
    });
    Ok(object([known.summary(&call.context.node).await?, own]))
}

pub(super) async fn listtransactions(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let label = call.get::<Option<String>>("label")?.filter(|it| it != "*");
    if label.as_deref() == Some("") {
        let message = "Label argument must be a valid label name or \"*\".";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let number = |name, default: i64, negative| {
        usize::try_from(call.get_or(name, default)?)
            .map_err(|_| Code::INVALID_PARAMETER.error(negative))
    };
    let count = number("count", 10, "Negative count")?;
    let mut skip = number("skip", 0, "Negative from")?;
    // Without a label nearly every transaction has an entry.
    let wanted = u32::try_from(count.saturating_add(skip))
        .ok()
        .filter(|_| label.is_none());
    let limit = wanted.unwrap_or(PAGE).clamp(1, PAGE);
    let keychains = Keychains::of(&wallet).await?;
    let (mut entries, mut cursor) = (Vec::new(), None);
    for _ in 0..MAX_PAGES {
        let page = wallet
            .client
            .transactions(&wallet.name, limit, cursor.as_deref());
        let page = page.await?;
        for body in page.items {
            let known = Known::new(body)?;
            let mut details = known.details(&keychains);
            details.retain(|it| {
                label
                    .as_ref()
                    .is_none_or(|label| it["category"] != "send" && it["label"] == *label)
            });
            skip -= details.drain(..skip.min(details.len())).count();
            details.truncate(count - entries.len());
            if !details.is_empty() {
                let summary = known.summary(&call.context.node).await?;
                entries.extend(details.into_iter().map(|it| object([it, summary.clone()])));
            }
        }
        cursor = page.next_cursor;
        if cursor.is_none() || entries.len() == count {
            break;
        }
    }
    entries.reverse();
    Ok(entries.into())
}

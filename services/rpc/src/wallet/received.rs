//! The totals that addresses and labels have received, whether or not they are spent.

use std::collections::{BTreeMap, HashMap};

use bitcoin::{Script, Txid};
use serde_json::{Value, json};

use super::coins::total;
use super::labels::{address_book, check_label};
use super::ledger::Ledger;
use super::options::address_script;
use super::{WALLET_ERROR, Wallet};
use crate::amount::signed_btc;
use crate::call::Call;
use crate::error::Result;

/// An output that pays the wallet.
struct Receipt {
    txid: Txid,
    value_sat: i64,
    confirmations: i64,
}

/// An entry of the address book, with its receipts.
struct Row {
    address: String,
    label: String,
    receipts: Vec<Receipt>,
}

fn amount(receipts: &[Receipt]) -> Value {
    signed_btc(
        receipts
            .iter()
            .map(|receipt| receipt.value_sat)
            .fold(0, i64::saturating_add),
    )
}

/// Returns the confirmations of the newest receipt.
fn confirmations(receipts: &[Receipt]) -> i64 {
    receipts
        .iter()
        .map(|receipt| receipt.confirmations)
        .min()
        .unwrap_or(0)
}

/// Collects the receipts that count under the call's `minconf` and `include_immature_coinbase`.
fn by_script<'a>(call: &Call, ledger: &'a Ledger) -> Result<HashMap<&'a Script, Vec<Receipt>>> {
    let least: i64 = call.get_or("minconf", 1)?;
    let includes_immature = call.get_or("include_immature_coinbase", false)?;
    let records = ledger.records.iter().filter(|record| {
        ledger.confirmations(record) >= least
            && (!ledger.is_immature(record) || (includes_immature && record.confirmed.is_some()))
    });
    let mut receipts = HashMap::<_, Vec<_>>::new();
    for record in records {
        for output in &record.transaction.output {
            if ledger.keychains.contains(&output.script_pubkey) {
                receipts
                    .entry(output.script_pubkey.as_script())
                    .or_default()
                    .push(Receipt {
                        txid: record.txid,
                        value_sat: total([output]),
                        confirmations: ledger.confirmations(record),
                    });
            }
        }
    }
    Ok(receipts)
}

async fn by_address(call: &Call, wallet: &mut Wallet, includes_empty: bool) -> Result<Vec<Row>> {
    wallet.read_all_labels().await?;
    let (mut all, mut rows) = (by_script(call, &wallet.ledger)?, Vec::new());
    for (address, (label, _)) in address_book(wallet) {
        let receipts = all
            .remove(address_script(&address)?.as_script())
            .unwrap_or_default();
        if includes_empty || !receipts.is_empty() {
            rows.push(Row {
                address,
                label: label.to_owned(),
                receipts,
            });
        }
    }
    Ok(rows)
}

fn by_label(rows: Vec<Row>) -> BTreeMap<String, Vec<Receipt>> {
    let mut labels = BTreeMap::<_, Vec<_>>::new();
    for row in rows {
        labels.entry(row.label).or_default().extend(row.receipts);
    }
    labels
}

pub(super) async fn getreceivedbyaddress(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let script = address_script(&call.get::<String>("address")?)?;
    if !wallet.ledger.keychains.contains(&script) {
        return Err(WALLET_ERROR.error("Address not found in wallet"));
    }
    let receipts = by_script(call, &wallet.ledger)?.remove(script.as_script());
    Ok(amount(&receipts.unwrap_or_default()))
}

pub(super) async fn getreceivedbylabel(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let label = check_label(Some(call.get("label")?))?.unwrap_or_default();
    let labels = by_label(by_address(call, wallet, true).await?);
    let receipts = labels
        .get(&label)
        .ok_or_else(|| WALLET_ERROR.error("Label not found in wallet"))?;
    Ok(amount(receipts))
}

pub(super) async fn listreceivedbyaddress(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let mut rows = by_address(call, wallet, call.get_or("include_empty", false)?).await?;
    let filter = call.get_or("address_filter", String::new())?;
    if !filter.is_empty() {
        let wanted = address_script(&filter)
            .map_err(|_| WALLET_ERROR.error("address_filter parameter was invalid"))?;
        rows.retain(|row| address_script(&row.address).is_ok_and(|script| script == wanted));
    }
    let listed = rows.iter().map(|row| {
        json!({
            "address": row.address,
            "amount": amount(&row.receipts),
            "confirmations": confirmations(&row.receipts),
            "label": row.label,
            "txids": Vec::from_iter(row.receipts.iter().map(|receipt| receipt.txid)),
        })
    });
    Ok(listed.collect())
}

pub(super) async fn listreceivedbylabel(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let rows = by_address(call, wallet, call.get_or("include_empty", false)?).await?;
    let listed = by_label(rows).into_iter().map(|(label, receipts)| {
        json!({"amount": amount(&receipts), "confirmations": confirmations(&receipts), "label": label})
    });
    Ok(listed.collect())
}

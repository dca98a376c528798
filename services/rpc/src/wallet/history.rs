//! A wallet's transactions, with one entry for each output that it sent or received.

use bitcoin::Block;
use serde_json::{Value, json};
use synod_api::HashHex;

use super::addresses::encode_address;
use super::balances::last_processed_block;
use super::coins::total;
use super::entry::Entry;
use super::labels::check_label;
use super::ledger::{Ledger, Record};
use super::scan::active_hash;
use super::{Wallet, invalid, object, typed_hash};
use crate::amount::signed_btc;
use crate::call::Call;
use crate::error::{Code, Found as _, Result};
use crate::render::{self, decode, encode_transaction};

/// Which outputs are listed.
#[derive(Clone, Default)]
struct Filter {
    /// Only those that were received under this label.
    label: Option<String>,
    includes_change: bool,
    /// Whether outputs count as received although a block conflicts with their transaction.
    includes_conflicted: bool,
}

/// Lists the sent outputs and then the received ones.
fn details(wallet: &Wallet, record: &Record, filter: &Filter) -> Vec<Value> {
    let (mut sent, mut received) = (Vec::new(), Vec::new());
    let (ledger, fee) = (&wallet.ledger, wallet.ledger.fee(&record.transaction));
    for (vout, output) in record.transaction.output.iter().enumerate() {
        let (script, value) = (&output.script_pubkey, total([output]));
        if fee.is_some() && !filter.includes_change && wallet.is_change(script) {
            continue;
        }
        let label = wallet.label(script);
        let common = json!({
            "address": encode_address(script),
            "label": label,
            "vout": vout,
            "abandoned": record.is_abandoned && record.conflict.is_none(),
        });
        if let Some(fee) = fee.filter(|_| filter.label.is_none()) {
            let own =
                json!({"category": "send", "amount": signed_btc(-value), "fee": signed_btc(-fee)});
            sent.push(object([common.clone(), own]));
        }
        if ledger.keychains.contains(script)
            && (filter.includes_conflicted || ledger.confirmations(record) >= 0)
            && filter
                .label
                .as_deref()
                .is_none_or(|wanted| wanted == label.unwrap_or_default())
        {
            let parents = ledger.keychains.parent_texts(script);
            let own = json!({"category": category(ledger, record), "amount": signed_btc(value), "parent_descs": parents});
            received.push(object([common, own]));
        }
    }
    sent.extend(received);
    sent
}

fn category(ledger: &Ledger, record: &Record) -> &'static str {
    match record.transaction.is_coinbase() {
        false => "receive",
        true if record.confirmed.is_none() => "orphan",
        true if ledger.is_immature(record) => "immature",
        true => "generate",
    }
}

/// Returns the fields that all entries of a transaction share.
fn summary(wallet: &Wallet, record: &Record) -> Value {
    let (ledger, transaction) = (&wallet.ledger, &record.transaction);
    let state = match record.confirmed {
        Some((block, position)) => {
            json!({"blockhash": block.hash, "blockheight": block.height, "blockindex": position, "blocktime": block.time})
        }
        None => json!({"trusted": ledger.is_trusted(record)}),
    };
    let replaceable = match ledger.mempool.get(&record.txid) {
        _ if record.confirmed.is_some() => "no",
        _ if transaction.is_explicitly_rbf() => "yes",
        Some(found) if found.signals_replacement => "yes",
        Some(_) => "no",
        None => "unknown",
    };
    let rest = json!({
        "confirmations": ledger.confirmations(record),
        "generated": transaction.is_coinbase().then_some(true),
        "txid": record.txid,
        "wtxid": transaction.compute_wtxid(),
        "walletconflicts": ledger.direct_conflicts(transaction),
        "mempoolconflicts": ledger.mempool_conflicts.get(&record.txid).cloned().unwrap_or_default(),
        "replaces_txid": record.note.replaces,
        "replaced_by_txid": record.replaced_by,
        "time": record.time,
        "timereceived": record.received,
        "bip125-replaceable": replaceable,
        "comment": wallet.shared.labels.get(&record.txid.to_string()).or(record.note.comment.as_ref()),
        "to": record.note.to,
    });
    object([state, rest])
}

fn entries(wallet: &Wallet, record: &Record, filter: &Filter) -> Vec<Value> {
    let summary = summary(wallet, record);
    details(wallet, record, filter)
        .into_iter()
        .map(|detail| object([detail, summary.clone()]))
        .collect()
}

pub(super) async fn gettransaction(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    wallet
        .read_labels_of(&[typed_hash(call.get("txid")?)])
        .await?;
    let ledger = &wallet.ledger;
    let record = ledger.find(typed_hash(call.get("txid")?))?;
    let (transaction, is_verbose) = (&record.transaction, call.get_or("verbose", false)?);
    let credited = transaction.output.iter().filter(|output| {
        ledger.keychains.contains(&output.script_pubkey) && !ledger.is_immature(record)
    });
    let fee = ledger.fee(transaction);
    let own = json!({
        "amount": signed_btc(total(credited) - fee.map_or(0, |_| total(&transaction.output))),
        "fee": fee.map(|fee| signed_btc(-fee)),
        "details": details(wallet, record, &Filter::default()),
        "hex": const_hex::encode(encode_transaction(transaction)),
        "decoded": is_verbose.then(|| render::transaction(transaction, &[])),
        "lastprocessedblock": last_processed_block(ledger),
    });
    Ok(object([summary(wallet, record), own]))
}

async fn read_history_labels(wallet: &mut Wallet) -> Result<()> {
    let txids = Vec::from_iter(wallet.ledger.records.iter().map(|record| record.txid));
    wallet.read_labels_of(&txids).await
}

pub(super) async fn listtransactions(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let label = call
        .get::<Option<String>>("label")?
        .filter(|label| label != "*");
    if label.as_deref() == Some("") {
        return Err(invalid(
            "Label argument must be a valid label name or \"*\".",
        ));
    }
    let count =
        usize::try_from(call.get_or("count", 10_i64)?).map_err(|_| invalid("Negative count"))?;
    let skip =
        usize::try_from(call.get_or("skip", 0_i64)?).map_err(|_| invalid("Negative from"))?;
    let filter = Filter {
        label,
        ..Filter::default()
    };
    read_history_labels(wallet).await?;
    let newest = wallet
        .ledger
        .records
        .iter()
        .rev()
        .flat_map(|record| entries(wallet, record, &filter));
    let mut listed: Vec<Value> = newest.skip(skip).take(count).collect();
    listed.reverse();
    Ok(listed.into())
}

pub(super) async fn listsinceblock(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    read_history_labels(wallet).await?;
    let (ledger, target) = (&wallet.ledger, call.get_or("target_confirmations", 1_i64)?);
    if target < 1 {
        return Err(invalid("Invalid parameter"));
    }
    let filter = Filter {
        label: check_label(call.get("label")?)?,
        includes_change: call.get_or("include_change", false)?,
        includes_conflicted: false,
    };
    let (fork, removed) = if call.get_or("blockhash", String::new())?.is_empty() {
        (0, Vec::new())
    } else {
        find_fork(wallet, call.get("blockhash")?, &filter).await?
    };
    let last = match u32::try_from(i64::from(ledger.height) + 1 - target).unwrap_or(0) {
        height if height == ledger.height => ledger.tip,
        height => active_hash(&wallet.node, height).await?,
    };
    let depth = i64::from(ledger.height.saturating_sub(fork));
    let records = ledger
        .records
        .iter()
        .filter(|record| ledger.confirmations(record).abs() <= depth);
    Ok(object([json!({
        "transactions": records.flat_map(|record| entries(wallet, record, &filter)).collect::<Value>(),
        "removed": call.get_or("include_removed", true)?.then_some(removed),
        "lastblock": last,
    })]))
}

/// Returns the height at which a block's branch joins the active chain, and the wallet's entries in the blocks above that.
async fn find_fork(wallet: &Wallet, hash: HashHex, filter: &Filter) -> Result<(u32, Vec<Value>)> {
    let unknown = || Code::INVALID_ADDRESS_OR_KEY.error("Block not found");
    let mut header = wallet
        .node
        .block(hash)
        .await
        .found()?
        .ok_or_else(unknown)?
        .header;
    let mut removed = Vec::new();
    let filter = &Filter {
        includes_conflicted: true,
        ..filter.clone()
    };
    while header.confirmations == 0 {
        for transaction in decode::<Block>(&wallet.node.block_raw(header.hash).await?)?.txdata {
            if let Some(record) = wallet.ledger.get(transaction.compute_txid()) {
                removed.extend(entries(wallet, record, filter));
            }
        }
        header = wallet.node.block(header.previous_block_hash).await?.header;
    }
    Ok((header.height, removed))
}

pub(super) async fn abandontransaction(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let txid = typed_hash(call.get("txid")?);
    wallet.abandon_in_account(txid).await?;
    let ledger = &mut wallet.ledger;
    ledger.refresh_mempool(&wallet.node).await?;
    if ledger.confirmations(ledger.find(txid)?) != 0 || ledger.mempool.contains_key(&txid) {
        return Err(Code::INVALID_ADDRESS_OR_KEY.error("Transaction not eligible for abandonment"));
    }
    for txid in ledger.with_descendants([txid]) {
        ledger.record(Entry::Abandoned {
            txid,
            abandoned: true,
        })?;
    }
    Ok(Value::Null)
}

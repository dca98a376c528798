//! Balances and unspent outputs.

use std::collections::{BTreeMap, BTreeSet};

use bitcoin::Script;
use bitcoin::psbt::Output;
use serde_json::{Value, json};
use synod_api::AmountSat;

use super::addresses::encode_address;
use super::coins::{Coin, total};
use super::fees::fixed_rate;
use super::ledger::Ledger;
use super::options::{Options, address_script};
use super::{Wallet, invalid, object, refuse_avoid_reuse};
use crate::amount::{btc, signed_btc};
use crate::call::Call;
use crate::descriptor::Derived;
use crate::error::{Code, Result};
use crate::json::Object;

/// The version that Core gives a descriptor wallet; clients infer features from it.
const WALLET_VERSION: u32 = 169_900;
const METHOD_DEPRECATED: Code = Code(-32);
const DEFAULT_MAX_CONFIRMATIONS: i64 = 9_999_999;
#[rustfmt::skip]
const QUERY_OPTIONS: &[&str] = &["include_immature_coinbase", "maximumAmount", "maximumCount", "minimumAmount", "minimumSumAmount"];

fn sum(coins: &[Coin<'_>], counts: impl Fn(&Coin<'_>) -> bool) -> Value {
    signed_btc(total(
        coins
            .iter()
            .filter(|coin| counts(coin))
            .map(|coin| coin.output),
    ))
}

/// Returns the trusted, the untrusted pending and the immature balance.
fn balances(ledger: &Ledger) -> [Value; 3] {
    let coins = ledger.coins();
    [
        sum(&coins, |coin| coin.is_trusted && !coin.is_immature),
        sum(&coins, |coin| !coin.is_trusted),
        sum(&coins, |coin| coin.is_immature),
    ]
}

pub(super) fn last_processed_block(ledger: &Ledger) -> Value {
    json!({"hash": ledger.tip, "height": ledger.height})
}

pub(super) async fn getbalance(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    if call
        .get::<Option<String>>("dummy")?
        .is_some_and(|dummy| dummy != "*")
    {
        let message = "dummy first argument must be excluded or set to \"*\".";
        return Err(METHOD_DEPRECATED.error(message));
    }
    refuse_avoid_reuse(call)?;
    let least: i64 = call.get_or("minconf", 0)?;
    Ok(sum(&wallet.ledger.coins(), |coin| {
        coin.is_trusted && !coin.is_immature && coin.confirmations >= least
    }))
}

pub(super) async fn getbalances(_: &Call, wallet: &mut Wallet) -> Result<Value> {
    let [trusted, pending, immature] = balances(&wallet.ledger);
    Ok(json!({
        "mine": {"trusted": trusted, "untrusted_pending": pending, "immature": immature},
        "lastprocessedblock": last_processed_block(&wallet.ledger),
    }))
}

pub(super) async fn getunconfirmedbalance(_: &Call, wallet: &mut Wallet) -> Result<Value> {
    let [_, pending, _] = balances(&wallet.ledger);
    Ok(pending)
}

pub(super) async fn getwalletinfo(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let ledger = &wallet.ledger;
    let [trusted, pending, immature] = balances(ledger);
    let roles = || ledger.keychains.all.iter().map(|keychain| &keychain.role);
    let keypool = |internal: bool| -> u32 {
        roles()
            .filter(|role| role.active && role.internal == internal)
            .map(|role| role.range.end - role.next)
            .sum()
    };
    let times = roles()
        .map(|role| role.timestamp)
        .chain(ledger.records.iter().map(|record| record.time));
    // `createwallet` refuses every option that would change the constant fields. Clients tell a descriptor wallet by its format.
    Ok(object([json!({
        "walletname": wallet.alias,
        "walletversion": WALLET_VERSION,
        "format": "sqlite",
        "balance": trusted,
        "unconfirmed_balance": pending,
        "immature_balance": immature,
        "txcount": ledger.records.len(),
        "keypoolsize": keypool(false),
        "keypoolsize_hd_internal": keypool(true),
        "paytxfee": btc(fixed_rate(call, wallet)),
        "private_keys_enabled": !ledger.flags.watch_only,
        "avoid_reuse": false,
        "scanning": false,
        "descriptors": true,
        "external_signer": false,
        "blank": ledger.flags.blank,
        "birthtime": times.min(),
        "lastprocessedblock": last_processed_block(ledger),
    })]))
}

pub(super) async fn listunspent(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let depths = call.get_or("minconf", 1)?..=call.get_or("maxconf", DEFAULT_MAX_CONFIRMATIONS)?;
    let addresses: Vec<String> = call.get_or("addresses", Vec::new())?;
    let mut scripts = BTreeSet::new();
    for address in &addresses {
        if !scripts.insert(address_script(address)?) {
            return Err(invalid(format!(
                "Invalid parameter, duplicated address: {address}"
            )));
        }
    }
    let includes_unsafe = call.get_or("include_unsafe", true)?;
    let options = Options::check(
        call.get_or("query_options", Object::default())?,
        QUERY_OPTIONS,
    )?;
    let amount = |name: &'static str, default: u64| -> Result<u64> {
        Ok(options
            .get::<AmountSat>(name)?
            .map_or(default, AmountSat::to_sat))
    };
    let amounts = amount("minimumAmount", 0)?..=amount("maximumAmount", u64::MAX)?;
    let (enough, most) = (
        amount("minimumSumAmount", u64::MAX)?,
        options.get_or("maximumCount", 0_u32)?,
    );
    let includes_immature = options.get_or("include_immature_coinbase", false)?;
    let paid = wallet
        .ledger
        .coins()
        .iter()
        .filter_map(|coin| encode_address(&coin.output.script_pubkey))
        .collect();
    wallet.read_labels(paid).await?;
    let (mut coins, locked) = (wallet.ledger.coins(), wallet.locked_coins());
    coins.retain(|coin| {
        !locked.contains(&coin.outpoint)
            && (includes_immature || !coin.is_immature)
            && (includes_unsafe || coin.is_trusted)
            && depths.contains(&coin.confirmations)
            && amounts.contains(&coin.output.value.to_sat())
            && (scripts.is_empty() || scripts.contains(&coin.output.script_pubkey))
    });
    let (mut listed, mut sum, mut described) = (Vec::new(), 0, BTreeMap::new());
    for coin in coins {
        sum += coin.output.value.to_sat();
        let script = &coin.output.script_pubkey;
        let shared = described
            .entry(script)
            .or_insert_with(|| describe_script(wallet, script));
        listed.push(object([shared.clone(), describe_coin(wallet, &coin)]));
        if sum >= enough || listed.len() == most as usize {
            break;
        }
    }
    Ok(listed.into())
}

/// Returns the fields that the coins of a script share.
fn describe_script(wallet: &Wallet, script: &Script) -> Value {
    let keychains = &wallet.ledger.keychains;
    let (derived, mut known) = (keychains.solve(script), Output::default());
    if let Some(derived) = derived
        .as_ref()
        .filter(|_| script.is_p2sh() || script.is_p2wsh())
    {
        derived.update_output(&mut known);
    }
    json!({
        "address": encode_address(script),
        "label": wallet.label(script),
        "redeemScript": known.redeem_script,
        "witnessScript": known.witness_script,
        "scriptPubKey": script,
        // Core says so of every coin of a descriptor wallet, even without its keys.
        "spendable": true,
        "solvable": derived.is_some(),
        "desc": derived.as_ref().map(Derived::text),
        "parent_descs": keychains.parent_texts(script),
    })
}

fn describe_coin(wallet: &Wallet, coin: &Coin<'_>) -> Value {
    let entry = wallet
        .ledger
        .mempool
        .get(&coin.outpoint.txid)
        .map(|found| &found.entry);
    json!({
        "txid": coin.outpoint.txid,
        "vout": coin.outpoint.vout,
        "amount": btc(coin.output.value.to_sat()),
        "confirmations": coin.confirmations,
        "ancestorcount": entry.map(|entry| entry.ancestor_count),
        "ancestorsize": entry.map(|entry| entry.ancestor_vsize),
        "ancestorfees": entry.map(|entry| entry.ancestor_fee_sat.to_sat()),
        "safe": coin.is_trusted,
    })
}

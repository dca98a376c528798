//! Balances and unspent outputs.

use bitcoin::{Script, ScriptBuf};
use serde_json::{Value, json};
use synod_api::AmountSat;
use synod_api::wallet::raw::{WalletOutput, WalletState};

use super::addresses::{Keychains, address_of, label_of};
use super::{MAX_PAGES, PAGE, Wallet, object, refuse_avoid_reuse, too_many};
use crate::amount::btc;
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::{Object, parse_address};

/// The version that Core gives a descriptor wallet; clients infer features from it.
const WALLET_VERSION: u32 = 169_900;
const METHOD_DEPRECATED: Code = Code(-32);
const DEFAULT_MAX_CONFIRMATIONS: i64 = 9_999_999;

/// A wallet's unspent outputs.
pub(super) struct Outputs {
    state: WalletState,
    pub(super) items: Vec<WalletOutput>,
}

impl Outputs {
    pub(super) async fn of(wallet: &Wallet<'_>) -> Result<Self> {
        let (mut items, mut cursor) = (Vec::new(), None);
        for _ in 0..MAX_PAGES {
            let page = wallet.client.outputs(&wallet.name, PAGE, cursor.as_deref());
            let page = page.await?;
            items.extend(page.items);
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(Self {
                    state: page.state,
                    items,
                });
            }
        }
        Err(too_many("unspent outputs"))
    }

    fn sum(&self, counts: impl Fn(&WalletOutput) -> bool) -> Value {
        let counted = self.items.iter().filter(|it| counts(it));
        btc(counted.map(|it| it.amount_sat.to_sat()).sum::<u64>())
    }

    /// Returns the trusted, the untrusted pending and the immature balance.
    fn balances(&self) -> [Value; 3] {
        [
            self.sum(|it| it.trusted && !it.immature),
            self.sum(|it| !it.trusted && !it.immature),
            self.sum(|it| it.immature),
        ]
    }
}

pub(super) fn last_processed_block(state: &WalletState) -> Value {
    json!({"hash": state.tip_hash, "height": state.tip_height})
}

pub(super) async fn getbalance(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    if call
        .get::<Option<String>>("dummy")?
        .is_some_and(|it| it != "*")
    {
        let message = "dummy first argument must be excluded or set to \"*\".";
        return Err(METHOD_DEPRECATED.error(message));
    }
    refuse_avoid_reuse(&call)?;
    let least: i64 = call.get_or("minconf", 0)?;
    let outputs = Outputs::of(&wallet).await?;
    Ok(outputs.sum(|it| it.trusted && !it.immature && i64::from(it.confirmations) >= least))
}

pub(super) async fn getbalances(call: Call) -> Result<Value> {
    let outputs = Outputs::of(&Wallet::of(&call).await?).await?;
    let [trusted, pending, immature] = outputs.balances();
    Ok(json!({
        "mine": {"trusted": trusted, "untrusted_pending": pending, "immature": immature},
        "lastprocessedblock": last_processed_block(&outputs.state),
    }))
}

pub(super) async fn getwalletinfo(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let outputs = Outputs::of(&wallet).await?;
    let [trusted, pending, immature] = outputs.balances();
    // `createwallet` refuses every option that would change the constant fields.
    Ok(json!({
        "walletname": wallet.alias,
        "walletversion": WALLET_VERSION,
        "format": "sqlite",
        "balance": trusted,
        "unconfirmed_balance": pending,
        "immature_balance": immature,
        "txcount": outputs.state.transactions,
        "keypoolsize": outputs.state.lookahead,
        "keypoolsize_hd_internal": outputs.state.lookahead,
        "paytxfee": btc(call.context.wallet_settings.pay_fee_sat_kvb),
        "private_keys_enabled": true,
        "avoid_reuse": false,
        "scanning": false,
        "descriptors": true,
        "external_signer": false,
        "blank": false,
        "lastprocessedblock": last_processed_block(&outputs.state),
    }))
}

pub(super) async fn listunspent(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let depths = call.get_or("minconf", 1)?..=call.get_or("maxconf", DEFAULT_MAX_CONFIRMATIONS)?;
    let scripts = scripts_of(&call.get_or("addresses", Vec::new())?)?;
    let includes_unsafe = call.get_or("include_unsafe", true)?;
    let options: Object = call.get_or("query_options", Object::default())?;
    let amount = |name| {
        Ok::<_, crate::error::RpcError>(
            options
                .get::<Option<AmountSat>>(name)?
                .map(AmountSat::to_sat),
        )
    };
    let amounts =
        amount("minimumAmount")?.unwrap_or(0)..=amount("maximumAmount")?.unwrap_or(u64::MAX);
    let enough = amount("minimumSumAmount")?.unwrap_or(u64::MAX);
    let most = options
        .get::<Option<u32>>("maximumCount")?
        .filter(|it| *it > 0);
    let includes_immature = options.get::<Option<bool>>("include_immature_coinbase")? == Some(true);
    let mut outputs = Outputs::of(&wallet).await?.items;
    outputs.retain(|it| {
        let is_address = |script: &ScriptBuf| script.as_bytes() == it.script_pubkey.as_bytes();
        !it.locked
            && (includes_immature || !it.immature)
            && (includes_unsafe || it.trusted)
            && depths.contains(&it.confirmations.into())
            && amounts.contains(&it.amount_sat.to_sat())
            && (scripts.is_empty() || scripts.iter().any(is_address))
    });
    let keychains = Keychains::of(&wallet).await?;
    let (mut listed, mut sum) = (Vec::new(), 0);
    for output in outputs.into_iter().take(most.unwrap_or(u32::MAX) as usize) {
        sum += output.amount_sat.to_sat();
        listed.push(describe(output, &keychains)?);
        if sum >= enough {
            break;
        }
    }
    Ok(listed.into())
}

fn scripts_of(addresses: &[String]) -> Result<Vec<ScriptBuf>> {
    let script = |text: &String| {
        let invalid =
            || Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid Bitcoin address: {text}"));
        Ok(parse_address(text).ok_or_else(invalid)?.script_pubkey())
    };
    addresses.iter().map(script).collect()
}

fn describe(output: WalletOutput, keychains: &Keychains) -> Result<Value> {
    let key = keychains.derive(output.key)?;
    Ok(object([json!({
        "txid": output.txid,
        "vout": output.vout,
        "address": address_of(Script::from_bytes(output.script_pubkey.as_bytes())),
        "label": label_of(output.key, output.label),
        "redeemScript": key.redeem_script.map(|it| it.to_hex_string()),
        "scriptPubKey": output.script_pubkey,
        "amount": btc(output.amount_sat.to_sat()),
        "confirmations": output.confirmations,
        "spendable": true,
        "solvable": true,
        "desc": key.descriptor,
        "parent_descs": [keychains.parent(output.key)],
        "safe": output.trusted,
    })]))
}

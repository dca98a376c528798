//! Paying, funding raw transactions and bumping fees.

use bitcoin::absolute::LockTime;
use bitcoin::consensus::serialize;
use bitcoin::transaction::Version;
use bitcoin::{Amount, Transaction, TxOut};
use serde_json::{Value, json};
use synod_api::AmountSat;
use synod_api::wallet::raw::{FundTransaction, SendTransaction};
use synod_api::wallet::{FeeBumpKind, MendPayment};

use super::addresses::check_type;
use super::fees::{FeeOptions, FeeRate};
use super::history::Known;
use super::{INSUFFICIENT_FUNDS, WALLET_ERROR, Wallet, refusal, refuse_avoid_reuse, refuse_if};
use crate::amount::{btc, signed_btc};
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::{Json, Object, parse_address, parse_hex};
use crate::render::decode_transaction;

/// The options of `fundrawtransaction`. `includeWatching` has no effect, since no wallet has watch-only coins.
pub(super) const FUND_OPTIONS: &[&str] = &[
    "add_inputs",
    "include_unsafe",
    "minconf",
    "changeAddress",
    "changePosition",
    "change_type",
    "includeWatching",
    "lockUnspents",
    "fee_rate",
    "feeRate",
    "subtractFeeFromOutputs",
    "replaceable",
    "conf_target",
    "estimate_mode",
];
/// The options of `bumpfee`.
pub(super) const BUMP_OPTIONS: &[&str] =
    &["conf_target", "fee_rate", "replaceable", "estimate_mode"];
/// What a bump without a rate adds, in satoshis per 1000 virtual bytes (Core 28: `WALLET_INCREMENTAL_RELAY_FEE`, and 1).
const BUMP_SAT_KVB: u64 = 5001;

pub(super) async fn sendtoaddress(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    refuse_avoid_reuse(&call)?;
    refuse_if(
        !call.get_or("comment_to", String::new())?.is_empty(),
        "comment_to",
    )?;
    let output = output(&call.get::<String>("address")?, call.get("amount")?)?;
    let payers = Vec::from_iter(call.get_or("subtractfeefromamount", false)?.then_some(0));
    send(&call, &wallet, vec![output], payers).await
}

pub(super) async fn sendmany(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    if !call.get_or("dummy", String::new())?.is_empty() {
        return Err(Code::INVALID_PARAMETER.error("Dummy value must be set to \"\""));
    }
    let subtracted: Vec<String> = call.get_or("subtractfeefrom", Vec::new())?;
    let (mut outputs, mut payers) = (Vec::new(), Vec::new());
    let mut scripts = std::collections::BTreeSet::new();
    for (index, (address, amount)) in (0..).zip(call.get::<Object>("amounts")?.members()) {
        let output = output(address, amount.get()?)?;
        if !scripts.insert(output.script_pubkey.clone()) {
            let message = format!("Invalid parameter, duplicated address: {address}");
            return Err(Code::INVALID_PARAMETER.error(message));
        }
        outputs.push(output);
        payers.extend(subtracted.iter().any(|it| it == address).then_some(index));
    }
    send(&call, &wallet, outputs, payers).await
}

fn output(address: &str, amount: AmountSat) -> Result<TxOut> {
    let invalid =
        || Code::INVALID_ADDRESS_OR_KEY.error(format!("Invalid Bitcoin address: {address}"));
    Ok(TxOut {
        value: Amount::from_sat(amount.to_sat()),
        script_pubkey: parse_address(address).ok_or_else(invalid)?.script_pubkey(),
    })
}

/// Pays outputs, of which `payers` bear the fee. Core reports every failure to build a payment as -6.
async fn send(
    call: &Call,
    wallet: &Wallet<'_>,
    output: Vec<TxOut>,
    payers: Vec<u32>,
) -> Result<Value> {
    let rate = FeeOptions::read(|name| call.get(name))?;
    let rate = rate.choose(call, INSUFFICIENT_FUNDS).await?;
    let transaction = Transaction {
        version: Version::TWO,
        lock_time: LockTime::ZERO,
        input: Vec::new(),
        output,
    };
    let body = SendTransaction {
        fund: FundTransaction {
            fee_from_outputs: payers,
            ..funding(call, &transaction, &rate, call.get("replaceable")?)?
        },
        label: call.get("comment")?,
    };
    let is_verbose = call.get_or("verbose", false)?;
    let paid = wallet.client.send_transaction(&wallet.name, &body).await;
    let txid = paid.map_err(|it| refusal(INSUFFICIENT_FUNDS, it))?.txid;
    Ok(if is_verbose {
        json!({"txid": txid, "fee_reason": rate.reason})
    } else {
        json!(txid)
    })
}

/// Returns the default funding of a transaction.
fn funding(
    call: &Call,
    transaction: &Transaction,
    rate: &FeeRate,
    replaceable: Option<bool>,
) -> Result<FundTransaction> {
    let settings = &call.context.wallet_settings;
    let max_fee = AmountSat::new(settings.max_fee_sat);
    Ok(FundTransaction {
        raw: serialize(transaction).into(),
        fee_rate_sat_vb: rate.sat_vb(),
        max_fee_sat: max_fee.map_err(|_| WALLET_ERROR.error("-maxtxfee is out of range"))?,
        fee_from_outputs: Vec::new(),
        add_inputs: true,
        replaceable: replaceable.unwrap_or(settings.is_replaceable),
        unconfirmed: false,
        min_confirmations: 0,
        change_script: None,
        change_position: None,
    })
}

/// Reads the parameter `options`, and refuses the members that are not supported.
fn options<'a>(call: &'a Call, supported: &[&str]) -> Result<Object<'a>> {
    let options: Object = call.get_or("options", Object::default())?;
    for (name, value) in options.members() {
        refuse_if(
            !supported.contains(&name) && value.kind() != "null",
            &format!("the option {name}"),
        )?;
    }
    Ok(options)
}

pub(super) async fn fundrawtransaction(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let (bytes, is_witness) = (
        parse_hex(&call.get::<String>("hexstring")?),
        call.get("iswitness")?,
    );
    let transaction = bytes.and_then(|it| decode_transaction(&it, is_witness));
    let transaction = transaction.ok_or_else(|| Code::DESERIALIZATION.error("TX decode failed"))?;
    let options = options(&call, FUND_OPTIONS)?;
    let flag = |name| options.get::<Option<bool>>(name);
    refuse_if(flag("lockUnspents")? == Some(true), "lockUnspents")?;
    check_type(&wallet, options.get("change_type")?).await?;
    let mut rate = FeeOptions::read(|name| options.get::<Json>(name))?;
    if let Some(btc_kvb) = options.get::<Option<AmountSat>>("feeRate")?
        && rate.sat_kvb.replace(btc_kvb.to_sat()).is_some()
    {
        let message = "Cannot specify both fee_rate (sat/vB) and feeRate (BTC/kvB)";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let change = options.get::<Option<String>>("changeAddress")?.map(|text| {
        let message = "Change address must be a valid bitcoin address";
        parse_address(&text).ok_or_else(|| Code::INVALID_ADDRESS_OR_KEY.error(message))
    });
    let rate = rate.choose(&call, WALLET_ERROR).await?;
    let body = FundTransaction {
        fee_from_outputs: options
            .get::<Option<_>>("subtractFeeFromOutputs")?
            .unwrap_or_default(),
        add_inputs: flag("add_inputs")?.unwrap_or(true),
        unconfirmed: flag("include_unsafe")?.unwrap_or(false),
        min_confirmations: options.get::<Option<_>>("minconf")?.unwrap_or(0),
        change_script: change
            .transpose()?
            .map(|it| it.script_pubkey().into_bytes().into()),
        change_position: options.get("changePosition")?,
        ..funding(&call, &transaction, &rate, flag("replaceable")?)?
    };
    let count = u32::try_from(transaction.output.len()).unwrap_or(u32::MAX);
    if body.change_position.is_some_and(|it| it > count)
        || body.fee_from_outputs.iter().any(|it| *it >= count)
    {
        let message = "changePosition or subtractFeeFromOutputs is out of bounds";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    let funded = wallet.client.fund_transaction(&wallet.name, &body).await;
    let funded = funded.map_err(|it| refusal(WALLET_ERROR, it))?;
    Ok(json!({
        "hex": funded.raw,
        "fee": btc(funded.fee_sat.to_sat()),
        "changepos": funded.change_position.map_or(-1, i64::from),
    }))
}

pub(super) async fn bumpfee(call: Call) -> Result<Value> {
    let wallet = Wallet::of(&call).await?;
    let options = options(&call, BUMP_OPTIONS)?;
    refuse_if(
        options.get::<Option<bool>>("replaceable")? == Some(false),
        "replaceable=false in bumpfee",
    )?;
    let known = Known::find(&wallet, call.get("txid")?).await?;
    let (txid, old_fee) = (known.body.txid, known.fee_sat().unwrap_or(0));
    if known.body.confirmations != 0 {
        return Err(WALLET_ERROR
            .error("Transaction has been mined, or is conflicted with a mined transaction"));
    }
    if let Some(later) = known.body.replaced_by {
        let message = format!(
            "Cannot bump transaction {txid} which was already bumped by transaction {later}"
        );
        return Err(WALLET_ERROR.error(message));
    }
    let wanted = FeeOptions::read(|name| options.get::<Json>(name))?;
    let mut rate = wanted.choose(&call, WALLET_ERROR).await?;
    let vsize = known.transaction.vsize() as u64;
    if wanted.sat_kvb.is_none() {
        let old_rate = u64::try_from(old_fee).unwrap_or(0) * 1000 / vsize;
        rate.sat_kvb = rate.sat_kvb.max(old_rate + BUMP_SAT_KVB);
    }
    if rate.sat_kvb.saturating_mul(vsize) / 1000 > call.context.wallet_settings.max_fee_sat {
        return Err(WALLET_ERROR
            .error("Specified or calculated fee is too high (cannot be higher than -maxtxfee)"));
    }
    let how = MendPayment {
        fee_rate_sat_vb: Some(rate.sat_vb()),
        ..MendPayment::default()
    };
    let bumped = wallet
        .client
        .mend(&wallet.name, (txid, FeeBumpKind::Bump), &how);
    let bumped = bumped.await.map_err(|error| match error.code() {
        Some("later-payments") => {
            Code::INVALID_PARAMETER.error("Transaction has descendants in the wallet")
        }
        Some("fee-too-low") => {
            Code::INVALID_PARAMETER.error(format!("Insufficient total fee: {error}"))
        }
        _ => refusal(WALLET_ERROR, error),
    })?;
    Ok(json!({
        "txid": bumped.txid,
        "origfee": signed_btc(old_fee),
        "fee": btc(bumped.fee_sat.to_sat()),
        "errors": [],
    }))
}

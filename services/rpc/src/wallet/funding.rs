//! `fundrawtransaction` and `walletcreatefundedpsbt`, and the options that they share with `send`.

use std::collections::{BTreeMap, BTreeSet};

use bitcoin::{OutPoint, ScriptBuf, Transaction};
use serde_json::{Value, json};

use super::builder::{Funded, Funding, MAX_STANDARD_WEIGHT};
use super::coins::total;
use super::fees::FeeOptions;
use super::keychains::Satisfaction;
use super::options::{self, Options, address_script, outpoint};
use super::selection::{EMPTY_INPUT_WEIGHT, Input};
use super::{AddressType, WALLET_ERROR, Wallet, invalid, object};
use crate::amount::signed_btc;
use crate::call::Call;
use crate::descriptor::Descriptor;
use crate::error::{Code, Result};
use crate::json::{Object, parse_hex};
use crate::methods::unsigned_transaction;
use crate::psbt;
use crate::render::{decode_transaction, encode_transaction, multisig};
use crate::signing::find_coin;

/// The most keys, scripts and descriptors in `solving_data`.
const MAX_SOLVING_DATA: usize = 1000;
/// In these two methods Core accepts the spelling of `send` too, but ignores it.
const FEE_PAYERS: &str = "subtractFeeFromOutputs";

pub(super) async fn fundrawtransaction(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let is_witness = call.get("iswitness")?;
    let transaction = parse_hex(&call.get::<String>("hexstring")?)
        .and_then(|bytes| decode_transaction(&bytes, is_witness))
        .ok_or_else(|| Code::DESERIALIZATION.error("TX decode failed"))?;
    let options = Options::read(call, options::FUND)?;
    let rate = FeeOptions::from_options(&options)?.allowing_any_rate();
    let payers = options.get_or(FEE_PAYERS, Vec::new())?;
    let funded = fund(call, wallet, transaction, &options, (rate, payers), None).await?;
    wallet.report_funded(&funded.transaction).await?;
    let hex = const_hex::encode(encode_transaction(&funded.transaction));
    Ok(object([summary(&funded), json!({"hex": hex})]))
}

pub(super) async fn walletcreatefundedpsbt(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let options = Options::read(call, options::FUND)?;
    let has_origins = call.get_or("bip32derivs", true)?;
    let transaction = unsigned_transaction(
        call.get("inputs")?,
        call.get("outputs")?,
        call.get_or("locktime", 0)?,
        Some(options.is_replaceable(call)?),
    )?;
    let (rate, inputs) = (
        FeeOptions::from_options(&options)?.allowing_any_rate(),
        call.get_or("inputs", Vec::new())?,
    );
    let payers = options.get_or(FEE_PAYERS, Vec::new())?;
    let funded = fund(
        call,
        wallet,
        transaction,
        &options,
        (rate, payers),
        Some(inputs),
    )
    .await?;
    wallet.report_funded(&funded.transaction).await?;
    let mut unsigned = psbt::from_transaction(funded.transaction.clone());
    wallet.ledger.update_psbt(&mut unsigned);
    if !has_origins {
        super::signing::remove_origins(&mut unsigned);
    }
    Ok(object([
        summary(&funded),
        json!({"psbt": psbt::encode(&unsigned)}),
    ]))
}

fn summary(funded: &Funded) -> Value {
    json!({"fee": signed_btc(funded.fee_sat), "changepos": funded.change_position.map_or(json!(-1), Value::from)})
}

/// Funds a transaction as its options say. `payers` are the outputs that pay the fee. `listed` are its inputs, if the method
/// takes them as a list: they then carry their weights, and by default none is added to them.
pub(super) async fn fund(
    call: &Call,
    wallet: &mut Wallet,
    transaction: Transaction,
    options: &Options<'_>,
    (rate, payers): (FeeOptions, Vec<i64>),
    listed: Option<Vec<Object<'_>>>,
) -> Result<Funded> {
    let locks = options.get_or("lock_unspents|lockUnspents", false)?;
    let mut funding = read_funding(call, options, transaction.output.len())?;
    funding.fee_payers = read_payers(payers, transaction.output.len())?;
    funding.sat_kvb = rate.choose(call, wallet, WALLET_ERROR).await?.sat_kvb;
    funding.adds_inputs =
        options.get_or("add_inputs", listed.as_ref().is_none_or(Vec::is_empty))?;
    let weights = match (listed, options.get::<Vec<Object>>("input_weights")?) {
        (Some(_), Some(_)) => {
            return Err(invalid(
                "Input weights should be specified in inputs rather than in options.",
            ));
        }
        (listed, given) => read_weights(&listed.or(given).unwrap_or_default())?,
    };
    let solutions =
        read_solving_data(&Options(options.get_or("solving_data", Object::default())?))?;
    for input in &transaction.input {
        let outpoint = input.previous_output;
        let output = match wallet.ledger.output(outpoint) {
            Some(output) => output.clone(),
            None => find_coin(&wallet.node, outpoint)
                .await?
                .ok_or_else(|| WALLET_ERROR.error("Unable to find UTXO for external input"))?,
        };
        if let Some(&satisfaction) = weights
            .get(&outpoint)
            .or(solutions.get(&output.script_pubkey))
        {
            funding.described.insert(
                outpoint,
                Input {
                    outpoint,
                    value_sat: total([&output]),
                    satisfaction,
                },
            );
        }
    }
    let funded = wallet.fund(transaction, &funding)?;
    if locks {
        wallet.lock_inputs(&funded.transaction).await?;
    }
    Ok(funded)
}

fn read_funding(call: &Call, options: &Options<'_>, outputs: usize) -> Result<Funding> {
    if outputs == 0 {
        return Err(invalid("TX must have at least one output"));
    }
    let mut funding = Funding::new(&call.context.wallet_settings, 0);
    let change_type = options.get::<AddressType>("change_type")?;
    if let Some(address) = options.get::<String>("change_address|changeAddress")? {
        if change_type.is_some() {
            return Err(invalid(
                "Cannot specify both change address and address type options",
            ));
        }
        let message = "Change address must be a valid bitcoin address";
        funding.change_script =
            Some(address_script(&address).map_err(|error| error.code.error(message))?);
    }
    if let Some(position) = options.get::<i64>("change_position|changePosition")? {
        let position = usize::try_from(position)
            .ok()
            .filter(|position| *position <= outputs);
        funding.change_position =
            Some(position.ok_or_else(|| invalid("changePosition out of bounds"))?);
    }
    if let Some(weight) = options.get::<u32>("max_tx_weight")? {
        funding.max_weight = MAX_STANDARD_WEIGHT.min(weight.into());
    }
    Ok(Funding {
        change_type: change_type.or(funding.change_type),
        is_replaceable: options.is_replaceable(call)?,
        includes_unsafe: options.get_or("include_unsafe", false)?,
        confirmations: options.confirmations()?,
        ..funding
    })
}

fn read_payers(positions: Vec<i64>, outputs: usize) -> Result<BTreeSet<usize>> {
    let mut payers = BTreeSet::new();
    for position in positions {
        let reason = match usize::try_from(position) {
            Err(_) => "negative position",
            Ok(index) if index >= outputs => "position too large",
            Ok(index) if payers.insert(index) => continue,
            Ok(_) => "duplicated position",
        };
        return Err(invalid(format!("Invalid parameter, {reason}: {position}")));
    }
    Ok(payers)
}

fn read_weights(inputs: &[Object<'_>]) -> Result<BTreeMap<OutPoint, Satisfaction>> {
    let mut weights = BTreeMap::new();
    for input in inputs {
        let Some(weight) = input.get::<Option<i64>>("weight")? else {
            continue;
        };
        // A given weight includes the byte that counts the items of the witness.
        let (least, weight) = (EMPTY_INPUT_WEIGHT + 1, u64::try_from(weight).unwrap_or(0));
        if !(least..=MAX_STANDARD_WEIGHT).contains(&weight) {
            return Err(invalid(format!(
                "Invalid parameter, weight cannot be less than {least} or greater than {MAX_STANDARD_WEIGHT}"
            )));
        }
        weights.insert(
            outpoint(input)?,
            Satisfaction {
                weight: weight - least,
                is_segwit: true,
            },
        );
    }
    Ok(weights)
}

/// Returns the scripts that `solving_data` describes. Of its `scripts` only multisig adds to what `pubkeys` tell.
fn read_solving_data(data: &Options<'_>) -> Result<BTreeMap<ScriptBuf, Satisfaction>> {
    let mut texts: Vec<String> = data.get_or("descriptors", Vec::new())?;
    let keys: Vec<String> = data.get_or("pubkeys", Vec::new())?;
    let scripts: Vec<ScriptBuf> = data.get_or("scripts", Vec::new())?;
    if texts.len() + keys.len() + scripts.len() > MAX_SOLVING_DATA {
        return Err(invalid(format!(
            "solving_data has more than {MAX_SOLVING_DATA} items"
        )));
    }
    texts.extend(keys.iter().map(|key| format!("combo({key})")));
    for (_, inner) in scripts.iter().filter_map(|script| multisig(script)) {
        let wrapped = [
            format!("sh({inner})"),
            format!("wsh({inner})"),
            format!("sh(wsh({inner}))"),
        ];
        texts.extend(
            wrapped
                .into_iter()
                .filter(|text| Descriptor::parse(text).is_ok()),
        );
    }
    let mut solutions = BTreeMap::new();
    for text in texts {
        for derived in Descriptor::parse(&text)?.derive(0)? {
            solutions.extend(Satisfaction::estimate(&derived).map(|size| (derived.script, size)));
        }
    }
    Ok(solutions)
}

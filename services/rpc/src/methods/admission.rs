//! Testing and submitting transactions.

use bitcoin::Transaction;
use serde_json::{Map, Value, json};
use synod_api::node::MAX_PACKAGE;
use synod_api::node::admission::{Admission, Admit, Admitted, DEFAULT_FEE_LIMIT, NO_FEE_LIMIT};
use synod_api::{AmountSat, ClientError, NodeClient};

use super::outputs::is_coin;
use crate::amount::{btc, signed_btc};
use crate::call::Call;
use crate::error::{Code, Found, Result, RpcError};
use crate::json::Json;
use crate::render::{encode_transaction, hash_hex, is_unspendable, without_nulls};

/// The lowest `maxfeerate` that is refused, in sat/kvB.
const ABSURD_FEE_RATE: u32 = 100_000_000;
const MISSING_INPUTS: &str = "bad-txns-inputs-missingorspent";
/// The package's code when the fault is with one transaction.
const TRANSACTION_FAILED: &str = "transaction failed";

/// Reads `maxfeerate` in sat/kvB, as the node takes it.
fn max_fee_rate(call: &Call) -> Result<u32> {
    let limit = call.get::<Option<AmountSat>>("maxfeerate")?;
    let limit =
        u32::try_from(limit.map_or(DEFAULT_FEE_LIMIT.into(), u64::from)).unwrap_or(u32::MAX);
    if limit >= ABSURD_FEE_RATE {
        let message = "Fee rates larger than or equal to 1BTC/kvB are not accepted";
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    Ok(if limit == 0 { NO_FEE_LIMIT } else { limit })
}

/// Tests or submits transactions under the call's `maxfeerate`.
async fn admit(call: &Call, transactions: &[Transaction], dry_run: bool) -> Result<Admitted> {
    let encoded = transactions.iter().map(|it| encode_transaction(it).into());
    let request = Admit {
        transactions: encoded.collect(),
        dry_run,
        max_fee_sat_kvb: Some(max_fee_rate(call)?),
    };
    let admitted = call.context.node.admit(&request).await;
    admitted.map_err(|error| match error.code() {
        Some("tx-malformed") => Code::DESERIALIZATION
            .error("TX decode failed. Make sure the tx has at least one input."),
        _ => error.into(),
    })
}

fn package_of(call: &Call, name: &'static str) -> Result<Vec<Transaction>> {
    let items: Vec<Json> = call.get(name)?;
    if !(1..=MAX_PACKAGE).contains(&items.len()) {
        let message = format!("Array must contain between 1 and {MAX_PACKAGE} transactions.");
        return Err(Code::INVALID_PARAMETER.error(message));
    }
    items.into_iter().map(Json::get).collect()
}

fn check_burn(call: &Call, transactions: &[Transaction]) -> Result<()> {
    let limit = call.get_or("maxburnamount", AmountSat::ZERO)?.to_sat();
    let outputs = transactions.iter().flat_map(|it| &it.output);
    let mut burned = outputs.filter(|it| {
        is_unspendable(&it.script_pubkey) || it.script_pubkey.instructions().any(|it| it.is_err())
    });
    if burned.any(|it| it.value.to_sat() > limit) {
        let message = "Unspendable output exceeds maximum configured by user (maxburnamount)";
        return Err(Code::VERIFY.error(message));
    }
    Ok(())
}

/// Returns Core's reject reason, which includes the script error.
fn reason(code: &str, script_message: Option<&str>) -> String {
    script_message.map_or_else(|| code.to_owned(), |it| format!("{code} ({it})"))
}

/// Returns the reject reason with its explanation. Clients compare the one for missing inputs exactly.
fn explained(code: &str, detail: &str, script_message: Option<&str>) -> String {
    if script_message.is_some() || code == MISSING_INPUTS {
        reason(code, script_message)
    } else {
        format!("{code}, {detail}")
    }
}

/// Correctness: the node must not hold a transaction with missing inputs, and accept it after the caller was told that it failed.
pub(super) async fn sendrawtransaction(call: Call) -> Result<Value> {
    let (node, transactions) = (&call.context.node, [call.get("hexstring")?]);
    check_burn(&call, &transactions)?;
    let [transaction] = &transactions;
    let (raw, limit) = (encode_transaction(transaction), max_fee_rate(&call)?);
    let problem = match node.submit_transaction_within(raw, Some(limit)).await {
        Ok(submitted) => return Ok(json!(submitted.txid)),
        Err(ClientError::Problem(problem)) => problem,
        Err(error) => return Err(error.into()),
    };
    // Only a test has Core's text of a script error, and decides while the node may be behind.
    let (code, message) = match admit(&call, &transactions, true).await?.results.pop() {
        Some(Admission::Rejected {
            code,
            detail,
            script_message,
        }) if code != "txn-already-in-mempool" => {
            let message = explained(&code, &detail, script_message.as_deref());
            (code, message)
        }
        _ if problem.status == 422 => {
            let message = explained(&problem.code, &problem.detail, None);
            (problem.code, message)
        }
        _ => return Err(ClientError::Problem(problem).into()),
    };
    if code == "txn-same-nonwitness-data-in-mempool" {
        return Ok(json!(hash_hex(transaction.compute_txid())));
    }
    Err(rejection(node, transaction, &code, message).await?)
}

async fn rejection(
    node: &NodeClient,
    transaction: &Transaction,
    code: &str,
    message: String,
) -> Result<RpcError> {
    Ok(match code {
        MISSING_INPUTS | "txn-already-known" if has_coin(node, transaction).await? => {
            Code::ALREADY_IN_UTXO_SET.error("Transaction outputs already in utxo set")
        }
        MISSING_INPUTS => Code::VERIFY.error(message),
        "max-fee-exceeded" => Code::VERIFY
            .error("Fee exceeds maximum configured by user (e.g. -maxtxfee, maxfeerate)"),
        _ => Code::VERIFY_REJECTED.error(message),
    })
}

/// Returns whether the transaction is confirmed and has an unspent output.
async fn has_coin(node: &NodeClient, transaction: &Transaction) -> Result<bool> {
    let txid = hash_hex(transaction.compute_txid());
    for (vout, _) in (0..).zip(&transaction.output) {
        match node.output(txid, vout).await.found()? {
            Some(output) if is_coin(&output) => return Ok(true),
            Some(_) => {}
            None => break,
        }
    }
    Ok(false)
}

/// Returns `vsize` and `fees` of a transaction that is in the mempool or would be; otherwise nothing.
fn size_and_fees(admission: &Admission) -> Value {
    match admission {
        Admission::Accepted {
            vsize,
            fee_sat,
            effective_fee_sat_kvb,
            effective_includes,
            ..
        } => json!({
            "vsize": vsize,
            "fees": {
                "base": btc(*fee_sat),
                "effective-feerate": signed_btc(*effective_fee_sat_kvb),
                "effective-includes": effective_includes,
            },
        }),
        Admission::InMempool { vsize, fee_sat } => {
            json!({ "vsize": vsize, "fees": { "base": btc(*fee_sat) } })
        }
        _ => json!({}),
    }
}

pub(super) async fn testmempoolaccept(call: Call) -> Result<Value> {
    let transactions = package_of(&call, "rawtxs")?;
    let tested = admit(&call, &transactions, true).await?;
    let package_error = tested.code.filter(|it| it != TRANSACTION_FAILED);
    let results = transactions
        .iter()
        .zip(&tested.results)
        .map(|(transaction, result)| {
            let mut shown = size_and_fees(result);
            shown["txid"] = json!(hash_hex(transaction.compute_txid()));
            shown["wtxid"] = json!(hash_hex(transaction.compute_wtxid()));
            shown["package-error"] = json!(package_error);
            if *result != Admission::NotValidated {
                shown["allowed"] = matches!(result, Admission::Accepted { .. }).into();
            }
            if let Admission::Rejected {
                code,
                script_message,
                ..
            } = result
            {
                let code = if code == MISSING_INPUTS {
                    "missing-inputs"
                } else {
                    code
                };
                shown["reject-reason"] = reason(code, script_message.as_deref()).into();
            }
            without_nulls(shown)
        });
    Ok(results.collect())
}

pub(super) async fn submitpackage(call: Call) -> Result<Value> {
    let transactions = package_of(&call, "package")?;
    check_burn(&call, &transactions)?;
    let admitted = admit(&call, &transactions, false).await?;
    if admitted.code.as_deref() == Some("package-not-child-with-parents") {
        return Err(Code::VERIFY.error(
            "package topology disallowed. not child-with-parents or parents depend on each other.",
        ));
    }
    let (mut results, mut all_replaced) = (Map::new(), Vec::new());
    for (transaction, result) in transactions.iter().zip(admitted.results) {
        let mut shown = size_and_fees(&result);
        shown["txid"] = json!(hash_hex(transaction.compute_txid()));
        match result {
            Admission::Accepted { replaced, .. } => all_replaced.extend(replaced),
            Admission::InMempool { .. } => {}
            Admission::OtherWitness { wtxid } => shown["other-wtxid"] = json!(wtxid),
            Admission::Rejected {
                code,
                detail,
                script_message,
            } => shown["error"] = explained(&code, &detail, script_message.as_deref()).into(),
            Admission::NotValidated => shown["error"] = "unevaluated".into(),
        }
        results.insert(transaction.compute_wtxid().to_string(), shown);
    }
    Ok(json!({
        "package_msg": admitted.code.as_deref().unwrap_or("success"),
        "tx-results": results,
        "replaced-transactions": all_replaced,
    }))
}

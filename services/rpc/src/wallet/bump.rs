//! `bumpfee` and `psbtbumpfee`.

use bitcoin::{Sequence, Transaction, TxOut};
use serde_json::{Value, json};
use synod_api::NodeClient;

use super::addresses::encode_address;
use super::builder::Funding;
use super::coins::total;
use super::entry::Note;
use super::fees::FeeOptions;
use super::ledger::{Ledger, Record};
use super::options::{self, Options};
use super::selection::{amount, fee_at, signed_weight};
use super::{WALLET_ERROR, Wallet, invalid, object, typed_hash};
use crate::amount::signed_btc;
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::Json;
use crate::methods::unsigned_transaction;
use crate::psbt;
use crate::signing::find_coin;

/// The least that a bump without a rate adds, in satoshis per 1000 virtual bytes (Core 28: `WALLET_INCREMENTAL_RELAY_FEE`).
const BUMP_SAT_KVB: u64 = 5000;

pub(super) async fn bumpfee(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    if wallet.ledger.flags.watch_only {
        return Err(WALLET_ERROR.error("bumpfee is not available with wallets that have private keys disabled. Use psbtbumpfee instead."));
    }
    let (replacement, fees) = build_replacement(call, wallet).await?;
    let original = wallet.ledger.find(typed_hash(call.get("txid")?))?;
    let note = Note {
        replaces: Some(original.txid),
        ..original.note.clone()
    };
    let signed = wallet.ledger.sign_fully(replacement)?;
    let txid = wallet.broadcast(&signed, note).await?;
    Ok(object([fees, json!({"txid": txid})]))
}

pub(super) async fn psbtbumpfee(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let (replacement, fees) = build_replacement(call, wallet).await?;
    wallet.report_funded(&replacement).await?;
    let mut unsigned = psbt::from_transaction(replacement);
    wallet.ledger.update_psbt(&mut unsigned);
    Ok(object([fees, json!({"psbt": psbt::encode(&unsigned)})]))
}

/// Returns the replacement, and the members of the result that describe its fee.
async fn build_replacement(call: &Call, wallet: &mut Wallet) -> Result<(Transaction, Value)> {
    let options = Options::read(call, options::BUMP)?;
    let (wanted, outputs) = (FeeOptions::from_options(&options)?, read_outputs(&options)?);
    let original = wallet.ledger.find(typed_hash(call.get("txid")?))?;
    check_unspent(&wallet.node, &original.transaction).await?;
    check_replaceable(&wallet.ledger, original)?;
    let mut transaction = original.transaction.clone();
    let (old_fee, old_vsize) = (
        wallet.ledger.fee(&transaction).unwrap_or(0),
        transaction.vsize() as u64,
    );
    let increment = wallet.node.mempool().await?.incremental_fee_sat_kvb;
    let rate = wanted.choose(call, wallet, WALLET_ERROR).await?;
    let mut funding = Funding::new(&call.context.wallet_settings, rate.sat_kvb);
    // BIP125 forbids new unconfirmed inputs.
    funding.confirmations = 1..=i64::MAX;
    funding.is_replaceable = options.get_or("replaceable", true)?;
    for input in transaction
        .input
        .iter_mut()
        .filter(|_| !funding.is_replaceable)
    {
        input.sequence = Sequence::ENABLE_LOCKTIME_NO_RBF;
    }
    if let Some(outputs) = outputs {
        transaction.output = outputs;
    }
    if wanted.sat_kvb.is_none() {
        // A smaller replacement must still pay more than the original.
        let vsize = signed_weight(
            &wallet.preset_inputs(&transaction, &funding)?,
            &transaction.output,
        )
        .div_ceil(4);
        let old_rate = old_fee.unsigned_abs() * 1000 / vsize.min(old_vsize);
        funding.sat_kvb = rate.sat_kvb.max(old_rate + 1 + increment.max(BUMP_SAT_KVB));
    }
    let addresses = transaction
        .output
        .iter()
        .filter_map(|output| encode_address(&output.script_pubkey))
        .collect();
    wallet.read_labels(addresses).await?;
    take_change(wallet, &mut transaction, &options, &mut funding)?;
    let funded = wallet.fund(transaction, &funding).map_err(|error| {
        error
            .code
            .error(format!("Unable to create transaction. {}", error.message))
    })?;
    let (fee, least) = (
        funded.fee_sat,
        old_fee + fee_at(increment, funded.weight.div_ceil(4)),
    );
    if fee < least {
        let [fee, least] = [fee, least].map(|satoshis| amount(satoshis).to_btc());
        return Err(invalid(format!(
            "Insufficient total fee {fee}, must be at least {least}"
        )));
    }
    Ok((
        funded.transaction,
        json!({"origfee": signed_btc(old_fee), "fee": signed_btc(fee), "errors": []}),
    ))
}

fn read_outputs(options: &Options<'_>) -> Result<Option<Vec<TxOut>>> {
    let Some(outputs) = options.get("outputs")? else {
        return Ok(None);
    };
    let outputs = unsigned_transaction(Json::new("inputs", None), outputs, 0, None)?.output;
    if outputs.is_empty() {
        return Err(invalid(
            "Invalid parameter, output argument cannot be an empty array",
        ));
    }
    if options.get::<Json>("original_change_index")?.is_some() {
        return Err(invalid(
            "The options 'outputs' and 'original_change_index' are incompatible.",
        ));
    }
    Ok(Some(outputs))
}

async fn check_unspent(node: &NodeClient, transaction: &Transaction) -> Result<()> {
    for input in &transaction.input {
        let coin = input.previous_output;
        if find_coin(node, coin).await?.is_none() {
            return Err(Code::MISC.error(format!("{coin} is already spent")));
        }
    }
    Ok(())
}

fn check_replaceable(ledger: &Ledger, record: &Record) -> Result<()> {
    let txid = record.txid;
    let family = ledger.with_descendants([txid]);
    let mut descendants = family
        .iter()
        .filter(|other| **other != txid)
        .filter_map(|other| ledger.get(*other));
    if descendants.any(|descendant| descendant.confirmed.is_some() || ledger.is_pending(descendant))
    {
        return Err(invalid("Transaction has descendants in the wallet"));
    }
    if ledger
        .mempool
        .get(&txid)
        .is_some_and(|found| found.entry.descendant_count > 1)
    {
        return Err(invalid("Transaction has descendants in the mempool"));
    }
    let message = if ledger.confirmations(record) != 0 {
        "Transaction has been mined, or is conflicted with a mined transaction".to_owned()
    } else if !record.transaction.is_explicitly_rbf() {
        "Transaction is not BIP 125 replaceable".to_owned()
    } else if let Some(later) = record.replaced_by {
        format!("Cannot bump transaction {txid} which was already bumped by transaction {later}")
    } else if !ledger.owns_all_inputs(&record.transaction) {
        "Transaction contains inputs that don't belong to this wallet".to_owned()
    } else {
        return Ok(());
    };
    Err(WALLET_ERROR.error(message))
}

/// Removes the change output, so that funding adds it again with a new amount. If it is the only output, it pays the fee.
fn take_change(
    wallet: &Wallet,
    transaction: &mut Transaction,
    options: &Options<'_>,
    funding: &mut Funding,
) -> Result<()> {
    let fee = wallet.ledger.fee(transaction).unwrap_or(0);
    let outputs = &mut transaction.output;
    let given = options
        .get::<u32>("original_change_index")?
        .map(|index| index as usize);
    match given.or_else(|| {
        outputs
            .iter()
            .rposition(|output| wallet.is_change(&output.script_pubkey))
    }) {
        Some(index) if index >= outputs.len() => {
            return Err(invalid("Change position is out of range"));
        }
        Some(_) if outputs.len() == 1 => {
            if options.get::<Json>("outputs")?.is_none() {
                outputs[0].value = amount(total(outputs.iter()) + fee);
            }
            funding.fee_payers.insert(0);
        }
        Some(index) => {
            funding.change_script = Some(outputs.remove(index).script_pubkey);
            funding.change_position = Some(index);
        }
        None => {}
    }
    Ok(())
}

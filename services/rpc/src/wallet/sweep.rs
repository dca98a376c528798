//! `sendall`.

use bitcoin::{Transaction, TxOut};
use serde_json::Value;
use serde_json::value::RawValue;

use super::builder::Funding;
use super::coins::total;
use super::fees::FeeOptions;
use super::options::{self, Options};
use super::payments::finish;
use super::selection::{Input, amount, input_value, is_dust, signed_weight};
use super::{INSUFFICIENT_FUNDS, WALLET_ERROR, Wallet, invalid};
use crate::call::Call;
use crate::error::{Code, Result};
use crate::json::Json;
use crate::methods::unsigned_transaction;

pub(super) async fn sendall(call: &Call, wallet: &mut Wallet) -> Result<Value> {
    let options = Options::read_current(call, options::SEND_ALL)?;
    let rate = FeeOptions::from_either(call, &options)?
        .choose(call, wallet, Code::INVALID_PARAMETER)
        .await?;
    let funding = Funding {
        is_replaceable: options.is_replaceable(call)?,
        confirmations: options.confirmations()?,
        ..Funding::new(&call.context.wallet_settings, rate.sat_kvb)
    };
    let (outputs, sharing) = read_recipients(call)?;
    let outputs = Json::new("recipients", Some(&*outputs));
    let mut transaction = unsigned_transaction(
        options.0.get("inputs")?,
        outputs,
        options.get_or("locktime", 0)?,
        Some(funding.is_replaceable),
    )?;
    let inputs = choose_inputs(wallet, &mut transaction, &options, &funding)?;
    let fee = wallet
        .ledger
        .required_fee(&inputs, &transaction.output, funding.sat_kvb);
    funding.check_limits(signed_weight(&inputs, &transaction.output), fee)?;
    distribute(
        &mut transaction.output,
        &sharing,
        input_value(&inputs) - fee,
    )?;
    if options.get_or("lock_unspents", false)? {
        wallet.lock_inputs(&transaction).await?;
    }
    finish(wallet, transaction, &options).await
}

/// Returns the recipients as outputs of `createrawtransaction`, and the indexes of those without an amount.
fn read_recipients(call: &Call) -> Result<(Box<RawValue>, Vec<usize>)> {
    let (mut outputs, mut sharing) = (Vec::new(), Vec::new());
    for recipient in call.get::<Vec<Json>>("recipients")? {
        if recipient.kind() == "string" {
            sharing.push(outputs.len());
            outputs.push(format!("{{{}:0}}", recipient.text()));
        } else {
            outputs.push(recipient.text().to_owned());
        }
    }
    if sharing.is_empty() {
        return Err(invalid(
            "Must provide at least one address without a specified amount",
        ));
    }
    let outputs = RawValue::from_string(format!("[{}]", outputs.join(",")))
        .map_err(|error| invalid(error.to_string()))?;
    Ok((outputs, sharing))
}

fn choose_inputs(
    wallet: &Wallet,
    transaction: &mut Transaction,
    options: &Options<'_>,
    funding: &Funding,
) -> Result<Vec<Input>> {
    let skips_uneconomic = options.get_or("send_max", false)?;
    if options.get::<Json>("inputs")?.is_none() {
        let mut inputs = wallet.available_inputs(funding);
        inputs.retain(|input| !skips_uneconomic || input.effective_value(funding.sat_kvb) >= 0);
        transaction.input = inputs
            .iter()
            .map(|input| funding.new_input(input))
            .collect();
        return Ok(inputs);
    }
    if skips_uneconomic {
        return Err(invalid("Cannot combine send_max with specific inputs."));
    }
    if options.get::<Json>("minconf|maxconf")?.is_some() {
        return Err(invalid(
            "Cannot combine minconf or maxconf with specific inputs.",
        ));
    }
    for coin in transaction.input.iter().map(|input| input.previous_output) {
        if wallet.ledger.is_spent(coin) {
            return Err(invalid(format!(
                "Input not available. UTXO ({coin}) was already spent."
            )));
        }
        if wallet.ledger.own_output(coin).is_none() {
            return Err(invalid(format!(
                "Input not found. UTXO ({coin}) is not part of wallet."
            )));
        }
    }
    wallet.preset_inputs(transaction, funding).map_err(|error| {
        WALLET_ERROR.error(format!(
            "Unable to determine the size of the transaction: {}",
            error.message
        ))
    })
}

/// Divides what the fixed amounts leave of `available` among some outputs; the first gets the remainder.
fn distribute(outputs: &mut [TxOut], sharing: &[usize], available: i64) -> Result<()> {
    if available <= 0 {
        return Err(
            INSUFFICIENT_FUNDS.error("Total value of UTXO pool too low to pay for transaction")
        );
    }
    let (rest, count) = (
        available - total(outputs.iter()),
        (sharing.len() as u64).cast_signed(),
    );
    if rest < 0 {
        return Err(
            INSUFFICIENT_FUNDS.error("Assigned more value to outputs than available funds.")
        );
    }
    for (number, index) in sharing.iter().enumerate() {
        outputs[*index].value = amount(rest / count + if number == 0 { rest % count } else { 0 });
        if is_dust(&outputs[*index]) {
            return Err(
                INSUFFICIENT_FUNDS.error("Dynamically assigned remainder results in dust output.")
            );
        }
    }
    if outputs.iter().any(is_dust) {
        return Err(invalid("Specified output amount is below dust threshold."));
    }
    Ok(())
}

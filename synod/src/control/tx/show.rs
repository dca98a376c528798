//! `synod tx show`.

use std::io::{IsTerminal as _, stdout};

use serde_json::Value;
use synod_wallet_core::amount::in_coins;

use super::TxArgs;
use crate::control::explorer::Explorer;
use crate::control::read::{btc, confirmations, items, rows, text, utc};
use crate::control::resolve::txid_to_read;
use crate::failure::Failure;
use crate::output::CommandOutput;

pub(super) async fn run(args: &TxArgs, with_references: bool) -> Result<CommandOutput, Failure> {
    let txid = txid_to_read(&args.network, &args.txid).await?;
    let mut explorer = Explorer::find(&args.network).await?;
    let tx: Value = explorer.read(&format!("/v1/transactions/{txid}")).await?;
    let is_terminal = stdout().is_terminal();
    let fee = tx["fee_rate_sat_vb"]
        .as_f64()
        .map(|rate| format!("{} sat, {rate:.2} sat/vB", tx["fee_sat"]))
        .map(|fee| if is_terminal { in_coins(&fee) } else { fee });
    let facts = [
        ("txid", txid.to_string()),
        ("kind", text(&tx["kind"])),
        ("status", text(&tx["status"])),
        ("replaced by", text(&tx["replaced_by"])),
        ("block", text(&tx["block"]["height"])),
        ("confirmations", confirmations(&tx)),
        ("time", utc(&tx["time"])),
        ("fee", fee.unwrap_or_default()),
    ];
    let inputs = items(&tx["inputs"])
        .iter()
        .map(|it| ("from", coin(&it["prevout"])));
    let outputs = items(&tx["outputs"]).iter().map(|it| {
        let reference = match text(&it["reference"]) {
            text if text.is_empty() || !(with_references || is_terminal) => String::new(),
            text => format!("  reference \"{text}\""),
        };
        ("to", coin(it) + &reference)
    });
    let shown = rows(facts.into_iter().chain(inputs).chain(outputs));
    Ok(CommandOutput::new(tx, shown)
        .on_terminal(|shown| explorer.with_link(shown, &format!("tx/{txid}"))))
}

/// A coinbase's input has no coin.
fn coin(output: &Value) -> String {
    if output.is_null() {
        return String::new();
    }
    format!(
        "{}  {}",
        output["address"].as_str().unwrap_or("(no address)"),
        btc(&output["amount_sat"])
    )
}

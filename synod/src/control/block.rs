//! `synod block`.

use clap::Args;
use serde_json::{Value, json};
use synod_primitives::{Header, hex};
use synod_wallet::resolve::TxidPrefix;

use super::explorer::Explorer;
use super::read::{btc, confirmations, items, rows, text, utc};
use super::{NetworkArgs, resolve};
use crate::failure::{Exit, Failure};
use crate::output::CommandOutput;

/// Arguments of `synod block`.
#[derive(Args)]
pub struct BlockArgs {
    /// A height, a hash or its first digits, or latest.
    #[arg(default_value = "latest")]
    block: String,
    /// Add the previous hash, Merkle root, target and nonce, as on a terminal.
    #[arg(long)]
    header: bool,
    #[command(flatten)]
    network: NetworkArgs,
}

/// Shows a block and the ids of its transactions.
///
/// # Errors
/// No network runs, or it has no such block.
pub async fn run(args: &BlockArgs) -> Result<CommandOutput, Failure> {
    let mut explorer = Explorer::find(&args.network).await?;
    let id = find(&mut explorer, &args.block).await?;
    let mut block: Value = explorer.read(&format!("/v1/blocks/{id}")).await?;
    let hash = text(&block["hash"]);
    block["txids"] = explorer.read(&format!("/api/block/{hash}/txids")).await?;
    let header = header_fields(&block);
    let (plain, full) = (describe(&block, &Value::Null), describe(&block, &header));
    if args.header {
        for name in ["merkle_root", "target", "nonce"] {
            block[name] = header[name].clone();
        }
    }
    let piped = if args.header { full.clone() } else { plain };
    Ok(CommandOutput::new(block, piped)
        .on_terminal(|_| explorer.with_link(&full, &format!("block/{hash}"))))
}

/// Decodes the fields of a block's header that link it to its parent, its transactions and its work.
fn header_fields(block: &Value) -> Value {
    let Ok(bytes) = hex::decode_array(&text(&block["header"])) else {
        return Value::Null;
    };
    let header = Header::decode(&bytes);
    json!({
        "previous_hash": header.previous_block_hash.to_string(),
        "merkle_root": header.merkle_root.to_string(),
        "target": header.bits.to_target().ok().map(|it| it.to_string()),
        "nonce": header.nonce,
    })
}

/// Formats a block, with the rows of `header` unless that is null.
fn describe(block: &Value, header: &Value) -> String {
    let facts = [
        ("height", text(&block["height"])),
        ("hash", text(&block["hash"])),
        ("previous hash", text(&header["previous_hash"])),
        ("Merkle root", text(&header["merkle_root"])),
        ("target", text(&header["target"])),
        ("nonce", text(&header["nonce"])),
        ("time", utc(&block["time"])),
        ("confirmations", confirmations(block)),
        ("proposer", text(&block["proposer"]["id"])),
        ("size", format!("{} bytes", block["size"])),
        ("fees", btc(&block["fees_sat"])),
        ("transactions", text(&block["tx_count"])),
    ];
    let txids = items(&block["txids"]).iter().map(|txid| ("", text(txid)));
    rows(facts.into_iter().chain(txids))
}

/// Returns a height or a whole hash.
async fn find(explorer: &mut Explorer, block: &str) -> Result<String, Failure> {
    if matches!(block, "latest" | "tip") {
        return Ok(text(&explorer.read("/api/blocks/tip/height").await?));
    }
    let found = match block.parse::<TxidPrefix>() {
        Ok(prefix) => resolve::search(explorer, "block", &prefix).await?,
        Err(_) => Vec::from_iter(block.parse::<u32>().map(|height| height.to_string())),
    };
    let [only] = <[String; 1]>::try_from(found).map_err(|found| {
        Failure::new(
            Exit::Refused,
            "block-not-found",
            format!("{} blocks match '{block}'", found.len()),
        )
        .hint("use `synod block latest`, a height or a whole hash")
    })?;
    Ok(only)
}

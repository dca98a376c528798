//! `synod block`.

use clap::Args;
use serde_json::Value;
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
    let facts = [
        ("height", text(&block["height"])),
        ("hash", hash.clone()),
        ("time", utc(&block["time"])),
        ("confirmations", confirmations(&block)),
        ("proposer", text(&block["proposer"]["id"])),
        ("size", format!("{} bytes", block["size"])),
        ("fees", btc(&block["fees_sat"])),
        ("transactions", text(&block["tx_count"])),
    ];
    let txids = items(&block["txids"]).iter().map(|txid| ("", text(txid)));
    let shown = rows(facts.into_iter().chain(txids));
    Ok(CommandOutput::new(block, shown)
        .on_terminal(|shown| explorer.with_link(shown, &format!("block/{hash}"))))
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

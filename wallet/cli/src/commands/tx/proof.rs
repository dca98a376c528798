//! `tx proof`.

use std::path::PathBuf;

use clap::Args;
use serde_json::json;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    io::write_public,
    output::Output,
};

use super::track;
use crate::{commands::HotSession, failure::failure, resolve::TxidPrefix};

/// Options of `tx proof`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ProofArgs {
    /// The transaction id, or its first 8 digits
    txid: TxidPrefix,
    /// Write to this file instead of standard output
    #[arg(long, short = 'o', value_name = "FILE")]
    output: Option<PathBuf>,
    /// Overwrite the file if it exists
    #[arg(long, requires = "output")]
    force: bool,
}

pub(super) async fn run(hot: &HotSession, args: &ProofArgs) -> Result<Output, Failure> {
    let requested = args.txid.anywhere(hot).await?;
    let status = track::find(hot, requested).await?;
    let txid = status.txid;
    if status.height.is_none() {
        let message = format!("transaction {txid} is not in a block yet, so it has no proof");
        return Err(
            Failure::new(Exit::Refused, "transaction-unconfirmed", message)
                .hint(format!("`synod-wallet tx wait {txid}` waits for its block")),
        );
    }
    let proof = json!(hot.explorer.payment_proof(txid).await.map_err(failure)?);
    let mut text = format!("{proof:#}");
    if let Some(path) = &args.output {
        write_public(path, format!("{text}\n").as_bytes(), args.force)?;
        text = format!("The proof of {txid} was written to {}", path.display());
    }
    let file = args.output.as_ref().map(|it| it.display().to_string());
    let data = json!({"txid": txid, "requested_txid": requested, "file": file, "proof": proof});
    Ok(Output::new(data, text)
        .warn_all(track::replacement_warning(requested, txid))
        .warn("the proof discloses all outputs of the transaction, including the change and other recipients"))
}

//! `stamp verify`.

use std::{
    collections::{HashMap, hash_map::Entry},
    path::PathBuf,
    time::Duration,
};

use clap::Args;
use serde_json::{Value, json};
use synod_service::errln;
use synod_wallet_core::{
    bitcoin::TxMerkleNode,
    dates::utc,
    stamp::{Receipt, Stamp},
    text::{counted, displayable},
};
use synod_wallet_hot::explorer::{
    Explorer, ExplorerError,
    stamp::{StampBlock, StampState},
};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::{Output, table},
};
use tokio::time::Instant;

use super::{
    HotSession, blocking, explorer_failure,
    files::{self, Document, FileArgs},
    receipts,
};

/// Pause between two lookups of a pending timestamp.
const POLL: Duration = Duration::from_millis(250);

/// Options of `stamp verify`.
#[derive(Debug, Clone, Args)]
pub(super) struct VerifyArgs {
    #[command(flatten)]
    files: FileArgs,
    /// The receipt of a single file [default: FILE.ots]
    #[arg(long, value_name = "RECEIPT")]
    receipt: Option<PathBuf>,
    /// Wait until the timestamps are in a block
    #[arg(long)]
    wait: bool,
    /// Timeout of --wait, such as 90s or 10m
    #[arg(long, value_name = "TIME", default_value = "10m", requires = "wait", value_parser = synod_service::seconds_in(1..=604_800_u64))]
    timeout: u64,
}

/// A document, with its receipt if the two match.
type Matched = (Document, Result<Receipt, Failure>);

/// A document, with its receipt and the state of its timestamp if the two match.
struct Checked {
    document: Document,
    found: Result<(Receipt, StampState), Failure>,
}

pub(super) async fn run(hot: &HotSession, args: &VerifyArgs) -> Result<Output, Failure> {
    let explorer = hot.network();
    let explorer = explorer.ok_or_else(|| explorer_failure(&ExplorerError::Offline))?;
    let named = args.clone();
    let documents = blocking(move || read(&named)).await??;
    let mut lookups = Lookups {
        explorer,
        deadline: args
            .wait
            .then(|| Instant::now() + Duration::from_secs(args.timeout)),
        states: HashMap::new(),
    };
    let mut checked = Vec::new();
    for (document, receipt) in documents {
        let found = match receipt {
            Ok(receipt) => {
                let state = lookups.state(&receipt).await;
                Ok((receipt, state.map_err(|error| explorer_failure(&error))?))
            }
            Err(failure) => Err(failure),
        };
        checked.push(Checked { document, found });
    }
    let (checked, warnings) = blocking(move || {
        let warnings = receipts::in_parallel(&checked, |_, it| it.save());
        (checked, warnings)
    })
    .await?;
    let warnings = warnings.into_iter().flatten();
    match report(&checked, args) {
        Ok(output) => Ok(output.warn_all(warnings)),
        Err(failure) => {
            warnings.for_each(|warning| errln!("warning: {}", displayable(&warning)));
            if failure.exit() == Exit::Timeout
                && let Some(cause) = crate::commands::obstacle::find(hot, false).await
            {
                return Err(failure.hint(cause));
            }
            Err(failure)
        }
    }
}

/// Reads the receipts, and compares each with its file.
fn read(args: &VerifyArgs) -> Result<Vec<Matched>, Failure> {
    let paths = args.files.paths()?;
    let documents = match (&args.receipt, paths.as_slice()) {
        (None, _) => files::to_verify(paths),
        (Some(receipt), [file]) => vec![Document {
            file: file.clone(),
            receipt: receipt.clone(),
        }],
        _ => {
            return Err(Failure::new(
                Exit::Usage,
                "usage",
                "--receipt needs exactly one file",
            ));
        }
    };
    let read = documents.into_iter().map(|document| {
        let receipt = matching_receipt(&document);
        (document, receipt)
    });
    Ok(read.collect())
}

fn matching_receipt(document: &Document) -> Result<Receipt, Failure> {
    files::check_regular(&document.file)?;
    let receipt = receipts::read(&document.receipt)?;
    if files::hash(&document.file)? == receipt.digest() {
        return Ok(receipt);
    }
    let message = format!(
        "{} has changed, or {} is the receipt of another file",
        document.file.display(),
        document.receipt.display()
    );
    Err(Failure::new(Exit::InvalidData, "file-changed", message))
}

/// Looks up the receipts of one transaction once.
struct Lookups<'a> {
    explorer: &'a Explorer,
    /// Until when to wait for a block.
    deadline: Option<Instant>,
    states: HashMap<(Stamp, Option<(u32, TxMerkleNode)>), StampState>,
}

impl Lookups<'_> {
    async fn state(&mut self, receipt: &Receipt) -> Result<StampState, ExplorerError> {
        let (stamp, block) = (receipt.stamp(), receipt.block());
        let entry = match self
            .states
            .entry((stamp, block.map(|it| (it.height, it.merkle_root))))
        {
            Entry::Occupied(known) => return Ok(known.get().clone()),
            Entry::Vacant(entry) => entry,
        };
        loop {
            let state = self.explorer.find_stamp(stamp, block).await?;
            // An unknown transaction may still be on its way to this explorer.
            let is_open = matches!(state, StampState::Pending(_) | StampState::Unknown);
            if !is_open || self.deadline.is_none_or(|it| Instant::now() >= it) {
                return Ok(entry.insert(state).clone());
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

impl Checked {
    /// Stores a new path to a block in the receipt, and returns a warning if that fails. The path to a reverted block stays
    /// until there is a new one.
    fn save(&self) -> Option<String> {
        let Ok((receipt, StampState::Confirmed(block))) = &self.found else {
            return None;
        };
        if receipt.block() == Some(&block.proof) {
            return None;
        }
        let path = &self.document.receipt;
        let completed = receipt
            .complete(&block.proof)
            .map_err(std::io::Error::other);
        let error = completed
            .and_then(|it| receipts::replace(path, &it))
            .err()?;
        Some(format!(
            "cannot complete {}, which stays as it is: {error}",
            path.display()
        ))
    }

    /// Returns the name of the state, and the block or why the timestamp is not proven.
    fn result(&self) -> (&'static str, Result<&StampBlock, Failure>) {
        let (receipt, state) = match &self.found {
            Ok(found) => found,
            Err(failure) => return ("invalid", Err(failure.clone())),
        };
        let file = self.document.file.display();
        let reverted = receipt.block().map_or_else(String::new, |block| {
            format!(
                "; its block at height {} is not in the active chain",
                block.height
            )
        });
        let (name, failure) = match state {
            StampState::Confirmed(block) if block.is_final => return ("final", Ok(block)),
            StampState::Confirmed(block) => return ("confirmed", Ok(block)),
            StampState::Pending(txid) => {
                let message = format!(
                    "the timestamp of {file} waits for a block in transaction {txid}{reverted}"
                );
                let hint = "--wait waits for it; with manual mining, run `synod mine`";
                (
                    "pending",
                    Failure::new(Exit::Incomplete, "stamp-pending", message).hint(hint),
                )
            }
            StampState::Replaced(txid) => {
                let message = format!(
                    "the timestamp of {file} is not in transaction {txid}, which spends its coin: it was cancelled or never sent, or the receipt is damaged{reverted}"
                );
                let hint = "`synod-wallet stamp --again FILE` stamps it again";
                (
                    "replaced",
                    Failure::new(Exit::NotFound, "stamp-replaced", message).hint(hint),
                )
            }
            StampState::Unknown => {
                let message =
                    format!("this network does not have the timestamp of {file}{reverted}");
                let hint = "check --explorer; `synod-wallet sync` sends a stored transaction again; otherwise use `synod-wallet stamp --again FILE`";
                (
                    "unknown",
                    Failure::new(Exit::NotFound, "stamp-unknown", message).hint(hint),
                )
            }
            StampState::OtherNetwork => {
                let message = format!("{file} was stamped on a network with another chain id");
                let hint = "select that network with --explorer";
                (
                    "invalid",
                    Failure::new(Exit::InvalidData, "stamp-other-network", message).hint(hint),
                )
            }
        };
        (name, Err(failure))
    }

    fn data(&self, state: &str, result: &Result<&StampBlock, Failure>) -> Value {
        let (block, found) = (result.as_ref().ok(), self.found.as_ref().ok());
        let txid = found.and_then(|(_, state)| match state {
            StampState::Confirmed(block) => block.proof.txid,
            StampState::Pending(txid) => Some(*txid),
            _ => None,
        });
        json!({
            "file": self.document.file.to_string_lossy(), "receipt": self.document.receipt.to_string_lossy(),
            "sha256": found.map(|(receipt, _)| receipt.digest()), "state": state, "txid": txid,
            "height": block.map(|it| it.proof.height), "block_hash": block.map(|it| it.header.block_hash()),
            "block_time": block.map(|it| it.header.time), "confirmations": block.map_or(0, |it| it.confirmations),
            "error": result.as_ref().err(),
        })
    }
}

/// Lists every file. The command succeeds only if all are proven, and else fails as the worst does.
fn report(checked: &[Checked], args: &VerifyArgs) -> Result<Output, Failure> {
    let (mut rows, mut files, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for it in checked {
        let (state, result) = it.result();
        let detail = match &result {
            Ok(block) => format!(
                "existed by {} (block {}, {})",
                utc(block.header.time.into()),
                block.proof.height,
                counted(block.confirmations as usize, "confirmation")
            ),
            Err(failure) => failure.code().to_owned(),
        };
        rows.push([
            state.to_owned(),
            detail,
            displayable(&it.document.file.to_string_lossy()),
        ]);
        files.push(it.data(state, &result));
        failures.extend(result.err());
    }
    let (data, text) = (json!({"files": files}), table(rows));
    let severity = |it: &&Failure| {
        (
            it.exit() == Exit::Incomplete,
            it.exit() != Exit::InvalidData,
        )
    };
    let Some(worst) = failures.iter().min_by_key(severity) else {
        return Ok(Output::new(data, text));
    };
    let mut message = worst.message().to_owned();
    if checked.len() > 1 {
        message += &format!(
            " ({} of {} files are not proven)",
            failures.len(),
            checked.len()
        );
    }
    let failure = if args.wait && worst.exit() == Exit::Incomplete {
        let message = format!("timed out after {} s: {message}", args.timeout);
        Failure::new(Exit::Timeout, "wait-timeout", message)
            .hint("with manual mining, run `synod mine`")
    } else {
        Failure::new(worst.exit(), worst.code(), message).maybe_hint(worst.hint_text())
    };
    Err(failure.with_output(data, text))
}

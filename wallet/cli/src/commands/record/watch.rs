//! `record watch`.

use std::{io::Write as _, time::Duration};

use clap::Args;
use serde_json::{Value, json};
use synod_api::records::{RecordChanges, RecordWatchQuery};
use synod_service::errln;
use synod_wallet_core::text::displayable;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    output::Output,
};

use super::{
    read::{print_failure, shown},
    word,
};
use crate::{commands::HotSession, failure::failure};

/// The pause between two requests to an unreachable explorer.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Options of `record watch`.
#[derive(Debug, Clone, Args)]
pub(crate) struct WatchArgs {
    /// The store
    store: String,
    /// What the keys begin with [default: all keys]
    prefix: Option<String>,
    /// Begin with the store's first change
    #[arg(long)]
    from_start: bool,
    /// Begin after a position from `record list --print-position`, or from a line of `record watch --json`
    #[arg(long, value_name = "POSITION", conflicts_with = "from_start")]
    after: Option<String>,
    /// Exit after this many changes
    #[arg(long, value_name = "N")]
    count: Option<u64>,
}

/// Prints a line for each change; with `--json` a record or `{"reverted_to": HEIGHT}`, and the position to resume from.
pub(super) async fn watch(hot: &HotSession, args: WatchArgs) -> Result<Output, Failure> {
    let mut query = RecordWatchQuery {
        prefix: args.prefix,
        after: args.from_start.then(|| "0".to_owned()).or(args.after),
        wait_ms: Some(0),
    };
    // The first request is not repeated, so that a wrong URL is reported.
    let mut page: RecordChanges = hot
        .explorer
        .read_store(&args.store, "/watch", &query)
        .await
        .map_err(failure)?;
    query.wait_ms = Some(hot.explorer.long_poll_ms());
    let (wanted, mut count) = (args.count.unwrap_or(u64::MAX), 0);
    loop {
        let previous = query.after.replace(page.position.clone());
        // Until a response is printed completely, a watch must resume before it.
        let position = |printed: usize| {
            if printed == page.changes.len() {
                query.after.as_deref()
            } else {
                previous.as_deref()
            }
        };
        if let Some(height) = page.reverted_to {
            let text = format!("reorganization: changes above block {height} are undone");
            print(hot, json!({"reverted_to": height}), position(0), text)?;
        }
        for ((index, change), _) in page.changes.iter().enumerate().zip(count..wanted) {
            let (height, key) = (change.height.unwrap_or_default(), displayable(&change.key));
            let text = format!("{height}  {}  {key}  {}", word(change.state), shown(change));
            print(hot, json!(change), position(index + 1), text)?;
            count += 1;
        }
        if count == wanted {
            return Ok(Output::new(json!({"changes": count}), ""));
        }
        page = next_page(hot, &args.store, &query).await?;
    }
}

/// Repeats a request for as long as the explorer is unreachable.
async fn next_page(
    hot: &HotSession,
    store: &str,
    query: &RecordWatchQuery,
) -> Result<RecordChanges, Failure> {
    let mut has_warned = false;
    loop {
        let response = hot.explorer.read_store(store, "/watch", query).await;
        match response.map_err(failure) {
            Err(error) if matches!(error.exit(), Exit::Unreachable | Exit::Timeout) => {
                if !has_warned {
                    errln!("warning: reconnecting: {}", displayable(error.message()));
                }
                has_warned = true;
                tokio::time::sleep(RETRY_DELAY).await;
            }
            page => return page,
        }
    }
}

fn print(
    hot: &HotSession,
    mut data: Value,
    position: Option<&str>,
    text: String,
) -> Result<(), Failure> {
    data["position"] = json!(position);
    let line = if hot.as_json { data.to_string() } else { text };
    writeln!(std::io::stdout(), "{line}").map_err(|error| print_failure(&error))
}

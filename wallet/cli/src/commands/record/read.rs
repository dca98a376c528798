//! The `record` commands that read. They need no wallet.

use std::{
    io::{ErrorKind, IsTerminal as _, Write as _},
    path::PathBuf,
    sync::OnceLock,
};

use clap::{Args, ValueEnum};
use serde_json::json;
use synod_api::records::{
    Consistency, FullRecord, Record, RecordHistoryQuery, RecordListQuery, RecordListing,
    RecordPage, RecordQuery,
};
use synod_service::errln;
use synod_wallet_core::text::displayable;
use synod_wallet_hot::records::check_key;
use synod_wallet_offline::{
    exit::{Exit, Failure},
    io::write_public,
    output::{Output, table},
};

use super::word;
use crate::{commands::HotSession, failure::failure};

/// The most items that the explorer returns at once.
const PAGE: u32 = 1000;
/// The most characters of a value that a list shows.
const SHOWN_CHARACTERS: usize = 60;

/// The values of `--consistency`.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Level {
    /// All writes that the explorer knows, including pending ones
    Latest,
    /// Writes in blocks
    Confirmed,
    /// Writes in final blocks
    Final,
    /// All that the network has committed; fails without a quorum (bft, raft, paxos)
    Linearizable,
}

/// What every read names.
#[derive(Debug, Clone, Args)]
struct ReadArgs {
    /// The store
    store: String,
    /// Which writes are included [default: confirmed under bft, raft and paxos, unless blocks come only on request; else latest]
    #[arg(long, value_name = "LEVEL")]
    consistency: Option<Level>,
}

impl ReadArgs {
    fn consistency(&self) -> Option<Consistency> {
        Some(match self.consistency? {
            Level::Latest => Consistency::Latest,
            Level::Confirmed => Consistency::Confirmed,
            Level::Final => Consistency::Final,
            Level::Linearizable => Consistency::Linearizable,
        })
    }
}

/// Options of `record get`.
#[derive(Debug, Clone, Args)]
pub(crate) struct GetArgs {
    #[command(flatten)]
    read: ReadArgs,
    /// The key
    key: String,
    /// Print the version instead of the value
    #[arg(long)]
    print_version: bool,
    /// Save the record with a proof, for `synod-node check-record`
    #[arg(long, value_name = "FILE")]
    proof: Option<PathBuf>,
    /// Overwrite the file of --proof
    #[arg(long, requires = "proof")]
    force: bool,
}

/// Options of `record list`.
#[derive(Debug, Clone, Args)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    read: ReadArgs,
    /// What the keys begin with [default: all keys]
    prefix: Option<String>,
    /// Print the position for `record watch --after` before the keys
    #[arg(long)]
    print_position: bool,
    /// The most keys to list [default: all]
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

/// Options of `record history`.
#[derive(Debug, Clone, Args)]
pub(crate) struct HistoryArgs {
    #[command(flatten)]
    read: ReadArgs,
    /// The key
    key: String,
    /// The most versions to list [default: all]
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

pub(super) async fn stores(hot: &HotSession) -> Result<Output, Failure> {
    let (stores, warning) = collect(usize::MAX, async |cursor| {
        let page = hot.explorer.stores(cursor).await.map_err(failure)?;
        Ok((page.items, page.next_cursor))
    })
    .await?;
    let text = table(
        stores
            .iter()
            .map(|it| [it.name.clone(), word(it.state), it.owner.clone()]),
    );
    Ok(Output::new(stores, text).warn_all(warning))
}

pub(super) async fn get(hot: &HotSession, args: GetArgs) -> Result<Output, Failure> {
    let store = &args.read.store;
    check_key(&args.key).map_err(failure)?;
    let query = RecordQuery {
        consistency: args.read.consistency(),
        key: args.key,
        proof: args.proof.as_ref().map(|_| true),
    };
    let response: FullRecord = hot
        .explorer
        .read_store(store, "/record", &query)
        .await
        .map_err(failure)?;
    let record = &response.record;
    if let Some(path) = &args.proof {
        write_public(
            path,
            format!("{:#}\n", json!(response)).as_bytes(),
            args.force,
        )
        .map_err(|error| match error.code() {
            "file-exists" => {
                error.hint("choose another name with --proof, or overwrite the file with --force")
            }
            _ => error,
        })?;
    }
    if !hot.as_json {
        let (state, writer) = (word(record.state), displayable(&record.writer));
        errln!("{state}: version {} by {writer}", record.version);
    }
    let text = match args.print_version {
        true => record.version.to_string(),
        false => record.value.clone().unwrap_or_default(),
    };
    if hot.as_json || args.print_version || std::io::stdout().is_terminal() {
        return Ok(Output::new(&response, text));
    }
    // A file or a pipe gets the exact value, without a final newline or the filter for terminals.
    let mut stdout = std::io::stdout();
    match stdout
        .write_all(text.as_bytes())
        .and_then(|()| stdout.flush())
    {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(print_failure(&error)),
        _ => Ok(Output::new(record, "")),
    }
}

pub(super) fn print_failure(error: &std::io::Error) -> Failure {
    Failure::new(Exit::Internal, "output", format!("cannot print: {error}"))
}

pub(super) async fn list(hot: &HotSession, args: ListArgs) -> Result<Output, Failure> {
    let store = &args.read.store;
    let first_position = OnceLock::new();
    let (records, warning) = collect(args.limit.unwrap_or(usize::MAX), async |cursor| {
        let query = RecordListQuery {
            prefix: args.prefix.clone(),
            consistency: args.read.consistency(),
            limit: Some(PAGE),
            cursor,
        };
        let RecordListing { page, position, .. } = hot
            .explorer
            .read_store(store, "/records", &query)
            .await
            .map_err(failure)?;
        first_position.get_or_init(|| position);
        Ok((page.items, page.next_cursor))
    })
    .await?;
    let text = table(
        records
            .iter()
            .map(|it| [displayable(&it.key), word(it.state), shown(it)]),
    );
    if !args.print_position {
        return Ok(Output::new(records, text).warn_all(warning));
    }
    let position: String = first_position.into_inner().flatten().ok_or_else(|| {
        Failure::new(
            Exit::Refused,
            "no-position",
            "the explorer returns no position with a list; upgrade it",
        )
    })?;
    let listing = json!({"position": position, "items": records});
    Ok(Output::new(listing, format!("{position}\n{text}")).warn_all(warning))
}

pub(super) async fn history(hot: &HotSession, args: HistoryArgs) -> Result<Output, Failure> {
    let store = &args.read.store;
    check_key(&args.key).map_err(failure)?;
    let (versions, warning) = collect(args.limit.unwrap_or(usize::MAX), async |cursor| {
        let query = RecordHistoryQuery {
            key: args.key.clone(),
            consistency: args.read.consistency(),
            limit: Some(PAGE),
            cursor,
        };
        let page: RecordPage = hot
            .explorer
            .read_store(store, "/history", &query)
            .await
            .map_err(failure)?;
        Ok((page.items, page.next_cursor))
    })
    .await?;
    let row = |it: &Record| {
        [
            it.version.to_string(),
            word(it.state),
            it.writer.clone(),
            shown(it),
        ]
    };
    let text = table(versions.iter().map(row));
    Ok(Output::new(versions, text).warn_all(warning))
}

/// Reads pages until there are no more or `limit` items; then it also returns a warning.
async fn collect<T>(
    limit: usize,
    page: impl AsyncFn(Option<String>) -> Result<(Vec<T>, Option<String>), Failure>,
) -> Result<(Vec<T>, Option<String>), Failure> {
    let (mut all, mut cursor) = page(None).await?;
    while cursor.is_some() && all.len() <= limit {
        let (items, next) = page(cursor).await?;
        all.extend(items);
        cursor = next;
    }
    let warning = (all.len() > limit).then(|| format!("only the first {limit} are listed"));
    all.truncate(limit);
    Ok((all, warning))
}

/// Returns the beginning of a value, for one line.
pub(super) fn shown(record: &Record) -> String {
    let Some(value) = &record.value else {
        return "(deleted)".to_owned();
    };
    let (start, ellipsis) = match value.char_indices().nth(SHOWN_CHARACTERS) {
        Some((end, _)) => (&value[..end], "…"),
        None => (value.as_str(), ""),
    };
    displayable(&start.replace(['\n', '\t'], " ")) + ellipsis
}

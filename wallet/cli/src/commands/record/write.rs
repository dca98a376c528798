//! The `record` commands that write.

use std::time::Duration;

use clap::{ArgGroup, Args};
use futures_util::FutureExt as _;
use synod_api::{
    HashHex,
    records::{PutRecord, RecordCondition, RecordStore, RecordWriter, WriteRecords},
};
use synod_records::{MAX_PAYLOAD_BYTES, MAX_VALUE_BYTES, Payload};
use synod_wallet_core::{amount::parse_fee_rate, psbt::Overrides};
use synod_wallet_hot::records::{self, RecordError, WriteRequest, WritersEdit, Writing, scripts};
use synod_wallet_offline::{
    exit::{Exit, Failure},
    io::{read_input, read_text},
    output::{Output, table},
};

use super::{Wait, word};
use crate::{
    commands::{HotSession, obstacle},
    failure::{explorer_failure, failure, undecided_write},
    interrupt,
};

/// How a write is made.
#[derive(Debug, Clone, Args)]
struct WriteArgs {
    /// Return once the write has reached this state [default: confirmed if it has a condition or reads default to that, else pending]
    #[arg(long, value_name = "STATE")]
    wait: Option<Wait>,
    /// How long to wait
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = synod_service::seconds_in(1..=86_400_u64))]
    timeout: u64,
    /// Fee rate in sat/vB [default: the explorer's estimate for six blocks]
    #[arg(long, value_name = "SAT_PER_VB")]
    fee_rate: Option<String>,
    /// Allow a fee above the limits
    #[arg(long)]
    allow_high_fee: bool,
    /// Idempotency key: a write that is repeated with the same id is made once
    #[arg(long, value_name = "ID")]
    request_id: Option<String>,
}

/// Options of `record create`.
#[derive(Debug, Clone, Args)]
pub(crate) struct CreateArgs {
    /// The store's name: up to 64 characters from a-z, 0-9, - and _
    store: String,
    /// An address that may write besides this wallet, as `record writer` prints it; can be repeated
    #[arg(long = "writer", value_name = "ADDRESS")]
    writers: Vec<String>,
    #[command(flatten)]
    write: WriteArgs,
}

/// Options of `record writers`.
#[derive(Debug, Clone, Args)]
#[command(group(ArgGroup::new("edit").args(["add", "remove"]).multiple(true)))]
pub(crate) struct WritersArgs {
    /// The store
    store: String,
    /// Allow an address to write; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    add: Vec<String>,
    /// Stop an address from writing; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    remove: Vec<String>,
    /// Change the writers only if the store has this version, as in the JSON output
    #[arg(long, value_name = "VERSION", requires = "edit")]
    if_version: Option<HashHex>,
    /// Do not wait for the pending writes of removed writers; they may then be ignored
    #[arg(long, requires = "remove")]
    force: bool,
    #[command(flatten)]
    write: WriteArgs,
}

/// Options of `record put`.
#[derive(Debug, Clone, Args)]
pub(crate) struct PutArgs {
    /// The store
    store: String,
    /// The key: up to 256 bytes
    key: String,
    /// The value: text of up to 65,536 bytes
    #[arg(required_unless_present = "file", allow_negative_numbers = true)]
    value: Option<String>,
    /// Read the value from a text file, or - for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "value")]
    file: Option<String>,
    /// Write only if the key has this version
    #[arg(long, value_name = "VERSION")]
    if_version: Option<HashHex>,
    /// Write only if the key is absent
    #[arg(long, conflicts_with = "if_version")]
    if_absent: bool,
    #[command(flatten)]
    write: WriteArgs,
}

/// Options of `record delete`.
#[derive(Debug, Clone, Args)]
pub(crate) struct DeleteArgs {
    /// The store
    store: String,
    /// The key
    key: String,
    /// Delete only if the key has this version
    #[arg(long, value_name = "VERSION")]
    if_version: Option<HashHex>,
    #[command(flatten)]
    write: WriteArgs,
}

/// Options of `record batch`.
#[derive(Debug, Clone, Args)]
pub(crate) struct BatchArgs {
    /// The store
    store: String,
    /// A JSON file with `put`, `delete` and `conditions` as in the REST API, or - for standard input
    file: String,
    #[command(flatten)]
    write: WriteArgs,
}

pub(super) async fn writer(hot: &HotSession) -> Result<Output, Failure> {
    let address = records::writer(&hot.wallet().await?)
        .map_err(failure)?
        .to_string();
    let text = address.clone();
    Ok(Output::new(RecordWriter { address }, text))
}

pub(super) async fn create(hot: &HotSession, args: CreateArgs) -> Result<Output, Failure> {
    let store = args.store;
    let writers = scripts(&args.writers).map_err(failure)?;
    submit(hot, Payload::Create { store, writers }, args.write).await
}

pub(super) async fn writers(hot: &HotSession, args: WritersArgs) -> Result<Output, Failure> {
    let edit = WritersEdit {
        add: scripts(&args.add).map_err(failure)?,
        remove: scripts(&args.remove).map_err(failure)?,
        if_version: args.if_version,
        force: args.force,
    };
    if !edit.is_relative() {
        let store: RecordStore = hot
            .explorer
            .read_store(&args.store, "", &())
            .await
            .map_err(failure)?;
        let writers = store.writers.iter().map(|address| ["writer", address]);
        let rows = [["state", &word(store.state)], ["owner", &store.owner]]
            .map(|row| row.map(str::to_owned));
        let text = table(
            rows.into_iter()
                .chain(writers.map(|row| row.map(str::to_owned))),
        );
        return Ok(Output::new(store, text));
    }
    let payload = Payload::SetWriters {
        store: args.store,
        writers: Vec::new(),
    };
    submit_with_edit(hot, payload, edit, args.write).await
}

pub(super) async fn put(hot: &HotSession, args: PutArgs) -> Result<Output, Failure> {
    let value = match args.file {
        Some(file) => read_value(&file)?,
        None => args.value.unwrap_or_default(),
    };
    let is_conditional = args.if_absent || args.if_version.is_some();
    let body = WriteRecords {
        conditions: condition(&args.key, is_conditional.then_some(args.if_version)),
        put: vec![PutRecord {
            key: args.key,
            value,
        }],
        ..WriteRecords::default()
    };
    submit(hot, records::batch(args.store, body), args.write).await
}

pub(super) async fn delete(hot: &HotSession, args: DeleteArgs) -> Result<Output, Failure> {
    let body = WriteRecords {
        conditions: condition(&args.key, args.if_version.map(Some)),
        delete: vec![args.key],
        ..WriteRecords::default()
    };
    submit(hot, records::batch(args.store, body), args.write).await
}

pub(super) async fn batch(hot: &HotSession, args: BatchArgs) -> Result<Output, Failure> {
    let invalid = |reason: &dyn std::fmt::Display| {
        let message = format!("{} is not a batch: {reason}", args.file);
        Failure::new(Exit::InvalidData, "batch-malformed", message)
            .hint(r#"for example {"put": [{"key": "a", "value": "1"}], "delete": ["b"]}"#)
    };
    // An escaped character takes six bytes, and twice that in UTF-16.
    let text = read_text(&args.file, 16 * MAX_PAYLOAD_BYTES)?;
    let body: WriteRecords = serde_json::from_str(&text).map_err(|error| invalid(&error))?;
    if body.wait.is_some() || body.fee_rate_sat_vb.is_some() {
        return Err(invalid(
            &"`wait` and `fee_rate_sat_vb` are the options --wait and --fee-rate here",
        ));
    }
    submit(hot, records::batch(args.store, body), args.write).await
}

/// Reads a value. It keeps its line ends, so that it has the hash of a UTF-8 file.
fn read_value(file: &str) -> Result<String, Failure> {
    // In UTF-16 the longest value has twice as many bytes, and a byte order mark.
    let bytes = read_input(file, 2 * MAX_VALUE_BYTES + 2)?;
    synod_input::decode_verbatim(&bytes).map_err(|error| {
        Failure::new(Exit::InvalidData, "not-text", format!("{file}: {error}"))
            .hint("encode binary data, for example with base64")
    })
}

fn condition(key: &str, expected: Option<Option<HashHex>>) -> Vec<RecordCondition> {
    let key = key.to_owned();
    Vec::from_iter(expected.map(|version| RecordCondition { key, version }))
}

async fn submit(hot: &HotSession, payload: Payload, args: WriteArgs) -> Result<Output, Failure> {
    submit_with_edit(hot, payload, WritersEdit::default(), args).await
}

/// Writes, and prints the version. There is no review, because a write pays nothing but its fee.
async fn submit_with_edit(
    hot: &HotSession,
    payload: Payload,
    edit: WritersEdit,
    args: WriteArgs,
) -> Result<Output, Failure> {
    let (wallet, explorer) = (hot.fresh_wallet().await?, &hot.explorer);
    let fee_rate = match &args.fee_rate {
        Some(text) => parse_fee_rate(text)?,
        None => explorer
            .fee_rate()
            .await
            .map_err(|e| explorer_failure(&e))?,
    };
    let request = WriteRequest {
        payload,
        edit,
        wait: args.wait.map(Into::into),
        fee_rate,
        given_fee_rate: args.fee_rate.is_some().then_some(fee_rate),
        overrides: Overrides {
            high_fee: args.allow_high_fee,
            ..Overrides::default()
        },
        request_id: args.request_id,
    };
    let needs_finality = request.wait == Some(synod_api::records::RecordState::Final);
    let mut writing = Writing::new(&wallet, explorer, request)
        .await
        .map_err(failure)?;
    let keys = hot.session.wallet_keys()?;
    let deadline = tokio::time::Instant::now() + Duration::from_secs(args.timeout);
    let until_signal = || tokio::time::timeout_at(deadline, interrupt::defer()).map(drop);
    let paid = writing.send(&keys, until_signal).await.map_err(failure)?;
    let outcome = tokio::select! {
        write = writing.outcome(&paid, deadline) => write.map_err(failure),
        () = interrupt::defer() => {
            let error = RecordError::Undecided(paid.txid, "interrupted".to_owned());
            Err(undecided_write(Exit::Interrupted, &error))
        }
    };
    let outcome = match outcome {
        Err(failure) if tokio::time::Instant::now() >= deadline => {
            let cause = obstacle::find(hot, needs_finality).await;
            let hints = Vec::from_iter(cause.as_deref().into_iter().chain(failure.hint_text()));
            let hint = Some(hints.join("; ")).filter(|it| !it.is_empty());
            Err(failure.maybe_hint(hint.as_deref()))
        }
        outcome => outcome,
    };
    let data = serde_json::json!({"version": paid.txid});
    let write = outcome.map_err(|failure| failure.with_output(data, paid.txid.to_string()))?;
    let version = write.version.to_string();
    Ok(Output::new(write, version).of_payment())
}

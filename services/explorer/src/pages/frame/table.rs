//! CSV downloads. A list declares its [`Columns`]; one that grows with the chain is read in batches by [`stream`].
//!
//! Security: a spreadsheet evaluates a cell that begins with a sign such as `=`, so other people's text goes through [`untrusted`].

use std::fmt::Display;
use std::io;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use csv::{Terminator, WriterBuilder};
use futures_util::StreamExt as _;
use futures_util::stream::{iter, try_unfold};
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::offload;
use synod_explorer_index::snapshot::{Snapshot, Snapshots};
use synod_explorer_index::store::Tip;
use synod_explorer_index::text;
use synod_references::spreadsheet::Marking;
use tokio::sync::Semaphore;
use tokio_util::task::AbortOnDropHandle;

use super::failure::PageResult;
use crate::state::Explorer;

/// The rows of a download that are in memory at once.
pub(crate) const BATCH: u32 = 1000;
/// The database connections that downloads use after their first batch; further batches wait.
static READERS: Semaphore = Semaphore::const_new(2);
const IN_MEMORY: &str = "writing to memory does not fail";

/// The name and the cell of each column. Untrusted cells are made by [`untrusted`].
pub(crate) type Columns<'c, R> = &'c [(&'static str, &'c (dyn Fn(&R) -> String + Sync))];

fn encode<R>(rows: &[R], columns: Columns<'_, R>, has_header: bool) -> Vec<u8> {
    let mut writer = WriterBuilder::new()
        .terminator(Terminator::CRLF)
        // Quotes cells with a semicolon, at which some spreadsheets would begin a new cell.
        .comment(Some(b';'))
        .from_writer(Vec::new());
    if has_header {
        writer
            .write_record(columns.iter().map(|(name, _)| name))
            .expect(IN_MEMORY);
    }
    for row in rows {
        writer
            .write_record(columns.iter().map(|(_, cell)| cell(row)))
            .expect(IN_MEMORY);
    }
    writer.into_inner().expect(IN_MEMORY)
}

fn attachment(name: &str, body: Body) -> Response {
    let disposition = format!("attachment; filename=\"{name}.csv\"");
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
        (header::CONTENT_DISPOSITION, disposition.as_str()),
        (header::CACHE_CONTROL, "no-cache"),
    ];
    (headers, body).into_response()
}

/// Sends a list that is in memory already.
pub(crate) fn download<R>(name: &str, rows: &[R], columns: Columns<'_, R>) -> Response {
    attachment(name, encode(rows, columns, true).into())
}

/// Sends a list of any length. `read` returns the rows at a cursor, and the next cursor unless they are the last.
///
/// Each batch has its own snapshot, so a slow client holds no database transaction. If the tip of the first one leaves the
/// chain, the response is aborted: the file would mix two branches.
pub(crate) async fn stream<R, C, F>(
    explorer: &Explorer,
    name: &str,
    columns: Columns<'static, R>,
    (snapshot, start): (Snapshot, C),
    read: impl Fn(Snapshot, C) -> F + Send + Sync + 'static,
) -> PageResult
where
    R: 'static,
    C: Send + 'static,
    F: Future<Output = Result<(Vec<R>, Option<C>), ExploreError>> + Send + 'static,
{
    let tip = snapshot.tip;
    let (rows, next) = read(snapshot, start).await?;
    if next.is_none() {
        return Ok(download(name, &rows, columns));
    }
    let rest = try_unfold(
        (explorer.snapshots.clone(), read, next),
        move |(snapshots, read, cursor)| async move {
            let Some(cursor) = cursor else {
                return io::Result::Ok(None);
            };
            // Correctness: a task ends its read even if the body is no longer polled, because the client has stalled.
            let batch = tokio::spawn(offload::scope(async move {
                let _permit = READERS.acquire().await;
                let snapshot = snapshot_with(&snapshots, tip).await?;
                let (rows, next) = read(snapshot, cursor).await.map_err(abort)?;
                io::Result::Ok(Some((
                    encode(&rows, columns, false),
                    (snapshots, read, next),
                )))
            }));
            AbortOnDropHandle::new(batch).await.map_err(abort)?
        },
    );
    // The compression layer polls a body again after its end.
    let body = iter([Ok(encode(&rows, columns, true))]).chain(rest).fuse();
    Ok(attachment(name, Body::from_stream(body)))
}

async fn snapshot_with(snapshots: &Snapshots, tip: Tip) -> io::Result<Snapshot> {
    let mut snapshot = snapshots.take().await.map_err(abort)?;
    snapshot.reader.take_turn().await.map_err(abort)?;
    match snapshot.reader.block_at(tip.height).await.map_err(abort)? {
        Some(block) if block.hash == tip.hash => Ok(snapshot),
        _ => Err(abort("the chain was reorganized")),
    }
}

fn abort(cause: impl Display) -> io::Error {
    tracing::warn!(%cause, "aborting a CSV download");
    io::Error::other(cause.to_string())
}

/// Returns the last row of a full batch, after which there may be more.
pub(crate) fn last_of_full<R>(rows: &[R]) -> Option<&R> {
    rows.get(BATCH as usize - 1)
}

/// A value, or an empty cell.
pub(crate) fn optional(value: Option<impl Display>) -> String {
    value.map(plain).unwrap_or_default()
}

/// The name of an enum's variant in lower case.
pub(crate) fn variant(value: impl std::fmt::Debug) -> String {
    format!("{value:?}").to_lowercase()
}

/// The name that a key or address has in this explorer.
pub(crate) fn name_of(explorer: &Explorer, id: impl Display) -> String {
    untrusted(&explorer.names.of(&id.to_string()).unwrap_or_default())
}

/// A number, a date or a hash.
pub(crate) fn plain(value: impl Display) -> String {
    value.to_string()
}

/// Satoshis as coins, without the spaces that part thousands.
pub(crate) fn coins(sat: i64) -> String {
    text::coins(sat).replace('\u{202f}', "")
}

/// Untrusted text, with an apostrophe before each formula. Tabs, which some spreadsheets treat as separators, become spaces.
pub(crate) fn untrusted(text: &str) -> String {
    Marking::Formulas.apply(text).replace('\t', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text_and_numbers_stay_numbers() {
        let rows = [
            [untrusted("=1+1"), coins(-1)],
            [untrusted("a \"b\", c"), coins(123_456_700_000_000)],
            [untrusted("a;=1"), untrusted("a\t=1")],
        ];
        let file = encode(
            &rows,
            &[
                ("name", &|row| row[0].clone()),
                ("btc", &|row| row[1].clone()),
            ],
            true,
        );
        let expected = "name,btc\r\n'=1+1,-0.00000001\r\n\"a \"\"b\"\", c\",1234567.00000000\r\n\"a;'=1\",a =1\r\n";
        assert_eq!(file, expected.as_bytes());
    }
}

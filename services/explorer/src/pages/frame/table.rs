//! CSV downloads. A list declares its [`Columns`], new ones last; one that grows with the chain is sent by [`stream`].
//!
//! Security: a spreadsheet evaluates a cell that begins with a sign such as `=`, so other people's text goes through [`untrusted`].

use std::fmt::Display;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use csv::{Terminator, WriterBuilder};
use futures_util::stream::iter;
use futures_util::{StreamExt as _, TryStreamExt as _};
use synod_explorer_index::text;
use synod_references::spreadsheet::Marking;

use crate::views::Views;
use crate::views::paging::Batches;

const IN_MEMORY: &str = "writing to memory does not fail";

/// The name and the cell of each column. Untrusted cells are made by [`untrusted`].
pub(crate) type Columns<'c, R> = &'c [Column<'c, R>];
pub(crate) type Column<'c, R> = (&'static str, &'c (dyn Fn(&R) -> String + Sync));

fn encode<R>(rows: &[R], columns: &[Column<'_, R>], has_header: bool) -> Vec<u8> {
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
pub(crate) fn download<R>(name: &str, rows: &[R], columns: &[Column<'_, R>]) -> Response {
    attachment(name, encode(rows, columns, true).into())
}

/// Sends a list of any length. The response is aborted if a batch fails.
pub(crate) fn stream<R: 'static>(
    name: &str,
    columns: &[Column<'static, R>],
    rows: Batches<R>,
) -> Response {
    let first = encode(&rows.first, columns, true);
    let Some(rest) = rows.rest else {
        return attachment(name, first.into());
    };
    let columns = columns.to_vec();
    let rest = rest.map_ok(move |rows| encode(&rows, &columns, false));
    // The compression layer polls a body again after its end.
    attachment(
        name,
        Body::from_stream(iter([Ok(first)]).chain(rest).fuse()),
    )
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
pub(crate) fn name_of(explorer: &Views, id: impl Display) -> String {
    untrusted(&explorer.names.of(&id.to_string()).unwrap_or_default())
}

/// A name, or an empty cell.
pub(crate) fn name(name: Option<impl AsRef<str>>) -> String {
    optional(name.map(|name| untrusted(name.as_ref())))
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

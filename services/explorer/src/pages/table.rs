//! Tables for spreadsheets.
//!
//! Security: a spreadsheet takes a cell that begins with `=`, `+`, `-` or `@` for a formula. Text that anybody may have
//! written gets an apostrophe before such a sign, which makes it text there.

use std::fmt::{Display, Write};

use axum::http::header;
use axum::response::{IntoResponse, Response};
use synod_explorer_index::text;

/// Rows of one table.
pub(super) const MAX_ROWS: u32 = 50_000;

/// A table in the making.
pub(super) struct Table(String);

impl Table {
    /// Begins with the names of the columns.
    pub(super) fn new(columns: &[&str]) -> Self {
        Self(columns.join(",") + "\r\n")
    }

    /// Adds a row of cells, each made by [`plain`] or [`words`].
    pub(super) fn row(&mut self, cells: &[String]) {
        // Writing to a text never fails.
        let _ = write!(self.0, "{}\r\n", cells.join(","));
    }

    /// Offers the table as a file.
    pub(super) fn answer(self, name: &str) -> Response {
        let disposition = format!("attachment; filename=\"{name}.csv\"");
        let headers = [
            (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
            (header::CONTENT_DISPOSITION, disposition.as_str()),
            (header::CACHE_CONTROL, "no-cache"),
        ];
        (headers, self.0).into_response()
    }
}

/// A number, a date or a hash.
pub(super) fn plain(value: impl Display) -> String {
    value.to_string()
}

/// Satoshis as coins, without the spaces that part thousands.
pub(super) fn coins(sat: i64) -> String {
    text::coins(sat).replace('\u{202f}', "")
}

/// Text that anybody may have written.
pub(super) fn words(text: &str) -> String {
    let is_formula = text.starts_with(['=', '+', '-', '@', '\t', '\r']);
    let guard = if is_formula { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text_and_numbers_stay_numbers() {
        let mut table = Table::new(&["name", "btc"]);
        table.row(&[words("=1+1"), coins(-1)]);
        table.row(&[words("a \"b\", c"), coins(123_456_700_000_000)]);
        let expected =
            "name,btc\r\n\"'=1+1\",-0.00000001\r\n\"a \"\"b\"\", c\",1234567.00000000\r\n";
        assert_eq!(table.0, expected);
    }
}

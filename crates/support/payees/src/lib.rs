//! Payees from a CSV file, as spreadsheets save it. A row that cannot be read in exactly one way is an error, never skipped.
//!
//! May depend on: `synod-input`, `synod-payment-text`. Must never know: address formats. `synod-wallet` tests it with real addresses.

mod amount;
mod columns;
mod quotes;
mod units;
mod verbatim;
mod vocabulary;

use self::{
    amount::{Notation, is_number},
    columns::Columns,
    vocabulary::{is_address_title, words},
};

/// The largest file, in bytes.
pub const MAX_FILE_BYTES: usize = 4 << 20;
const DELIMITERS: [u8; 4] = *b",;\t|";

/// A line number, and what is wrong there.
pub type LineError = (u64, String);

/// Parses an address, and returns it with its dust limit in satoshis.
pub type ParseAddress<A> = fn(&str) -> Result<(A, u64), String>;

/// What the amounts of a file are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// Payments. A column named `balance` is never paid.
    Payments,
    /// First balances. A column named `balance` holds them, unless another is named `amount`.
    Balances,
}

/// A row of the file.
#[derive(Debug)]
pub struct Payee<A> {
    /// Its line number.
    pub line: u64,
    /// Who is paid.
    pub address: A,
    /// How much.
    pub amount_sat: u64,
    /// The file states the unit; without one, the number was read as satoshis.
    pub has_unit: bool,
    /// Untrusted text; may be empty.
    pub label: String,
    /// The exact text in the column that the caller has named; empty without one.
    pub named_cell: String,
}

/// What a file has that may not be read as its author meant.
#[derive(Debug)]
#[non_exhaustive]
pub struct Doubts {
    /// A word that might have been meant as the unit of the amounts.
    pub unit: Option<String>,
    /// The title of a column of references that the caller has not named.
    pub references: Option<String>,
}

/// A row that is not empty.
struct Row {
    line: u64,
    cells: Vec<String>,
    /// The cells as the file has them.
    record: csv::StringRecord,
    /// The number of cells, including the empty ones at the end.
    width: usize,
    /// The first cell that is a valid address.
    address: Option<usize>,
}

/// Returns the payees, and what is doubtful about them.
///
/// # Errors
/// The first row that is invalid or ambiguous.
pub fn parse<A>(
    bytes: &[u8],
    content: Content,
    parse_address: ParseAddress<A>,
) -> Result<(Vec<Payee<A>>, Doubts), LineError> {
    parse_with_column(bytes, content, parse_address, None)
}

/// As [`parse`], and also reads the column with a title, in any letter case.
///
/// # Errors
/// Also if no column has that title, or several, or if a spreadsheet may have changed one of its cells.
pub fn parse_with_column<A>(
    bytes: &[u8],
    content: Content,
    parse_address: ParseAddress<A>,
    title: Option<&str>,
) -> Result<(Vec<Payee<A>>, Doubts), LineError> {
    let text = synod_input::decode(bytes).map_err(|error| {
        let reason = "the text is not UTF-8; save the file as \"CSV UTF-8\"";
        (error.line, reason.to_owned())
    })?;
    // The delimiter is the first under which most rows have an address in a cell of its own.
    let tables = DELIMITERS
        .into_iter()
        .rev()
        .map(|it| (it, rows(&text, it, parse_address)));
    let best = tables.max_by_key(|(_, rows)| {
        let split = rows
            .iter()
            .filter(|row| row.cells.len() > 1 && !row.is_comment());
        (
            split.clone().filter(|row| row.address.is_some()).count(),
            split.count(),
        )
    });
    let (delimiter, rows) = best.unwrap_or_default();
    let (comments, rows): (Vec<Row>, Vec<Row>) = rows.into_iter().partition(Row::is_comment);
    let (mut columns, data) = table(&rows, &comments, content)?;
    if let Some(title) = title {
        columns.name(title).map_err(|reason| (1, reason))?;
    }
    if data.is_empty() {
        return Err((
            rows.last().map_or(1, |row| row.line),
            "no payee follows the header".to_owned(),
        ));
    }
    let notation = Notation::detect(data.iter().map(|row| row.cell(columns.amount)), delimiter);
    let payee = |row: &Row| {
        columns
            .payee(row, notation, parse_address)
            .map_err(|reason| (row.line, reason))
    };
    let payees = data.iter().map(payee).collect::<Result<Vec<_>, _>>()?;
    let doubts = Doubts {
        references: columns.unread_references(data),
        unit: columns.doubtful_word,
    };
    Ok((payees, doubts))
}

/// Finds the columns and the rows with payees.
fn table<'r>(
    rows: &'r [Row],
    comments: &[Row],
    content: Content,
) -> Result<(Columns, &'r [Row]), LineError> {
    let first = rows.iter().position(Row::has_address);
    let (before, data) = rows.split_at(first.unwrap_or(rows.len()));
    let header = before
        .iter()
        .rposition(|row| row.cells.len() > 1 && row.column(is_address_title).is_some());
    let (mut columns, above, data) = match header {
        Some(at) => (
            Columns::of_header(&rows[at], content)?,
            &rows[..at],
            &rows[at + 1..],
        ),
        None => {
            // Titles have one cell. Anything wider is a header with a unit that is not understood, or a damaged payee.
            if let Some(row) = before.iter().find(|row| row.cells.len() > 1) {
                return Err((
                    row.line,
                    format!("this row has no address; {}", columns::naming_advice()),
                ));
            }
            let first = data
                .first()
                .ok_or((1, "the file has no payees".to_owned()))?;
            // A header may begin with `#`.
            let commented = comments
                .iter()
                .rev()
                .filter(|comment| comment.line < first.line)
                .find_map(|row| Columns::of_header(row, content).ok());
            (
                commented.unwrap_or_else(|| Columns::of_row(first)),
                before,
                data,
            )
        }
    };
    let notes = Vec::from_iter(above.iter().chain(comments));
    columns.find_other_unit(&notes, data, content);
    Ok((columns, data))
}

/// Splits a text into rows, without empty rows and empty cells at the end of a row.
fn rows<A>(text: &str, delimiter: u8, parse_address: ParseAddress<A>) -> Vec<Row> {
    let text = quotes::standardize(text, delimiter.into());
    let mut builder = csv::ReaderBuilder::new();
    builder
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true);
    // Flexible records from valid UTF-8 in memory cannot fail.
    let records = builder
        .from_reader(text.as_bytes())
        .into_records()
        .flatten();
    let rows = records.filter_map(|record| {
        let position = record.position()?;
        let rest = text
            .get(usize::try_from(position.byte()).ok()?..)
            .unwrap_or_default();
        let blank_lines = rest.bytes().take_while(|byte| *byte == b'\n').count();
        // Spreadsheets mark text with ="..." or an apostrophe.
        let plain = |cell: &str| {
            cell.trim()
                .trim_start_matches('=')
                .trim_matches(['"', '\''])
                .to_owned()
        };
        let mut cells: Vec<String> = record.iter().map(plain).collect();
        cells.truncate(cells.iter().rposition(|cell| !cell.is_empty())? + 1);
        Some(Row {
            line: position.line() + blank_lines as u64,
            address: cells.iter().position(|cell| parse_address(cell).is_ok()),
            cells,
            width: record.len(),
            record,
        })
    });
    rows.collect()
}

/// Returns whether a cell contains something like an address, valid or not.
fn has_address(cell: &str) -> bool {
    let mut words = cell.split(|c: char| !c.is_ascii_alphanumeric());
    // A hexadecimal word is a txid or another reference.
    words.any(|word| {
        (word.len() >= 26 && !word.bytes().all(|byte| byte.is_ascii_hexdigit()))
            || word.to_ascii_lowercase().starts_with("bcrt1")
    })
}

impl Row {
    fn has_address(&self) -> bool {
        self.cells.iter().any(|cell| has_address(cell))
    }

    /// Returns the mark with which a payee may have been commented out.
    fn comment_mark(&self) -> Option<&'static str> {
        let first = self.cells.iter().find(|cell| !cell.is_empty())?;
        ["#", "//", "-- ", ";"]
            .into_iter()
            .find(|mark| first.starts_with(mark) && self.has_address())
    }

    fn is_comment(&self) -> bool {
        let first = self.cell(0);
        // A failed formula leaves #N/A or #REF!, or a translation, in place of an address or a name.
        let is_error_value = first.contains(char::is_alphanumeric)
            && !first.contains(|c: char| c.is_lowercase() || c.is_whitespace())
            && self.cells[1..]
                .iter()
                .any(|cell| is_number(cell) || cell.starts_with('#'));
        ["#", "//", "sep="]
            .into_iter()
            .any(|mark| first.starts_with(mark))
            && !is_error_value
            && !self.has_address()
    }

    /// Refuses a row that contains other rows, or that may be commented out: `#12` can also be an invoice number.
    fn check_syntax(&self) -> Result<(), String> {
        if self
            .cells
            .iter()
            .any(|cell| cell.contains('\n') && has_address(cell))
        {
            return Err(
                "a quotation mark is not closed, so the following lines are part of this one"
                    .to_owned(),
            );
        }
        quotes::check_unsplit(&self.record)?;
        match self.comment_mark() {
            Some(mark) => Err(format!(
                "the row may be commented out; delete it, or remove the '{mark}' to pay it"
            )),
            None => Ok(()),
        }
    }

    fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    fn columns(&self, is_title: impl Fn(&[String]) -> bool) -> Vec<usize> {
        let columns = 0..self.cells.len();
        columns
            .filter(|at| is_title(&words(self.cell(*at))))
            .collect()
    }

    fn column(&self, is_title: impl Fn(&[String]) -> bool) -> Option<usize> {
        self.columns(is_title).first().copied()
    }

    fn named(&self, names: &[&str]) -> Option<usize> {
        names
            .iter()
            .find_map(|name| self.column(|words| words == [*name]))
    }
}

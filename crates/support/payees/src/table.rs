//! The parts of a file: its header, the rows of payees, and the titles and comments around them.

use super::{
    LineError, ParseAddress,
    amount::{figure, has_money, has_unit, is_number},
    quotes,
    vocabulary::{AMOUNTS, has_any, is_address_title, is_amount_title, words},
};

const DELIMITERS: [u8; 4] = *b",;\t|";
const TOO_WIDE: &str = "the row has more cells than the table; quote values with the delimiter";

pub(super) type IsAddress<'a> = &'a dyn Fn(&str) -> bool;

/// A row that is not empty.
pub(super) struct Row {
    pub(super) line: u64,
    /// The cells up to the last that is filled, without the marks of text.
    pub(super) cells: Vec<String>,
    /// The cells as the file has them.
    pub(super) record: csv::StringRecord,
}

pub(super) struct Table {
    pub(super) delimiter: u8,
    pub(super) header: Option<Row>,
    /// The payees; at least one.
    pub(super) rows: Vec<Row>,
    /// The comments, and the lines above the table.
    pub(super) notes: Vec<Row>,
    /// The number of cells, including empty ones, of the header or else the shortest row.
    width: usize,
    /// Every row has that number.
    pub(super) is_regular: bool,
}

impl Table {
    pub(super) fn split(text: &str, is_address: IsAddress) -> Result<Self, LineError> {
        // The delimiter is the first under which most rows have an address in a cell of its own.
        let tables = DELIMITERS.into_iter().rev().map(|it| (it, rows(text, it)));
        let best = tables.max_by_key(|(_, rows)| {
            let split = (rows.iter()).filter(|it| it.cells.len() > 1 && !it.is_comment());
            let payees = split.clone().filter(|row| row.any(is_address));
            (payees.count(), split.count())
        });
        let (delimiter, all) = best.unwrap_or_default();
        let (mut notes, mut above): (Vec<Row>, _) = all.into_iter().partition(Row::is_comment);
        let first = above.iter().position(|row| row.any(has_address));
        let mut rows = above.split_off(first.unwrap_or(above.len()));
        let best = (0..above.len()).max_by_key(|at| above[*at].header_rank());
        let header = best.filter(|at| above[*at].header_rank() > 0).map(|at| {
            rows.splice(..0, above.split_off(at + 1));
            above.remove(at)
        });
        // Without a header, a number beside other cells belongs to a damaged payee.
        let is_payee = |it: &&Row| header.is_none() && it.record.len() > 1 && it.has_figure();
        if let Some(row) = above.iter().find(is_payee) {
            return Err((row.line, "this row has no address".to_owned()));
        }
        let titles = rows.iter().find(|it| it.has_titles());
        if let Some(titles) = titles.filter(|_| !header.as_ref().is_some_and(Row::has_titles)) {
            let cause = format!("an address is above the titles in line {}", titles.line);
            return Err((rows[0].line, cause + "; remove it"));
        }
        let mut widths = rows.iter().map(|row| row.record.len());
        let Some(shortest) = widths.clone().min() else {
            return Err((1, "the file has no payees".to_owned()));
        };
        for row in &rows {
            row.check(header.as_ref()).map_err(|it| (row.line, it))?;
        }
        notes.splice(..0, above);
        let width = header.as_ref().map_or(shortest, |it| it.record.len());
        Ok(Self {
            width,
            is_regular: widths.all(|it| it == width),
            delimiter,
            header,
            rows,
            notes,
        })
    }

    /// Refuses a row in which an unquoted delimiter may have moved the amount to the right.
    pub(super) fn check_unshifted(&self, row: &Row, amount: usize) -> Result<(), String> {
        let mut shifts = 1..=row.record.len().saturating_sub(self.width);
        let shift = shifts.find(|it| is_number(row.cell(amount + it)));
        shift.map_or(Ok(()), |_| Err(TOO_WIDE.to_owned()))
    }

    /// Returns a warning if a line that is no payee has a number in the column of amounts, or a sum of money.
    pub(super) fn left_out(&self, amount: usize) -> Option<String> {
        let others = self.notes.iter().chain(&self.header);
        let mut rows = others.filter(|it| figure(it.cell(amount)).is_some() || it.any(has_money));
        let (line, count) = (rows.next()?.line, 1 + rows.count());
        let cause = format!("comments and lines above the table with an amount: {count}");
        Some(format!("line {line} is not paid ({cause})"))
    }
}

fn rows(text: &str, delimiter: u8) -> Vec<Row> {
    let text = quotes::standardize(text, delimiter.into());
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter);
    builder.has_headers(false).flexible(true);
    // Flexible records from valid UTF-8 in memory cannot fail.
    let records = builder.from_reader(text.as_bytes()).into_records();
    let rows = records.flatten().filter_map(|record| {
        let position = record.position()?;
        let rest = text.bytes().skip(usize::try_from(position.byte()).ok()?);
        let line = position.line() + rest.take_while(|byte| *byte == b'\n').count() as u64;
        // Spreadsheets mark text with ="..." or an apostrophe.
        let cells = record.iter().map(|it| it.trim().trim_start_matches('='));
        let mut cells = Vec::from_iter(cells.map(|it| it.trim_matches(['"', '\'']).to_owned()));
        cells.truncate(cells.iter().rposition(|cell| !cell.is_empty())? + 1);
        Some(Row {
            line,
            cells,
            record,
        })
    });
    rows.collect()
}

/// Returns whether a cell contains something like an address, valid or not.
pub(super) fn has_address(cell: &str) -> bool {
    let mut words = cell.split(|c: char| !c.is_ascii_alphanumeric());
    // An IBAN is shorter, and a hexadecimal word is a txid or another reference.
    words.any(|word| {
        (word.len() >= 32 && !word.bytes().all(|byte| byte.is_ascii_hexdigit()))
            || word.to_ascii_lowercase().starts_with("bcrt1")
    })
}

impl Row {
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    pub(super) fn address<A>(&self, at: usize, parse: ParseAddress<A>) -> Result<(A, u64), String> {
        let cell = self.cell(at);
        parse(cell).map_err(|error| match cell {
            _ if !cell.is_empty() && !has_any(&words(cell), "total totals subtotal sum") => error,
            _ => "the address is missing; remove rows that are not payees, such as totals".into(),
        })
    }

    fn any(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.cells.iter().any(|cell| is_wanted(cell))
    }

    fn has_figure(&self) -> bool {
        self.any(|cell| figure(cell).is_some())
    }

    /// Returns 0 unless the row could be the header. One without a number is likelier, and then one with a known title.
    fn header_rank(&self) -> u8 {
        let is_known = self.any(|it| is_address_title(&words(it)) || has_any(&words(it), AMOUNTS));
        let is_possible = self.cells.len() > 1 && !self.any(has_unit);
        let is_clean = !self.has_figure() || self.any(|it| words(it) == ["address"]);
        u8::from(is_possible) * (u8::from(is_known) + 2 * u8::from(is_clean))
    }

    fn has_titles(&self) -> bool {
        let is_title = |it: &str| it == "#" || is_amount_title(&words(it));
        !self.any(has_address) && self.header_rank() == 3 && self.any(is_title)
    }

    fn is_comment(&self) -> bool {
        // `#12` is an invoice number, and a failed formula leaves `#N/A` in place of an address or a name.
        let is_value = self.cell(0).strip_prefix('#').is_some_and(|rest| {
            let is_beside = |cell: &String| figure(cell).is_some() || cell.starts_with('#');
            rest.starts_with(char::is_numeric)
                || (rest.starts_with(char::is_alphabetic) && self.cells[1..].iter().any(is_beside))
        });
        let mut marks = ["#", "//", "sep="].into_iter();
        let is_marked = marks.any(|it| self.cell(0).starts_with(it));
        is_marked && !is_value && !self.any(has_address) && !self.has_titles()
    }

    /// Refuses a row that contains other rows or too many cells, or that may be commented out.
    fn check(&self, header: Option<&Self>) -> Result<(), String> {
        quotes::check_unsplit(&self.record)?;
        let first = self.cells.iter().find(|cell| !cell.is_empty());
        let mut marks = ["#", "//", "-- ", ";"].into_iter();
        let mark = marks.find(|mark| first.is_some_and(|it| it.starts_with(mark)));
        Err(if self.any(|it| it.contains('\n') && has_address(it)) {
            "a quotation mark is not closed, so the following lines are part of this one".into()
        } else if let Some(mark) = mark.filter(|_| self.any(has_address)) {
            format!("the row may be commented out; delete it, or remove the '{mark}' to pay it")
        } else if header.is_some_and(|it| self.cells.len() > it.cells.len()) {
            TOO_WIDE.into()
        } else {
            return Ok(());
        })
    }
}

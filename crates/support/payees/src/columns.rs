//! The readings of a table: which columns could hold the addresses, and which the amounts.
//!
//! Correctness: a column that would be paid if it were alone counts beside any other. So a further column can get a file
//! refused, but cannot change what it pays.

use super::{
    LineError, Options,
    amount::{self, figure, is_payable},
    table::{IsAddress, Row, Table, has_address},
    vocabulary::{self as known, has_any, words},
};

/// The most columns that a refusal shows.
const MAX_NAMED_COLUMNS: usize = 20;

/// Whether a column could hold the amounts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    /// Text, dates or ids.
    #[default]
    No,
    /// Only if no column is `Clear`: any other digits, or an empty column.
    Unlikely,
    /// Yes, but it is not paid unasked: `Tax (€)`, `Payment`, or `12.50` under an unknown title.
    Possible,
    /// It is paid if all others are `No`: `Total` may be a count, and `Value` a date.
    Likely,
    /// The word "amount", a unit, or its place in a table without titles says so.
    Clear,
}

#[derive(Clone, Default)]
pub(super) struct Column<'t> {
    pub(super) at: usize,
    pub(super) title: &'t str,
    pub(super) words: Vec<String>,
    /// The rows in which it is filled.
    pub(super) rows: Vec<&'t Row>,
    pub(super) fit: Fit,
}

/// Which column holds what.
pub(super) struct Reading<'t> {
    pub(super) table: &'t Table,
    pub(super) columns: Vec<Column<'t>>,
    pub(super) address: usize,
    pub(super) amount: usize,
    /// An option has named the amounts.
    pub(super) is_chosen: bool,
    pub(super) label: Option<usize>,
    pub(super) reference: Option<usize>,
}

impl<'t> Reading<'t> {
    /// Returns the only reading that the options leave.
    pub(super) fn new(
        table: &'t Table,
        options: Options<'_>,
        is_address: IsAddress,
    ) -> Result<Self, LineError> {
        let (header, first) = (table.header.as_ref(), &table.rows[0]);
        let (mut columns, line) = (Column::all(table), header.unwrap_or(first).line);
        let named = |name: Option<&str>, by_number| {
            let found = name.map(|it| find(&columns, it, by_number));
            found.transpose().map_err(|reason| (line, reason))
        };
        let chosen = named(options.amount_column, true)?;
        let reference = named(options.reference_column, false)?;
        let address = named(options.address_column, true)?
            .map_or_else(|| addresses(&columns, is_address, line), Ok)?;
        // Without a header the amount follows the address, or precedes it where the address is last.
        let is_last = address > 0 && address + 1 == first.cells.len();
        let usual = if is_last { address - 1 } else { address + 1 };
        for column in columns.iter_mut().filter(|it| it.at != address) {
            let has_figures = column.cells().any(|it| figure(it).is_some());
            column.fit = match column.fit(options.has_balances) {
                _ if header.is_none() && column.at == usual => Fit::Clear,
                _ if header.is_none() && has_figures => Fit::Possible,
                fit if fit < Fit::Clear && reference == Some(column.at) => Fit::No,
                fit => fit,
            };
        }
        let amount = chosen.map_or_else(|| amounts(&columns, line), Ok)?;
        let unit = is_payable(first.cell(amount + 1)).then_some(amount + 1);
        let titled = |title: &str| columns.iter().position(|it| it.words == [title]);
        let label = match header {
            Some(_) => known::LABELS.split(' ').find_map(titled),
            None => (0..).find(|at| *at != address && *at != amount && Some(*at) != unit),
        };
        Ok(Self {
            table,
            columns,
            address,
            amount,
            is_chosen: chosen.is_some(),
            label,
            reference,
        })
    }
}

/// Finds the column that an option names.
fn find(columns: &[Column<'_>], name: &str, by_number: bool) -> Result<usize, String> {
    let wanted = words(name).concat();
    let number = name.parse().ok().filter(|_| by_number);
    let is_named = |it: &&Column<'_>| it.words.concat() == wanted || number == Some(it.at + 1);
    let all = Vec::from_iter(columns.iter().take(MAX_NAMED_COLUMNS).map(Column::name)).join(", ");
    match Vec::from_iter(columns.iter().filter(is_named))[..] {
        [column] if !wanted.is_empty() => Ok(column.at),
        _ => Err(format!("'{name}' must be exactly one of {all}")),
    }
}

/// Returns the only column that could hold the addresses. Damaged or missing ones count, or the senders' could be left.
fn addresses(columns: &[Column], is_address: IsAddress, line: u64) -> Result<usize, LineError> {
    let is_street = |cell: &str| cell.contains(' ') && cell.contains(char::is_numeric);
    let is_iban = |it: &str| {
        let has_digit = it.contains(char::is_numeric);
        (15..35).contains(&it.len()) && has_digit && it.chars().all(char::is_alphanumeric)
    };
    let is_plain = columns.iter().any(|it| it.words == ["address"]);
    let could = columns.iter().filter(|it| {
        let is_unknown = !it.words.is_empty() && !it.words.iter().any(|it| known::is_known(it));
        it.cells().any(|it| has_address(it) || is_address(it))
            || (known::is_address_title(&it.words) && !it.all_cells(is_street))
            || (!is_plain && is_unknown && it.all_cells(is_iban))
    });
    decide(&Vec::from_iter(could), true, "address", line)
}

/// Returns the only column that could hold the amounts.
fn amounts(columns: &[Column<'_>], line: u64) -> Result<usize, LineError> {
    let best = columns.iter().max_by_key(|it| it.fit);
    let (fit, at) = best.map_or((Fit::No, 0), |it| (it.fit, it.at));
    let could = Vec::from_iter(columns.iter().filter(|it| {
        // A balance that never exceeds the amount may be what is left to pay of it.
        let is_less = |row: &&Row| amount::size(row.cell(it.at)) <= amount::size(row.cell(at));
        let is_rest = has_any(&it.words, "balance") && it.rows.iter().all(is_less);
        it.fit > Fit::Unlikely || (it.fit == Fit::Unlikely && (fit < Fit::Clear || is_rest))
    }));
    decide(&could, fit >= Fit::Likely, "amount", line)
}

/// Returns the only column that could hold `what`, or shows those that could with the values of a row.
fn decide(could: &[&Column], is_clear: bool, what: &str, line: u64) -> Result<usize, LineError> {
    let advice = format!("choose one with --{what}-column, by its title or number");
    if let ([column], true) = (could, is_clear) {
        return Ok(column.at);
    } else if could.len() < 2 {
        let coin = synod_payment_text::Ticker::typed_unit();
        let cause = format!("no column holds the {what} for certain");
        let titles = format!("the titles address and amount_sat or amount_{coin}");
        return Err((line, format!("{cause}; {advice}, or use {titles}")));
    }
    let shown = &could[..could.len().min(MAX_NAMED_COLUMNS)];
    let rows = shown.iter().flat_map(|it| &it.rows);
    let row = rows.min_by_key(|row| shown.iter().filter(|it| row.cell(it.at).is_empty()).count());
    let values = Vec::from_iter(shown.iter().map(|it| {
        let value = row.map_or("", |row| row.cell(it.at));
        format!("{} has '{value}'", it.name())
    }));
    let cause = format!("several columns could hold the {what}");
    let reason = format!("{cause}: {}; {advice}", values.join(", "));
    Err((row.map_or(line, |it| it.line), reason))
}

impl<'t> Column<'t> {
    fn all(table: &'t Table) -> Vec<Self> {
        // A lone address has a column of missing amounts.
        let widths = table.rows.iter().chain(&table.header);
        let width = widths.map(|row| row.cells.len()).fold(2, usize::max);
        let mut columns = vec![Self::default(); width];
        for (at, column) in columns.iter_mut().enumerate() {
            let title = table.header.as_ref().map_or("", |row| row.cell(at));
            (column.at, column.title, column.words) = (at, title, words(title));
        }
        for row in &table.rows {
            let filled = (0..row.cells.len()).filter(|at| !row.cell(*at).is_empty());
            filled.for_each(|at| columns[at].rows.push(row));
        }
        columns
    }

    fn name(&self) -> String {
        format!("column {} '{}'", self.at + 1, self.title).replace(" ''", "")
    }

    /// Returns the cells that are filled.
    pub(super) fn cells(&self) -> impl Iterator<Item = &'t str> {
        self.rows.iter().map(|row| row.cell(self.at))
    }

    pub(super) fn all_cells(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        !self.rows.is_empty() && self.cells().all(is_wanted)
    }

    pub(super) fn has_digits(&self) -> bool {
        self.cells().any(|it| it.contains(char::is_numeric))
    }

    pub(super) fn is_text(&self) -> bool {
        has_any(&self.words, known::LABELS)
    }

    /// Returns the unknown word that the column has in every row of a table, as a unit would.
    pub(super) fn repeated_word(&self, table: &'t Table) -> Option<&'t str> {
        let word = table.rows[0].cell(self.at);
        let is_repeated = table.rows.iter().all(|row| row.cell(self.at) == word);
        (known::tokens(word).count() == 1 && is_repeated && known::is_unknown(word)).then_some(word)
    }

    fn fit(&self, has_balances: bool) -> Fit {
        let title = known::amount_words(&self.words, has_balances);
        let has_unit = title.iter().any(|word| is_payable(word));
        let is_firm = has_unit || has_any(&title, "amount") || self.cells().any(amount::has_unit);
        let is_named = known::names_money(&title);
        let has_money = self.cells().any(amount::has_money);
        let is_id = (has_any(&title, known::IDENTIFIERS) || self.title.contains('%')) && !has_unit;
        let is_aside = known::is_detail_title(&title)
            || (is_id && !has_money)
            || (self.is_text() && !is_named && !self.all_cells(amount::has_unit));
        let is_blank = self.rows.is_empty() && !title.is_empty() && !self.is_text();
        let is_text = |it: &str| !it.contains(char::is_numeric) || is_date(it);
        match known::is_amount_title(&title) {
            true if is_firm => Fit::Clear,
            _ if is_id && !is_named => Fit::No,
            _ if is_blank => Fit::Unlikely,
            _ if self.cells().all(is_text) => Fit::No,
            true if !has_any(&title, known::PAYMENTS) && !has_any(&title, "due") => Fit::Likely,
            _ if !is_aside && (is_named || has_money || has_unit) => Fit::Possible,
            _ => Fit::Unlikely,
        }
    }
}

/// Returns whether a cell begins like 2027-01-31 or 31.1.27.
fn is_date(cell: &str) -> bool {
    let day = cell.split([' ', 'T']).next().unwrap_or(cell);
    let is_part = |it: &str| it.len() != 3 && it.parse::<u16>().is_ok();
    day.split(['-', '/', '.']).map(is_part).eq([true; 3])
}

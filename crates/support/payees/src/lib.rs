//! Payees from a CSV file, as spreadsheets save it. A file is accepted only if it has exactly one reading.
//!
//! May depend on: `synod-input`, `synod-payment-text`. Must never know: address formats. `synod-wallet` tests it with real addresses.

mod amount;
mod columns;
mod quotes;
mod table;
mod units;
mod verbatim;
mod vocabulary;

use self::{amount::Notation, columns::Reading, table::Table, units::Units, vocabulary::has_any};

/// The largest file, in bytes.
pub const MAX_FILE_BYTES: usize = 4 << 20;

/// A line number, and what is wrong there.
pub type LineError = (u64, String);

/// Parses an address, and returns it with its dust limit in satoshis.
pub type ParseAddress<A> = fn(&str) -> Result<(A, u64), String>;

/// What the user says about a file.
#[derive(Debug, Clone, Copy, Default)]
pub struct Options<'o> {
    /// The amounts are first balances. So `balance` is a title of theirs, and they need a unit.
    pub has_balances: bool,
    /// The title or number, from 1, of the column of addresses.
    pub address_column: Option<&'o str>,
    /// The title or number, from 1, of the column of amounts.
    pub amount_column: Option<&'o str>,
    /// The title of the column of references.
    pub reference_column: Option<&'o str>,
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
    /// Untrusted text; may be empty.
    pub label: String,
    /// The exact text in the column of references; empty without one.
    pub reference: String,
}

/// What a file has that may not be read as its author meant.
#[derive(Debug)]
#[non_exhaustive]
pub struct Doubts {
    /// Sentences for the user, which quote untrusted text.
    pub warnings: Vec<String>,
    /// The title of a filled column that is named like references.
    pub references: Option<String>,
}

/// Returns the payees, and what is doubtful about them.
///
/// # Errors
/// The file has no reading or several, or a row is invalid.
pub fn parse<A>(
    bytes: &[u8],
    options: Options<'_>,
    parse_address: ParseAddress<A>,
) -> Result<(Vec<Payee<A>>, Doubts), LineError> {
    let text = synod_input::decode(bytes).map_err(|error| {
        let reason = "the text is not UTF-8; save the file as \"CSV UTF-8\"";
        (error.line, reason.to_owned())
    })?;
    let is_address = |cell: &str| parse_address(cell).is_ok();
    let table = Table::split(&text, &is_address)?;
    let reading = Reading::new(&table, options, &is_address)?;
    let mut units = Units::new(&reading);
    let notation = Notation::detect(reading.columns[reading.amount].cells(), table.delimiter);
    let mut payee = |row: &table::Row| {
        let (address, dust) = row.address(reading.address, parse_address)?;
        table.check_unshifted(row, reading.amount)?;
        let currency @ (unit, _) = units.of_row(row, &reading)?;
        if table.delimiter == b',' {
            amount::check_split(row, &reading, unit)?;
        }
        let sat = notation.parse(row.cell(reading.amount), currency, options.has_balances)?;
        if sat < dust {
            let note = unit.map_or("; a number without a unit is in satoshis", |_| "");
            return Err(format!("{sat} sat is below the dust limit of {dust} sat") + note);
        }
        let text = |column: Option<usize>| column.and_then(|at| row.record.get(at)).unwrap_or("");
        Ok(Payee {
            line: row.line,
            address,
            amount_sat: sat,
            label: verbatim::label(text(reading.label)),
            reference: verbatim::read(text(reading.reference))?,
        })
    };
    let payees = (table.rows.iter()).map(|row| payee(row).map_err(|it| (row.line, it)));
    let payees = payees.collect::<Result<_, LineError>>()?;
    let warnings = [table.left_out(reading.amount), units.warning(&reading)];
    let mut filled = reading.columns.iter().filter(|it| !it.rows.is_empty());
    let references = filled.find(|it| has_any(&it.words, "reference references ref refs"));
    let doubts = Doubts {
        warnings: warnings.into_iter().flatten().collect(),
        references: references.map(|it| it.title.to_owned()),
    };
    Ok((payees, doubts))
}

//! The meaning of a table's columns, and the checks that a row has only one reading.

use synod_payment_text::Ticker;

use super::{
    Content, LineError, ParseAddress, Payee, Row,
    amount::{self, Notation, Unit, is_number},
    has_address, units, verbatim,
    vocabulary::{self, is_address_title, is_amount_title, is_other_unit, is_unit_title, words},
};

const LABEL_TITLES: [&str; 5] = ["label", "memo", "note", "description", "name"];

pub(super) fn naming_advice() -> String {
    let unit = Ticker::typed_unit();
    format!("name the columns in a header row: address, amount_sat or amount_{unit}, label")
}

/// Returns whether a cell in a column of units leaves a number in satoshis.
fn is_neutral(cell: &str) -> bool {
    vocabulary::tokens(cell).all(|word| Unit::parse(word) == Some(Unit::Sat))
}

/// Which column holds what.
pub(super) struct Columns {
    address: usize,
    pub(super) amount: usize,
    label: Option<usize>,
    /// The column that the caller has asked for by its title.
    named: Option<usize>,
    /// The unit that the header names.
    unit: Option<Unit>,
    /// A column with the unit of each row.
    currency: Option<usize>,
    /// A column with the asset of each row.
    asset: Option<usize>,
    /// The number of cells of the header or first row, including empty ones.
    width: usize,
    /// The cells of the header, where there is one.
    titles: Option<Vec<String>>,
    /// What the file as a whole suggests as a unit other than sat.
    other_unit: Option<String>,
    /// The columns that have nothing but possible units.
    possible_units: Vec<usize>,
    /// A label or a word of a title that is where a unit could be.
    pub(super) doubtful_word: Option<String>,
}

impl Columns {
    pub(super) fn of_header(header: &Row, content: Content) -> Result<Self, LineError> {
        let only = |columns: Vec<usize>, what: &str| match columns[..] {
            [column] => Ok(column),
            [] => Err((
                header.line,
                format!("no column holds the {what}; {}", naming_advice()),
            )),
            [first, second, ..] => Err((
                header.line,
                format!(
                    "several columns could hold the {what}, '{}' and '{}'; keep one",
                    header.cell(first),
                    header.cell(second)
                ),
            )),
        };
        let mut amounts = header.columns(is_amount_title);
        // A column with only a sign may be a conversion of the one to pay.
        let is_signless = |at: &usize| !header.cell(*at).contains(vocabulary::is_ticker_sign);
        if amounts.iter().any(is_signless) {
            amounts.retain(is_signless);
        }
        if amounts.is_empty() && content == Content::Balances {
            amounts = header.columns(vocabulary::is_balance_title);
        }
        let amount = only(amounts, &format!("amount in sat or {}", Ticker::unit()))?;
        let units = header.columns(is_unit_title);
        Ok(Self {
            address: only(header.columns(is_address_title), "address")?,
            amount,
            label: header.named(&LABEL_TITLES),
            named: None,
            unit: words(header.cell(amount))
                .iter()
                .find_map(|word| Unit::parse(word)),
            currency: (!units.is_empty())
                .then(|| only(units, "unit"))
                .transpose()?,
            asset: header.named(&vocabulary::ASSET_TITLES),
            width: header.width,
            titles: Some(header.cells.clone()),
            other_unit: None,
            possible_units: Vec::new(),
            doubtful_word: None,
        })
    }

    /// Without a header the amount follows the address, or precedes it where the address is last.
    pub(super) fn of_row(row: &Row) -> Self {
        let address = row.cells.iter().position(|cell| has_address(cell));
        let address = row.address.or(address).unwrap_or(0);
        let is_last = address > 0 && address + 1 == row.cells.len();
        let amount = if is_last { address - 1 } else { address + 1 };
        let currency = Unit::parse(row.cell(amount + 1)).map(|_| amount + 1);
        Self {
            address,
            amount,
            label: (0..).find(|at| *at != address && *at != amount && Some(*at) != currency),
            named: None,
            unit: None,
            currency,
            asset: None,
            width: row.width,
            titles: None,
            other_unit: None,
            possible_units: Vec::new(),
            doubtful_word: None,
        }
    }

    /// Selects the further column that has a title.
    pub(super) fn name(&mut self, title: &str) -> Result<(), String> {
        let (wanted, titles) = (title.to_lowercase(), self.titles.iter().flatten());
        let mut found = titles
            .enumerate()
            .filter(|(_, it)| it.to_lowercase() == wanted);
        let (Some((column, _)), None) = (found.next(), found.next()) else {
            return Err(format!(
                "the header row must have exactly one column '{title}'"
            ));
        };
        self.named = Some(column);
        Ok(())
    }

    /// Returns the title of a column that is named like references and has some, unless the caller has asked for it.
    pub(super) fn unread_references(&self, data: &[Row]) -> Option<String> {
        let mut titles = self.titles.iter().flatten().enumerate();
        let (_, title) = titles.find(|(at, title)| {
            vocabulary::has_any(&words(title), "reference references ref refs")
                && self.named.is_none_or(|named| named != *at)
                && data.iter().any(|row| !row.cell(*at).is_empty())
        })?;
        Some(title.clone())
    }

    /// Looks for a unit in the titles and comments, and in the other columns.
    pub(super) fn find_other_unit(&mut self, notes: &[&Row], data: &[Row], content: Content) {
        let mut cells = notes.iter().flat_map(|row| &row.cells);
        let mut texts = notes
            .iter()
            .filter(|row| Self::of_header(row, content).is_err());
        let beside = [self.amount + 1, self.amount.saturating_sub(1)].into_iter();
        self.other_unit = cells
            .find_map(|cell| vocabulary::unit_in_text(cell).map(str::to_owned))
            .or_else(|| texts.find_map(|row| units::in_note(row)))
            .or_else(|| {
                beside
                    .filter(|at| self.title(*at).is_empty() && Some(*at) != self.label)
                    .find_map(|at| units::repeated(data, at))
            });
        let width = data.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        self.possible_units = Vec::from_iter((0..width).filter(|at| {
            let with_signs = !self.is_text(*at);
            let mut column = data.iter().map(|row| row.cell(*at));
            !self.title(*at).eq_ignore_ascii_case("name")
                && column.all(|cell| is_neutral(cell) || units::may_be_unit(cell, with_signs))
        }));
        // "Valuta" is also a value date, and beside amounts with a unit the column is about something else.
        if self.currency.is_none() && self.has_bare_number(data) {
            self.currency = (0..width).find(|at| {
                vocabulary::is_translated_unit_title(&words(self.title(*at)))
                    && !data
                        .iter()
                        .any(|row| row.cell(*at).contains(char::is_numeric))
            });
        }
        let label = self
            .label
            .filter(|at| self.titles.is_none() && *at == self.amount + 1);
        self.doubtful_word = label
            .and_then(|at| units::repeated(data, at))
            .or_else(|| notes.iter().copied().find_map(units::after_in))
            .filter(|_| self.currency.is_none() && self.has_bare_number(data));
    }

    fn has_bare_number(&self, data: &[Row]) -> bool {
        self.unit.is_none()
            && data
                .iter()
                .any(|row| !amount::has_unit(row.cell(self.amount)))
    }

    fn title(&self, column: usize) -> &str {
        let title = self.titles.as_ref().and_then(|titles| titles.get(column));
        title.map_or("", String::as_str)
    }

    /// Returns whether the header declares a column to hold free text.
    fn is_text(&self, column: usize) -> bool {
        words(self.title(column))
            .iter()
            .any(|word| LABEL_TITLES.contains(&word.as_str()))
    }

    pub(super) fn payee<A>(
        &self,
        row: &Row,
        notation: Notation,
        parse_address: ParseAddress<A>,
    ) -> Result<Payee<A>, String> {
        row.check_syntax()?;
        if row.cell(self.address).is_empty()
            || vocabulary::has_any(&words(row.cell(self.address)), "total totals subtotal sum")
        {
            return Err(
                "the address is missing; remove rows that are not payees, such as totals"
                    .to_owned(),
            );
        }
        let (address, dust) = parse_address(row.cell(self.address))?;
        self.check_shape(row)?;
        let unit = self.unit(row)?;
        notation.check_split(&row.cells, self.amount, unit)?;
        let sat = notation.parse(row.cell(self.amount), unit, self.sign(row))?;
        let has_unit = unit.is_some() || amount::has_unit(row.cell(self.amount));
        self.check_other_amounts(row, has_unit)?;
        if !has_unit {
            self.check_default_unit(row)?;
        }
        if sat < dust {
            return Err(format!(
                "{sat} sat is below the dust limit of {dust} sat{}",
                if has_unit {
                    ""
                } else {
                    "; a number without a unit is in satoshis"
                }
            ));
        }
        Ok(Payee {
            line: row.line,
            address,
            amount_sat: sat,
            has_unit,
            label: verbatim::label(self.label.and_then(|at| row.record.get(at)).unwrap_or("")),
            named_cell: match self.named {
                Some(at) => verbatim::read(row.record.get(at).unwrap_or(""))?,
                None => String::new(),
            },
        })
    }

    /// Returns the unit that the header or the unit column gives a row.
    fn unit(&self, row: &Row) -> Result<Option<Unit>, String> {
        let other_asset = self
            .asset
            .filter(|at| is_other_unit(row.cell(*at)) && Unit::parse(row.cell(*at)).is_none());
        let cell = other_asset.or(self.currency).map_or("", |at| row.cell(at));
        match Unit::parse(cell) {
            _ if cell.is_empty() => Ok(self.unit),
            None => Err(format!(
                "the unit '{cell}' is neither sat nor {}; convert the amount",
                Ticker::unit()
            )),
            Some(unit) if self.unit.is_some_and(|header| header != unit) => Err(format!(
                "the unit '{cell}' differs from that of the header; correct one of them"
            )),
            unit => Ok(unit),
        }
    }

    /// Returns the currency sign that a row's amount has in its cell, its title or the unit column.
    fn sign(&self, row: &Row) -> Option<char> {
        let unit = self.currency.map_or("", |at| row.cell(at));
        let texts = [row.cell(self.amount), self.title(self.amount), unit];
        let mut characters = texts.into_iter().flat_map(str::chars);
        characters.find(|it| vocabulary::is_ticker_sign(*it))
    }

    /// Returns whether a cell could be a row's amount. Beside an amount without a sign, one with a sign is a note or a conversion.
    fn is_rival(&self, row: &Row, cell: &str) -> bool {
        is_number(cell) && (self.sign(row).is_some() || !cell.contains(vocabulary::is_ticker_sign))
    }

    /// Refuses to read a number without a unit as satoshis if the file suggests another unit, or the network has a ticker.
    fn check_default_unit(&self, row: &Row) -> Result<(), String> {
        let number = row.cell(self.amount);
        if self.currency.is_some() {
            return Err(format!(
                "the unit of '{number}' is missing; fill in sat or {}",
                Ticker::unit()
            ));
        }
        let in_row = row.cells.iter().enumerate().find(|(at, cell)| {
            vocabulary::is_unit_cell(cell)
                || (self.possible_units.binary_search(at).is_ok() && !is_neutral(cell))
        });
        match in_row.map(|(_, cell)| cell).or(self.other_unit.as_ref()) {
            Some(unit) => Err(format!(
                "'{unit}' may be the unit of '{number}'; write the amount with sat or {} after it, converted if necessary, or name its column amount_sat",
                Ticker::typed_unit()
            )),
            None if Ticker::current().is_some() => Err(amount::no_unit(number)),
            None => Ok(()),
        }
    }

    /// Refuses a row with a number in another column that could be the amount to pay.
    fn check_other_amounts(&self, row: &Row, has_unit: bool) -> Result<(), String> {
        let Some(titles) = &self.titles else {
            return Ok(());
        };
        let chosen = &titles[self.amount];
        for (at, (title, cell)) in titles.iter().zip(&row.cells).enumerate() {
            if at != self.amount
                && is_number(cell.trim_matches(['$', '€', '£', '¥', ' ']))
                && ((!has_unit && amount::has_unit(cell) && self.is_rival(row, cell))
                    || vocabulary::competes(&words(title), &words(chosen), has_unit))
            {
                return Err(format!(
                    "both '{chosen}' and '{title}' could hold the amount; name the right column amount_sat or amount_{}, and remove the other",
                    Ticker::typed_unit()
                ));
            }
        }
        Ok(())
    }

    /// Refuses a row in which an unquoted comma may have split the amount, or another cell may be the amount.
    fn check_shape(&self, row: &Row) -> Result<(), String> {
        let numbers = row
            .cells
            .iter()
            .filter(|cell| self.is_rival(row, cell))
            .count();
        // An unquoted delimiter moves the amount to the right, also if the row ends with empty cells.
        let surplus = row.width.saturating_sub(self.width);
        let is_shifted = (1..=surplus).any(|shift| is_number(row.cell(self.amount + shift)));
        match self.titles.as_ref().map(Vec::len) {
            Some(width) if row.cells.len() > width || is_shifted => {
                Err("the row has more cells than the header; put values that contain the delimiter in quotes".to_owned())
            }
            None if numbers > 1 => Err(format!("several cells could hold the amount; quote it, or {}", naming_advice())),
            _ => Ok(()),
        }
    }
}

//! The units that a file states, which must all agree. No list of currencies is complete, so the form and position of a text
//! count too.

use std::collections::{BTreeMap, BTreeSet};

use synod_payment_text::Ticker;

use super::{
    amount::{self, Currency, Unit, figure},
    columns::{Column, Fit, Reading},
    table::Row,
    vocabulary::{
        self as known, has_any, is_currency_name, is_in, is_other_unit, is_unit_cell, tokens,
    },
};

const OTHER_ADVICE: &str = "convert the amount, or remove the word if it is no unit";

/// What a word says about the amounts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    /// Their unit, in their cell, their title or a column of units.
    Gives(Unit),
    /// Their unit, in a place that is too uncertain to be the only one: "Amounts in BTC".
    Needs(Unit),
    /// Their coin, which can also be counted in sat: "Bitcoin payroll".
    Names(Unit),
    /// A unit that cannot be paid.
    Other,
    /// Perhaps a unit, which matters only for a number without one.
    Hint,
}

#[derive(Default)]
pub(super) struct Units {
    /// What holds for all rows, with the first word that says so.
    claims: BTreeMap<Claim, String>,
    /// The columns with the unit of each row.
    columns: Vec<usize>,
    /// The name of whole coins so far.
    coin: Option<Unit>,
    /// A row had no unit.
    has_bare_number: bool,
}

impl Units {
    pub(super) fn new(reading: &Reading<'_>) -> Self {
        let (mut units, amounts) = (Self::default(), &reading.columns[reading.amount]);
        let title = known::pieces(amounts.title).join(" ").to_uppercase();
        units.read_text(&title, true);
        if amounts.title.contains('(') {
            units.read_text(amounts.title, false);
        }
        for row in &reading.table.notes {
            units.read_text(&row.cells.join(" "), false);
        }
        let mut others = Vec::from_iter(&reading.columns);
        others.retain(|it| it.at != reading.amount && it.at != reading.address);
        // Another amount can have its own column of units, as in "Fee currency".
        let is_money = |it: &Column<'_>| it.fit > Fit::Unlikely || known::names_money(&it.words);
        let money = others.iter().copied().filter(|it| is_money(it));
        let owners = BTreeSet::from_iter(money.flat_map(|it| &it.words));
        for column in others {
            let mut whose = known::unit_owners(&column.words, &amounts.words).into_iter();
            if !whose.any(|it| owners.contains(it) || is_in(known::DETAILS, it)) {
                units.read_column(column, reading);
            }
        }
        units
    }

    fn claim(&mut self, claims: &[Claim], word: &str) {
        for claim in claims {
            self.claims.entry(*claim).or_insert_with(|| word.to_owned());
        }
    }

    fn read_column(&mut self, column: &Column<'_>, reading: &Reading<'_>) {
        let (title, own) = (&column.words, &reading.columns[reading.amount].words);
        let is_next = column.at == reading.amount + 1;
        let first = Unit::parse(reading.table.rows[0].cell(column.at));
        // "Valuta" is also a value date.
        if (has_any(title, known::UNIT_TITLES) && known::unit_owners(title, own).is_empty())
            || (known::is_only(title, known::TRANSLATED_UNIT_TITLES) && !column.has_digits())
            || (is_next && reading.table.header.is_none() && first.is_some())
        {
            return self.columns.push(column.at);
        }
        let (is_text, is_named) = (column.is_text(), has_any(title, "name"));
        let is_word = |it: &str| is_other_unit(it) || Unit::parse(it).is_some();
        let is_listed = |it: &str| match it.contains(' ') {
            // In a column of text, "Euro trip" is no unit.
            true => !is_text && is_unit_cell(it, known::is_certain_unit),
            false => is_unit_cell(it, is_word),
        };
        let is_unit = |it: &str| is_listed(it) || (is_next && is_currency_name(it));
        let is_name = |it: &str| is_currency_name(it) || known::is_certain_unit(it);
        let is_sign = |it: &str| is_name(it) || (!is_text && known::may_be_sign(it));
        let count = column.cells().filter(|it| is_unit(it)).count();
        let has_units = !is_named && 2 * count >= column.cells().count();
        let has_assets = known::is_only(title, known::ASSET_TITLES);
        let is_beside = column.at.abs_diff(reading.amount) == 1 && reading.label != Some(column.at);
        let has_signs = column.all_cells(|it| is_listed(it) || is_unit_cell(it, is_sign))
            || (is_beside && title.is_empty() && column.repeated_word(reading.table).is_some());
        let has_sat = column.all_cells(|it| Unit::parse(it) == Some(Unit::Sat));
        for cell in column.cells() {
            let is_code = cell.len() <= 5 && cell.bytes().all(|it| it.is_ascii_uppercase());
            let unit = tokens(cell).find_map(Unit::parse).filter(|_| is_unit(cell));
            let claims: &[_] = match unit {
                Some(Unit::Sat) if has_sat && !is_named => &[Claim::Needs(Unit::Sat)],
                Some(Unit::Sat) => &[],
                Some(coin) if has_units => &[Claim::Names(coin), Claim::Hint],
                None if (has_units && is_unit(cell)) || (has_assets && is_code) => &[Claim::Other],
                _ if is_listed(cell) || (has_signs && !is_named) => &[Claim::Hint],
                _ => &[],
            };
            self.claim(claims, cell);
        }
        // Beside a fee in BTC, a number without a unit is hardly in sat.
        let words = known::pieces(column.title).into_iter();
        let words = words.chain(column.cells().filter_map(|it| Some(figure(it)?.1)));
        for word in words.filter(|_| column.fit > Fit::No) {
            match Unit::parse(word) {
                Some(it) if it != Unit::Sat => self.claim(&[Claim::Names(it), Claim::Hint], word),
                _ => self.claim(is_other_unit(word).then_some(Claim::Hint).as_slice(), word),
            }
        }
    }

    /// Reads a comment, a line above the table, or the title of the amounts.
    fn read_text(&mut self, text: &str, is_title: bool) {
        let all = Vec::from_iter(tokens(text).filter(|word| *word != "#"));
        let lower = Vec::from_iter(all.iter().map(|word| word.to_lowercase()));
        let is_about = has_any(&lower, known::INTRODUCTIONS);
        let units = BTreeSet::from_iter(all.iter().filter_map(|word| Unit::parse(word)));
        let has_in = has_any(&lower, "in en");
        let may_name = is_about || has_in || text.contains('(') || has_any(&lower, "yen yuan");
        let is_rate = !is_about && !is_title && has_any(&lower, "price rate");
        let is_field = (all.len() == 2 && text.contains([':', '(', '='])) || text.contains('_');
        let is_declared = is_about || !units.is_empty() || text.contains("(in");
        for (at, word) in all.iter().copied().enumerate() {
            let before = at.checked_sub(1).map_or("", |it| lower[it].as_str());
            let is_last = at + 1 == all.len() && !word.starts_with(char::is_numeric);
            let is_placed = is_last || is_in("in en", before);
            // "Amounts in X", "Currency: X" and "Amounts in EUR X", but not "Amounts due" or "Business unit: X".
            let is_tail = is_last || word.starts_with("000");
            let is_introduced = match before {
                "in" | "en" => is_declared || at == 1,
                "currency" => is_last,
                _ if is_in(known::INTRODUCTIONS, before) => is_last && is_field,
                _ => is_about && is_tail && Unit::parse(before).is_some(),
            };
            let is_name = is_other_unit(word) || (may_name && is_currency_name(word));
            let is_listed = known::is_certain_unit(word) || (is_name && is_placed);
            let is_other = is_listed || (is_introduced && known::is_unknown(word));
            let is_preposition = !is_last && word.chars().all(char::is_lowercase);
            // "Amounts in sat or BTC" and "Total amount: 5 BTC" allow rows in sat.
            let is_sole = units.len() == 1 && !before.starts_with(char::is_numeric);
            let claims: &[_] = match Unit::parse(word) {
                Some(unit) if is_title => &[Claim::Gives(unit)],
                Some(unit) if is_sole && is_about => &[Claim::Needs(unit)],
                Some(Unit::Sat) if is_sole && is_placed => &[Claim::Needs(Unit::Sat)],
                Some(unit) if is_sole && is_placed => &[Claim::Names(unit), Claim::Hint],
                Some(unit) => &[Claim::Names(unit)],
                None if is_other && !is_rate => &[Claim::Other],
                None if is_name || (known::may_be_sign(word) && !is_preposition) => &[Claim::Hint],
                None => &[],
            };
            self.claim(claims, word);
        }
    }

    /// Returns what the file says about the amount in `row.cell(at)`.
    pub(super) fn of_row(&mut self, row: &Row, at: usize) -> Result<Currency, String> {
        let (number, coin) = (row.cell(at), Ticker::unit());
        let cells = self.columns.iter().map_while(|at| row.cells.get(*at));
        let words = cells.map(String::as_str).chain([amount::split(number).1]);
        let words = words.filter(|it| !it.is_empty());
        let own = words.map(|it| (Unit::parse(it).map_or(Claim::Other, Claim::Gives), it));
        let general = self.claims.iter().map(|(it, word)| (*it, word.as_str()));
        let mut claims = Vec::from_iter(own.chain(general));
        claims.sort_by_key(|(claim, _)| *claim);
        let (mut unit, mut sign, mut name) = (None::<Unit>, None, "");
        for (claim, word) in claims {
            if let Claim::Gives(it) | Claim::Needs(it) | Claim::Names(it) = claim
                && it != Unit::Sat
                && *self.coin.get_or_insert(it) != it
            {
                return Err(format!("the file names both BTC and {coin}; use only one"));
            }
            let fault = match claim {
                Claim::Gives(it) | Claim::Needs(it) if unit.is_some_and(|unit| unit != it) => {
                    format!("and so may '{name}'; correct one of them")
                }
                Claim::Gives(it) => {
                    (unit, name) = (Some(it), word);
                    sign = sign.or(word.chars().find(|it| known::is_ticker_sign(*it)));
                    continue;
                }
                Claim::Other => format!("and is neither sat nor {coin}; {OTHER_ADVICE}"),
                Claim::Hint | Claim::Needs(Unit::Btc | Unit::Ticker) if unit.is_none() => {
                    format!("which {}", amount::no_unit())
                }
                _ => continue,
            };
            return Err(format!("'{word}' may be the unit of '{number}', {fault}"));
        }
        if unit.is_none() && !self.columns.is_empty() && !number.is_empty() {
            return Err(format!("the unit is missing; fill in sat or {coin}"));
        }
        self.has_bare_number |= unit.is_none();
        Ok((unit, sign))
    }

    /// Returns a warning, after the last row, about a word that is where a unit could be, but may be a label or a place.
    pub(super) fn doubt(&self, reading: &Reading<'_>) -> Option<String> {
        let next = reading.columns.get(reading.amount + 1);
        let label = next.filter(|it| it.title.is_empty() && self.has_bare_number);
        let place = reading.table.notes.iter().find_map(|row| {
            let (text, word) = row.cells.last()?.rsplit_once(' ')?;
            let is_placed = is_in("in In IN en", tokens(text).last()?);
            tokens(word).find(|it| is_placed && known::is_unknown(it))
        });
        let word = (label.and_then(|it| it.repeated_word(reading.table))).or(place)?;
        let mut text = format!("'{word}' is not taken for the unit of the amounts");
        if self.has_bare_number {
            text += "; they are read as satoshis, which a column named amount_sat makes explicit";
        }
        Some(text)
    }
}

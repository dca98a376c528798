//! The units that a file states, which must all agree. No list of currencies is complete, so a word's place counts too.

use std::collections::{BTreeMap, BTreeSet};

use synod_payment_text::Ticker;

use super::{
    amount::{self, Currency, Unit, figure, is_payable},
    columns::{Column, Fit, Reading},
    table::Row,
    vocabulary::{self as known, has_any, is_currency_name, is_in, is_other_unit, tokens},
};
use Claim::{Doubt, Gives, Hint, Implies, Names, Needs, Other};

const OTHER_ADVICE: &str = "convert the amount, or remove the word if it is no unit";

/// What a word says about the amounts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    /// Their unit, in their cell, their title or a column of units.
    Gives(Unit),
    /// A unit that cannot be paid.
    Other,
    /// Such a unit, or something else. In another column, naming the column of amounts makes it a warning.
    Doubt,
    /// Their coin, in a column such as "Asset", and their unit if they cannot be in sat.
    Implies(Unit),
    /// Their unit, in a place that is too uncertain to be the only one: "Amounts in BTC".
    Needs(Unit),
    /// Their coin, which can also be counted in sat: "Bitcoin payroll".
    Names(Unit),
    /// Perhaps a unit, which matters only for a number without one.
    Hint,
}

#[derive(Default)]
pub(super) struct Units {
    /// What holds for all rows, with the first word that says so.
    claims: BTreeMap<Claim, String>,
    /// The columns with the unit of each row, and whether their title says so.
    columns: Vec<(usize, bool)>,
    may_imply: bool,
    /// The name of whole coins so far.
    coin: Option<Unit>,
    has_bare_number: bool,
}

impl Units {
    pub(super) fn new(reading: &Reading<'_>) -> Self {
        let (mut units, amounts) = (Self::default(), &reading.columns[reading.amount]);
        // Programs write amount_rub, but "Total all" has no code.
        let title = match amounts.title.contains(' ') {
            true => known::pieces(amounts.title).join(" "),
            false => amounts.words.join(" ").to_uppercase(),
        };
        units.read_text(&title, true);
        if amounts.fit == Fit::Clear {
            units.claims.remove(&Doubt);
        } else if amounts.title.contains('(') {
            units.read_text(amounts.title, false);
        }
        for row in &reading.table.notes {
            units.read_text(&row.cells.join(" "), false);
        }
        // Choosing a column cannot settle whether "in thousands" or "in Berlin" is the unit.
        if let Some(word) = units.claims.remove(&Doubt) {
            units.claim([Other], &word);
        }
        let mut others = Vec::from_iter(&reading.columns);
        others.retain(|it| it.at != reading.amount && it.at != reading.address);
        let is_money = |it: &&&Column| it.fit > Fit::Unlikely || known::names_money(&it.words);
        let money = others.iter().filter(is_money).map(|it| &it.words);
        let owners = BTreeSet::from_iter(money.filter(|it| !known::names_units(it)).flatten());
        for column in others {
            // Another amount can have its own column of units, as in "Fee currency".
            let mut whose = known::unit_owners(&column.words, &amounts.words).into_iter();
            if !whose.any(|it| owners.contains(it) || is_in(known::DETAILS, it)) {
                units.read_column(column, reading);
            }
        }
        let is_fraction = |it| amount::size(it).is_some_and(|it| it.fract() != 0.0);
        // Beside "Asset", a "Total" is often its price.
        let is_count = has_any(&amounts.words, "amount") || !known::names_money(&amounts.words);
        units.may_imply = !units.claims.contains_key(&Doubt)
            && (Ticker::current().is_some() || (is_count && amounts.cells().any(is_fraction)));
        units
    }

    fn claim(&mut self, claims: impl IntoIterator<Item = Claim>, word: &str) {
        for claim in claims {
            self.claims.entry(claim).or_insert_with(|| word.to_owned());
        }
    }

    fn read_column(&mut self, column: &Column<'_>, reading: &Reading<'_>) {
        let (title, own) = (&column.words, &reading.columns[reading.amount].words);
        let (is_next, is_titled) = (column.at == reading.amount + 1, known::names_units(title));
        let is_text = column.is_text() && !is_titled;
        let is_listed = |it: &str| match it.contains(' ') {
            // In a column of text, "Euro trip" is no unit.
            true => !is_text && known::is_unit_cell(it, known::is_certain_unit),
            false => known::is_unit_cell(it, |it| is_other_unit(it) || is_payable(it)),
        };
        let is_code = |it: &str| it.len() <= 5 && it.bytes().all(|it| it.is_ascii_uppercase());
        // "Sat" is also a day, and "Valuta" a value date.
        let is_own = |it: &str| is_payable(it) && (is_titled || it != "Sat");
        let is_plain = known::unit_owners(title, own).is_empty() || has_any(title, "amount");
        let is_sure = (has_any(title, known::UNIT_TITLES) && is_plain)
            || (known::is_only(title, known::TRANSLATED_UNIT_TITLES) && !column.has_digits())
            || (is_next && title.is_empty() && column.all_cells(is_listed));
        let is_mostly = 2 * column.cells().filter(|it| is_listed(it)).count() >= column.rows.len();
        // "Currency name" is about units, and "Business unit" is not.
        let is_about = known::names_units(&title[..title.len().min(1)]);
        let has_units = ((is_titled || is_mostly) && column.cells().any(is_own))
            || (is_about && column.cells().any(|it| is_listed(it) || is_code(it)));
        // A plain "Currency" after another amount may be that one's.
        let is_later = !is_next && reading.columns[column.at.max(1) - 1].fit > Fit::Unlikely;
        let is_foreign = column.all_cells(|it| is_other_unit(it) && !is_payable(it));
        if (is_sure || has_units) && !(is_later && is_foreign && title.len() == 1) {
            return self.columns.push((column.at, is_sure));
        }
        let is_beside = column.at.abs_diff(reading.amount) == 1 && reading.label != Some(column.at);
        let is_sign = |it: &str| is_currency_name(it) || (!is_text && known::may_be_sign(it));
        let has_signs = column.all_cells(|it| is_listed(it) || known::is_unit_cell(it, is_sign))
            || (is_beside && title.is_empty() && column.repeated_word(reading.table).is_some());
        let is_unit = |it: &str| is_listed(it) || (is_next && is_currency_name(it));
        let is_name = title == &["name"];
        let has_currencies = !is_name && (is_titled || column.all_cells(is_unit));
        for cell in column.cells() {
            let is_hint = cell != "Sat" && (is_listed(cell) || (has_signs && !is_name));
            let claims = [(Doubt, has_currencies && is_unit(cell)), (Hint, is_hint)];
            self.claim(claims.into_iter().filter(|it| it.1).map(|it| it.0), cell);
        }
        // Beside a fee in BTC, a number without a unit is hardly in sat.
        let words = known::pieces(column.title).into_iter();
        let words = words.chain(column.cells().filter_map(|it| Some(figure(it)?.1)));
        for word in words.filter(|_| column.fit > Fit::No) {
            match Unit::parse(word) {
                Some(it) if it != Unit::Sat => self.claim([Names(it), Hint], word),
                _ => self.claim(is_other_unit(word).then_some(Hint), word),
            }
        }
    }

    /// Reads a comment, a line above the table, or the title of the amounts.
    fn read_text(&mut self, text: &str, is_title: bool) {
        let all = Vec::from_iter(tokens(text).filter(|word| *word != "#"));
        let lower = Vec::from_iter(all.iter().map(|word| word.to_lowercase()));
        let is_about = has_any(&lower, known::INTRODUCTIONS);
        let units = BTreeSet::from_iter(all.iter().filter_map(|word| Unit::parse(word)));
        let may_name = is_about || has_any(&lower, "in en yen yuan") || text.contains('(');
        let is_rate = !is_about && !is_title && has_any(&lower, "price rate");
        let is_field = (all.len() == 2 && text.contains([':', '(', '='])) || text.contains('_');
        for (at, word) in all.iter().copied().enumerate() {
            let back = |by| at.checked_sub(by).map_or("", |it| lower[it].as_str());
            let (is_last, is_in_place) = (at + 1 == all.len(), is_in("in en", back(1)));
            let is_placed = is_last || is_in_place;
            let is_opened = is_in(known::INTRODUCTIONS, back(2)) || text.contains("(in");
            // "Amounts in X", "Currency: X", "in X of EUR" and "Amounts x 1000".
            let is_declared = (is_last && ((is_in_place && is_opened) || back(1) == "currency"))
                || (is_in_place && all.last().is_some_and(|it| is_payable(it)))
                || (is_about && back(1) != "amount" && known::is_scale(back(1), word));
            // "Payroll in X", "Amounts (X)", "Unit: X" and the title "Amount EUR X".
            let is_likely = (is_in_place && (is_last || is_about || !units.is_empty()))
                || (is_last && (is_about || at == 0) && text.ends_with(&format!("({word})")))
                || (is_last && is_field && is_in(known::INTRODUCTIONS, back(1)))
                || (is_last && is_title && back(1).len() < 5 && is_payable(back(1)));
            let is_name = is_other_unit(word) || (may_name && is_currency_name(word));
            let is_certain = known::is_certain_unit(word);
            let is_unknown = known::is_unknown(word) || known::is_scale(back(1), word);
            let is_other = (is_name && is_placed) || (is_certain && (is_about || is_title));
            let is_preposition = !is_last && word.chars().all(char::is_lowercase);
            // "Amounts in sat or BTC" and "Total amount: 5 BTC" allow rows in sat.
            let is_sole = units.len() == 1 && !back(1).starts_with(char::is_numeric);
            let claims: &[_] = match Unit::parse(word) {
                Some(_) if back(1) == "k" => &[Other],
                None if is_in(known::SCALES, &lower[at]) => &[Other],
                Some(unit) if is_title => &[Gives(unit)],
                Some(unit) if is_sole && is_about => &[Needs(unit)],
                Some(Unit::Sat) if is_sole && is_placed => &[Needs(Unit::Sat)],
                Some(unit) if is_sole && is_placed => &[Names(unit), Hint],
                Some(unit) => &[Names(unit)],
                None if !is_rate && (is_other || (is_declared && is_unknown)) => &[Other],
                None if !is_rate && is_certain => &[Doubt, Hint],
                None if is_name || (known::may_be_sign(word) && !is_preposition) => &[Hint],
                None if !is_rate && is_likely && is_unknown => &[Doubt],
                None => &[],
            };
            self.claim(claims.iter().copied(), word);
        }
    }

    /// Returns what the file says about the amount of a row.
    pub(super) fn of_row(&mut self, row: &Row, reading: &Reading<'_>) -> Result<Currency, String> {
        let (number, coin) = (row.cell(reading.amount), Ticker::unit());
        let cells = self.columns.iter().map(|it| (row.cell(it.0), it.1));
        let words = cells.chain([(amount::split(number).1, true)]);
        let own = words.filter_map(|(word, is_sure)| match Unit::parse(word) {
            Some(it) if is_sure || it == Unit::Sat => Some((Gives(it), word)),
            Some(it) => Some((Implies(it), word)),
            None => (!word.is_empty()).then_some((Other, word)),
        });
        let general = self.claims.iter().map(|(it, word)| (*it, word.as_str()));
        let (mut unit, mut sign, mut name) = (None::<Unit>, None, "");
        for (claim, word) in BTreeSet::from_iter(own.chain(general)) {
            if let Gives(it) | Implies(it) | Needs(it) | Names(it) = claim
                && it != Unit::Sat
                && *self.coin.get_or_insert(it) != it
            {
                return Err(format!("the file names both BTC and {coin}; use only one"));
            }
            let fault = match claim {
                Gives(it) | Needs(it) if unit.is_some_and(|unit| unit != it) => {
                    format!("and so may '{name}'; correct one of them")
                }
                Gives(it) | Implies(it)
                    if claim == Gives(it) || (unit.is_none() && self.may_imply) =>
                {
                    (unit, name) = (Some(it), word);
                    sign = sign.or(word.chars().find(|it| known::is_ticker_sign(*it)));
                    continue;
                }
                Other => format!("and is neither sat nor {coin}; {OTHER_ADVICE}"),
                Doubt if !reading.is_chosen => {
                    "or mean something else; if so, add --amount-column".into()
                }
                Hint | Implies(_) | Needs(Unit::Btc | Unit::Ticker) if unit.is_none() => {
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

    /// Returns a warning, after the last row, about a word that is where a unit could be.
    pub(super) fn warning(&self, reading: &Reading<'_>) -> Option<String> {
        let next = reading.columns.get(reading.amount + 1);
        let label = next.filter(|it| it.title.is_empty() && self.has_bare_number);
        let doubt = self.claims.get(&Doubt).map(String::as_str);
        let word = doubt.or(label.and_then(|it| it.repeated_word(reading.table)))?;
        let mut text = format!("'{word}' is not taken for the unit of the amounts");
        if self.has_bare_number {
            text += "; they are read as satoshis, which a column named amount_sat makes explicit";
        }
        Some(text)
    }
}

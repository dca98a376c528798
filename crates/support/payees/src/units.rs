//! Evidence that a number without a unit is not in satoshis. No list of currencies is complete, so these rules go by the form
//! and position of a text.

use super::{
    Row,
    amount::Unit,
    vocabulary::{has_any, is_currency_name, is_in, is_unit_cell, tokens, words},
};

/// Words that a unit follows, as in "Currency: X".
const INTRODUCTIONS: &str = "amount amounts values figures currency unit units";
/// Words that follow "in" without being a unit.
const MONTHS: &str =
    "january february march april may june july august september october november december";
/// The longest sign with its country, as in US$.
const MAX_SIGN_CHARS: usize = 3;

/// Returns whether a word may be a currency sign, or what a code page has left of one.
fn may_be_sign(word: &str) -> bool {
    // Arrows, check marks and emoji.
    let is_picture = |c: char| matches!(c, '\u{2190}'..='\u{2bff}' | '\u{fe0f}' | '\u{1f000}'..);
    let mut foreign = word.chars().filter(|c| !c.is_ascii() && !is_picture(*c));
    let length = word.chars().count();
    let is_symbol = length <= MAX_SIGN_CHARS
        && foreign
            .clone()
            .any(|c| !c.is_alphanumeric() && !"№°·•…‘’“”«»".contains(c));
    // Excel writes `?` for a sign that the code page lacks. Yen and won have the code of the backslash.
    let is_substitute = word.chars().all(|c| matches!(c, '?' | '\\'));
    // A single character of a code page can be valid UTF-8 by chance.
    let is_unreadable = length == 1 && foreign.next().is_some();
    is_symbol || is_substitute || is_unreadable
}

/// Returns what a title or comment declares as the unit, unless that is sat.
pub(super) fn in_note(note: &Row) -> Option<String> {
    let text = note.cells.join(" ");
    let all = Vec::from_iter(tokens(&text).filter(|word| *word != "#"));
    if all.iter().any(|word| Unit::parse(word) == Some(Unit::Sat)) {
        return None;
    }
    let is_about_amounts = has_any(&words(&text), INTRODUCTIONS);
    let introduced = (1..all.len()).filter(|at| {
        let is_last = at + 1 == all.len();
        // "Unit: X" and "amount_X", but not "Amounts due" or "Business unit: X".
        let is_field = (*at == 1 && text.contains([':', '(', '='])) || text.contains('_');
        match all[at - 1].to_lowercase().as_str() {
            "in" | "en" => is_about_amounts,
            "currency" => is_last,
            before => is_last && is_field && is_in(INTRODUCTIONS, before),
        }
    });
    let unknown = introduced.map(|at| all[at]).find(|word| is_unknown(word));
    let may_name_unit =
        is_about_amounts || text.contains('(') || has_any(&words(&text), "in en yen yuan");
    let sign = all.iter().copied().find(|word| {
        let is_preposition = word.chars().count() == 1
            && word.chars().all(char::is_lowercase)
            && all.last() != Some(word);
        (may_be_sign(word) && !is_preposition) || (may_name_unit && is_currency_name(word))
    });
    unknown.or(sign).map(str::to_owned)
}

/// Returns the X of a title or comment that ends with "in X", which may be a place as well as a unit.
pub(super) fn after_in(note: &Row) -> Option<String> {
    let text = note.cells.join(" ");
    let all = Vec::from_iter(tokens(&text));
    match all[..] {
        [.., "in" | "In" | "IN" | "en", word] if is_unknown(word) => Some(word.to_owned()),
        _ => None,
    }
}

fn is_unknown(word: &str) -> bool {
    Unit::parse(word) != Some(Unit::Sat)
        && !is_in(MONTHS, &word.to_lowercase())
        && !matches!(word.parse::<u16>(), Ok(2000..2100))
}

/// Returns whether a cell fits a column of units.
pub(super) fn may_be_unit(cell: &str, with_signs: bool) -> bool {
    let all = Vec::from_iter(tokens(cell));
    is_unit_cell(cell)
        || match all[..] {
            [word] => is_currency_name(word) || (with_signs && may_be_sign(word)),
            [_, word] => is_currency_name(word) && !cell.contains(char::is_numeric),
            _ => false,
        }
}

/// Returns the word that a column has in every row, as a unit would, unless that is sat.
pub(super) fn repeated(rows: &[Row], column: usize) -> Option<String> {
    let cell = rows.first()?.cell(column);
    let is_word = tokens(cell).count() == 1 && !cell.contains(char::is_numeric);
    let is_repeated = rows.iter().all(|row| row.cell(column) == cell);
    (is_word && is_repeated && Unit::parse(cell) != Some(Unit::Sat)).then(|| cell.to_owned())
}

//! References and other free text in CSV cells. Spreadsheets evaluate formulas and convert numbers, even in quotes; an apostrophe prevents both.

/// The characters that start a formula; the last four are the full-width forms of the first four.
const FORMULA: [char; 11] = [
    '=', '+', '-', '@', '\t', '\r', '\n', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}',
];

/// The characters other than digits and letters that numbers, percentages, sums of money, dates and times have.
const NUMBER_SIGNS: &str = " \u{a0}\u{202f}.,'’+-/:%()$€£¥￥₹₽₩．，－／：％";
/// The words that they have after their first digit: exponents, times and dates.
const NUMBER_WORDS: &str = "e t z a p am pm 年 月 日 년 월 일";
/// Currencies that some languages write in letters, on either side.
const CURRENCIES: &str = "chf fr kr zł kč ft lei";
/// The months in English, German, French, Spanish, Italian, Dutch and Portuguese. Three letters of each are enough for a date.
const MONTHS: &str = "january february march april may june july august september october november december \
    januar jänner februar märz mrz mai juni juli oktober dezember \
    janvier février mars avril juin juillet août septembre octobre novembre décembre \
    enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre \
    gennaio febbraio aprile maggio giugno luglio settembre ottobre dicembre \
    januari februari maart mrt mei augustus \
    janeiro fevereiro março maio junho julho setembro outubro novembro dezembro";
/// The truth values in those languages.
const BOOLEANS: &str =
    "true false wahr falsch vrai faux verdadero falso vero waar onwaar verdadeiro";
/// Excel shows a longer number as `1.23457E+11`, and saves it that way.
const MAX_EXACT_DIGITS: usize = 11;

/// Which texts get an apostrophe before them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marking {
    /// Those that would be formulas.
    Formulas,
    /// Also those that a spreadsheet would convert, such as `0001002`, and those that begin with an apostrophe of their own.
    Converted,
    /// All.
    All,
}

impl Marking {
    /// Returns how an export with these options marks references; `None` if it has no column for them.
    #[must_use]
    pub fn of_options(references: bool, references_as_text: bool) -> Option<Self> {
        match references_as_text {
            true => Some(Self::All),
            false => references.then_some(Self::Converted),
        }
    }

    /// Returns the contents of a cell with this text, before it is quoted.
    ///
    /// Security: where the list separator is a semicolon, a spreadsheet does not see the cell begin, and so ignores its quotes.
    /// A formula that follows a semicolon or begins a further line is therefore marked too.
    #[must_use]
    pub fn apply(self, text: &str) -> String {
        let parts = text.split_inclusive([';', '\r', '\n']).enumerate();
        let marked = parts.flat_map(|(at, part)| {
            let is_marked = match at {
                0 => match self {
                    Self::Formulas => is_formula(part),
                    Self::Converted => {
                        is_formula(part) || part.starts_with('\'') || is_converted(text)
                    }
                    Self::All => true,
                },
                _ => is_formula(part.trim_start_matches([' ', '"', '\r', '\n'])),
            };
            [if is_marked { "'" } else { "" }, part]
        });
        marked.collect()
    }
}

/// Returns whether a spreadsheet evaluates a cell with this text.
#[must_use]
pub fn is_formula(text: &str) -> bool {
    text.trim_start_matches(' ').starts_with(FORMULA)
}

/// Returns whether a spreadsheet may show or save a text differently, because it reads a number, date, truth value or error.
fn is_converted(text: &str) -> bool {
    let text = text.trim().to_lowercase();
    if text.bytes().all(|byte| byte.is_ascii_digit()) {
        return text.len() > MAX_EXACT_DIGITS || (text.len() > 1 && text.starts_with('0'));
    }
    let is_error = text == "#n/a" || (text.starts_with('#') && text.ends_with(['!', '?']));
    is_error || is_in(BOOLEANS, &text) || is_number_or_date(&text)
}

fn is_number_or_date(text: &str) -> bool {
    let Some((before, after)) = text.split_once(char::is_numeric) else {
        return false;
    };
    let is_month =
        |word: &str| word.chars().count() >= 3 && MONTHS.split(' ').any(|it| it.starts_with(word));
    let may_lead = |word: &str| word.is_empty() || is_month(word) || is_in(CURRENCIES, word);
    let is_separator = |c: char| c.is_numeric() || NUMBER_SIGNS.contains(c);
    before.split(is_separator).all(may_lead)
        && after
            .split(is_separator)
            .all(|word| may_lead(word) || is_in(NUMBER_WORDS, word))
}

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

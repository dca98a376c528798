//! References and other free text in CSV cells. Spreadsheets evaluate formulas and convert numbers, even in quotes; an apostrophe prevents both.

/// The characters that start a formula; the last four are the full-width forms of the first four.
const FORMULA: [char; 11] = [
    '=', '+', '-', '@', '\t', '\r', '\n', '\u{ff1d}', '\u{ff0b}', '\u{ff0d}', '\u{ff20}',
];

/// Which texts get an apostrophe before them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marking {
    /// Those that would be formulas.
    Formulas,
    /// All. What looks like a number or date depends on the spreadsheet's language, so no narrower rule keeps each one text.
    All,
}

impl Marking {
    /// Returns how an export with these options marks references; `None` if it has no column for them.
    #[must_use]
    pub fn of_options(references: bool, references_as_text: bool) -> Option<Self> {
        match references_as_text {
            true => Some(Self::All),
            false => references.then_some(Self::Formulas),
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
                0 => self == Self::All || is_formula(part),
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

/// Returns whether a spreadsheet may read a reference as a number or date, such as `0001002`, `12E3` or `2026-05-01`.
#[must_use]
pub fn is_numeric(text: &str) -> bool {
    let mantissa = text.replacen(['E', 'e'], "", 1);
    text.contains(|it: char| it.is_ascii_digit())
        && !mantissa.contains(char::is_alphabetic)
        && !text.starts_with(char::is_alphabetic)
        && !is_formula(text)
}

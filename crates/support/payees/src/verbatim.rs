//! Cells whose text must reach the payee unchanged, such as invoice numbers.

/// Returns the text of a cell, unless saving the file may have changed it.
pub(super) fn read(cell: &str) -> Result<String, String> {
    let text = unmarked(cell.trim());
    let damage = if is_rounded_number(text) {
        "is a number that a spreadsheet has rounded; format the column as text, and enter it again"
    } else if text == "#N/A" || (text.starts_with('#') && text.ends_with(['!', '?'])) {
        "is the error of a formula; correct the cell"
    } else {
        return Ok(text.to_owned());
    };
    Err(format!("'{}' {damage}", text.escape_debug()))
}

/// Returns the words of a label on one line. An apostrophe before a letter belongs to a name, as in `'t Hooft`.
pub(super) fn label(cell: &str) -> String {
    let cell = cell.trim();
    let is_name = cell
        .strip_prefix('\'')
        .is_some_and(|it| it.starts_with(char::is_alphabetic) && !it.ends_with('\''));
    let text = if is_name { cell } else { unmarked(cell) };
    text.replace(|c: char| c.is_control() && c.is_whitespace(), " ")
}

/// Removes what marks a whole cell as text: `="007"`, `'007'` or `'007`. The quotes in `Order "Blue"` stay.
fn unmarked(cell: &str) -> &str {
    let inner = [("=\"", '"'), ("'", '\'')]
        .into_iter()
        .find_map(|(opening, quote)| {
            let inner = cell.strip_prefix(opening)?.strip_suffix(quote)?;
            (!inner.contains(quote)).then_some(inner)
        });
    inner.or(cell.strip_prefix('\'')).unwrap_or(cell)
}

/// Excel saves 123456789012 as `1.23457E+11`.
fn is_rounded_number(text: &str) -> bool {
    text.contains("E+") && text.replace(',', ".").parse::<f64>().is_ok()
}

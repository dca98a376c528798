//! Quotation marks as people type them. RFC 4180 and the `csv` crate see a quoted cell only if the quotes are its first and last
//! characters.

/// Opening and closing marks that do not quote a cell, although their author may think so.
const FALSE_QUOTES: [(&str, &str); 3] = [("'‘‚", "'’‘"), ("“„”", "”“"), ("«»", "»«")];

/// Rewrites the cells that have spaces or `=` before their quotes, or words after them, in the standard form. No line moves.
pub(super) fn standardize(text: &str, delimiter: char) -> String {
    let is_end = |c: char| c == delimiter || c == '\n' || c == '\r';
    let (mut standard, mut rest) = (String::with_capacity(text.len()), text);
    while !rest.is_empty() {
        let start = rest.trim_start_matches(|c: char| c.is_whitespace() && !is_end(c));
        let Some(quoted) = quoted_length(start) else {
            return standard + start;
        };
        let end = start[quoted..].find(is_end);
        let length = end.map_or(start.len(), |at| quoted + at);
        let cell = start[..length].trim_end();
        if quoted == 0 || (quoted == cell.len() && cell.starts_with('"')) {
            standard.push_str(cell);
        } else {
            standard.extend(["\"", &cell.replace('"', "\"\""), "\""]);
        }
        let mut after = start[length..].chars();
        standard.extend(after.next());
        rest = after.as_str();
    }
    standard
}

/// Returns the bytes up to and including the closing quote: 0 if the text does not begin with a quote, `None` if it is not closed.
fn quoted_length(text: &str) -> Option<usize> {
    let Some(mut rest) = text.strip_prefix('"').or(text.strip_prefix("=\"")) else {
        return Some(0);
    };
    loop {
        (_, rest) = rest.split_once('"')?;
        match rest.strip_prefix('"') {
            Some(after_escape) => rest = after_escape,
            None => return Some(text.len() - rest.len()),
        }
    }
}

/// Refuses a row in which the delimiter has split a text in single or typographic quotes.
pub(super) fn check_unsplit(record: &csv::StringRecord) -> Result<(), String> {
    for (opening, closing) in FALSE_QUOTES {
        let opens = |cell: &str| cell.starts_with(|c| opening.contains(c));
        let closes = |cell: &str| cell.ends_with(|c| closing.contains(c));
        let mut cells = record.iter().map(str::trim);
        if let Some(first) = cells.find(|it| opens(it) && !closes(it))
            && let Some(last) = cells.find(|it| closes(it) && !opens(it))
        {
            return Err(format!(
                "{first} and {last} may be one cell; only straight double quotes keep a text together, as in \"Miller, Ann\""
            ));
        }
    }
    Ok(())
}

//! Decoding of untrusted text files, and sanitizing of text for display.

pub use synod_input::{NotText, decode};

/// Most characters of one foreign text that are ever shown.
pub const MAX_SHOWN_CHARS: usize = 512;

/// The zero-width non-joiner and joiner, which are part of the spelling of Persian and Indic words, and of emoji.
pub const JOINERS: [char; 2] = ['\u{200C}', '\u{200D}'];

/// Returns the text without white space and without characters that cannot be seen, which copying from
/// pages and mails brings along.
pub fn compact(text: &str) -> String {
    let seen = |c: &char| !c.is_whitespace() && !c.is_control() && !is_invisible(*c);
    text.chars().filter(seen).collect()
}

/// Finds a text value of a JSON document by its name, at any position; escapes stay as they are.
pub(crate) fn json_text<'t>(document: &'t str, name: &str) -> Option<&'t str> {
    let name = format!("\"{name}\"");
    let mut found = document.match_indices(&name);
    found.find_map(|(at, _)| {
        let value = document[at + name.len()..].trim_start().strip_prefix(':')?;
        value.trim_start().strip_prefix('"')?.split('"').next()
    })
}

/// Returns the text without control characters and without characters that reorder or hide text. [`JOINERS`] do
/// neither, and stay.
///
/// Security: a label or an error text from a server may carry terminal escapes or right-to-left
/// overrides that make an address look like another one.
pub fn displayable(text: &str) -> String {
    let kept = text
        .chars()
        .filter(|c| JOINERS.contains(c) || !(c.is_control() || is_invisible(*c)));
    kept.take(MAX_SHOWN_CHARS).collect()
}

/// Writes a number of things: `1 label`, `2 labels`.
pub fn counted(count: usize, thing: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {thing}{ending}")
}

/// Returns the address in groups of four characters, so that all of it can be compared by eye.
pub fn grouped(address: &str) -> String {
    let chars: Vec<char> = address.chars().collect();
    chars
        .chunks(4)
        .map(|group| group.iter().collect::<String>())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Zero-width, bidirectional and other formatting characters (Unicode category Cf and line separators).
fn is_invisible(c: char) -> bool {
    matches!(c,
        '\u{00AD}' | '\u{061C}' | '\u{180E}' | '\u{200B}'..='\u{200F}' | '\u{2028}'..='\u{202E}'
        | '\u{2060}'..='\u{206F}' | '\u{FEFF}' | '\u{FFF9}'..='\u{FFFB}' | '\u{E0000}'..='\u{E007F}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_found_in_json_by_its_name() {
        let document = r#"{"psbt": 1, "data": {"psbt" : "cHNi", "x": "psbt"}}"#;
        assert_eq!(json_text(document, "psbt"), Some("cHNi"));
        assert_eq!(json_text(document, "data"), None);
    }

    #[test]
    fn terminal_escapes_and_direction_overrides_are_removed() {
        assert_eq!(
            displayable("a\u{1b}[31mb\r\n\u{202e}c\u{200b}\u{7f}"),
            "a[31mbc"
        );
        assert_eq!(displayable("工資 café"), "工資 café");
    }

    #[test]
    fn shown_text_ends_at_its_limit() {
        assert_eq!(
            displayable(&"x".repeat(MAX_SHOWN_CHARS)).len(),
            MAX_SHOWN_CHARS
        );
        assert_eq!(
            displayable(&"x".repeat(MAX_SHOWN_CHARS + 1)).len(),
            MAX_SHOWN_CHARS
        );
    }

    #[test]
    fn one_thing_is_no_several() {
        assert_eq!(
            (counted(1, "label"), counted(0, "label")),
            ("1 label".to_owned(), "0 labels".to_owned())
        );
    }

    #[test]
    fn grouping_keeps_every_character() {
        assert_eq!(grouped("bcrt1qabc"), "bcrt 1qab c");
    }
}

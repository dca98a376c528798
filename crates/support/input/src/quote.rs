//! Limits how much of its input an error quotes.
//!
//! This works on the finished message, because most quotes come from libraries such as clap, serde and toml.

/// The most characters of one quote.
const MAX_QUOTE_CHARS: usize = 200;
/// The most characters of a line, for input that has quotation marks and spaces of its own.
const MAX_LINE_CHARS: usize = 2000;

/// Cuts the middle out of every long word, text in quotation marks, and source line (`12 | text`) of a message.
#[must_use]
pub fn shorten_quotes(message: &str) -> String {
    if message.len() <= MAX_QUOTE_CHARS {
        return message.to_owned();
    }
    let message = shorten_marked(message);
    let lines = message.split('\n').map(|line| {
        let is_margin = |text: &str| text.chars().all(|c| c == ' ' || c.is_ascii_digit());
        match line.split_once(" | ") {
            Some((margin, source)) if is_margin(margin) => {
                format!("{margin} | {}", cut(source, MAX_QUOTE_CHARS))
            }
            _ => {
                let words = Vec::from_iter(line.split(' ').map(shorten_word));
                cut(&words.join(" "), MAX_LINE_CHARS)
            }
        }
    });
    Vec::from_iter(lines).join("\n")
}

/// Shortens what is between single or double quotation marks. Backticks are for commands, which must stay whole.
fn shorten_marked(message: &str) -> String {
    let (mut shortened, mut rest) = (String::new(), message);
    while let Some(at) = rest.find(['\'', '"']) {
        let (before, after) = rest.split_at(at + 1);
        let mark = &before[at..];
        shortened.push_str(before);
        rest = after;
        // An apostrophe neither opens nor closes a quote.
        let opens = shortened[..shortened.len() - 1]
            .chars()
            .next_back()
            .is_none_or(|c| c.is_whitespace() || c == '(');
        if !opens {
            continue;
        }
        let mut ends = after.match_indices(mark).map(|(end, _)| end);
        let Some(end) = ends.find(|end| {
            !after[..*end].ends_with('\\') && !after[end + 1..].starts_with(char::is_alphanumeric)
        }) else {
            break;
        };
        shortened.push_str(&cut(&after[..end], MAX_QUOTE_CHARS));
        shortened.push_str(mark);
        rest = &after[end + 1..];
    }
    shortened + rest
}

fn shorten_word(word: &str) -> String {
    // Room for the punctuation around a quote that is already short enough.
    if word.chars().count() <= MAX_QUOTE_CHARS + 4 {
        return word.to_owned();
    }
    cut(word, MAX_QUOTE_CHARS)
}

/// Keeps both ends, since a path ends with its file's name, and a message with its reason.
fn cut(text: &str, max_chars: usize) -> String {
    let length = text.chars().count();
    if length <= max_chars {
        return text.to_owned();
    }
    let head = text.chars().take(max_chars / 2);
    let tail = text.chars().skip(length + 1 - max_chars / 2);
    head.chain(['…']).chain(tail).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_quote_is_cut_and_the_reason_stays() {
        for input in ["ж".repeat(5000), "ж ".repeat(5000), "ж\n".repeat(5000)] {
            for message in [
                format!("invalid value '{input}' for '--to': the reason"),
                format!("the wallet's string \"{input}\", the reason"),
                format!("  |\n12 | {}\n  | ^\nthe reason", input.replace('\n', "")),
                format!("field `{}`: the reason", input.replace([' ', '\n'], "")),
            ] {
                let short = shorten_quotes(&message);
                let quoted = short.matches('ж').count();
                assert!((90..=200).contains(&quoted), "{short}");
                assert!(short.ends_with("the reason"), "{short}");
            }
        }
        assert_eq!(shorten_quotes(&"a' ".repeat(5000)).chars().count(), 2000);
    }

    #[test]
    fn a_long_message_without_a_long_quote_is_unchanged() {
        let prose = "and so on ".repeat(30);
        for message in [
            format!("the wallet's key m/84'/1' {prose} the peers' keys"),
            format!("'a' {prose} 'b', \"c\" {prose} \"d\"\n\nrun `{prose}`"),
            format!("'{}': too long", "x".repeat(200)),
            format!("an open ' {prose}"),
        ] {
            assert_eq!(shorten_quotes(&message), message);
        }
    }
}

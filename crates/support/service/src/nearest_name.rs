//! The known parameter or field that an unknown name was meant to be.

/// The most characters of an unknown name that are compared and quoted.
const MAX_NAME_CHARS: usize = 64;
/// The Jaro-Winkler similarity up to which two names are unrelated.
const UNRELATED: f64 = 0.8;

/// Returns the known name that is most similar to `name`; `None` if all are unrelated.
#[must_use]
pub fn nearest_name<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let name = plain_name(name);
    let rated = known
        .into_iter()
        .map(|it| (strsim::jaro_winkler(&name, &plain_name(it)), it));
    let nearest = rated.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (nearest.0 > UNRELATED).then_some(nearest.1)
}

/// Returns what the spellings of a name have in common: `amountsat` for `amount_sat`, `amountSat` and `outputs[0][amount-sat]`.
#[must_use]
pub fn plain_name(name: &str) -> String {
    let mut parts = name.rsplit(['[', ']']);
    let last = parts.find(|it| it.contains(char::is_alphabetic));
    let short = short_name(last.unwrap_or(name));
    short.replace(['_', '-', ' '], "").to_ascii_lowercase()
}

/// Returns as much of an unknown name as an error quotes.
#[must_use]
pub fn short_name(name: &str) -> &str {
    let end = name.char_indices().nth(MAX_NAME_CHARS);
    end.map_or(name, |(index, _)| &name[..index])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_found_in_other_spellings_and_an_unrelated_one_is_not() {
        let known = ["limit", "request_id", "restored", "amount_sat", "state"];
        for (name, nearest) in [
            ("limt", Some("limit")),
            ("requestId", Some("request_id")),
            ("restore", Some("restored")),
            ("amount", Some("amount_sat")),
            ("outputs[0][AMOUNT-SAT]", Some("amount_sat")),
            ("trace", None),
            ("", None),
        ] {
            assert_eq!(nearest_name(name, known), nearest, "{name}");
        }
    }

    #[test]
    fn a_long_name_is_cut_between_characters() {
        assert_eq!(short_name(&"名".repeat(65)), "名".repeat(64));
        assert_eq!(short_name(&"名".repeat(64)), "名".repeat(64));
    }
}

//! Normalizes and classifies search input.

use synod_explorer_index::ADDRESSES;
use synod_script::{Address, AddressError};

use crate::texts::Texts;

/// The maximum length of search input: enough for a descriptor of many keys.
const MAX_INPUT: usize = 4000;
/// Characters of a hash or address from which on its part is looked for.
const LEAST_PART: usize = 6;

/// The beginning of a hash or address, and its end where the middle was left out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Part {
    pub(crate) head: String,
    pub(crate) tail: String,
    /// The beginning of an address: only in witness addresses (BIP173) the letters' case means nothing.
    pub(crate) address: String,
}

impl Part {
    /// Reads `abcdef`, or `abcdef…012345` as pages shorten it.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (head, tail) = text
            .split_once('…')
            .or_else(|| text.split_once("..."))
            .unwrap_or((text, ""));
        let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let is_enough = head.len() >= LEAST_PART && is_plain(head) && is_plain(tail);
        let lower = head.to_ascii_lowercase();
        let is_witness = lower.starts_with("bcrt1");
        is_enough.then(|| Self {
            address: if is_witness { &lower } else { head }.to_owned(),
            head: lower,
            tail: tail.to_ascii_lowercase(),
        })
    }

    /// Returns whether it is a part of a whole text.
    pub(crate) fn fits(&self, whole: &str) -> bool {
        let whole = whole.to_ascii_lowercase();
        whole.starts_with(&self.head) && whole.ends_with(&self.tail)
    }
}

/// Normalizes pasted input: without quotes, a payment link's address, a web link's
/// last part.
pub(crate) fn clean(text: &str) -> String {
    let is_around = |it: char| it.is_whitespace() || "\"'`“”„‘’«»<>".contains(it);
    let text: String = text
        .trim_matches(is_around)
        .chars()
        .take(MAX_INPUT)
        .collect();
    let without = |text: &str, start: &str| {
        let head = text.get(..start.len())?;
        let is_same = head.eq_ignore_ascii_case(start);
        is_same.then(|| text[start.len()..].to_owned())
    };
    if is_descriptor(&text) {
        return text;
    }
    let is_link = without(&text, "http://")
        .or(without(&text, "https://"))
        .is_some();
    let text = without(&text, "bitcoin:").unwrap_or(text);
    // A block's number is often written so.
    let text = text.strip_prefix('#').unwrap_or(&text);
    let text = text.split(['?', '#']).next().unwrap_or_default();
    let text = if is_link {
        text.rsplit('/').find(|it| !it.is_empty()).unwrap_or(text)
    } else {
        text
    };
    without(text, "0x").unwrap_or_else(|| text.to_owned())
}

fn is_descriptor(text: &str) -> bool {
    const KINDS: [&str; 9] = [
        "wpkh(", "pkh(", "pk(", "sh(", "wsh(", "tr(", "combo(", "addr(", "multi(",
    ];
    KINDS.iter().any(|kind| text.starts_with(kind))
}

/// Explains why recognizable input has no page.
pub(crate) fn refusal(text: &str, t: &Texts) -> Option<&'static str> {
    if is_secret(text) {
        return Some(t.search_secret);
    }
    match Address::parse(text, ADDRESSES) {
        Err(AddressError::OtherNetwork { .. }) => Some(t.wrong_network),
        Ok(_) => None,
        Err(_) if is_whole_witness(text) || is_whole_base58(text) => Some(t.search_mistyped),
        Err(_) => None,
    }
}

/// Returns whether text is a descriptor or an extended public key.
pub(crate) fn is_wallet(text: &str) -> bool {
    !is_secret(text) && (is_descriptor(text) || is_extended(text, "pub"))
}

/// Returns whether text is an extended key (BIP32), perhaps with its origin before it.
fn is_extended(text: &str, kind: &str) -> bool {
    let key = text.rsplit(']').next().unwrap_or_default();
    key.len() > 100 && key.get(1..4) == Some(kind)
}

/// Returns whether text spends coins: a private key, a descriptor with one, or seed words.
pub(crate) fn is_secret(text: &str) -> bool {
    let words = text.split_whitespace();
    let is_word = |word: &str| word.len() > 2 && word.bytes().all(|it| it.is_ascii_lowercase());
    let are_words = words.clone().count() >= 12 && words.clone().all(is_word);
    let parsed = Address::parse(text, ADDRESSES);
    are_words
        || is_extended(text, "prv")
        || is_descriptor(text) && text.contains("prv")
        || matches!(parsed, Err(AddressError::Length(33 | 34)))
}

/// Returns whether text begins like a witness address and is about as long as one, or longer.
fn is_whole_witness(text: &str) -> bool {
    /// Characters after the `1`: of the shortest common address without a few that were forgotten.
    const DATA: usize = 33;
    let text = text.to_ascii_lowercase();
    let mut data = ["bcrt1", "bc1", "tb1"]
        .iter()
        .filter_map(|it| text.strip_prefix(it));
    data.any(|data| data.len() >= DATA && !data.contains(char::is_whitespace))
}

/// Returns whether text looks like a whole address of the older form.
fn is_whole_base58(text: &str) -> bool {
    let begins = text.starts_with(['m', 'n', '2', '1', '3']);
    begins && (26..=36).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_alphanumeric())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Language;

    const ADDRESS: &str = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";

    #[test]
    fn what_is_pasted_is_taken_down_to_its_core() {
        for (text, expected) in [
            ("  123 ", "123"),
            ("#123", "123"),
            ("\"00ff\"", "00ff"),
            ("“0x00FF”", "00FF"),
            ("bitcoin:bcrt1qabc?amount=1", "bcrt1qabc"),
            ("Bitcoin:BCRT1QABC", "BCRT1QABC"),
            ("https://host.example/tx/00ff?x=1#y", "00ff"),
            ("HTTP://host.example/address/abc/", "abc"),
            ("wpkh(tpub/0/*)#abc", "wpkh(tpub/0/*)#abc"),
        ] {
            assert_eq!(clean(text), expected);
        }
        assert_eq!(clean(&"é".repeat(5000)).chars().count(), MAX_INPUT);
    }

    #[test]
    fn what_has_no_page_is_named() {
        let t = Language::English.texts();
        let wrong = ADDRESS.replace("w508", "w509");
        let tpub = format!("tpub{}", "D".repeat(107));
        let words = ["abandon"; 12].join(" ");
        for (text, expected) in [
            (&*wrong, Some(t.search_mistyped)),
            (&wrong.to_uppercase(), Some(t.search_mistyped)),
            (&ADDRESS[..43], Some(t.search_mistyped)),
            (
                "mh5CE8Nbj38iND267s4XnvhSmhDW7yWc62",
                Some(t.search_mistyped),
            ),
            (
                "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4",
                Some(t.wrong_network),
            ),
            (&tpub.replace("pub", "prv"), Some(t.search_secret)),
            ("wpkh(tprvD/0/*)", Some(t.search_secret)),
            (
                "cMahea7zqjxrtgAbB7LSGbcQUr1uX1ojuat9jZodMN87JcbXMTcA",
                Some(t.search_secret),
            ),
            (&words, Some(t.search_secret)),
            (ADDRESS, None),
            (&ADDRESS[..12], None),
            ("nonsense", None),
        ] {
            assert_eq!(refusal(text, t), expected, "{text}");
        }
    }

    #[test]
    fn keys_and_descriptors_are_wallets_unless_they_are_secret() {
        let tpub = format!("tpub{}", "D".repeat(107));
        let with_origin = format!("[0badf00d/84h/1h/0h]{tpub}");
        for text in [&tpub, &with_origin, "wpkh(tpubD/0/*)"] {
            assert!(is_wallet(text), "{text}");
        }
        for text in [&tpub.replace("pub", "prv"), "wpkh(tprvD/0/*)", ADDRESS, ""] {
            assert!(!is_wallet(text), "{text}");
        }
    }

    #[test]
    fn a_part_fits_the_whole_that_it_was_taken_from() {
        for text in ["bcrt1qw5", "bcrt1qw508…ygt080", "BCRT1QW5...080"] {
            assert!(
                Part::parse(text).is_some_and(|it| it.fits(ADDRESS)),
                "{text}"
            );
        }
        let old = Part::parse("mh5CE8…c62").expect("a part");
        assert!(old.fits("mh5CE8Nbj38iND267s4XnvhSmhDW7yWc62") && old.address == "mh5CE8");
        assert!(!Part::parse("bcrt1qw5…081").expect("a part").fits(ADDRESS));
        for text in ["bcrt1", "", "…abcdef", "abc def ghi", "<script>"] {
            assert_eq!(Part::parse(text), None, "{text}");
        }
    }
}

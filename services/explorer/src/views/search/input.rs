//! Normalizes and classifies search input.

use synod_explorer_index::ADDRESSES;
use synod_primitives::{OutPoint, hex};
use synod_script::{Address, AddressError};

use crate::texts::Texts;

/// The maximum length of search input: enough for a descriptor of many keys.
const MAX_INPUT: usize = 4000;
/// Characters of a hash or address from which on its part is looked for.
const LEAST_PART: usize = 6;

/// The most characters of a name.
const MAX_NAME: usize = 80;

/// What a visitor has typed, in the forms that are searched for.
pub(super) struct Input {
    /// As it was typed, without the spaces around it.
    typed: String,
    /// Without quotes around it, for names.
    pub(super) text: String,
    /// Without what surrounds an id in a link, and without the index of an output.
    pub(super) id: String,
    pub(super) vout: Option<u32>,
    pub(super) height: Option<u64>,
    pub(super) part: Option<Part>,
}

impl Input {
    pub(super) fn new(typed: &str) -> Self {
        let cleaned = clean(typed);
        let output = cleaned.rsplit_once(':').and_then(|(txid, vout)| {
            Part::parse(txid)?.bytes()?;
            Some((txid, vout.parse::<u32>().ok()?))
        });
        let id = output.map_or(cleaned.as_str(), |(txid, _)| txid);
        let digits = id.replace([' ', '_', ',', '\u{202f}'], "");
        // With a leading zero, it is a part of a hash or a reference.
        let height = digits.parse::<u64>().ok();
        Self {
            typed: trimmed(typed),
            text: unquoted(typed),
            vout: output.map(|(_, vout)| vout),
            height: height.filter(|it| it.to_string() == digits && output.is_none()),
            part: Part::parse(id),
            id: id.to_owned(),
        }
    }

    /// Lists what a reference or the key of a record may be. Quotes at the ends may belong to it.
    pub(super) fn literal_texts(&self) -> Vec<&str> {
        let mut texts = vec![self.typed.as_str(), self.text.as_str()];
        texts.dedup();
        texts
    }

    /// Returns false for a whole hash, which no search for a name should delay.
    pub(super) fn may_be_name(&self) -> bool {
        self.text.chars().count() <= MAX_NAME && hex::decode_array::<32>(&self.id).is_err()
    }

    /// Explains why a number or a hash has found nothing.
    pub(super) fn why_not_found(&self, t: &Texts) -> Option<&'static str> {
        let is_hex = self.id.bytes().all(|byte| byte.is_ascii_hexdigit());
        match (self.height, self.id.len()) {
            (Some(_), 4..LEAST_PART) => Some(t.search_page.above_tip_or_short),
            (Some(_), _) => Some(t.above_tip),
            (None, 1..LEAST_PART) if is_hex => Some(t.search_page.too_short),
            (None, 64) if is_hex && self.vout.is_none() => Some(t.search_page.unknown_hash),
            (None, _) => None,
        }
    }
}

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

    /// Returns the whole bytes that a hash is written with first and last; `None` if it is no part of a hash.
    pub(crate) fn bytes(&self) -> Option<(Vec<u8>, Vec<u8>)> {
        let head = hex::decode(&self.head[..self.head.len() / 2 * 2]).ok()?;
        let tail = hex::decode(&self.tail[self.tail.len() % 2..]).ok()?;
        (head.len() <= 32).then_some((head, tail))
    }

    /// Returns whether it is a part of a whole text.
    pub(crate) fn fits(&self, whole: &str) -> bool {
        let is_same =
            |own: Option<&str>, part: &str| own.is_some_and(|it| it.eq_ignore_ascii_case(part));
        let tail_start = whole.len().saturating_sub(self.tail.len());
        is_same(whole.get(..self.head.len()), &self.head)
            && is_same(whole.get(tail_start..), &self.tail)
    }
}

/// Removes the spaces around pasted input.
pub(crate) fn trimmed(text: &str) -> String {
    text.trim().chars().take(MAX_INPUT).collect()
}

/// Removes the spaces and quotes around pasted input.
pub(crate) fn unquoted(text: &str) -> String {
    let is_around = |it: char| it.is_whitespace() || "\"'`“”„‘’«»<>".contains(it);
    let text = text.trim_matches(is_around);
    text.chars().take(MAX_INPUT).collect()
}

/// Takes an id out of a payment link, a web link or `addr(…)`.
fn clean(text: &str) -> String {
    let text = unquoted(text);
    if let Some(rest) = text.strip_prefix("addr(") {
        return rest.split(')').next().unwrap_or_default().to_owned();
    }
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
    let whole = without(&text, "bitcoin:").unwrap_or(text);
    // A block's number is often written so.
    let text = whole.strip_prefix('#').unwrap_or(&whole);
    let text = text.split(['?', '#']).next().unwrap_or_default();
    let text = if is_link {
        text.rsplit('/').find(|it| !it.is_empty()).unwrap_or(text)
    } else {
        text
    };
    let text = without(text, "0x").unwrap_or_else(|| text.to_owned());
    let id = only_id(&text).or_else(|| only_id(&whole).filter(|_| !is_link));
    id.map_or(text.clone(), str::to_owned)
}

/// Finds the one whole hash, outpoint or address among words and punctuation, as in `txid: 4a5e…a33b.`.
fn only_id(text: &str) -> Option<&str> {
    let is_id = |word: &&str| {
        hex::decode_array::<32>(word).is_ok()
            || word.parse::<OutPoint>().is_ok()
            || Address::parse(word, ADDRESSES).is_ok()
    };
    let words = text.split(|it: char| !it.is_ascii_alphanumeric() && it != ':');
    let mut ids = words.filter_map(|word| {
        let word = word.trim_matches(':');
        let unlabeled = word.split_once(':').map(|(_, rest)| rest);
        Some(word).filter(is_id).or(unlabeled.filter(is_id))
    });
    ids.next().filter(|_| ids.next().is_none())
}

fn is_descriptor(text: &str) -> bool {
    const KINDS: [&str; 11] = [
        "wpkh(",
        "pkh(",
        "pk(",
        "sh(",
        "wsh(",
        "tr(",
        "rawtr(",
        "raw(",
        "combo(",
        "multi(",
        "sortedmulti(",
    ];
    KINDS.iter().any(|kind| text.starts_with(kind))
}

/// Returns the descriptors in an exported file, one a line; `None` if the text is no such file.
pub(crate) fn descriptors_in_file(text: &str) -> Option<String> {
    if !text.trim_start().starts_with(['{', '[']) && !text.trim_start().starts_with("BSMS ") {
        return None;
    }
    let mut found: Vec<String> = Vec::new();
    for word in text.split(|it: char| it == '"' || it.is_whitespace()) {
        // BSMS (BIP129) abbreviates the two usual branches, and its checksum is that of the abbreviation.
        let descriptor = match word.split('#').next().filter(|it| it.contains("/**")) {
            Some(template) => template.replace("/**", "/<0;1>/*"),
            None => word.to_owned(),
        };
        if is_descriptor(word) && !found.contains(&descriptor) {
            found.push(descriptor);
        }
    }
    (!found.is_empty()).then(|| found.join("\n"))
}

/// Returns the descriptors or the extended public key in the input.
pub(super) fn wallet(input: &Input) -> Option<String> {
    let id = &input.id;
    let is_wallet = is_descriptor(id) || extended_key(id).is_some_and(|key| key.len() > 100);
    descriptors_in_file(&input.text).or_else(|| is_wallet.then(|| id.clone()))
}

/// Explains why recognizable input has no page.
pub(crate) fn refusal(text: &str, t: &Texts) -> Option<&'static str> {
    if extended_key(text).is_some_and(|key| key.len() > 20 && !key.contains(' ')) {
        return Some(t.search_page.invalid_key);
    }
    match Address::parse(text, ADDRESSES) {
        Err(AddressError::OtherNetwork { .. }) => Some(t.wrong_network),
        Ok(_) => None,
        Err(_) if is_whole_witness(text) || is_whole_base58(text) => Some(t.search_mistyped),
        Err(_) => None,
    }
}

/// Returns what begins like an extended public key (BIP32), without the origin before it.
fn extended_key(text: &str) -> Option<&str> {
    let key = text.rsplit(']').next()?;
    (key.get(1..4) == Some("pub")).then_some(key)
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
    let is_hex = text.bytes().all(|it| it.is_ascii_hexdigit());
    let begins = text.starts_with(['m', 'n', '2', '1', '3']) && !is_hex;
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
            ("addr(bcrt1qabc)#abc", "bcrt1qabc"),
        ] {
            assert_eq!(clean(text), expected);
        }
        assert_eq!(clean(&"é".repeat(5000)).chars().count(), MAX_INPUT);
    }

    #[test]
    fn one_id_is_found_among_words_and_punctuation() {
        let txid = "4a".repeat(32);
        for id in [txid.as_str(), &format!("{txid}:1"), ADDRESS] {
            for form in [
                "ID.",
                "txid: ID",
                "txid:ID",
                "(ID),",
                "Paid in ID; thanks",
                "交易：ID。",
            ] {
                assert_eq!(clean(&form.replace("ID", id)), id, "{form}");
            }
        }
        let two = format!("{txid} {ADDRESS}");
        assert_eq!(clean(&two), two);
    }

    #[test]
    fn what_has_no_page_is_named() {
        let t = Language::English.texts();
        let wrong = ADDRESS.replace("w508", "w509");
        let tpub = format!("tpub{}", "D".repeat(107));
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
            (&tpub[..60], Some(t.search_page.invalid_key)),
            (&"2f".repeat(16), None),
            (ADDRESS, None),
            (&ADDRESS[..12], None),
            ("nonsense", None),
        ] {
            assert_eq!(refusal(text, t), expected, "{text}");
        }
    }

    #[test]
    fn keys_descriptors_and_exported_files_are_wallets() {
        let read = |text: &str| wallet(&Input::new(text));
        let tpub = format!("tpub{}", "D".repeat(107));
        let with_origin = format!("[0badf00d/84h/1h/0h]{tpub}");
        for text in [&tpub, &with_origin, "wpkh(tpubD/0/*)"] {
            assert_eq!(read(text).as_deref(), Some(text));
        }
        let file = r#"{ "external": "wpkh(A/0/*)#a", "format": "x", "internal": "wpkh(A/1/*)#b" }"#;
        assert_eq!(read(file).as_deref(), Some("wpkh(A/0/*)#a\nwpkh(A/1/*)#b"));
        let record = "BSMS 1.0 wpkh(A/**)#a /0/*,/1/* bcrt1q";
        assert_eq!(read(record).as_deref(), Some("wpkh(A/<0;1>/*)"));
        for text in [ADDRESS, "addr(x)", "{}", ""] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn a_number_with_a_leading_zero_is_no_height() {
        for (text, height) in [
            ("0", Some(0)),
            ("#1,002", Some(1002)),
            ("0001002", None),
            ("+1", None),
        ] {
            assert_eq!(Input::new(text).height, height, "{text}");
        }
    }

    #[test]
    fn a_part_of_a_hash_has_its_whole_bytes() {
        let input = Input::new("abcdef0…123:7");
        let bytes = input.part.and_then(|part| part.bytes());
        assert_eq!(bytes, Some((vec![0xab, 0xcd, 0xef], vec![0x23])));
        assert_eq!(input.vout, Some(7));
        assert_eq!(Part::parse("bcrt1q").and_then(|part| part.bytes()), None);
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

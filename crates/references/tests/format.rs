//! The bytes of references, and the rule that binds them to outputs.

use std::collections::BTreeMap;

use synod_references::{
    Reference, ReferenceError, ScriptHash, encode, find, is_data_script, read, script_bytes,
};

/// The hashes of `script(0x11)` and `script(0x22)`, computed with Python's `hashlib`.
const HASHES: [&str; 2] = ["82d2c7b9ded542f3", "86c5df5ffa4f54ac"];

fn script(filler: u8) -> Vec<u8> {
    [&[0, 20][..], &[filler; 20]].concat()
}

fn bytes(hex: &str) -> Vec<u8> {
    const_hex::decode(hex.replace(' ', "")).expect("hex")
}

fn entry(payee: usize, text: &[u8]) -> Vec<u8> {
    let length = u8::try_from(text.len()).expect("a short text");
    [&bytes(HASHES[payee]), &[length][..], text].concat()
}

fn data(entries: &[u8]) -> Vec<u8> {
    let length = u8::try_from(5 + entries.len()).expect("few entries");
    [&[0x6a, 0x4c, length][..], b"SYNF\x01", entries].concat()
}

/// Returns the texts by output, on which both readers must agree.
fn shown(scripts: &[Vec<u8>]) -> Vec<(usize, String)> {
    let all = read(scripts.iter().map(Vec::as_slice));
    for index in 0..=scripts.len() {
        let found = find(scripts.iter().map(Vec::as_slice), index);
        assert_eq!(found.as_ref(), all.get(&index));
    }
    Vec::from_iter(all.iter().map(|(index, it)| (*index, it.to_string())))
}

#[test]
fn version_1_is_frozen() {
    let references = BTreeMap::from([(0x22, "Zoë"), (0x11, "INV-1002")].map(|(filler, text)| {
        let reference = text.parse().expect("a reference");
        (ScriptHash::of(&script(filler)), reference)
    }));
    let golden = bytes(
        "6a 23 53594e46 01 82d2c7b9ded542f3 08 494e562d31303032 86c5df5ffa4f54ac 04 5a6fc3ab",
    );
    assert_eq!(encode(&references), golden);
    assert_eq!(
        shown(&[script(0x22), golden, script(0x33), script(0x11)]),
        [(0, "Zoë".to_owned()), (3, "INV-1002".to_owned())]
    );
}

#[test]
fn each_width_of_the_push_has_its_size_and_is_read() {
    // An entry has 9 bytes and its text; the push adds the prefix of 5.
    for (count, last_text, size) in [
        (2, 17, 2 + 75),
        (2, 18, 3 + 76),
        (2, 22, 83),
        (6, 21, 3 + 255),
        (6, 22, 4 + 256),
        (1490, 5, 4 + 65_535),
        (1490, 6, 6 + 65_536),
    ] {
        let mut scripts = Vec::from_iter((0..count).map(|it| format!("payee {it}").into_bytes()));
        let references = BTreeMap::from_iter(scripts.iter().enumerate().map(|(at, script)| {
            let text = "x".repeat(if at == 0 { last_text } else { 35 });
            (ScriptHash::of(script), text.parse().expect("a reference"))
        }));
        let entry_bytes = references.values().map(Reference::entry_bytes).sum();
        scripts.push(encode(&references));
        assert_eq!(
            (scripts[count].len(), script_bytes(entry_bytes)),
            (size, size)
        );
        assert_eq!(read(scripts.iter().map(Vec::as_slice)).len(), count);
    }
}

#[test]
fn a_text_has_1_to_35_visible_bytes() {
    use ReferenceError::{Character, Length, Padding};
    let error = |text: &str| text.parse::<Reference>().err();
    for text in ["7", "a b", "=1+1", "<b>\"", "发票", &"x".repeat(35)] {
        assert_eq!(error(text), None, "{text}");
    }
    for (text, expected) in [
        ("", Length(0)),
        (&"x".repeat(36), Length(36)),
        (&"é".repeat(18), Length(36)),
        (" a", Padding),
        ("a ", Padding),
        ("a\nb", Character('\n')),
        ("\u{1b}[2J", Character('\u{1b}')),
        ("a\u{202e}b", Character('\u{202e}')),
        ("a\u{200b}", Character('\u{200b}')),
    ] {
        assert_eq!(error(text), Some(expected), "{text:?}");
    }
    for it in ('\0'..=char::MAX).filter(|it| it.is_control() || it.is_whitespace()) {
        assert_eq!(error(&format!("a{it}b")).is_none(), it == ' ', "{it:?}");
    }
}

#[test]
fn a_reference_needs_exactly_one_entry_and_one_output() {
    let texts: [&[u8]; 4] = [b"A", b"", b"\xff", b"\x1b[2J"];
    let pairs = texts.iter().flat_map(|a| texts.map(|b| vec![*a, b]));
    let lists = [vec![]].into_iter().chain(texts.map(|it| vec![it]));
    for list in lists.chain(pairs) {
        for (outputs, is_split) in (0..3).flat_map(|it| [(it, false), (it, true)]) {
            // The second payee and the other data must not be affected.
            let mut scripts = vec![script(0x22), bytes("6a 02 0707")];
            scripts.extend(vec![script(0x11); outputs]);
            let mut entries = Vec::from_iter(list.iter().map(|it| entry(0, it)));
            entries.push(entry(1, b"B"));
            if is_split {
                scripts.extend(entries.iter().map(|it| data(it)));
            } else {
                scripts.push(data(&entries.concat()));
            }
            let mut expected = vec![(0, "B".to_owned())];
            if outputs == 1 && list == [b"A"] {
                expected.push((2, "A".to_owned()));
            }
            assert_eq!(shown(&scripts), expected, "{list:?}, {outputs} outputs");
        }
    }
}

#[test]
fn other_versions_and_damaged_scripts_are_not_references() {
    let (entries, valid) = (entry(0, b"INV"), data(&entry(0, b"INV")));
    let mut scripts = Vec::from_iter((0..valid.len()).map(|end| valid[..end].to_vec()));
    scripts.extend((1..entries.len()).map(|end| data(&entries[..end])));
    scripts.push([&valid[..], &[0]].concat());
    // The opcodes, the length, the tag and the version.
    for at in 0..8 {
        let mut changed = valid.clone();
        changed[at] += 1;
        scripts.push(changed);
    }
    for damaged in scripts {
        assert!(!is_data_script(&damaged), "{damaged:x?}");
        assert_eq!(shown(&[script(0x11), damaged.clone()]), []);
        assert_eq!(shown(&[script(0x11), damaged, valid.clone()]).len(), 1);
    }
}

#[test]
fn data_has_no_reference() {
    let other = bytes("6a 02 0707");
    let reference = "A".parse().expect("a reference");
    let data = encode(&BTreeMap::from([(ScriptHash::of(&other), reference)]));
    assert_eq!(shown(&[other, data]), []);
}

#[test]
fn only_references_that_a_spreadsheet_would_change_are_marked() {
    let marking = synod_references::spreadsheet::Marking::Converted;
    let changed = "0001002|00|123456789012|12E3|1.10|1,5|1 000|2026-05-01|2026/0042|1/2|12:30|9 PM|2026-05-01T12:00:00|\
        MAR-1|1-Jan|May 2026|3. Okt|2026年5月|5%|$5|(5)|５|true|WAHR|#N/A|#REF!|=1|-1|'007";
    for text in changed.split('|') {
        assert_eq!(marking.apply(text), format!("'{text}"));
    }
    let kept = "|0|1002|12345678901|INV-1|E123|A-1|2026-INV-7|RF18 5390 0754 7034|#12|May|Rent May 2026|12_3|007\n008";
    for text in kept.split('|') {
        assert_eq!(marking.apply(text), text);
    }
}

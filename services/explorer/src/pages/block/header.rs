//! The header on a block's page: each field with its bytes, the hash that they give, and the form that tries another nonce.

use askama::Template;
use synod_explorer_index::text;
use synod_primitives::{BlockHash, Header, hex};

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::digits;
use crate::texts::Texts;

/// A field of the header.
struct Field {
    name: &'static str,
    value: Html,
    meaning: &'static str,
    bytes: String,
}

/// The hash of the header with one nonce, beside the target.
struct Trial {
    hash: Html,
    target: Html,
    result: Html,
    meaning: &'static str,
    odds: Html,
}

/// The form that tries a nonce.
struct NonceForm {
    typed: String,
    /// `None` if the text is not a nonce.
    trial: Option<Trial>,
}

#[derive(Template)]
#[template(path = "_header.html")]
struct HeaderCard<'a> {
    t: &'a Texts,
    fields: Vec<Field>,
    hash: BlockHash,
    /// `None` for a sealed block.
    form: Option<NonceForm>,
}

/// Explains a header. For a mined one, `nonce` is the text that the visitor has typed into the form.
pub(crate) fn draw(header: &Header, is_mined: bool, nonce: Option<&str>, t: &Texts) -> Html {
    let form = is_mined.then(|| {
        let typed = nonce.map_or_else(|| header.nonce.to_string(), str::to_owned);
        let trial = parse_nonce(&typed).and_then(|nonce| try_nonce(header, nonce, t));
        NonceForm { typed, trial }
    });
    Html::of(&HeaderCard {
        t,
        fields: fields(header, is_mined, t),
        hash: header.block_hash(),
        form,
    })
}

/// Lists the fields in the order of their bytes.
fn fields(header: &Header, is_mined: bool, t: &Texts) -> Vec<Field> {
    let (e, parent) = (&t.explain, header.previous_block_hash);
    let (previous, previous_text) = match parent.to_bytes() == [0; 32] {
        true => (digits(parent), e.first_block_text),
        false => (
            html::linked(&format!("/block/{parent}"), digits(parent)),
            e.previous_hash_text,
        ),
    };
    let (bits, bits_text, nonce, nonce_text) = match is_mined {
        true => (t.bits, e.bits_text, t.nonce, e.nonce_text),
        false => (e.unused_bits, e.unused_text, e.unused_nonce, e.unused_text),
    };
    let version = digits(format!("0x{:08x}", header.version));
    let root = digits(header.merkle_root);
    let time = html::text(&text::utc_time(header.time.into()));
    let compact = digits(format!("0x{}", header.bits));
    let number = html::text(&text::grouped(header.nonce.into()));
    let encoded = header.encode();
    let fields = [
        (0..4, t.version, version, e.version_text),
        (4..36, e.previous_hash, previous, previous_text),
        (36..68, t.merkle_root, root, e.merkle_root_text),
        (68..72, t.time, time, e.time_text),
        (72..76, bits, compact, bits_text),
        (76..80, nonce, number, nonce_text),
    ];
    Vec::from(fields.map(|(place, name, value, meaning)| Field {
        name,
        value,
        meaning,
        bytes: hex::encode(&encoded[place]),
    }))
}

/// Reads a number as the page prints it, as a Chinese keyboard types it, or in hex after `0x`.
fn parse_nonce(typed: &str) -> Option<u32> {
    let kept = typed
        .chars()
        .filter(|it| !it.is_whitespace() && !",，_".contains(*it));
    let narrow = |digit: char| match digit {
        '０'..='９' => char::from_digit(u32::from(digit) - u32::from('０'), 10),
        _ => Some(digit.to_ascii_lowercase()),
    };
    let number: String = kept.filter_map(narrow).collect();
    match number.strip_prefix("0x") {
        Some(hex) => u32::from_str_radix(hex, 16).ok(),
        None => number.parse().ok(),
    }
}

fn try_nonce(header: &Header, nonce: u32, t: &Texts) -> Option<Trial> {
    let (e, target) = (&t.explain, header.bits.to_target().ok()?);
    let hash = Header { nonce, ..*header }.block_hash();
    let meets = || html::badge("ok", &format!("✓ {}", e.meets));
    let (result, meaning) = match target.is_met_by(hash) {
        true if nonce == header.nonce => (meets(), e.own_nonce_text),
        true => (meets(), e.meets_text),
        false => (
            html::badge("stale", &format!("✗ {}", e.misses)),
            e.misses_text,
        ),
    };
    let count = text::grouped(text::whole(target.work().to_f64()));
    Some(Trial {
        hash: mark_zeros(&hash.to_string()),
        target: mark_zeros(&target.to_string()),
        result,
        meaning,
        odds: html::sentence(e.odds, &[("count", html::text(&count))]),
    })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="mono wrap"><mark>{{ zeros }}</mark>{{ rest }}</span>"#
)]
struct MarkedZeros<'a> {
    zeros: &'a str,
    rest: &'a str,
}

/// All digits of a hash or target, with the leading zeros marked.
fn mark_zeros(hex: &str) -> Html {
    let rest = hex.trim_start_matches('0');
    let zeros = &hex[..hex.len() - rest.len()];
    Html::of(&MarkedZeros { zeros, rest })
}

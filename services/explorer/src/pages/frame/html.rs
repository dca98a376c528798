//! Small pieces of HTML that many pages share.
//!
//! Security: all HTML comes from templates, which escape every value that is not [`Html`] already.

use std::fmt::{self, Display};

use askama::Template;
use askama::filters::HtmlSafe;
use synod_explorer_index::text;

use crate::texts::Texts;

/// HTML that a template has made.
#[derive(Clone, Default, Debug)]
pub(crate) struct Html(String);

impl HtmlSafe for Html {}

impl Display for Html {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Html {
    /// Removes the tags, and reverses the escaping of templates.
    pub(crate) fn to_text(&self) -> String {
        let text: String = self.0.split(['<', '>']).step_by(2).collect();
        ['"', '\'', '<', '>', '&']
            .into_iter()
            .fold(text, |text, escaped| {
                text.replace(&format!("&#{};", u32::from(escaped)), &escaped.to_string())
            })
    }

    /// Renders a piece of a page.
    pub(crate) fn of(piece: &impl Template) -> Self {
        let html = piece.render().unwrap_or_else(|error| {
            tracing::error!(%error, "cannot render a page fragment");
            String::new()
        });
        Self(html)
    }
}

#[derive(Template)]
#[template(ext = "html", source = "{{ text }}")]
struct Text<'a> {
    text: &'a str,
}

/// Plain text.
pub(crate) fn text(text: &str) -> Html {
    Html::of(&Text { text })
}

#[derive(Template)]
#[template(ext = "html", source = "{{ label }} {{ value }}")]
struct Labeled<'a> {
    label: &'a str,
    value: Html,
}

/// A piece with words before it.
pub(crate) fn labeled(label: &str, value: Html) -> Html {
    Html::of(&Labeled { label, value })
}

/// Words, and a value that follows them.
type Part<'a> = (&'a str, Option<&'a Html>);

#[derive(Template)]
#[template(
    ext = "html",
    source = "{% for (words, value) in parts %}{{ words }}{% if let Some(value) = value %}{{ value }}{% endif %}{% endfor %}"
)]
struct Sentence<'a> {
    parts: Vec<Part<'a>>,
}

/// A sentence of the catalogue with values in the places that it names, such as `{amount}`.
pub(crate) fn sentence(pattern: &str, values: &[(&str, Html)]) -> Html {
    let mut parts = Vec::new();
    let mut rest = pattern;
    while let Some((words, (name, after))) = rest
        .split_once('{')
        .and_then(|(words, after)| Some((words, after.split_once('}')?)))
    {
        let value = values.iter().find(|(known, _)| *known == name);
        debug_assert!(value.is_some(), "no value for {name} in {pattern:?}");
        parts.push((words, value.map(|(_, value)| value)));
        rest = after;
    }
    parts.push((rest, None));
    Html::of(&Sentence { parts })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="amount" title="{{ sats }}">{{ solid }}<span class="faint">{{ zeros }}</span> <abbr>{{ crate::pages::frame::html::unit() }}</abbr></span>"#
)]
struct Amount<'a> {
    sats: String,
    solid: &'a str,
    zeros: &'a str,
}

/// The name of the coin.
pub(crate) fn unit() -> String {
    synod_api::payment_text::Ticker::unit().to_string()
}

/// Puts the name of the coin into a text.
pub(crate) fn with_unit(text: &str) -> String {
    text.replace("BTC", &unit())
}

/// An amount in coins, its satoshis in the title; trailing zeros are faint.
pub(crate) fn amount(sat: i64) -> Html {
    let coins = text::coins(sat);
    let solid = coins.trim_end_matches('0');
    Html::of(&Amount {
        sats: sats(sat),
        solid,
        zeros: &coins[solid.len()..],
    })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="{{ class }}">{{ sign }}{{ amount }}</span>"#
)]
struct Change {
    class: &'static str,
    sign: &'static str,
    amount: Html,
}

/// A signed change of a balance.
pub(crate) fn change(sat: i64) -> Html {
    Html::of(&Change {
        class: if sat < 0 { "minus" } else { "plus" },
        sign: if sat > 0 { "+" } else { "" },
        amount: amount(sat),
    })
}

/// Satoshis beside the coins.
pub(crate) fn sats(sat: i64) -> String {
    let sign = if sat < 0 { "-" } else { "" };
    format!("{sign}{} sat", text::grouped(sat.unsigned_abs()))
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<time datetime="{{ iso }}" title="{{ utc }}"{% if is_countdown %} data-countdown{% endif %}>{{ words }}</time>"#
)]
struct Time<'a> {
    iso: String,
    utc: String,
    words: &'a str,
    is_countdown: bool,
}

/// A countdown to a timestamp; the date is in the title.
pub(crate) fn time(unix: i64, words: &str) -> Html {
    let (iso, utc) = (text::iso_time(unix), text::utc_time(unix));
    Html::of(&Time {
        iso,
        utc,
        words,
        is_countdown: true,
    })
}

/// The age of a timestamp; the date is in the title.
pub(crate) fn age(unix: i64, now: i64, t: &Texts) -> Html {
    Html::of(&Time {
        iso: text::iso_time(unix),
        utc: text::utc_time(unix),
        words: &ago(unix, now, t),
        is_countdown: false,
    })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"{{ utc }} <span class="faint">(<time datetime="{{ iso }}">{{ ago }}</time>)</span>"#
)]
struct DateAndAge {
    iso: String,
    utc: String,
    ago: String,
}

/// The date of a timestamp, and how long ago it was.
pub(crate) fn date_and_age(unix: i64, now: i64, t: &Texts) -> Html {
    Html::of(&DateAndAge {
        iso: text::iso_time(unix),
        utc: text::utc_time(unix),
        ago: ago(unix, now, t),
    })
}

/// The mean year of the calendar in seconds.
const YEAR: i64 = 31_556_952;
const TWO_YEARS: i64 = 2 * YEAR;

/// The age of a timestamp.
pub(crate) fn ago(unix: i64, now: i64, t: &Texts) -> String {
    let seconds = now - unix;
    match seconds {
        ..-5 => t.in_future.to_owned(),
        -5..5 => t.just_now.to_owned(),
        5..120 => format!("{seconds} {}", t.ago_s),
        120..7200 => format!("{} {}", seconds / 60, t.ago_min),
        7200..172_800 => format!("{} {}", seconds / 3600, t.ago_h),
        172_800..TWO_YEARS => format!("{} {}", seconds / 86_400, t.ago_d),
        _ => format!("{} {}", seconds / YEAR, t.ago_y),
    }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="mono short" title="{{ hash }}">{{ head }}<i>{{ more }}</i><span><i>{{ middle }}</i></span><i>{{ less }}</i>{{ tail }}</span>"#
)]
struct Short<'a> {
    hash: &'a str,
    head: &'a str,
    more: &'a str,
    middle: &'a str,
    less: &'a str,
    tail: &'a str,
}

/// A hash or address that only the style sheet shortens, so that browsers find and copy all of it.
pub(crate) fn short(hash: &str) -> Html {
    let is_plain = hash.len() >= 24 && hash.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if !is_plain {
        return text(hash);
    }
    // The narrow form must be enough for a search, and witness addresses share their first six characters.
    let (first, last) = if hash.starts_with("bcrt1") {
        (9, 4)
    } else {
        (6, 6)
    };
    let (head, more) = hash[..10].split_at(first);
    let (less, tail) = hash[hash.len() - 8..].split_at(8 - last);
    Html::of(&Short {
        hash,
        head,
        more,
        middle: &hash[10..hash.len() - 8],
        less,
        tail,
    })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a class="hash" href="/{{ kind }}/{{ name }}">{{ short }}</a>"#
)]
struct HashLink<'a> {
    kind: &'a str,
    name: &'a str,
    short: Html,
}

/// A link to a transaction, a block or an address, shortened.
pub(crate) fn link(kind: &str, name: &str) -> Html {
    let short = short(name);
    Html::of(&HashLink { kind, name, short })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a href="/{{ kind }}/{{ id }}" title="{{ id }}">{{ name }}</a>"#
)]
struct NamedLink<'a> {
    kind: &'a str,
    id: &'a str,
    name: &'a str,
}

/// The same link with a name where there is one.
pub(crate) fn named_link(kind: &str, id: &str, name: Option<&str>) -> Html {
    match name {
        Some(name) => Html::of(&NamedLink { kind, id, name }),
        None => link(kind, id),
    }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<a href="/block/{{ name }}">{{ words }}</a>"#
)]
struct BlockLink<'a> {
    name: &'a str,
    words: &'a str,
}

/// A link to a block, by its hash or height, with words of its own.
pub(crate) fn block_link(name: &str, words: &str) -> Html {
    Html::of(&BlockLink { name, words })
}

/// A link to the block of the active chain at a height.
pub(crate) fn height_link(height: u32) -> Html {
    block_link(&height.to_string(), &text::grouped(u64::from(height)))
}

#[derive(Template)]
#[template(ext = "html", source = r#"<a href="{{ href }}">{{ words }}</a>"#)]
struct Linked<'a> {
    href: &'a str,
    words: Html,
}

/// A link around a piece.
pub(crate) fn linked(href: &str, words: Html) -> Html {
    Html::of(&Linked { href, words })
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="badge {{ class }}">{{ words }}</span>"#
)]
struct Badge<'a> {
    class: &'a str,
    words: &'a str,
}

/// A label with a color and its own words.
pub(crate) fn badge(class: &str, words: &str) -> Html {
    Html::of(&Badge { class, words })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untrusted_text_cannot_become_markup() {
        let evil = "<script>alert('x')</script>\"&";
        assert_eq!(
            text(evil).to_string(),
            "&#60;script&#62;alert(&#39;x&#39;)&#60;/script&#62;&#34;&#38;"
        );
        assert!(!link("tx", evil).to_string().contains("<script"));
        assert!(!badge("ok", evil).to_string().contains("<script"));
        assert!(!labeled(evil, text(evil)).to_string().contains("<script"));
        let filled = sentence("{a} & {b}{c", &[("a", text(evil)), ("b", text("{a}"))]);
        assert!(!filled.to_string().contains("<script"));
        assert!(filled.to_string().ends_with(" &#38; {a}{c"), "{filled}");
    }

    #[test]
    fn amounts_show_all_decimals_and_the_unit() {
        let whole = amount(5_000_000_000).to_string();
        assert!(
            whole.contains(">50.<span class=\"faint\">00000000</span>"),
            "{whole}"
        );
        let part = amount(12_340_000).to_string();
        assert!(
            part.contains(">0.1234<span class=\"faint\">0000</span>"),
            "{part}"
        );
        let full = amount(-1).to_string();
        assert!(
            full.contains(">-0.00000001<span class=\"faint\"></span>"),
            "{full}"
        );
        assert!(
            amount(0)
                .to_string()
                .contains(">0.<span class=\"faint\">00000000</span>")
        );
    }
}

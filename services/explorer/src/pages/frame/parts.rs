//! Components that pages share: transaction rows, block tiles, fact lists.

use std::collections::BTreeSet;

use askama::Template;
use synod_explorer_index::names::Names;
use synod_explorer_index::store::BlockRecord;
use synod_explorer_index::text;

use super::html::{self, Html};
use crate::pages::block::proposers::Proposer;
use crate::pages::transaction::summary;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::transactions::ListedTx;

/// The weight that a block may have, and that of one with its coinbase alone.
const MAX_WEIGHT: f64 = 4_000_000.0;
const LEAST_WEIGHT: f64 = 700.0;

/// A badge with the finality of a block of the active chain; with its confirmations unless it is final.
pub(crate) fn depth(explorer: &Views, height: u32, tip: u32, t: &Texts) -> Html {
    let confirmations = text::grouped(u64::from(tip.saturating_sub(height)) + 1);
    match is_final(explorer, height) {
        None => html::badge("quiet", &format!("{}: {confirmations}", t.confirmations)),
        Some(true) => html::badge("ok", &format!("✓ {}", t.is_final)),
        Some(false) => html::badge("pending", &format!("◔ {} · {confirmations}", t.not_final)),
    }
}

/// Returns whether the block of the active chain at a height is final; `None` under an engine without finality.
pub(crate) fn is_final(explorer: &Views, height: u32) -> Option<bool> {
    explorer.final_height().map(|last| height <= last)
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"{{ link }}{% if let Some(is_final) = is_final %} {% include "_finality.html" %}{% endif %}"#
)]
struct HeightWithFinality<'a> {
    link: Html,
    is_final: Option<bool>,
    t: &'a Texts,
}

/// A link to the block at a height, and whether it is final.
pub(crate) fn height_with_finality(explorer: &Views, height: u32, t: &Texts) -> Html {
    Html::of(&HeightWithFinality {
        link: html::height_link(height),
        is_final: is_final(explorer, height),
        t,
    })
}

/// Names the subject of a page of a `kind`, such as `address`, `owner` or `validator`.
pub(crate) fn name_of_kind(kind: &str, id: &str, names: &Names) -> Option<String> {
    match kind {
        "validator" => names.of_validator(id),
        _ => names.of(id),
    }
}

/// A link to such a page, by the subject's name if it has one.
pub(crate) fn link_by_name(kind: &str, id: impl std::fmt::Display, names: &Names) -> Html {
    let id = id.to_string();
    html::named_link(kind, &id, name_of_kind(kind, &id, names).as_deref())
}

/// A row in a list of transactions: what the sentence on its page says, in columns.
pub(crate) struct TxRow {
    pub(crate) link: Html,
    pub(crate) payment: Html,
    pub(crate) fee: String,
    pub(crate) rate: String,
    pub(crate) status: Html,
}

impl TxRow {
    /// Makes rows whose last column says what `status` makes of each transaction.
    pub(crate) fn list(
        txs: &[ListedTx],
        explorer: &Views,
        t: &Texts,
        status: impl Fn(&ListedTx) -> Html,
    ) -> Vec<Self> {
        let row = |tx @ ListedTx { view, .. }: &ListedTx| {
            let lacks_fee = view.transaction.is_coinbase() || !view.has_known_fee();
            let if_known = |text: String| match lacks_fee {
                true => "–".to_owned(),
                false => text,
            };
            Self {
                link: html::link("tx", &view.transaction.txid().to_string()),
                payment: summary::payment(view, explorer, t),
                fee: if_known(html::sats(view.fee_sat)),
                rate: if_known(text::rate(view.fee_rate())),
                status: status(tx),
            }
        };
        txs.iter().map(row).collect()
    }
}

/// A tile in the strip of blocks.
pub(crate) struct Tile {
    pub(crate) href: String,
    pub(crate) height: String,
    pub(crate) tx_count: String,
    pub(crate) size: String,
    pub(crate) when: Html,
    /// How full the block is on a logarithmic scale, 4 to 100: blocks of test networks are small.
    pub(crate) fill: u64,
    pub(crate) level: &'static str,
    pub(crate) is_final: Option<bool>,
    pub(crate) proposer: Option<Proposer>,
}

impl Tile {
    pub(crate) fn of(explorer: &Views, record: &BlockRecord, t: &Texts) -> Self {
        let now = explorer.clock.now();
        let rate = record.rates.unwrap_or_default().median();
        Self {
            href: format!("/block/{}", record.hash),
            height: text::grouped(u64::from(record.height)),
            tx_count: text::grouped(u64::from(record.tx_count)),
            size: text::bytes(record.size),
            when: html::age(i64::from(record.header.time), now, t),
            fill: fill(record.weight),
            level: if record.tx_count > 1 {
                level(rate)
            } else {
                NO_PAYMENTS
            },
            is_final: is_final(explorer, record.height),
            proposer: None,
        }
    }
}

/// How high a tile is filled for a weight, from 4 to 100: on a logarithmic scale, since the blocks
/// of test networks would look empty beside the limit.
pub(crate) fn fill(weight: u64) -> u64 {
    let share = (weight as f64 / LEAST_WEIGHT).ln() / (MAX_WEIGHT / LEAST_WEIGHT).ln();
    text::whole(share * 100.0).clamp(4, 100)
}

/// The fee rates in sat/vB from which on blocks have the next color.
const LEVELS: [(f64, &str); 6] = [
    (0.0, "l0"),
    (2.0, "l1"),
    (5.0, "l2"),
    (12.0, "l3"),
    (30.0, "l4"),
    (80.0, "l5"),
];

/// The color of a block with only its coinbase, which has no fee rate.
const NO_PAYMENTS: &str = "no-payments";

/// The color of a fee rate in sat/vB.
pub(crate) fn level(rate: f64) -> &'static str {
    let reached = LEVELS.iter().rev().find(|(least, _)| rate >= *least);
    reached.map_or("l0", |(_, class)| class)
}

#[derive(Template)]
#[template(path = "_legend.html")]
struct Legend<'a> {
    t: &'a Texts,
    note: &'a str,
    /// Colors and their fee rates.
    levels: Vec<(&'a str, String)>,
    has_empty_blocks: bool,
}

/// The legend of the tiles' fill; `shown` are their colors.
pub(crate) fn legend(shown: impl Iterator<Item = &'static str>, t: &Texts) -> Html {
    legend_with(t.legend_bar, shown, t)
}

/// The fee rates of the colors that are `shown`, and a note on the shapes that have them.
pub(crate) fn legend_with(
    note: &str,
    shown: impl Iterator<Item = &'static str>,
    t: &Texts,
) -> Html {
    let shown: BTreeSet<&str> = shown.collect();
    let next = LEVELS.iter().skip(1).map(Some).chain([None]);
    let levels = LEVELS.iter().zip(next);
    let levels = levels.map(|((least, class), next)| {
        let rates = match next {
            Some((most, _)) => format!("{least}–{most}"),
            None => format!("≥ {least}"),
        };
        (*class, rates)
    });
    Html::of(&Legend {
        t,
        note,
        levels: levels.filter(|(class, _)| shown.contains(class)).collect(),
        has_empty_blocks: shown.contains(NO_PAYMENTS),
    })
}

/// A fact: what, and its value.
pub(crate) struct Fact {
    pub(crate) name: &'static str,
    pub(crate) value: Html,
}

/// A fact whose value is text that is to be escaped.
#[expect(clippy::needless_pass_by_value, reason = "callers pass temporaries")]
pub(crate) fn fact(name: &'static str, value: impl ToString) -> Fact {
    Fact {
        name,
        value: html::text(&value.to_string()),
    }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<span class="mono wrap" data-copy>{{ text }}</span>"#
)]
struct Mono {
    text: String,
}

/// A fact whose value is a long text of hex or the like.
#[expect(clippy::needless_pass_by_value, reason = "callers pass temporaries")]
pub(crate) fn mono(name: &'static str, value: impl ToString) -> Fact {
    let text = value.to_string();
    Fact {
        name,
        value: Html::of(&Mono { text }),
    }
}

#[derive(Template)]
#[template(ext = "html", source = r#"<span class="mono wrap">{{ text }}</span>"#)]
struct Digits {
    text: String,
}

/// A long text of hex or the like, as a part of a value.
#[expect(clippy::needless_pass_by_value, reason = "callers pass temporaries")]
pub(crate) fn digits(value: impl ToString) -> Html {
    let text = value.to_string();
    Html::of(&Digits { text })
}

/// A fact whose value is HTML.
pub(crate) fn rich(name: &'static str, value: Html) -> Fact {
    Fact { name, value }
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"{% if count > 0 %}<p class="hint">{{ words }} {{ count }}</p>{% endif %}"#
)]
struct Omitted {
    words: &'static str,
    count: usize,
}

/// The note below a list that leaves out `count` rows.
pub(crate) fn omitted(count: usize, t: &Texts) -> Html {
    Html::of(&Omitted {
        words: t.lists.omitted,
        count,
    })
}

/// A time span in the unit that suits it, with at most one decimal.
pub(crate) fn duration(seconds: f64) -> String {
    let (value, unit) = match seconds {
        ..1200.0 => (seconds, "s"),
        ..7200.0 => (seconds / 60.0, "min"),
        ..172_800.0 => (seconds / 3600.0, "h"),
        _ => (seconds / 86_400.0, "d"),
    };
    format!("{} {unit}", format!("{value:.1}").trim_end_matches(".0"))
}

//! The links that choose the time period of charts and rankings.

use askama::Template;

use super::html::Html;
use crate::texts::Texts;
use crate::views::period::{PERIODS, Period};

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<nav class="pager" aria-label="{{ t.time }}">{% for it in periods %}<a href="{{ path }}?span={{ it.name }}"{% if it.name == current.name %} aria-current="page"{% endif %}>{% if it.seconds.is_some() %}{{ it.label }}{% else %}{{ t.all }}{% endif %}</a>{% endfor %}</nav>"#
)]
struct Links<'a> {
    t: &'a Texts,
    path: &'a str,
    periods: &'a [Period],
    current: Period,
}

/// Links to a page for each period.
pub(crate) fn links(path: &str, current: Period, t: &Texts) -> Html {
    Html::of(&Links {
        t,
        path,
        periods: &PERIODS,
        current,
    })
}

//! Pieces of the pages about records.
//!
//! Security: keys and values are untrusted. They are escaped, and isolated so that they cannot reorder the text around them.

use askama::Template;
use synod_api::records::RecordState;
use synod_explorer_index::ADDRESSES;
use synod_script::Address;

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::link_by_name;
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::encode;

/// Characters of a value that a list shows.
const PREVIEW: usize = 120;

#[derive(Template)]
#[template(ext = "html", source = r#"<bdi class="mono wrap">{{ text }}</bdi>"#)]
struct Isolated {
    text: String,
}

#[derive(Template)]
#[template(
    ext = "html",
    source = "{% for item in items %}{% if !loop.first %}, {% endif %}{{ item }}{% endfor %}"
)]
struct Joined {
    items: Vec<Html>,
}

/// Makes control characters visible, except line breaks and tabs.
pub(super) fn printable(text: &str) -> String {
    let visible = |it: char| match it {
        '\n' | '\t' => it,
        // Unicode's Control Pictures.
        '\0'..='\x1f' => char::from_u32(0x2400 + u32::from(it)).unwrap_or(it),
        '\x7f'..='\u{9f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => {
            char::REPLACEMENT_CHARACTER
        }
        _ => it,
    };
    text.chars().map(visible).collect()
}

pub(super) fn key(key: &str) -> Html {
    let text = printable(key);
    Html::of(&Isolated { text })
}

/// The start of a value.
pub(super) fn preview(value: &str) -> Html {
    match value.char_indices().nth(PREVIEW) {
        Some((end, _)) => key(&format!("{}…", &value[..end])),
        None => key(value),
    }
}

pub(super) fn store_link(name: &str) -> Html {
    html::linked(&format!("/store/{name}"), html::text(name))
}

pub(super) fn key_link(store: &str, name: &str) -> Html {
    html::linked(
        &format!("/store/{store}/record?key={}", encode(name)),
        key(name),
    )
}

/// A link to a writer's address; a script without one is shown in hex.
pub(super) fn writer(explorer: &Views, writer: &str) -> Html {
    match Address::parse(writer, ADDRESSES) {
        Ok(_) => link_by_name("address", writer, &explorer.names),
        Err(_) => preview(writer),
    }
}

pub(super) fn writers(explorer: &Views, writers: &[String], t: &Texts) -> Html {
    if writers.is_empty() {
        return html::text(t.records.only_owner);
    }
    let items = writers.iter().map(|it| writer(explorer, it)).collect();
    Html::of(&Joined { items })
}

pub(super) fn state(state: RecordState, t: &Texts) -> Html {
    match state {
        RecordState::Pending => html::badge("pending", &format!("◔ {}", t.records.pending)),
        RecordState::Confirmed => html::badge("quiet", t.confirmed),
        RecordState::Final => html::badge("ok", &format!("✓ {}", t.is_final)),
    }
}

//! What a transaction writes to a store, and its outcome, for the transaction's page.

use synod_api::HashHex;
use synod_api::records::{RecordState, RecordWrite, WriteOutcome};
use synod_explorer_index::explore::TxView;
use synod_explorer_index::kv::{payload_of, writer_name};
use synod_records::{Change, Condition, Payload};

use super::parts;
use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::{Fact, fact, rich};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::paths::ROWS;

/// The card of a transaction with a payload.
pub(crate) struct WriteCard {
    pub(crate) facts: Vec<Fact>,
    /// Keys and their new values.
    pub(crate) changes: Vec<(Html, Html)>,
}

impl WriteCard {
    /// Describes a transaction; `None` if it addresses no store.
    pub(crate) fn of(
        explorer: &Views,
        view: &TxView,
        write: Option<&RecordWrite>,
        t: &Texts,
    ) -> Option<Self> {
        let payload = payload_of(&view.transaction)?;
        // Only an applied write is sure to have pages to link to.
        let is_applied = write.is_some_and(|it| it.outcome == WriteOutcome::Applied);
        let store = payload.store().unwrap_or_default();
        let mut facts = vec![
            match is_applied {
                true => rich(t.records.store, parts::store_link(store)),
                false => fact(t.records.store, store),
            },
            outcome(write, t),
        ];
        facts.extend(write.map(|it| rich(t.records.writer, parts::writer(explorer, &it.writer))));
        facts.extend(action(explorer, &payload, t));
        let row = |Change { key, value }: &Change| {
            let key = match is_applied {
                true => parts::key_link(store, key),
                false => parts::key(key),
            };
            let deletion = || html::badge("stale", t.records.delete);
            (key, value.as_deref().map_or_else(deletion, parts::preview))
        };
        let changes = match &payload {
            Payload::Batch { changes, .. } => changes.iter().take(ROWS).map(row).collect(),
            _ => Vec::new(),
        };
        Some(Self { facts, changes })
    }
}

/// Summarizes what a transaction asks of a store, whether or not that took effect; `None` if it has no payload.
pub(crate) fn describe_write(view: &TxView, t: &Texts) -> Option<Html> {
    let outputs = view.transaction.outputs().iter();
    let payload = Payload::find(outputs.map(|it| it.script_pubkey.as_bytes()))
        .filter(|_| !view.transaction.is_coinbase())?;
    let t = &t.records;
    let (pattern, keys) = match &payload {
        Payload::Marker => return Some(html::text(t.summary_marker)),
        Payload::Create { .. } => (t.summary_create, Html::default()),
        Payload::SetWriters { .. } => (t.summary_writers, Html::default()),
        Payload::Batch { changes, .. } => match changes.as_slice() {
            [change] if change.value.is_none() => (t.summary_delete, parts::preview(&change.key)),
            [change] => (t.summary_put, parts::preview(&change.key)),
            _ => (t.summary_batch, html::text(&changes.len().to_string())),
        },
    };
    Some(html::sentence(
        pattern,
        &[("store", parts::key(payload.store()?)), ("keys", keys)],
    ))
}

fn outcome(write: Option<&RecordWrite>, t: &Texts) -> Fact {
    let t = &t.records;
    let (class, words) = match write.map(|it| it.outcome) {
        Some(WriteOutcome::Applied) => ("ok", t.applied),
        Some(WriteOutcome::Conflict) => ("stale", t.conflict),
        Some(WriteOutcome::Unauthorized) => ("stale", t.unauthorized),
        Some(WriteOutcome::NoStore) => ("stale", t.no_store),
        Some(WriteOutcome::StoreExists) => ("stale", t.store_exists),
        None => ("quiet", t.not_in_chain),
    };
    let is_pending = write.is_some_and(|it| it.state == RecordState::Pending);
    let name = if is_pending { t.provisional } else { t.outcome };
    rich(name, html::badge(class, words))
}

fn action(explorer: &Views, payload: &Payload, t: &Texts) -> Vec<Fact> {
    let grant = |words: &str, scripts: &[Vec<u8>]| {
        let writers: Vec<String> = scripts.iter().map(|it| writer_name(it)).collect();
        let writers = parts::writers(explorer, &writers, t);
        vec![
            fact(t.records.action, words),
            rich(t.records.writers, writers),
        ]
    };
    match payload {
        Payload::Marker => Vec::new(),
        Payload::Create { writers, .. } => grant(t.records.creates, writers),
        Payload::SetWriters { writers, .. } => grant(t.records.sets_writers, writers),
        Payload::Batch {
            conditions,
            changes,
            ..
        } => {
            let mut facts = vec![fact(t.records.action, t.records.changes)];
            facts.extend(conditions.iter().take(ROWS).map(|it| condition(it, t)));
            let hidden = conditions.len().saturating_sub(ROWS) + changes.len().saturating_sub(ROWS);
            facts.extend((hidden > 0).then(|| fact(t.records.not_listed, hidden)));
            facts
        }
    }
}

fn condition(condition: &Condition, t: &Texts) -> Fact {
    let key = ("key", parts::key(&condition.key));
    let sentence = match condition.version {
        None => html::sentence(t.records.if_absent, &[key]),
        Some(version) => {
            let version = html::link("tx", &HashHex::from_internal(version).to_string());
            html::sentence(t.records.if_version, &[key, ("version", version)])
        }
    };
    rich(t.records.condition, sentence)
}

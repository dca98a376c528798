//! The seal section of a block page: who has sealed the block, and who has certified it.

use askama::Template;
use synod_explorer_index::explore::TxView;
use synod_explorer_index::names::Names;
use synod_explorer_index::text;
use synod_primitives::hex;
use synod_seal::{Mode, Seal, SealKey, find_seal};

use crate::pages::frame::html::{self, Html};
use crate::pages::frame::parts::{Fact, fact, link_by_name, mono, rich};
use crate::texts::Texts;
use crate::views::blocks::finalizers::BlockFinalizers;
use crate::views::blocks::proposer_ids::signer_id;

/// Returns the facts of the seal in a block's coinbase, the proposer first; none where there is no seal.
pub(crate) fn facts(names: &Names, coinbase: Option<&TxView>, t: &Texts) -> Vec<Fact> {
    let Some(seal) = coinbase.and_then(|view| find_seal(&view.transaction).ok()) else {
        return Vec::new();
    };
    let mut facts = if seal.mode == Mode::Bootstrap {
        vec![
            fact(t.proposer, t.bootstrap_key),
            mono(t.sealing_key, seal.key),
        ]
    } else if seal.mode.has_members() {
        member_facts(&seal, names, t)
    } else {
        validator_facts(&seal, names, t)
    };
    facts.push(mono(t.explain.signature, hex::encode(seal.signature)));
    facts
}

#[derive(Template)]
#[template(
    ext = "html",
    source = r#"<ul class="items">{% for signer in signers %}<li>{{ signer }}</li>{% endfor %}</ul><span class="faint">{{ note }}</span>"#
)]
struct SignerList {
    signers: Vec<Html>,
    note: String,
}

/// Lists the validators or members whose votes made a block final.
pub(crate) fn finalizers(found: &BlockFinalizers, t: &Texts) -> Fact {
    let signers = found
        .signers
        .iter()
        .map(|it| match (found.epoch, &it.name) {
            (Some(_), name) => html::named_link("validator", &it.id, name.as_deref()),
            (None, Some(name)) => html::labeled(name, html::short(&it.id)),
            (None, None) => html::short(&it.id),
        });
    let (label, note) = match found.epoch {
        Some(epoch) => (
            t.explain.finalized_by,
            t.explain
                .finalized_text
                .replace("{epoch}", &text::grouped(epoch)),
        ),
        None => (t.explain.certified_by, t.explain.certified_text.to_owned()),
    };
    let signers = signers.collect();
    rich(label, Html::of(&SignerList { signers, note }))
}

/// Returns the facts of a seal under `pos` or `dpos`.
fn validator_facts(seal: &Seal, names: &Names, t: &Texts) -> Vec<Fact> {
    let mut facts = vec![
        rich(
            t.proposer,
            link_by_name("validator", signer_id(seal), names),
        ),
        fact(t.slot, text::grouped(seal.slot.0)),
        mono(t.sealing_key, seal.key),
    ];
    if seal.mode.has_heights() {
        for (name, height) in [
            (t.prevoted, seal.prevoted.0),
            (t.previously_sealed, seal.previously_sealed.0),
        ] {
            facts.push(rich(name, html::height_link(height)));
        }
    }
    let votes = seal.sections.votes().count();
    if votes > 0 {
        facts.push(fact(t.votes_carried, votes));
    }
    facts
}

/// Returns the facts of a seal in a permissioned network; the slot of `bft` is the height.
fn member_facts(seal: &Seal, names: &Names, t: &Texts) -> Vec<Fact> {
    let member = |role, key: SealKey| match names.of(&key.to_string()) {
        Some(name) => rich(role, html::labeled(&name, html::short(&key.to_string()))),
        None => mono(role, key),
    };
    let (name, number) = match seal.mode {
        Mode::Raft => (t.term, seal.slot.0),
        Mode::Paxos => (t.ballot, seal.slot.0),
        _ => (t.round, seal.round.into()),
    };
    let mut facts = vec![
        member(t.proposer, seal.key),
        fact(name, text::grouped(number)),
    ];
    if let Some(certificate) = seal.sections.certificate() {
        facts.push(fact(t.decided_by, certificate.signatures.len()));
    }
    if let Some(approved) = seal.sections.change() {
        for (name, key) in [
            (t.joins, approved.change.joins),
            (t.leaves, approved.change.leaves),
        ] {
            facts.extend(key.map(|key| member(name, key)));
        }
    }
    facts
}

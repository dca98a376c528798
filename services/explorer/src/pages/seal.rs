//! The seal section of a block page: proposer and slot.

use synod_explorer_index::explore::TxView;
use synod_explorer_index::names::Names;
use synod_explorer_index::text;
use synod_seal::{Mode, Seal, SealKey, find_seal};

use super::html;
use super::parts::{Fact, fact, mono, rich};
use super::proposers::{fetch_roster, signer_id};
use super::texts::Texts;
use crate::http::state::Explorer;

/// Returns the facts of the seal in a block's coinbase, the proposer first; none where there is no seal.
pub(super) async fn facts(explorer: &Explorer, coinbase: Option<&TxView>, t: &Texts) -> Vec<Fact> {
    let Some(seal) = coinbase.and_then(|view| find_seal(&view.transaction).ok()) else {
        return Vec::new();
    };
    if seal.mode == Mode::Bootstrap {
        return vec![
            fact(t.proposer, t.bootstrap_key),
            mono(t.sealing_key, seal.key),
        ];
    }
    if seal.mode.has_members() {
        return member_facts(&seal, &explorer.names, t);
    }
    let delegate = signer_id(&seal);
    let name = match explorer.names.of(&delegate) {
        // Only the node knows the name that a validator has registered.
        None => fetch_roster(explorer)
            .await
            .and_then(|mut roster| roster.remove(&delegate)?),
        label => label,
    };
    let mut facts = vec![
        rich(
            t.proposer,
            html::named_link("validator", &delegate, name.as_deref()),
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

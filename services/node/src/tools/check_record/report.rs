//! What a valid proof shows, and what it does not.

use synod_api::records::Record;
use synod_chainspec::ChainSpec;
use synod_script::{Address, Network};

use super::inclusion::Included;
use crate::tools::check_finality::ON_A_NODE;

/// Whether a write's effect follows from its inclusion. Blocks also contain writes that were ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// The owner wrote without conditions, which always takes effect.
    Proven,
    /// Another writer wrote without conditions, and may have been removed before.
    UnlessRemoved,
    /// The write has conditions, which may have failed.
    Unknown,
}

impl Effect {
    fn new(write: &Included, is_owner: bool) -> Self {
        match (write.payload.conditions(), is_owner) {
            ([], true) => Self::Proven,
            ([], false) => Self::UnlessRemoved,
            _ => Self::Unknown,
        }
    }
}

/// The result of verifying a valid proof.
#[derive(Debug)]
pub struct Report {
    /// What it shows and what it does not, in sentences.
    pub text: String,
    /// Whether its blocks are shown to be final. Otherwise anyone could have made them.
    pub is_final: bool,
    /// What follows if they are.
    pub effect: Effect,
}

impl Report {
    pub(super) fn new(
        spec: &ChainSpec,
        owner: &Address,
        record: &Record,
        write: &Included,
        grant: &Included,
    ) -> Self {
        let is_owner = write.author == grant.author;
        let effect = Effect::new(write, is_owner);
        // The owner's own write needs no grant.
        let doubt = write.doubt.or(grant.doubt.filter(|_| !is_owner));
        let is_final = spec.consensus.engine.kind().has_members && doubt.is_none();
        let mut text = format!(
            "{}\n\
             {} requested to {}, in transaction {}, in {}\n\
             {} had allowed that address to write, in {}\n\
             not shown: that this version is the latest\n\
             not shown: that the address given by --owner owned the store by then",
            doubt.map_or_else(
                || headline(is_final, effect).to_owned(),
                |it| it.headline(ON_A_NODE)
            ),
            record.writer,
            request(record),
            record.version,
            block(write),
            owner.format(Network::Regtest),
            block(grant),
        );
        if !is_owner {
            text += "\nnot shown: that the writer was not removed between the two transactions; if it was, the write had no effect";
        }
        if effect == Effect::Unknown {
            text +=
                "\nnot shown: that the write's conditions held; if they did not, it had no effect";
        }
        if is_final && effect != Effect::Proven {
            text += "\nan explorer that you trust has the outcome: GET /v1/writes/";
            text += &record.version.to_string();
            text += "\nif inclusion is all that you need, --inclusion-only accepts this proof";
        }
        Self {
            text,
            is_final,
            effect,
        }
    }

    /// Returns whether the proof shows too little for exit code 0, which needs final blocks, and the effect if that is required.
    #[must_use]
    pub fn is_inclusion_only(&self, require_effect: bool) -> bool {
        !self.is_final || (require_effect && self.effect != Effect::Proven)
    }
}

fn headline(is_final: bool, effect: Effect) -> &'static str {
    match effect {
        _ if !is_final => {
            "inclusion only: this engine's finality cannot be verified offline, and anyone can make up a block; look up both blocks on a node that you trust"
        }
        Effect::Proven => {
            "verified: the owner's unconditional write is in a final block, so it took effect"
        }
        Effect::UnlessRemoved => {
            "verified inclusion, not effect: the write and an earlier grant to its writer are in final blocks"
        }
        Effect::Unknown => {
            "inclusion only: a conditional write is in a final block, and may have had no effect"
        }
    }
}

fn request(
    Record {
        store, key, value, ..
    }: &Record,
) -> String {
    match value {
        Some(value) => format!(
            "set key {key:?} of store {store} to the response's value of {} bytes",
            value.len()
        ),
        None => format!("delete key {key:?} of store {store}"),
    }
}

fn block(included: &Included) -> String {
    format!(
        "block {} at height {}",
        included.header.block_hash(),
        included.height
    )
}

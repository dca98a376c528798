//! Search among validators and members, which the node lists, and among labels.

use synod_api::KeyHashHex;
use synod_api::node::ValidatorDetails;
use synod_explorer_index::ADDRESSES;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::store::NamedRef;
use synod_script::Address;
use tokio::time::timeout;

use super::input::Part;
use super::{Hit, HitKind, MAX_HITS, ids};
use crate::state::consensus_health::NODE_TIMEOUT;
use crate::views::Views;
use crate::views::members::fetch_members;
use crate::views::stake::find_validators;
use crate::views::transactions::has_stake;

/// The validators or members of the network; none if the node is unreachable.
#[derive(Default)]
pub(super) struct Keys {
    validators: Vec<ValidatorDetails>,
    members: Vec<String>,
    /// Keys that a proposed change would add.
    joining: Vec<String>,
    has_members: bool,
}

fn validator(details: &ValidatorDetails) -> Hit {
    Hit::new(HitKind::Validator, details.delegate.to_string())
}

impl Keys {
    pub(super) async fn fetch(explorer: &Views) -> Self {
        let network = explorer.network();
        let mut keys = Self {
            has_members: network.is_some_and(|network| network.has_members()),
            ..Self::default()
        };
        if has_stake(explorer)
            && let Ok(Ok(page)) = timeout(NODE_TIMEOUT, find_validators(explorer, |_| true)).await
        {
            keys.validators = page.validators;
        }
        if keys.has_members
            && let Ok(Ok(Some(status))) = timeout(NODE_TIMEOUT, fetch_members(explorer)).await
        {
            keys.members = status.members.iter().map(|it| it.key.to_string()).collect();
            let joining = status.proposed.iter().filter_map(|it| it.joins);
            keys.joining = joining.map(|key| key.to_string()).collect();
        }
        keys
    }

    /// Only a present member has a row on the page.
    fn member(&self, key: &str) -> Hit {
        let mut hit = Hit::new(HitKind::Member, key.to_owned());
        if !self.members.iter().any(|member| member == key) {
            "/members".clone_into(&mut hit.page);
        }
        hit
    }

    /// Finds validators by their hash or sealing key, and members by their key. A former member is known by its label.
    pub(super) fn matching(&self, explorer: &Views, part: &Part) -> Vec<Hit> {
        let fits = |it: &&ValidatorDetails| {
            part.fits(&it.delegate.to_string())
                || it.key.is_some_and(|key| part.fits(&key.to_string()))
        };
        let validators = self.validators.iter().filter(fits).map(validator);
        let labeled = match self.has_members {
            true => explorer
                .names
                .matching(|it| it.kind == "pubkey" && part.fits(&it.reference)),
            false => Vec::new(),
        };
        let members = self.members.iter().chain(&self.joining);
        let members = members
            .filter(|key| part.fits(key))
            .chain(labeled.iter().map(|it| &it.reference));
        validators
            .chain(members.map(|key| self.member(key)))
            .collect()
    }

    pub(super) fn validators_named(&self, name: &str) -> Vec<Hit> {
        let validators = self.validators.iter();
        let named = validators.filter(|it| it.name.as_deref() == Some(name));
        named.map(validator).collect()
    }

    /// Finds what has a text as its label, whatever the letters' case, and then what has it as a part of its label.
    pub(super) async fn labeled(
        &self,
        explorer: &Views,
        text: &str,
        includes_parts: bool,
    ) -> Result<Vec<Hit>, ExploreError> {
        let text = text.to_lowercase();
        let mut labels = explorer.names.matching(|it| {
            let name = it.name.to_lowercase();
            name == text || (includes_parts && name.contains(&text))
        });
        labels.sort_by_cached_key(|it| it.name.to_lowercase() != text);
        let mut hits = Vec::new();
        for label in labels.iter().take(MAX_HITS + 1) {
            let hit = self.subject(explorer, label).await?;
            hits.push(hit.unwrap_or_else(|| Hit::new(HitKind::Name, label.reference.clone())));
        }
        Ok(hits)
    }

    /// Finds the page of what a label is for.
    async fn subject(
        &self,
        explorer: &Views,
        label: &NamedRef,
    ) -> Result<Option<Hit>, ExploreError> {
        let id = label.reference.as_str();
        if Address::parse(id, ADDRESSES).is_ok() {
            return Ok(Some(Hit::new(HitKind::Address, id.to_owned())));
        }
        if label.kind == "pubkey" && self.has_members {
            return Ok(Some(self.member(id)));
        }
        let is_meant = |it: &&ValidatorDetails| {
            it.delegate.to_string() == id || it.key.is_some_and(|key| key.to_string() == id)
        };
        if let Some(details) = self.validators.iter().find(is_meant) {
            return Ok(Some(validator(details)));
        }
        let mut snapshot = explorer.snapshot().await?;
        match id.parse::<KeyHashHex>() {
            Ok(hash) if has_stake(explorer) => {
                let stakers = snapshot.stakers_like(&hash.to_bytes(), 1).await?;
                Ok(stakers.first().copied().map(Hit::staker))
            }
            _ => ids::find_whole(&mut snapshot, id).await,
        }
    }
}

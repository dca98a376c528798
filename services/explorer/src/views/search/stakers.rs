//! Search among validators and owners of stake.

use synod_api::KeyHashHex;
use synod_api::node::ValidatorDetails;
use synod_explorer_index::stake::Staker;

use super::search_by_prefix::Hit;
use crate::state::Explorer;
use crate::views::stake::{find_validators, has_validators};

/// Finds validators by hash, sealing key or name, or else an owner by its hash.
pub(crate) async fn stakers_matching(explorer: &Explorer, query: &str) -> Vec<Hit> {
    if !has_validators(explorer) {
        return Vec::new();
    }
    let is_wanted = |it: &ValidatorDetails| {
        it.name.as_deref() == Some(query)
            || it.delegate.to_string() == query
            || it.key.is_some_and(|key| key.to_string() == query)
    };
    let hit = |details: &ValidatorDetails| Hit {
        kind: "validator",
        name: details.delegate.to_string(),
    };
    match find_validators(explorer, is_wanted).await {
        Ok(page) if !page.validators.is_empty() => page.validators.iter().map(hit).collect(),
        _ => Vec::from_iter(indexed_staker(explorer, query).await),
    }
}

async fn indexed_staker(explorer: &Explorer, query: &str) -> Option<Hit> {
    let key: KeyHashHex = query.parse().ok()?;
    let mut reader = explorer.snapshot().await.ok()?.reader;
    for (kind, staker) in [
        ("validator", Staker::Validator(key)),
        ("owner", Staker::Owner(key)),
    ] {
        if reader.has_staked(staker).await.ok()? {
            return Some(Hit {
                kind,
                name: key.to_string(),
            });
        }
    }
    None
}

//! Finds the validator that a request names.

use synod_wallet_core::stake::Delegate;

use super::{StakingError, parse_delegate};
use crate::explorer::Explorer;

/// The length of a delegate hash in hex. No name that selects a key is that long.
const HASH_DIGITS: usize = 40;
/// The most keys that an error lists.
const MAX_LISTED: usize = 10;

/// Parses a sealing key or its hash, or looks up a name that the chain spec or `synod up` has given.
///
/// Security: anyone can register any other name, even one that is in use, so such a name selects no key.
pub async fn find_delegate(explorer: &Explorer, text: &str) -> Result<Delegate, StakingError> {
    let name = text.trim();
    let malformed = match parse_delegate(text) {
        Err(error) if name.len() < HASH_DIGITS => error,
        parsed => return parsed,
    };
    let is_named =
        |it: &Option<String>| it.as_ref().is_some_and(|it| it.eq_ignore_ascii_case(name));
    let all = explorer.validators().await?;
    let founders = Vec::from_iter(all.iter().filter(|it| is_named(&it.founder_name)));
    if let [founder] = founders[..] {
        return parse_delegate(&founder.delegate.to_string());
    }
    let matching = all
        .iter()
        .filter(|it| is_named(&it.name) || is_named(&it.founder_name));
    let keys = Vec::from_iter(matching.take(MAX_LISTED).map(|it| it.delegate.to_string()));
    Err(if keys.is_empty() {
        malformed
    } else {
        StakingError::UnprovenName(keys.join(", "))
    })
}

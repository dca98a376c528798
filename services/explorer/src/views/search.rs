//! Finds what a visitor has typed.

pub(crate) mod search_by_prefix;
pub(crate) mod search_input;
mod stakers;

use bitcoin::ScriptBuf;
use bitcoin::secp256k1::Secp256k1;
use synod_explorer_index::ADDRESSES;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_explorer_index::store::NamedRef;
use synod_primitives::{BlockHash, OutPoint, Txid, hex, sha256};
use synod_script::Address;

use self::search_by_prefix::Hit;
use self::search_input::Part;
use super::paths::{encode, output_path};
use super::records;
use crate::state::Explorer;
use crate::texts::Texts;

/// The matches that are listed; a warning says when there are more.
const MAX_HITS: usize = 20;

/// The result of a search.
pub(crate) enum Outcome {
    /// The path of the only match.
    Page(String),
    /// Any number of matches, and what is wrong with the input.
    List {
        reason: Option<&'static str>,
        hits: Vec<Hit>,
    },
}

/// What the index has for a search.
enum Finding {
    /// A page.
    At(String),
    /// Several pages.
    Several(Vec<Hit>),
    /// The matches among some of too many candidates.
    Partial(Vec<Hit>),
    /// A height that the chain has not reached.
    AboveTip,
    /// A store with this name, and nothing else in the chain.
    Store,
    /// Nothing.
    Nothing,
}

/// Returns the name of a match. A store or a wallet has none, even if it is called like a named address.
pub(crate) fn name_of(explorer: &Explorer, kind: &str, id: &str) -> Option<String> {
    explorer
        .names
        .of(id)
        .filter(|_| !matches!(kind, "store" | "wallet"))
}

/// Searches wallets, the index, validators and names for normalized input.
pub(crate) async fn resolve(
    explorer: &Explorer,
    query: &str,
    t: &Texts,
) -> Result<Outcome, ExploreError> {
    if search_input::is_wallet(query) || explorer.names.wallet(query).is_some() {
        return Ok(Outcome::Page(format!("/wallet?q={}", encode(query))));
    }
    let finding = find_or_store(&mut explorer.snapshot().await?, query).await?;
    let is_store = match finding {
        Finding::At(path) => return Ok(Outcome::Page(path)),
        Finding::Several(mut hits) => {
            let reason = shorten(&mut hits, t);
            return Ok(Outcome::List { reason, hits });
        }
        Finding::Partial(mut hits) => {
            let reason = shorten(&mut hits, t).or(Some(t.lists.partial_search));
            return Ok(Outcome::List { reason, hits });
        }
        Finding::AboveTip => {
            return Ok(Outcome::List {
                reason: Some(t.above_tip),
                hits: Vec::new(),
            });
        }
        Finding::Store => true,
        Finding::Nothing => false,
    };
    let stakers = stakers::stakers_matching(explorer, query).await;
    if !stakers.is_empty() {
        return Ok(with_namesakes(explorer, stakers, query, t));
    }
    let mut hits = hits_by_name(explorer, query);
    let reason = search_input::refusal(query, t).or(shorten(&mut hits, t));
    // Security: anyone can choose a store's name, so it hides neither other results nor a warning.
    if is_store && reason.is_none() && hits.is_empty() {
        return Ok(Outcome::Page(format!("/store/{query}")));
    }
    hits.extend(is_store.then(|| Hit {
        kind: "store",
        name: query.to_owned(),
    }));
    Ok(Outcome::List { reason, hits })
}

/// Keeps the first matches, and returns a warning if there were more.
fn shorten(hits: &mut Vec<Hit>, t: &Texts) -> Option<&'static str> {
    let warning = (hits.len() > MAX_HITS).then_some(t.lists.more_matches);
    hits.truncate(MAX_HITS);
    warning
}

/// Security: a candidate can register any name, so it hides neither another validator nor a label with that name.
fn with_namesakes(explorer: &Explorer, mut hits: Vec<Hit>, query: &str, t: &Texts) -> Outcome {
    for labeled in hits_by_name(explorer, query) {
        let label = explorer.names.of(&labeled.name).unwrap_or_default();
        if label.eq_ignore_ascii_case(query) && hits.iter().all(|hit| hit.name != labeled.name) {
            hits.push(labeled);
        }
    }
    if let [only] = hits.as_slice() {
        return Outcome::Page(only.path());
    }
    Outcome::List {
        reason: Some(t.staking.unverified_names),
        hits,
    }
}

/// Finds the names that match the search input.
fn hits_by_name(explorer: &Explorer, query: &str) -> Vec<Hit> {
    let found = explorer.names.search(query, MAX_HITS + 1);
    let has_members = explorer
        .follower
        .network()
        .is_some_and(|network| network.has_members());
    let hit = |it: NamedRef| Hit {
        kind: match it.kind.as_str() {
            "addr" => "address",
            "tx" => "tx",
            _ if has_members => "member",
            _ => "validator",
        },
        name: it.reference,
    };
    found.into_iter().map(hit).collect()
}

async fn find_or_store(snapshot: &mut Snapshot, query: &str) -> Result<Finding, ExploreError> {
    Ok(match find(snapshot, query).await? {
        Finding::Nothing if records::find(snapshot, query).await?.is_some() => Finding::Store,
        other => other,
    })
}

async fn find(snapshot: &mut Snapshot, query: &str) -> Result<Finding, ExploreError> {
    let plain: String = query
        .chars()
        .filter(|it| !matches!(it, ' ' | '_' | ',' | '\u{202f}'))
        .collect();
    let is_number = !plain.is_empty() && plain.bytes().all(|byte| byte.is_ascii_digit());
    let height = plain.parse::<u32>().ok().filter(|_| is_number);
    if let Some(height) = height.filter(|height| *height <= snapshot.tip.height) {
        return Ok(Finding::At(format!("/block/{height}")));
    }
    // A hash may begin with many digits, too.
    let nothing = if is_number {
        Finding::AboveTip
    } else {
        Finding::Nothing
    };
    if let Ok(outpoint) = query.parse::<OutPoint>() {
        let status = output_path(outpoint);
        let is_known = snapshot.tx_status(outpoint.txid).await?.is_some();
        return Ok(if is_known {
            Finding::At(status)
        } else {
            Finding::Nothing
        });
    }
    if let Ok(hash) = hex::decode_array::<32>(query) {
        return find_hash(snapshot, query, hash).await;
    }
    if let Ok(address) = Address::parse(&plain, ADDRESSES) {
        let path = format!("/address/{}", address.format(ADDRESSES));
        return Ok(Finding::At(path));
    }
    if let Some(path) = find_public_key(snapshot, query).await? {
        return Ok(Finding::At(path));
    }
    let Some(part) = Part::parse(query) else {
        return Ok(nothing);
    };
    let (hits, is_truncated) = search_by_prefix::find(snapshot, &part).await?;
    Ok(match &*hits {
        _ if is_truncated => Finding::Partial(hits),
        [] => nothing,
        [Hit { kind, name }] => Finding::At(format!("/{kind}/{name}")),
        _ => Finding::Several(hits),
    })
}

async fn find_hash(
    snapshot: &mut Snapshot,
    text: &str,
    key: [u8; 32],
) -> Result<Finding, ExploreError> {
    if let Ok(hash) = text.parse::<BlockHash>()
        && snapshot.block(hash).await?.is_some()
    {
        return Ok(Finding::At(format!("/block/{hash}")));
    }
    if let Ok(txid) = text.parse::<Txid>() {
        let is_known = snapshot.tx_status(txid).await?.is_some();
        let dropped = snapshot.reader.last_drop(txid).await?;
        if is_known || snapshot.gone_tx(txid, dropped).await?.is_some() {
            return Ok(Finding::At(format!("/tx/{txid}")));
        }
    }
    let sums = snapshot.script_use(&key).await?;
    if sums.chain.tx_count + sums.mempool.tx_count > 0 {
        return Ok(Finding::At(format!("/scripthash/{}", hex::encode(key))));
    }
    Ok(Finding::Nothing)
}

/// Finds the first used script among the usual single-key scripts of a public key.
async fn find_public_key(
    snapshot: &mut Snapshot,
    text: &str,
) -> Result<Option<String>, ExploreError> {
    let Ok(key) = text.parse::<bitcoin::PublicKey>() else {
        return Ok(None);
    };
    let witness = key
        .wpubkey_hash()
        .ok()
        .map(|hash| ScriptBuf::new_p2wpkh(&hash));
    let nested = witness.as_ref().map(|script| script.to_p2sh());
    let taproot = ScriptBuf::new_p2tr(&Secp256k1::verification_only(), key.inner.into(), None);
    let others = [
        taproot,
        ScriptBuf::new_p2pkh(&key.pubkey_hash()),
        ScriptBuf::new_p2pk(&key),
    ];
    for script in witness.into_iter().chain(nested).chain(others) {
        let hash = sha256(script.as_bytes());
        let used = snapshot.script_use(&hash).await?;
        if used.chain.tx_count + used.mempool.tx_count > 0 {
            return Ok(Some(match Address::from_script(script.as_bytes()) {
                Some(address) => format!("/address/{}", address.format(ADDRESSES)),
                None => format!("/scripthash/{}", hex::encode(hash)),
            }));
        }
    }
    Ok(None)
}

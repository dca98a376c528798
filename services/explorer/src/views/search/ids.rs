//! Search by a height, or by a hash, address or public key, whole or in part.

use bitcoin::ScriptBuf;
use bitcoin::hashes::Hash as _;
use bitcoin::key::TweakedPublicKey;
use bitcoin::secp256k1::{Secp256k1, XOnlyPublicKey};
use synod_explorer_index::ADDRESSES;
use synod_explorer_index::explore::ExploreError;
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::{BlockHash, Txid, hex, sha256};
use synod_script::Address;

use super::input::{Input, Part};
use super::{Hit, HitKind, MAX_HITS, Outcome};
use crate::texts::Texts;
use crate::views::Views;
use crate::views::scripts::address_of;
use crate::views::transactions::{self, has_stake};

/// The ids of each kind with the right beginning whose end is compared.
const MAX_CANDIDATES: u32 = 200;

/// Finds the blocks, transactions, scripts and stakers that the input names.
pub(super) async fn find(
    explorer: &Views,
    snapshot: &mut Snapshot,
    input: &Input,
    t: &Texts,
) -> Result<Outcome, ExploreError> {
    let mut outcome = Outcome::default();
    let height = input
        .height
        .filter(|it| *it <= u64::from(snapshot.tip.height));
    let block = height.map(|height| Hit::new(HitKind::Block, height.to_string()));
    outcome.hits.extend(block);
    if let Some(hit) = find_whole(snapshot, &input.id).await? {
        outcome.hits.push(hit);
    } else if let Some(part) = &input.part {
        // A hash may begin with digits that are a height too.
        let (hits, is_truncated) = find_part(snapshot, part, has_stake(explorer)).await?;
        outcome.hits.extend(hits);
        outcome.hits.extend(find_named(explorer, part));
        outcome.warning = is_truncated.then_some(t.lists.partial_search);
    }
    if let Ok(key) = input.id.parse::<bitcoin::PublicKey>()
        && has_stake(explorer)
    {
        let hash = key.pubkey_hash().to_byte_array();
        let stakers = snapshot.stakers_like(&hash, 1).await?;
        outcome.hits.extend(stakers.into_iter().map(Hit::staker));
    }
    if let Some(vout) = input.vout {
        outcome.hits = outputs(snapshot, &outcome.hits, vout).await?;
    }
    Ok(outcome)
}

/// Finds the outputs with an index in the transactions among some matches.
async fn outputs(
    snapshot: &mut Snapshot,
    hits: &[Hit],
    vout: u32,
) -> Result<Vec<Hit>, ExploreError> {
    let mut found = Vec::new();
    for hit in hits.iter().take(MAX_HITS + 1) {
        if let Ok(txid) = hit.id.parse::<Txid>()
            && let dropped = snapshot.reader.last_drop(txid).await?
            && let Some(view) = transactions::find(snapshot, txid, dropped).await?
        {
            found.push(match (vout as usize) < view.transaction.outputs().len() {
                true => Hit::output(HitKind::Transaction, view.transaction.outpoint(vout)),
                false => Hit::new(HitKind::Transaction, txid.to_string()),
            });
        }
    }
    Ok(found)
}

/// Finds the page of a whole hash, address or public key.
pub(super) async fn find_whole(
    snapshot: &mut Snapshot,
    id: &str,
) -> Result<Option<Hit>, ExploreError> {
    if let Ok(address) = Address::parse(&id.replace(' ', ""), ADDRESSES) {
        return Ok(Some(Hit::new(HitKind::Address, address.format(ADDRESSES))));
    }
    if let Ok(hash) = id.parse::<BlockHash>()
        && snapshot.block(hash).await?.is_some()
    {
        return Ok(Some(Hit::new(HitKind::Block, hash.to_string())));
    }
    if let Ok(txid) = id.parse::<Txid>()
        && is_known(snapshot, txid).await?
    {
        return Ok(Some(Hit::new(HitKind::Transaction, txid.to_string())));
    }
    if let Ok(hash) = hex::decode_array::<32>(id)
        && is_used(snapshot, &hash).await?
    {
        return Ok(Some(Hit::new(HitKind::ScriptHash, hex::encode(hash))));
    }
    for script in scripts_of_key(id) {
        let hash = sha256(script.as_bytes());
        if is_used(snapshot, &hash).await? {
            return Ok(Some(match address_of(script.as_bytes()) {
                Some(address) => Hit::new(HitKind::Address, address),
                None => Hit::new(HitKind::ScriptHash, hex::encode(hash)),
            }));
        }
    }
    Ok(None)
}

async fn is_known(snapshot: &mut Snapshot, txid: Txid) -> Result<bool, ExploreError> {
    if snapshot.tx_status(txid).await?.is_some() {
        return Ok(true);
    }
    let dropped = snapshot.reader.last_drop(txid).await?;
    Ok(snapshot.gone_tx(txid, dropped).await?.is_some())
}

async fn is_used(snapshot: &mut Snapshot, script: &[u8; 32]) -> Result<bool, ExploreError> {
    let sums = snapshot.script_use(script).await?;
    Ok(sums.chain.tx_count + sums.mempool.tx_count > 0)
}

/// Lists the usual single-key scripts of a public key; none for other text.
fn scripts_of_key(text: &str) -> Vec<ScriptBuf> {
    let taproot =
        |key: XOnlyPublicKey| ScriptBuf::new_p2tr(&Secp256k1::verification_only(), key, None);
    if let Ok(key) = text.parse::<XOnlyPublicKey>() {
        let output_key = TweakedPublicKey::dangerous_assume_tweaked(key);
        return vec![ScriptBuf::new_p2tr_tweaked(output_key), taproot(key)];
    }
    let Ok(key) = text.parse::<bitcoin::PublicKey>() else {
        return Vec::new();
    };
    let witness = key
        .wpubkey_hash()
        .ok()
        .map(|hash| ScriptBuf::new_p2wpkh(&hash));
    let nested = witness.as_ref().map(|script| script.to_p2sh());
    let others = [
        taproot(key.inner.into()),
        ScriptBuf::new_p2pkh(&key.pubkey_hash()),
        ScriptBuf::new_p2pk(&key),
    ];
    witness.into_iter().chain(nested).chain(others).collect()
}

/// Finds addresses and owners that pages show before any transaction has them.
fn find_named(explorer: &Views, part: &Part) -> Vec<Hit> {
    let names = &explorer.names;
    let addresses = names.addresses(|it| part.fits(it)).into_iter();
    let addresses = addresses.filter(|it| Address::parse(it, ADDRESSES).is_ok());
    let addresses = addresses
        .take(MAX_HITS + 1)
        .map(|it| Hit::new(HitKind::Address, it));
    let owners = names.stake_owners().into_iter();
    let owners = owners.filter(|it| part.fits(it) && has_stake(explorer));
    addresses
        .chain(owners.map(|it| Hit::new(HitKind::Owner, it)))
        .collect()
}

/// Lists the pages whose ids have a part, and returns whether there were too many candidates to compare them all.
async fn find_part(
    snapshot: &mut Snapshot,
    part: &Part,
    has_stake: bool,
) -> Result<(Vec<Hit>, bool), ExploreError> {
    let most = match part.tail.is_empty() {
        true => MAX_HITS as u32 + 1,
        false => MAX_CANDIDATES,
    };
    let (addresses, mut is_truncated) = snapshot.addresses_like(&part.address, most).await?;
    let mut hits = Vec::new();
    if let Some((head, tail)) = part.bytes() {
        let blocks = snapshot.blocks_like(&head, &tail, MAX_CANDIDATES).await?;
        let txids = snapshot.txids_like(&head, MAX_CANDIDATES).await?;
        let scripts = snapshot.script_hashes_like(&head, MAX_CANDIDATES).await?;
        is_truncated |= blocks.len().max(txids.len()) > MAX_CANDIDATES as usize;
        let (block, transaction) = (HitKind::Block, HitKind::Transaction);
        hits.extend(blocks.iter().map(|it| Hit::new(block, it.to_string())));
        hits.extend(txids.iter().map(|it| Hit::new(transaction, it.to_string())));
        if has_stake {
            let stakers = snapshot.stakers_like(&head, MAX_CANDIDATES).await?;
            hits.extend(stakers.into_iter().map(Hit::staker));
        }
        let scripts = scripts.into_iter().map(hex::encode);
        hits.extend(scripts.map(|it| Hit::new(HitKind::ScriptHash, it)));
    }
    hits.extend(
        addresses
            .into_iter()
            .map(|it| Hit::new(HitKind::Address, it)),
    );
    hits.retain(|hit| part.fits(&hit.id));
    Ok((hits, is_truncated))
}

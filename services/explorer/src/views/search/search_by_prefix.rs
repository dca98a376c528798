//! Search by a prefix of a hash or address.

use synod_explorer_index::explore::{ExploreError, script_ranges};
use synod_explorer_index::snapshot::Snapshot;
use synod_primitives::hex;

use super::search_input::Part;
use crate::views::scripts::address_of;

/// Blocks, transactions or addresses with the right beginning whose end is compared.
const MAX_CANDIDATES: u32 = 200;

/// A page that fits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Hit {
    /// `block`, `tx` or `address`, as in the page's path.
    pub(crate) kind: &'static str,
    pub(crate) name: String,
}

impl Hit {
    /// Returns the path of its page. Members share one.
    pub(crate) fn path(&self) -> String {
        match self.kind {
            "member" => format!("/members#{}", self.name),
            kind => format!("/{kind}/{}", self.name),
        }
    }
}

/// Lists the pages whose names have a part, and returns whether there were too many candidates to compare them all.
pub(crate) async fn find(
    snapshot: &mut Snapshot,
    part: &Part,
) -> Result<(Vec<Hit>, bool), ExploreError> {
    let mut hits = Vec::new();
    let mut add = |kind, name: String| {
        if part.fits(&name) {
            hits.push(Hit { kind, name });
        }
    };
    let (candidates, mut is_truncated) = addresses(snapshot, &part.address).await?;
    let pool = snapshot.pool.clone();
    if let Some(head) = head_of_hash(&part.head) {
        // Hashes are written from their end.
        let end: Vec<u8> = head.iter().rev().copied().collect();
        let (reader, limit) = (&mut snapshot.reader, MAX_CANDIDATES + 1);
        let blocks = reader.blocks_beginning_with(&head, limit).await?;
        let confirmed = reader.transactions_beginning_with(&head, limit).await?;
        is_truncated |= blocks.len().max(confirmed.len()) > MAX_CANDIDATES as usize;
        for hash in blocks {
            add("block", hash.to_string());
        }
        let unconfirmed = pool.entries();
        let unconfirmed = unconfirmed.map(|entry| entry.transaction.txid());
        let unconfirmed = unconfirmed.filter(|txid| txid.as_bytes().ends_with(&end));
        for txid in unconfirmed.chain(confirmed) {
            add("tx", txid.to_string());
        }
    }
    for address in candidates {
        add("address", address);
    }
    hits.sort_unstable();
    hits.dedup();
    Ok((hits, is_truncated))
}

/// Lists addresses of the mempool and the chain that may begin with a text, and returns whether there may be more.
async fn addresses(
    snapshot: &mut Snapshot,
    head: &str,
) -> Result<(Vec<String>, bool), ExploreError> {
    let script_ranges = script_ranges(head);
    if script_ranges.is_empty() {
        return Ok((Vec::new(), false));
    }
    let is_like = |script: &&[u8]| {
        let mut around = script_ranges.iter();
        around.any(|(low, high)| (&low[..]..=&high[..]).contains(script))
    };
    let (confirmed, is_truncated) = snapshot
        .addresses_with(head, MAX_CANDIDATES as usize)
        .await?;
    let unconfirmed = snapshot.pool.entries();
    let outputs = unconfirmed.flat_map(|entry| entry.transaction.outputs());
    let scripts = outputs.map(|output| output.script_pubkey.as_bytes());
    let unconfirmed = scripts.filter(is_like).filter_map(address_of);
    Ok((unconfirmed.chain(confirmed).collect(), is_truncated))
}

/// The bytes that a hash is written with first, as far as these digits determine them.
fn head_of_hash(digits: &str) -> Option<Vec<u8>> {
    let whole = digits.get(..digits.len() / 2 * 2)?;
    let bytes = hex::decode(whole).ok()?;
    (bytes.len() <= 32).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_head_of_a_hash_is_its_whole_bytes() {
        assert_eq!(head_of_hash("abcdef0"), Some(vec![0xab, 0xcd, 0xef]));
        assert_eq!(head_of_hash("bcrt1q"), None);
    }
}

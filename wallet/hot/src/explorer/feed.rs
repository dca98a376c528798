//! The explorer's change feed.

use synod_api::{HashHex, HexBytes, changes};
use synod_wallet_core::{
    bdk_wallet::chain::{BlockId, ConfirmationBlockTime},
    bitcoin::{BlockHash, Transaction, Txid, consensus::deserialize, hashes::Hash as _},
    wallet::ChainChange,
};

use super::{Explorer, ExplorerError, batch_sync::escape, fee_rate_of};

/// The response to a request for changes.
#[derive(Debug)]
pub enum FeedPage {
    /// The next changes.
    Changes {
        /// The changes, oldest first.
        changes: Vec<ChainChange>,
        /// Whether there are later ones.
        has_more: bool,
    },
    /// The explorer does not have the changes after that state.
    Gone,
    /// The explorer has no feed.
    Unsupported,
}

impl Explorer {
    /// Reads the changes after a state. The last page includes all that the node had accepted before its request.
    ///
    /// # Errors
    /// See [`ExplorerError`].
    pub async fn changes(&self, after: &str) -> Result<FeedPage, ExplorerError> {
        let path = format!("/changes?after={}", escape(after));
        let fees = if self.feed_fee_rate.is_some() {
            "&fees=true"
        } else {
            ""
        };
        let response = self.http.send(&format!("{path}{fees}"), None).await?;
        let page: changes::ChainChanges = match response.status {
            404 | 405 => return Ok(FeedPage::Unsupported),
            410 => return Ok(FeedPage::Gone),
            _ => response.json()?,
        };
        if let Some(kept) = &self.feed_fee_rate
            && let Some(rate) = page.fee_rate_sat_vb.and_then(|rate| rate.as_f64())
        {
            kept.get_or_init(|| fee_rate_of(rate));
        }
        Ok(FeedPage::Changes {
            changes: page
                .changes
                .into_iter()
                .map(decode)
                .collect::<Result<_, _>>()?,
            has_more: page.has_more,
        })
    }
}

fn decode(change: changes::ChainChange) -> Result<ChainChange, ExplorerError> {
    let base = change.fork_height.unwrap_or(change.previous_tip.height);
    let heights = change
        .blocks
        .iter()
        .map(|connected| u64::from(connected.block.height));
    if base > change.previous_tip.height.min(change.tip.height)
        || !heights.eq(u64::from(base) + 1..=u64::from(change.tip.height))
    {
        return Err(ExplorerError::Invalid(
            "the blocks of a change are not consecutive".to_owned(),
        ));
    }
    let mut confirmed = Vec::new();
    for connected in &change.blocks {
        let anchor = ConfirmationBlockTime {
            block_id: block_id(connected.block.height, connected.block.hash),
            confirmation_time: u64::from(connected.block.time),
        };
        let transactions = decode_transactions(&connected.transactions)?;
        confirmed.extend(
            transactions
                .into_iter()
                .map(|transaction| (transaction, anchor)),
        );
    }
    Ok(ChainChange {
        previous_tip: block_id(change.previous_tip.height, change.previous_tip.hash),
        tip: block_id(change.tip.height, change.tip.hash),
        fork_height: change.fork_height,
        final_height: change.final_height,
        confirmed,
        added: decode_transactions(&change.added)?,
        removed: change
            .removed
            .iter()
            .map(|txid| Txid::from_byte_array(txid.to_internal()))
            .collect(),
        short_lived: decode_transactions(&change.short_lived)?,
        state: change.state,
    })
}

fn decode_transactions(raw: &[HexBytes]) -> Result<Vec<(Txid, Transaction)>, ExplorerError> {
    raw.iter()
        .map(|raw| match deserialize::<Transaction>(raw.as_bytes()) {
            Ok(transaction) => Ok((transaction.compute_txid(), transaction)),
            Err(error) => Err(ExplorerError::Invalid(format!("a transaction: {error}"))),
        })
        .collect()
}

fn block_id(height: u32, hash: HashHex) -> BlockId {
    let hash = BlockHash::from_byte_array(hash.to_internal());
    BlockId { height, hash }
}

//! The network's issuance as its node has reported it, and the first balances in the index.
//!
//! No derived row depends on it, so an index of an earlier release is right as soon as it is stored.

use std::ops::Range;

use synod_api::node::{Allocation, Issuance};
use synod_primitives::Script;

use super::query::query;
use super::value::number_column;
use super::{Reader, StoreError, TxNumber};
use crate::reward::{CoinbaseRules, locate};

/// The key in the table `meta`.
pub(crate) const ISSUANCE: &str = "issuance";

/// A first balance, or a part of the founders' allocation.
pub(crate) struct AllocatedOutput {
    pub(crate) height: u32,
    pub(crate) script: Script,
    pub(crate) value_sat: i64,
}

impl Reader {
    /// Reads the issuance; `None` until a node has reported it.
    pub async fn issuance(&mut self) -> Result<Option<Issuance>, StoreError> {
        let statement = query("SELECT value FROM meta WHERE key = $1").bind(ISSUANCE);
        let Some(row) = statement.fetch_optional(&mut self.tx).await? else {
            return Ok(None);
        };
        serde_json::from_str(&row.get::<String>(0)?)
            .map_err(|_| StoreError::bad_row("meta", "value", ISSUANCE))
    }

    /// Locates the first balances and the allocation; `None` while the issuance or block 1 is missing for that.
    pub async fn allocation(&mut self) -> Result<Option<Allocation>, StoreError> {
        let Some(issuance) = self.issuance().await? else {
            return Ok(None);
        };
        if let Some(allocation) = locate(&issuance, &[]) {
            return Ok(Some(allocation));
        }
        let first = self.transactions(&[TxNumber::new(1, 0)]).await?.pop();
        Ok(first.and_then(|it| locate(&issuance, it.transaction.outputs())))
    }

    /// Reads what is needed to classify coinbase outputs.
    pub async fn coinbase_rules(&mut self) -> Result<CoinbaseRules, StoreError> {
        Ok(CoinbaseRules {
            pool: self.pool_start().await?,
            allocation: self.allocation().await?.unwrap_or_default(),
        })
    }

    /// Lists the first balances and allocations of some blocks.
    pub(crate) async fn allocated(
        &mut self,
        heights: Range<u32>,
    ) -> Result<Vec<AllocatedOutput>, StoreError> {
        let allocation = self.allocation().await?.unwrap_or_default();
        let first = heights.start.max(1);
        let vouts = allocation.vouts(first);
        if vouts.is_empty() {
            return Ok(Vec::new());
        }
        let sql = "SELECT height, script, value_sat FROM blocks CROSS JOIN outputs
                   WHERE height >= $1 AND height <= $2 AND tx_id = height << 20 AND vout >= $3 AND vout < $4 AND value_sat > 0";
        let last = allocation.last_height.min(heights.end.saturating_sub(1));
        let statement = query(sql)
            .bind(first)
            .bind(last)
            .bind(vouts.start)
            .bind(vouts.end);
        let rows = statement.fetch_all(&mut self.tx).await?;
        rows.iter()
            .map(|row| {
                Ok(AllocatedOutput {
                    height: number_column(row, "blocks", "height")?,
                    script: Script::new(row.try_get::<Vec<u8>>("script")?),
                    value_sat: row.try_get("value_sat")?,
                })
            })
            .collect()
    }
}

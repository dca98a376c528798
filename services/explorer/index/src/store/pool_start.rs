//! The height from which rewards accrue.

use super::query::query;
use super::value::{Row, number_column};
use super::{Reader, StoreError, WriteTx};
use crate::reward::PoolStart;

const SELECT: &str =
    "SELECT CAST(value AS BIGINT) AS height FROM meta WHERE key = 'reward_pool_height'";
const NEVER: PoolStart = PoolStart(u32::MAX);

fn start(row: &Row) -> Result<PoolStart, StoreError> {
    number_column(row, "meta", "height").map(PoolStart)
}

impl Reader {
    /// Reads the height from which rewards accrue.
    pub(crate) async fn pool_start(&mut self) -> Result<PoolStart, StoreError> {
        let row = query(SELECT).fetch_optional(&mut self.tx).await?;
        row.as_ref().map_or(Ok(NEVER), start)
    }
}

impl WriteTx<'_> {
    pub(crate) fn pool_start(&self) -> Result<PoolStart, StoreError> {
        Ok(self.tx.first(SELECT, &[], start)?.unwrap_or(NEVER))
    }

    /// Stores the height. Later blocks may be indexed already, by an earlier release or from a node that lacked the amendment.
    pub(crate) fn set_pool_start(&self, height: u32) -> Result<(), StoreError> {
        let changed_from = self.pool_start()?.0.min(height);
        let sql = "INSERT INTO meta (key, value) VALUES ('reward_pool_height', $1)
                   ON CONFLICT (key) DO UPDATE SET value = excluded.value";
        self.tx.run(sql, &[height.to_string().as_str().into()])?;
        self.rewrite_payouts(changed_from)?;
        self.undo_totals(changed_from)?;
        self.complete_totals()
    }
}

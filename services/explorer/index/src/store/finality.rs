//! The height up to which the indexed chain is final.

use super::value::number_column;
use super::{StoreError, WriteTx};

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    /// Reads the final height; `None` if no block is known to be final.
    pub(crate) fn final_height(&self) -> Result<Option<u32>, StoreError> {
        let sql = "SELECT CAST(value AS BIGINT) AS height FROM meta WHERE key = 'final_height'";
        self.tx
            .first(sql, &[], |row| number_column(row, "meta", "height"))
    }

    /// Stores the final height.
    pub(crate) fn set_final_height(&self, height: u32) -> Result<(), StoreError> {
        let sql = "INSERT INTO meta (key, value) VALUES ('final_height', $1)
                   ON CONFLICT (key) DO UPDATE SET value = excluded.value";
        self.tx.run(sql, &[height.to_string().as_str().into()])?;
        Ok(())
    }
}

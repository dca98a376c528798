//! When the transactions of the mempool were first seen, as of the last shutdown.

use synod_primitives::Txid;

use super::{StoreError, WriteTx};

/// # Errors
/// Each of them fails when the database does.
impl WriteTx<'_> {
    /// Reads ids and Unix seconds, in the order of arrival. A malformed line only costs its transaction that time.
    pub(crate) fn arrivals(&self) -> Result<Vec<(Txid, i64)>, StoreError> {
        let sql = "SELECT value FROM meta WHERE key = 'mempool_arrivals'";
        let text: Option<String> = self.tx.first(sql, &[], |row| row.get(0))?;
        let parse = |line: &str| {
            let (txid, seen_at) = line.split_once(' ')?;
            Some((txid.parse::<Txid>().ok()?, seen_at.parse::<i64>().ok()?))
        };
        Ok(text.unwrap_or_default().lines().filter_map(parse).collect())
    }

    /// Replaces the list.
    pub(crate) fn set_arrivals(
        &self,
        arrivals: impl Iterator<Item = (Txid, i64)>,
    ) -> Result<(), StoreError> {
        let lines: Vec<String> = arrivals
            .map(|(txid, seen_at)| format!("{txid} {seen_at}"))
            .collect();
        let sql = "INSERT INTO meta (key, value) VALUES ('mempool_arrivals', $1)
                   ON CONFLICT (key) DO UPDATE SET value = excluded.value";
        self.tx.run(sql, &[lines.join("\n").as_str().into()])?;
        Ok(())
    }
}

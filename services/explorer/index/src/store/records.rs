//! Stored names.

use super::bulk::{Bulk, last_of_each};
use super::query::query;
use super::{Reader, StoreError, Writer};

/// A name for something of the chain, as BIP329 has it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NamedRef {
    /// `addr`, `tx` or `pubkey`.
    pub kind: String,
    /// The address, id or key.
    pub reference: String,
    /// The name.
    pub name: String,
}

/// # Errors
/// Each of them fails when the database does.
impl Writer {
    /// Reads all stored names.
    pub fn names(&mut self) -> Result<Vec<NamedRef>, StoreError> {
        let sql = "SELECT kind, ref, name FROM names ORDER BY kind, ref";
        self.begin()?.tx.rows(sql, &[], |row| {
            Ok(NamedRef {
                kind: row.get(0)?,
                reference: row.get(1)?,
                name: row.get(2)?,
            })
        })
    }

    /// Writes names down; an empty one is forgotten.
    pub fn give_names(&mut self, names: &[NamedRef]) -> Result<(), StoreError> {
        const UPSERT: Bulk = Bulk {
            head: "INSERT INTO names (kind, ref, name)",
            tail: "ON CONFLICT (ref) DO UPDATE SET kind = excluded.kind, name = excluded.name",
        };
        const DELETE: Bulk = Bulk {
            head: "DELETE FROM names WHERE ref IN (",
            tail: ")",
        };
        let tx = self.begin()?.tx;
        let (given, taken): (Vec<_>, Vec<_>) = names.iter().partition(|it| !it.name.is_empty());
        let given = last_of_each(&given, |it| &it.reference).into_iter();
        let given =
            given.map(|it| [&it.kind, &it.reference, &it.name].map(|text| text.as_str().into()));
        tx.run_bulk(&UPSERT, given)?;
        let taken = taken.iter().map(|it| [it.reference.as_str().into()]);
        tx.run_bulk(&DELETE, taken)?;
        tx.run_script(
            "INSERT INTO meta (key, value) VALUES ('names_revision', '1')
             ON CONFLICT (key) DO UPDATE SET value = CAST(CAST(meta.value AS BIGINT) + 1 AS TEXT)",
        )?;
        tx.commit()
    }
}

impl Reader {
    /// Returns a value that changes whenever names are given.
    ///
    /// # Errors
    /// The database failed.
    pub async fn names_revision(&mut self) -> Result<Option<String>, StoreError> {
        let sql = "SELECT value FROM meta WHERE key = 'names_revision'";
        let row = query(sql).fetch_optional(&mut self.tx).await?;
        row.map(|row| row.try_get("value")).transpose()
    }
}

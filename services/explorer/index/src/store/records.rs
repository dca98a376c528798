//! Names and webhooks, which people write down.

use super::{StoreError, Writer};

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

/// A program that is told what happens.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Webhook {
    /// Its id.
    pub id: i64,
    /// Where messages are posted.
    pub url: String,
    /// An address; empty for the chain.
    pub subject: String,
    /// What the program knows the sender by; empty for nothing.
    pub secret: String,
}

/// # Errors
/// Each of them fails when the database does.
impl Writer {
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
        let tx = self.begin()?.tx;
        let (given, taken): (Vec<_>, Vec<_>) = names.iter().partition(|it| !it.name.is_empty());
        tx.run_each(
            "INSERT INTO names (kind, ref, name) VALUES (?, ?, ?)
             ON CONFLICT (ref) DO UPDATE SET kind = excluded.kind, name = excluded.name",
            given.iter().map(|it| {
                let texts = [&it.kind, &it.reference, &it.name];
                texts.map(|text| text.as_str().into())
            }),
        )?;
        let taken = taken.iter().map(|it| [it.reference.as_str().into()]);
        tx.run_each("DELETE FROM names WHERE ref = ?", taken)?;
        tx.commit()
    }

    pub fn webhooks(&mut self) -> Result<Vec<Webhook>, StoreError> {
        let sql = "SELECT id, url, subject, secret FROM webhooks ORDER BY id";
        self.begin()?.tx.rows(sql, &[], |row| {
            Ok(Webhook {
                id: row.get(0)?,
                url: row.get(1)?,
                subject: row.get(2)?,
                secret: row.get(3)?,
            })
        })
    }

    /// Adds a webhook; gives its id.
    pub fn add_webhook(&mut self, webhook: &Webhook) -> Result<i64, StoreError> {
        let tx = self.begin()?.tx;
        let texts = [&webhook.url, &webhook.subject, &webhook.secret];
        let id = tx.first(
            "INSERT INTO webhooks (url, subject, secret) VALUES (?, ?, ?) RETURNING id",
            &texts.map(|text| text.as_str().into()),
            |row| row.get(0),
        )?;
        tx.commit()?;
        id.ok_or_else(|| StoreError::bad_row("webhooks", "id", &webhook.url))
    }

    /// Removes a webhook; false when there is none.
    pub fn remove_webhook(&mut self, id: i64) -> Result<bool, StoreError> {
        let tx = self.begin()?.tx;
        let removed = tx.run("DELETE FROM webhooks WHERE id = ?", &[id.into()])?;
        tx.commit()?;
        Ok(removed > 0)
    }
}

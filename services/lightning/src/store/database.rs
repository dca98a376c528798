//! The library's table of keys and values, with changes that wait in a transaction until they are committed.

use std::path::Path;

use ldk_node::io::sqlite_store::SqliteStore;
use lightning::io::{Error, ErrorKind};
use rusqlite::{Connection, Params};
use synod_service::atomic_file::private;

/// The file of the database.
const FILE: &str = "node.sqlite";
/// The table, as the library's own store names it.
const TABLE: &str = "ldk_data";
/// The rows of a namespace and one within it.
const WITHIN: &str = "primary_namespace = ?1 AND secondary_namespace = ?2";

/// A namespace, one within it, and a name.
pub(super) type Key<'a> = (&'a str, &'a str, &'a str);

/// The open database. Reads see changes that are not committed yet.
pub(super) struct Database(Connection);

impl Database {
    /// Opens the database of a directory, or makes it.
    pub(super) fn open(directory: &Path) -> std::io::Result<Self> {
        // Security: it holds keys. SQLite gives its other files the rights of this one.
        private::create_directory(directory)?;
        private::append(&directory.join(FILE))?;
        private::restrict_database(&directory.join(FILE));
        // The layout is the library's: its own store makes the table, and cannot join changes.
        let (file, table) = (Some(FILE.to_owned()), Some(TABLE.to_owned()));
        drop(SqliteStore::new(directory.to_owned(), file, table)?);
        let connection = Connection::open(directory.join(FILE)).map_err(failed)?;
        // With a write-ahead log a commit is on the disk after one sync instead of several.
        for (name, value) in [("journal_mode", "wal"), ("synchronous", "full")] {
            let set = connection.pragma_update(None, name, value);
            set.map_err(failed)?;
        }
        Ok(Self(connection))
    }

    pub(super) fn read(&self, key: Key<'_>) -> Result<Vec<u8>, Error> {
        let sql = format!("SELECT value FROM {TABLE} WHERE {WITHIN} AND key = ?3");
        let mut statement = self.0.prepare_cached(&sql).map_err(failed)?;
        statement.query_row(key, |row| row.get(0)).map_err(failed)
    }

    pub(super) fn list(&self, namespace: &str, within: &str) -> Result<Vec<String>, Error> {
        let sql = format!("SELECT key FROM {TABLE} WHERE {WITHIN}");
        let mut statement = self.0.prepare_cached(&sql).map_err(failed)?;
        let names = statement.query_map((namespace, within), |row| row.get(0));
        names.and_then(Iterator::collect).map_err(failed)
    }

    /// Writes a value, or removes it where there is none.
    pub(super) fn change(&self, key: Key<'_>, value: Option<&[u8]>) -> rusqlite::Result<()> {
        if self.0.is_autocommit() {
            self.execute("BEGIN IMMEDIATE", ())?;
        }
        let Some(value) = value else {
            let sql = format!("DELETE FROM {TABLE} WHERE {WITHIN} AND key = ?3");
            return self.execute(&sql, key);
        };
        let columns = "primary_namespace, secondary_namespace, key, value";
        let sql = format!("INSERT OR REPLACE INTO {TABLE} ({columns}) VALUES (?1, ?2, ?3, ?4)");
        self.execute(&sql, (key.0, key.1, key.2, value))
    }

    /// Returns when all changes are on the disk.
    pub(super) fn commit(&self) -> rusqlite::Result<()> {
        if self.0.is_autocommit() {
            return Ok(());
        }
        self.execute("COMMIT", ())
    }

    fn execute(&self, sql: &str, values: impl Params) -> rusqlite::Result<()> {
        self.0.prepare_cached(sql)?.execute(values).map(drop)
    }
}

fn failed(error: rusqlite::Error) -> Error {
    let kind = match error {
        rusqlite::Error::QueryReturnedNoRows => ErrorKind::NotFound,
        _ => ErrorKind::Other,
    };
    Error::new(kind, error)
}

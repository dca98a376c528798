//! The settings of a database.

/// How a database is opened; sizes in bytes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The most connections that read at the same time.
    pub read_connections: u32,
    /// The writer's page cache. What it writes comes sorted, so it meets a page once.
    pub writer_cache: u64,
    /// Each reader's page cache, which every commit invalidates.
    pub reader_cache: u64,
    /// How much of the file is mapped into memory.
    pub mapped: u64,
    /// The size of the write-ahead log above which the writer runs a checkpoint; it does so earlier in a small database.
    pub log_limit: u64,
    /// The size that the database file never exceeds: commits that need more fail with
    /// `StoreError::DiskFull` until something is pruned.
    pub size_limit: u64,
    /// The page size of a new database; an existing one keeps its own, which then scales `size_limit`. A commit
    /// writes each page that it changes whole, so small pages suit many small commits.
    pub page_size: u32,
    /// Opens a database that has lost acknowledged commits, and goes on from what it has.
    pub accept_older: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            read_connections: 4,
            writer_cache: 16 << 20,
            reader_cache: 4 << 20,
            mapped: 2 << 30,
            log_limit: 32 << 20,
            size_limit: u64::MAX,
            page_size: 16 << 10,
            accept_older: false,
        }
    }
}

-- What the marker beside the database is compared with. `number` rises with each commit that changes a row.
CREATE TABLE IF NOT EXISTS generation (
    id          INTEGER PRIMARY KEY CHECK (id = 1),
    -- Random, and 0 until the database is opened. A copy gets a new one.
    database_id INTEGER NOT NULL DEFAULT 0,
    number      INTEGER NOT NULL
) STRICT;
-- Earlier markers have the revision.
INSERT OR IGNORE INTO generation (id, number) SELECT 1, coalesce(max(revision), 0) FROM wallet;

-- What this network's chain can show of another copy.
CREATE TABLE IF NOT EXISTS watch (
    id           INTEGER PRIMARY KEY CHECK (id = 1),
    -- The keys are older than this database, and it has had no restore.
    is_watching  INTEGER NOT NULL,
    -- The open restore began with a spend that the service has not made.
    is_alarmed   INTEGER NOT NULL DEFAULT 0,
    -- The last such spend that was found before the service had opened the wallet.
    missed_spend BLOB,
    -- No sync has ended since this migration.
    is_upgrading INTEGER NOT NULL
) STRICT;
INSERT OR IGNORE INTO watch (id, is_watching, is_upgrading)
    SELECT 1, EXISTS (SELECT 1 FROM restore, restored_copy WHERE is_reconciling AND origin = 'seed'), EXISTS (SELECT 1 FROM wallet);

-- The next three tables hold for all networks, so only those of the main database count.
CREATE TABLE IF NOT EXISTS key_use (
    id                INTEGER PRIMARY KEY CHECK (id = 1),
    -- The keys may have a history on a network that has no database yet. NULL until a new database is opened.
    has_past          INTEGER,
    -- The service has opened the wallet.
    is_served         INTEGER NOT NULL DEFAULT 0,
    -- The operator has said that another program spends the coins too.
    is_used_elsewhere INTEGER NOT NULL DEFAULT 0,
    -- A restore has begun since the highest index of an address was given.
    lacks_index       INTEGER NOT NULL DEFAULT 0,
    -- The chain or the operator has opened a restore on some network, and none has ended since.
    is_stale          INTEGER NOT NULL DEFAULT 0,
    -- `tokens` has yet to be filled from the token file.
    adopts_tokens     INTEGER NOT NULL,
    -- When an existing wallet got this migration, in Unix seconds.
    upgraded_at       INTEGER NOT NULL
) STRICT;
INSERT OR IGNORE INTO key_use (id, has_past, adopts_tokens, upgraded_at)
    SELECT 1, iif(is_upgrading, is_watching, NULL), is_upgrading, iif(is_upgrading, unixepoch(), 0) FROM watch;

-- Only a valid token may do more than read. A restore suspends all, and its end removes those that were not confirmed.
CREATE TABLE IF NOT EXISTS tokens (
    token TEXT PRIMARY KEY,
    state TEXT NOT NULL CHECK (state IN ('valid', 'suspended', 'removed'))
) STRICT, WITHOUT ROWID;

-- The unsigned txids of transactions that the wallet has signed without storing them.
CREATE TABLE IF NOT EXISTS signed_spends (txid BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;

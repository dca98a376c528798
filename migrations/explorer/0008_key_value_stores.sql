-- Key-value stores. Names, keys and values are bytes, which sort alike in every database. `tx_id` is as in `transactions`.

-- Every transaction of the active chain with a payload for a store, whether it took effect or not.
CREATE TABLE kv_writes (
    tx_id   INTEGER PRIMARY KEY,
    txid    BLOB NOT NULL CHECK (length(txid) = 32),
    store   BLOB NOT NULL,
    -- The script that its first input spends.
    author  BLOB NOT NULL,
    outcome TEXT NOT NULL
) STRICT;

-- The creation of each store, and every later change of its writers.
CREATE TABLE kv_stores (
    store   BLOB NOT NULL,
    tx_id   INTEGER NOT NULL,
    -- Scripts, each after its length in one byte. The owner is the author of the write.
    writers BLOB NOT NULL,
    PRIMARY KEY (store, tx_id)
) STRICT;

-- Every change of a key.
CREATE TABLE kv_versions (
    store      BLOB NOT NULL,
    key        BLOB NOT NULL,
    tx_id      INTEGER NOT NULL,
    -- The version that it replaces; null if the key was absent.
    previous   INTEGER,
    is_deleted INTEGER NOT NULL,
    value      BLOB NOT NULL,
    PRIMARY KEY (store, key, tx_id)
) STRICT;
CREATE INDEX kv_versions_order ON kv_versions (store, tx_id);

-- The current version of each key that is not deleted.
CREATE TABLE kv_keys (
    store BLOB NOT NULL,
    key   BLOB NOT NULL,
    tx_id INTEGER NOT NULL,
    PRIMARY KEY (store, key)
) STRICT, WITHOUT ROWID;

-- Transactions that an earlier release indexed and that contain the tag of a payload. The explorer applies them when it starts.
CREATE TABLE kv_backlog (tx_id INTEGER PRIMARY KEY) STRICT;
INSERT INTO kv_backlog SELECT id FROM transactions WHERE instr(raw, x'53594e4b') > 0;

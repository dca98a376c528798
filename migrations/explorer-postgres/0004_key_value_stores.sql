-- As migrations/explorer/0008_key_value_stores.sql.

CREATE TABLE kv_writes (
    tx_id   BIGINT PRIMARY KEY,
    txid    BYTEA NOT NULL CHECK (length(txid) = 32),
    store   BYTEA NOT NULL,
    author  BYTEA NOT NULL,
    outcome TEXT NOT NULL
);

CREATE TABLE kv_stores (
    store   BYTEA NOT NULL,
    tx_id   BIGINT NOT NULL,
    writers BYTEA NOT NULL,
    PRIMARY KEY (store, tx_id)
);

CREATE TABLE kv_versions (
    store      BYTEA NOT NULL,
    key        BYTEA NOT NULL,
    tx_id      BIGINT NOT NULL,
    previous   BIGINT,
    is_deleted BIGINT NOT NULL,
    value      BYTEA NOT NULL,
    PRIMARY KEY (store, key, tx_id)
);
CREATE INDEX kv_versions_order ON kv_versions (store, tx_id);

CREATE TABLE kv_keys (
    store BYTEA NOT NULL,
    key   BYTEA NOT NULL,
    tx_id BIGINT NOT NULL,
    PRIMARY KEY (store, key)
);

CREATE TABLE kv_backlog (tx_id BIGINT PRIMARY KEY);
INSERT INTO kv_backlog SELECT id FROM transactions WHERE position(decode('53594e4b', 'hex') IN raw) > 0

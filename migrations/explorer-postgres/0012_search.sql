-- The tables for search, as in migrations/explorer.

CREATE TABLE IF NOT EXISTS payment_references (
    tx_id     BIGINT NOT NULL,
    vout      BIGINT NOT NULL,
    reference BYTEA NOT NULL,
    PRIMARY KEY (tx_id, vout)
);
CREATE INDEX IF NOT EXISTS payment_references_text ON payment_references (reference, tx_id);

CREATE TABLE IF NOT EXISTS lost_terms (
    term    BYTEA NOT NULL,
    txid    BYTEA NOT NULL,
    left_id BIGINT NOT NULL,
    PRIMARY KEY (term, txid, left_id)
);
CREATE INDEX IF NOT EXISTS lost_terms_left_id ON lost_terms (left_id);

CREATE INDEX IF NOT EXISTS kv_versions_created ON kv_versions (key, store) WHERE previous IS NULL AND is_deleted = 0;
CREATE INDEX IF NOT EXISTS kv_versions_deleted ON kv_versions (store, tx_id) WHERE is_deleted = 1;

CREATE TABLE IF NOT EXISTS reference_backlog (tx_id BIGINT PRIMARY KEY);
INSERT INTO reference_backlog SELECT id FROM transactions WHERE position('\x53594e46'::BYTEA IN raw) > 0 ON CONFLICT DO NOTHING;
CREATE TABLE IF NOT EXISTS left_backlog (left_id BIGINT PRIMARY KEY);
INSERT INTO left_backlog SELECT id FROM left_transactions ON CONFLICT DO NOTHING;
INSERT INTO stale_backlog SELECT hash FROM stale_blocks ON CONFLICT DO NOTHING;

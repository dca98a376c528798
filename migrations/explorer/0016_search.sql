-- What search needs. References and terms are bytes, which compare alike in every database.

-- The payment references of the active chain.
CREATE TABLE payment_references (
    tx_id     INTEGER NOT NULL,
    vout      INTEGER NOT NULL,
    reference BLOB NOT NULL,
    PRIMARY KEY (tx_id, vout)
) STRICT, WITHOUT ROWID;
CREATE INDEX payment_references_text ON payment_references (reference, tx_id);

-- The ids, scripts, stakers and references of stale blocks and of `left_transactions`. A term begins with its kind.
CREATE TABLE lost_terms (
    term    BLOB NOT NULL,
    txid    BLOB NOT NULL,
    -- 0 for a stale block.
    left_id INTEGER NOT NULL,
    PRIMARY KEY (term, txid, left_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX lost_terms_left_id ON lost_terms (left_id);

CREATE INDEX kv_versions_created ON kv_versions (key, store) WHERE previous IS NULL AND is_deleted = 0;
CREATE INDEX kv_versions_deleted ON kv_versions (store, tx_id) WHERE is_deleted = 1;

-- What an earlier release indexed. The explorer adds it to the tables above when it starts.
CREATE TABLE reference_backlog (tx_id INTEGER PRIMARY KEY) STRICT;
INSERT INTO reference_backlog SELECT id FROM transactions WHERE instr(raw, x'53594e46') > 0;
CREATE TABLE left_backlog (left_id INTEGER PRIMARY KEY) STRICT;
INSERT INTO left_backlog SELECT id FROM left_transactions;
INSERT OR IGNORE INTO stale_backlog SELECT hash FROM stale_blocks;

CREATE TABLE webhooks (
    -- Random, so that it is not used again after a restore or a revert.
    id            INTEGER PRIMARY KEY,
    url           TEXT    NOT NULL,
    secret        TEXT    NOT NULL,
    -- Confirmations of a payment that are reported.
    confirmations INTEGER NOT NULL,
    -- The sequence numbers of the last message that was queued, and of the last one that was delivered or given up.
    queued        INTEGER NOT NULL DEFAULT 0,
    finished      INTEGER NOT NULL DEFAULT 0
) STRICT;

-- What a webhook was last sent about each transaction.
CREATE TABLE webhook_payments (
    webhook_id    INTEGER NOT NULL REFERENCES webhooks ON DELETE CASCADE,
    txid          BLOB    NOT NULL CHECK (length(txid) = 32),
    location      TEXT    NOT NULL CHECK (location IN ('discarded', 'gone', 'block', 'mempool', 'unsent')),
    height        INTEGER,
    confirmations INTEGER NOT NULL,
    is_final      INTEGER NOT NULL,
    PRIMARY KEY (webhook_id, txid)
) STRICT, WITHOUT ROWID;

-- The outbox and the delivery log. Times are Unix seconds.
CREATE TABLE webhook_messages (
    webhook_id       INTEGER NOT NULL REFERENCES webhooks ON DELETE CASCADE,
    sequence         INTEGER NOT NULL,
    id               TEXT    NOT NULL,
    created_at       INTEGER NOT NULL,
    attempts         INTEGER NOT NULL DEFAULT 0,
    first_attempt_at INTEGER,
    last_attempt_at  INTEGER,
    -- The HTTP status of the last attempt, and why it failed.
    response_status  INTEGER,
    error            TEXT,
    body             TEXT    NOT NULL,
    PRIMARY KEY (webhook_id, sequence)
) STRICT;

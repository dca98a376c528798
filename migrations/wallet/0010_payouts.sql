-- Requests to pay one recipient in a batch. `batch` is the first attempt of that batch and `attempt` the newest; a payout
-- never leaves its batch.
CREATE TABLE payouts (
    id            INTEGER PRIMARY KEY AUTOINCREMENT,
    request_id    TEXT    UNIQUE,
    address       TEXT    NOT NULL,
    amount_sat    INTEGER NOT NULL CHECK (amount_sat > 0),
    label         TEXT,
    created_at    INTEGER NOT NULL,
    stage         TEXT    NOT NULL DEFAULT 'queued' CHECK (stage IN ('queued', 'cancelled', 'batched')),
    batch         INTEGER REFERENCES payments (id),
    attempt       INTEGER REFERENCES payments (id),
    CHECK ((stage = 'batched') = (batch IS NOT NULL AND attempt IS NOT NULL))
) STRICT;
CREATE INDEX payouts_by_stage ON payouts (stage);
CREATE INDEX payouts_by_batch ON payouts (batch, address, amount_sat) WHERE batch IS NOT NULL;

-- The queue's settings as JSON, the time of its last batch, and why it is delayed. `is_restored` is set in backups.
CREATE TABLE payout_queue (
    id            INTEGER PRIMARY KEY CHECK (id = 1),
    settings      TEXT    NOT NULL,
    batched_at    INTEGER NOT NULL,
    error         TEXT,
    is_restored   INTEGER NOT NULL DEFAULT 0
) STRICT;
INSERT INTO payout_queue (id, settings, batched_at) VALUES (1, '{}', 0);

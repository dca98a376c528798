-- Indexes and totals with which a request reads only the rows that it is about.

CREATE INDEX IF NOT EXISTS checkpoint_transactions_by_time ON checkpoint_transactions (time);
CREATE INDEX IF NOT EXISTS excluded_checkpoint_transactions ON checkpoint_transactions (txid) WHERE location IS NOT 'block';
-- These include all coinbase transactions.
CREATE INDEX IF NOT EXISTS free_checkpoint_transactions ON checkpoint_transactions (sequence) WHERE sent_sat = 0 AND fee_sat = 0;
CREATE INDEX IF NOT EXISTS listed_drafts ON payment_list (position) WHERE draft IS NOT NULL;
CREATE INDEX IF NOT EXISTS payments_by_time ON payments (created_at);
CREATE INDEX IF NOT EXISTS batched_payees ON payouts (address, amount_sat) WHERE batch IS NOT NULL;

-- What `checkpoint_transactions` adds up to.
CREATE TABLE IF NOT EXISTS checkpoint_totals (
    id        INTEGER PRIMARY KEY CHECK (id = 1),
    confirmed INTEGER NOT NULL,
    -- Those that the network has ever had.
    accepted  INTEGER NOT NULL,
    -- What the confirmed ones have added to the balance.
    net_sat   INTEGER NOT NULL
) STRICT;
REPLACE INTO checkpoint_totals
    SELECT 1, count(height),
        count(*) FILTER (WHERE height IS NOT NULL OR txid IN (SELECT txid FROM anchors)
            OR (SELECT last_seen FROM transactions WHERE txid = settled.txid) IS NOT NULL),
        coalesce(sum(received_sat - sent_sat) FILTER (WHERE height IS NOT NULL), 0)
    FROM checkpoint_transactions AS settled;
CREATE TRIGGER IF NOT EXISTS transaction_settled AFTER INSERT ON checkpoint_transactions BEGIN
    UPDATE checkpoint_totals SET
        confirmed = confirmed + (new.height IS NOT NULL),
        accepted = accepted + (new.height IS NOT NULL OR new.txid IN (SELECT txid FROM anchors)
            OR (SELECT last_seen FROM transactions WHERE txid = new.txid) IS NOT NULL),
        net_sat = net_sat + iif(new.height IS NULL, 0, new.received_sat - new.sent_sat);
END;
CREATE TRIGGER IF NOT EXISTS checkpoint_totals_discarded AFTER DELETE ON checkpoint
    BEGIN UPDATE checkpoint_totals SET confirmed = 0, accepted = 0, net_sat = 0; END;

-- The scripts that the entries of `payment_list` pay, up to the position in `paid_scripts_end`. It is filled when it is needed.
-- An entry whose outputs were unknown then has the empty script.
CREATE TABLE IF NOT EXISTS paid_scripts (
    script   BLOB    NOT NULL,
    position INTEGER NOT NULL,
    PRIMARY KEY (script, position)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS paid_scripts_end (
    id       INTEGER PRIMARY KEY CHECK (id = 1),
    position INTEGER NOT NULL
) STRICT;
INSERT OR IGNORE INTO paid_scripts_end VALUES (1, 0);

-- The last run of settled transactions that was too long to be added to the account index at once.
CREATE TABLE IF NOT EXISTS account_backlog (
    id             INTEGER PRIMARY KEY CHECK (id = 1),
    -- Their sequence numbers in `checkpoint_transactions`.
    first_sequence INTEGER NOT NULL,
    last_sequence  INTEGER NOT NULL,
    -- The newest payment when it began.
    last_payment   INTEGER NOT NULL,
    -- They are indexed up to this position of `payment_list`.
    position       INTEGER NOT NULL
) STRICT;

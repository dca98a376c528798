-- The index of deposits, withdrawals and payouts, with what their last events reported. Their states are derived.
CREATE TABLE account_entries (
    position  INTEGER PRIMARY KEY,
    kind      TEXT    NOT NULL CHECK (kind IN ('deposit', 'withdrawal', 'payout')),
    id        TEXT    NOT NULL,
    -- Null before the first event.
    state     TEXT,
    -- The current transaction, as displayed.
    txid      TEXT,
    -- The address of a deposit, or a request id.
    reference TEXT,
    -- Set while the state must be derived again at each update.
    is_open   INTEGER NOT NULL DEFAULT 1,
    UNIQUE (kind, id)
) STRICT;
CREATE INDEX account_entries_by_kind ON account_entries (kind);
CREATE INDEX account_entries_by_state ON account_entries (kind, state);
CREATE INDEX account_entries_by_reference ON account_entries (kind, reference);
CREATE INDEX account_entries_by_txid ON account_entries (txid);
CREATE INDEX open_account_entries ON account_entries (position) WHERE is_open;

-- The stage of each transaction, and its inputs and outputs of the wallet, when its entries were last opened.
CREATE TABLE account_transactions (
    txid        BLOB    PRIMARY KEY CHECK (length(txid) = 32),
    stage       TEXT    NOT NULL,
    involvement INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The last rows of `payments` and `payouts` that are indexed.
CREATE TABLE account_progress (
    id      INTEGER PRIMARY KEY CHECK (id = 1),
    payment INTEGER NOT NULL,
    payout  INTEGER NOT NULL
) STRICT;
INSERT INTO account_progress (id, payment, payout) VALUES (1, 0, 0);

CREATE TABLE account_events (
    sequence      INTEGER PRIMARY KEY AUTOINCREMENT,
    -- Random, so that a restored backup does not mistake a later cursor for one of its own.
    id            TEXT    NOT NULL UNIQUE DEFAULT ('evt_' || lower(hex(randomblob(12)))),
    entry         INTEGER NOT NULL REFERENCES account_entries (position),
    -- When the next event of the entry was recorded.
    superseded_at INTEGER,
    body          TEXT    NOT NULL
) STRICT;
CREATE INDEX account_events_by_entry ON account_events (entry);
CREATE INDEX superseded_account_events ON account_events (superseded_at) WHERE superseded_at IS NOT NULL;

-- The request ids of withdrawals that were reported as cancelled. They may have been refunded, so they are never retried.
CREATE TABLE cancelled_requests (request_id TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;

-- The kinds of events that a webhook gets, and the last account event that was considered for it.
ALTER TABLE webhooks ADD COLUMN topics TEXT NOT NULL DEFAULT 'payment';
ALTER TABLE webhooks ADD COLUMN account_sequence INTEGER NOT NULL DEFAULT 0;

-- The next sync writes the checkpoint again, with the tables below.
DELETE FROM checkpoint;

-- What lists and events need of each settled transaction.
CREATE TABLE checkpoint_transactions (
    -- Never reused, so that it is a cursor also after the checkpoint was discarded.
    sequence     INTEGER PRIMARY KEY AUTOINCREMENT,
    txid         BLOB    NOT NULL UNIQUE CHECK (length(txid) = 32),
    -- As in `webhook_payments`; null if it neither pays nor spends from the wallet's addresses.
    location     TEXT,
    -- Null if the chain excludes it.
    height       INTEGER,
    time         INTEGER,
    received_sat INTEGER NOT NULL,
    sent_sat     INTEGER NOT NULL,
    fee_sat      INTEGER,
    -- The number of its inputs and outputs that are the wallet's.
    involvement  INTEGER NOT NULL
) STRICT;
CREATE INDEX checkpoint_transactions_by_height ON checkpoint_transactions (height, time);

-- Their inputs, by which conflicts are found.
CREATE TABLE checkpoint_spends (
    txid    BLOB    NOT NULL,
    vout    INTEGER NOT NULL,
    spender BLOB    NOT NULL,
    PRIMARY KEY (txid, vout, spender)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER checkpoint_history_discarded AFTER DELETE ON checkpoint BEGIN
    DELETE FROM checkpoint_transactions;
    DELETE FROM checkpoint_spends;
END;

-- The last row of `checkpoint_transactions` that is indexed.
ALTER TABLE account_progress ADD COLUMN settled INTEGER NOT NULL DEFAULT 0;
CREATE INDEX confirmed_account_transactions ON account_transactions (txid) WHERE stage = '"confirmed"';

-- Set in a restored wallet until its application has said how many addresses were issued.
ALTER TABLE account_progress ADD COLUMN lacks_addresses INTEGER NOT NULL DEFAULT 0;
-- Set in a restored wallet until it is reconciled: it lacks the request ids of later payments.
ALTER TABLE payout_queue ADD COLUMN lacks_payments INTEGER NOT NULL DEFAULT 0;

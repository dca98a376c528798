-- Under `synod up`, the network's clock can stand still, jump and go back. Shown times follow it, so what is measured or ordered
-- needs a time of its own. Where the columns are null, `created_at` applies.

-- The business time from which the age of a payout counts.
ALTER TABLE payouts ADD COLUMN queued_at INTEGER;
-- The machine's time when a payment was stored.
ALTER TABLE payments ADD COLUMN stored_at INTEGER;

-- The network's time when a transaction was first seen, if it was not the machine's, which `transactions.first_seen` has.
CREATE TABLE IF NOT EXISTS network_times (
    txid       BLOB PRIMARY KEY CHECK (length(txid) = 32),
    first_seen INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

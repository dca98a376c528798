-- The outputs that stale blocks spend, by which a winning transaction finds all that it replaced.
CREATE TABLE stale_inputs (
    txid  BLOB NOT NULL,
    vout  INTEGER NOT NULL,
    block BLOB NOT NULL,
    PRIMARY KEY (txid, vout, block)
) STRICT, WITHOUT ROWID;

-- Stale blocks whose inputs are yet to be stored.
CREATE TABLE stale_backlog (hash BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;
INSERT INTO stale_backlog SELECT DISTINCT block FROM dropped_transactions;

-- The outputs that stale blocks spend, by which a winning transaction finds all that it replaced.
CREATE TABLE IF NOT EXISTS stale_inputs (
    txid  BYTEA NOT NULL,
    vout  BIGINT NOT NULL,
    block BYTEA NOT NULL,
    PRIMARY KEY (txid, vout, block)
);

-- Stale blocks whose inputs are yet to be stored.
CREATE TABLE IF NOT EXISTS stale_backlog (hash BYTEA PRIMARY KEY);
INSERT INTO stale_backlog SELECT DISTINCT block FROM dropped_transactions;

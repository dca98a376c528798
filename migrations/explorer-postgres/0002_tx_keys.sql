-- As migrations/explorer/0006_tx_keys.sql. The table has another name than before, so that an explorer of an earlier
-- release that still runs on this database fails, and writes no keys of the old form.

CREATE TABLE tx_keys (part BIGINT NOT NULL, head BYTEA NOT NULL, tx_id BIGINT NOT NULL);

DROP TABLE txids;

INSERT INTO tx_keys (part, head, tx_id)
SELECT (SELECT min(parts.id) FROM parts WHERE last_height >= transactions.id >> 20),
    substr(txid, 32, 1) || substr(txid, 31, 1) || substr(txid, 30, 1) || substr(txid, 29, 1)
        || substr(txid, 28, 1) || substr(txid, 27, 1) || substr(txid, 26, 1) || substr(txid, 25, 1)
        || substr(txid, 24, 1) || substr(txid, 23, 1) || substr(txid, 22, 1) || substr(txid, 21, 1)
        || substr(txid, 20, 1) || substr(txid, 19, 1) || substr(txid, 18, 1) || substr(txid, 17, 1),
    id
FROM transactions;

ALTER TABLE tx_keys ADD PRIMARY KEY (part, head, tx_id);

CREATE INDEX blocks_head ON blocks (substr(hash, 30, 3))

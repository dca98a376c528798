-- Transactions are found by the first 16 bytes of their ids as people read them, which are the last ones as they are
-- hashed. So those whose ids begin alike stand together.
CREATE TABLE tx_keys (
    part  INTEGER NOT NULL,
    head  BLOB NOT NULL,
    tx_id INTEGER NOT NULL,
    PRIMARY KEY (part, head, tx_id)
) STRICT, WITHOUT ROWID;

DROP TABLE txids;

INSERT INTO tx_keys (part, head, tx_id)
SELECT (SELECT min(parts.id) FROM parts WHERE last_height >= transactions.id >> 20) AS part,
    unhex(hex(substr(txid, 32, 1)) || hex(substr(txid, 31, 1)) || hex(substr(txid, 30, 1)) || hex(substr(txid, 29, 1))
        || hex(substr(txid, 28, 1)) || hex(substr(txid, 27, 1)) || hex(substr(txid, 26, 1)) || hex(substr(txid, 25, 1))
        || hex(substr(txid, 24, 1)) || hex(substr(txid, 23, 1)) || hex(substr(txid, 22, 1)) || hex(substr(txid, 21, 1))
        || hex(substr(txid, 20, 1)) || hex(substr(txid, 19, 1)) || hex(substr(txid, 18, 1)) || hex(substr(txid, 17, 1))) AS head,
    id
FROM transactions
ORDER BY part, head;

-- Blocks are found by the first six digits of their hashes.
CREATE INDEX blocks_head ON blocks (substr(hash, 30, 3));

-- Transactions and drafts in the order in which the wallet learned of them. Unlike heights and times, that order never
-- changes, and it does not mix the times of blocks with the wallet's clock.
CREATE TABLE payment_list (
    position INTEGER PRIMARY KEY,
    txid     BLOB    NOT NULL UNIQUE CHECK (length(txid) = 32),
    -- The unsigned transaction of a draft.
    draft    BLOB
) STRICT;

INSERT INTO payment_list (txid)
    SELECT txid FROM transactions AS known WHERE raw IS NOT NULL
    ORDER BY coalesce((SELECT min(created_at) FROM payments WHERE txid = known.txid), first_seen,
                      (SELECT min(block_time) FROM anchors WHERE txid = known.txid)),
             (SELECT min(id) FROM payments WHERE txid = known.txid),
             (SELECT min(height) FROM anchors WHERE txid = known.txid);

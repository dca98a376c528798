-- What settled transactions amount to, so that a wallet opens without them. All of it is derived from the other tables.
CREATE TABLE checkpoint (
    id     INTEGER PRIMARY KEY CHECK (id = 1),
    height INTEGER NOT NULL
) STRICT;

-- The outputs that were unspent at that height. `spends_own_coins` describes their transaction.
CREATE TABLE checkpoint_coins (
    txid             BLOB    NOT NULL CHECK (length(txid) = 32),
    vout             INTEGER NOT NULL,
    height           INTEGER NOT NULL,
    spends_own_coins INTEGER NOT NULL,
    PRIMARY KEY (txid, vout)
) STRICT, WITHOUT ROWID;

-- The wallet's scripts and the stake scripts that were paid.
CREATE TABLE checkpoint_scripts (script BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;

-- The transactions that the checkpoint does not include.
CREATE TABLE unsettled (txid BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;
INSERT INTO unsettled SELECT txid FROM transactions;
CREATE TRIGGER transaction_added AFTER INSERT ON transactions
    BEGIN INSERT INTO unsettled VALUES (new.txid) ON CONFLICT DO NOTHING; END;

-- A reorganization or a rescan that reaches the checkpoint discards it, in the same commit.
CREATE TRIGGER block_removed AFTER DELETE ON blocks
    BEGIN DELETE FROM checkpoint WHERE height = old.height; END;
CREATE TRIGGER block_replaced AFTER UPDATE ON blocks WHEN new.hash != old.hash
    BEGIN DELETE FROM checkpoint WHERE height >= old.height; END;
CREATE TRIGGER anchor_added AFTER INSERT ON anchors
    BEGIN DELETE FROM checkpoint WHERE height >= new.height; END;
CREATE TRIGGER position_changed AFTER UPDATE OF synced_height ON wallet
    BEGIN DELETE FROM checkpoint WHERE height > coalesce(new.synced_height, -1); END;
CREATE TRIGGER checkpoint_discarded AFTER DELETE ON checkpoint BEGIN
    DELETE FROM checkpoint_coins;
    DELETE FROM checkpoint_scripts;
    DELETE FROM unsettled;
    INSERT INTO unsettled SELECT txid FROM transactions;
END;

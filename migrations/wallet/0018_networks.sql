-- The networks that the wallet was used on. Only its main database, `NAME.sqlite`, has rows here.
CREATE TABLE networks (
    -- The network's database is `NAME.KEY.sqlite`, or the main one if the key is empty.
    key         TEXT    PRIMARY KEY,
    chain_id    TEXT,
    first_block TEXT,
    instance    TEXT,
    -- The number of the instance's snapshot reverts that the database has followed.
    reverts     INTEGER NOT NULL CHECK (reverts >= 0),
    -- A hash of the explorer's URL, and a number that is highest for the network that was used last.
    explorer    TEXT    NOT NULL,
    last_use    INTEGER NOT NULL
) STRICT;

-- Whether the database of a further network has copied its records from the main one.
ALTER TABLE wallet ADD COLUMN has_inherited INTEGER NOT NULL DEFAULT 0;

-- The databases of the other networks, in a backup and until their first use after its restore.
CREATE TABLE packed_databases (
    key      TEXT PRIMARY KEY,
    contents BLOB NOT NULL
) STRICT;

-- The request ids that a revert has freed. A revert to a later snapshot brings their payments back.
CREATE TABLE undone_requests (
    payment    INTEGER PRIMARY KEY REFERENCES payments (id) ON DELETE CASCADE,
    request_id TEXT    NOT NULL
) STRICT;

-- What payee files and payment URIs call each recipient, by the stable id of the payment.
CREATE TABLE recipient_labels (
    payment_id BLOB    NOT NULL CHECK (length(payment_id) = 32),
    position   INTEGER NOT NULL,
    address    TEXT    NOT NULL,
    amount_sat INTEGER NOT NULL,
    label      TEXT,
    PRIMARY KEY (payment_id, position)
) STRICT, WITHOUT ROWID;

-- What the wallet had when its restore began. It means nothing unless `restore.is_reconciling` is set.
CREATE TABLE IF NOT EXISTS restored_copy (
    id                 INTEGER PRIMARY KEY CHECK (id = 1),
    -- What has begun the restore. It is `other` after a declaration, and for a copy of a wallet that was being restored.
    origin             TEXT    NOT NULL DEFAULT 'other' CHECK (origin IN ('backup', 'files', 'seed', 'other')),
    last_request       INTEGER NOT NULL DEFAULT 0,
    last_payment       INTEGER NOT NULL DEFAULT 0,
    last_position      INTEGER NOT NULL DEFAULT 0,
    -- The table `revealed` as a JSON object, with the descriptor ids in hex.
    revealed           TEXT    NOT NULL DEFAULT '{}',
    -- The last position of `payment_list` when the highest index was given.
    addresses_position INTEGER NOT NULL DEFAULT 0,
    -- Set once the move of all coins is irreversible, or was waived.
    is_moved           INTEGER NOT NULL DEFAULT 0
) STRICT;

-- What an application has repeated, or the operator has confirmed, since the restore began.
CREATE TABLE IF NOT EXISTS confirmations (
    kind TEXT NOT NULL CHECK (kind IN ('request', 'payment', 'token', 'batch')),
    id   TEXT NOT NULL,
    PRIMARY KEY (kind, id)
) STRICT;

-- A reconciliation goes on, and a backup begins one. A wallet that has had a transaction since its backup, without a stopped
-- queue, is in use and stays so.
INSERT OR IGNORE INTO restored_copy (id, origin, last_request, last_payment, last_position, revealed)
    SELECT 1, iif(is_backup AND NOT is_reconciling, 'backup', 'other'),
        (SELECT coalesce(max(request), 0) FROM requests), (SELECT coalesce(max(id), 0) FROM payments),
        (SELECT coalesce(max(position), 0) FROM payment_list), (SELECT json_group_object(hex(descriptor_id), last_index) FROM revealed)
    FROM restore;
UPDATE restore SET is_reconciling = 1, lacks_addresses = 1
    WHERE is_reconciling OR is_backup AND backup_position >= (SELECT last_position FROM restored_copy);

-- What callers have asked for (ADR 31).
CREATE TABLE requests (
    request      INTEGER PRIMARY KEY AUTOINCREMENT,
    key          TEXT,
    -- A variant of `Purpose`, and its content as JSON.
    kind         TEXT    NOT NULL,
    details      TEXT    NOT NULL DEFAULT 'null',
    -- The options, and the given fee rate in sat/kwu, that a repetition must have; null where they were not recorded.
    fingerprint  TEXT,
    fee_rate     INTEGER,
    label        TEXT,
    metadata     TEXT    NOT NULL DEFAULT '{}',
    -- The id and the label of the wallet token that made it.
    token        TEXT,
    token_label  TEXT,
    -- Set if its fee is raised like that of a batch.
    raises_fee   INTEGER NOT NULL DEFAULT 0,
    instruction  TEXT    NOT NULL DEFAULT 'pay' CHECK (instruction IN ('pay', 'hold', 'cancel')),
    is_psbt      INTEGER NOT NULL DEFAULT 0,
    is_single    INTEGER NOT NULL DEFAULT 0,
    -- Set while a snapshot revert has freed its key. A revert to a later snapshot brings it back.
    is_undone    INTEGER NOT NULL DEFAULT 0,
    requested_at INTEGER NOT NULL DEFAULT (unixepoch())
) STRICT;
CREATE INDEX requests_by_key ON requests (key) WHERE key IS NOT NULL;
CREATE INDEX raising_requests ON requests (request) WHERE raises_fee;

-- SQLite cannot drop a unique column, so these tables are created again. Dropping `payments` empties those that refer to it.
-- The attempts of one key become the request with the number of the newest; payouts and contract spends follow.
CREATE TABLE old_payments AS
    SELECT *, coalesce(request_id, retried_request_id) AS key,
           max(id) OVER same_key AS number, min(created_at) OVER same_key AS requested_at
    FROM payments WINDOW same_key AS (PARTITION BY coalesce(request_id, retried_request_id, id));
CREATE TABLE old_payouts AS
    SELECT *, (SELECT coalesce(max(id), 0) FROM payments) + row_number() OVER (ORDER BY id) AS number FROM payouts;
CREATE TABLE old_spends AS
    SELECT *, (SELECT coalesce(max(id), 0) FROM payments) + (SELECT count(*) FROM payouts) + rowid AS number FROM contract_spends;
CREATE TABLE old_reservations AS SELECT * FROM reservations;
CREATE TABLE old_psbts AS SELECT * FROM draft_psbts;
CREATE TABLE old_sequences AS SELECT * FROM sqlite_sequence WHERE name IN ('payments', 'payouts');

INSERT INTO requests (request, key, kind, details, fingerprint, label, instruction, is_psbt, is_undone, requested_at)
    SELECT id, coalesce(key, undone.request_id),
           CASE WHEN request = '' THEN 'external'
                WHEN request GLOB '[[]*' THEN 'payment'
                WHEN request GLOB 'record *' THEN 'record'
                WHEN NOT json_valid(request) OR request -> 'data' IS NOT NULL THEN 'stamp'
                WHEN request -> 'payouts' IS NOT NULL THEN 'batch'
                WHEN coalesce(request -> 'bump', request -> 'cancel', request -> 'cpfp') IS NOT NULL THEN 'amendment'
                WHEN request -> 'raw' IS NOT NULL THEN 'raw'
                WHEN request -> 'consolidate' IS NOT NULL THEN 'consolidation'
                ELSE 'stake' END,
           request, options, iif(options GLOB '[[]*', substr(options, 1, instr(options || char(10), char(10)) - 1) ->> '$[#-1]', NULL),
           iif(key IN (SELECT request_id FROM cancelled_requests), 'cancel', 'pay'),
           expires_at IS NOT NULL OR raw IS NULL, key IS NULL AND undone.request_id IS NOT NULL, requested_at
    FROM old_payments LEFT JOIN undone_requests AS undone ON payment = id WHERE id = number;
INSERT INTO requests (requested_at, request, key, kind, details, fingerprint)
    SELECT created_at, number, request_id, iif(request GLOB '{"sweep"*', 'sweep', 'contract'), substr(request, 1, line_end - 1), substr(request, line_end)
    FROM (SELECT *, instr(request || char(10), char(10)) AS line_end FROM old_spends);
UPDATE requests SET details = CASE
    WHEN kind IN ('external', 'consolidation') THEN 'null'
    WHEN kind = 'raw' THEN details -> 'raw'
    WHEN kind = 'amendment' THEN (
        SELECT json_object('amendment', field.key, 'txid', field.value, 'sat_per_kwu', details ->> 'sat_per_kwu',
                           'fee_from_amount', json(coalesce(details -> 'max', 'false')))
        FROM json_each(details) AS field WHERE field.key IN ('bump', 'cancel', 'cpfp'))
    ELSE json_quote(details) END
    WHERE kind NOT IN ('payment', 'batch');

-- Metadata and fee rate were further lines of the options. A retry without metadata showed that of an earlier attempt.
UPDATE requests SET metadata = substr(rest, 1, instr(rest || char(10), char(10)) - 1)
    FROM (SELECT number, max(id), substr(options, instr(options, char(10) || 'metadata ') + 10) AS rest
          FROM old_payments WHERE instr(options, char(10) || 'metadata ') GROUP BY number)
    WHERE request = number;
UPDATE requests SET fingerprint = substr(fingerprint, 1, instr(fingerprint, char(10)) - 1),
                    fee_rate = CAST(substr(fingerprint, nullif(instr(fingerprint, char(10) || 'sat/kwu '), 0) + 9) AS INTEGER)
    WHERE instr(fingerprint, char(10));

INSERT INTO requests (requested_at, request, key, kind, details, label, metadata, instruction)
    SELECT created_at, number, request_id, 'payout', json_array(json_array(address, amount_sat)), label, metadata, iif(stage = 'cancelled', 'cancel', 'pay')
    FROM old_payouts;

-- The key of a PSBT was only in its stored response, whose txid has the reverse byte order.
CREATE TABLE old_psbt_keys AS
    WITH RECURSIVE reversal (key, responded_at, shown, reversed) AS (
        SELECT request_id, created_at, coalesce(CAST(body AS TEXT) ->> 'txid', CAST(body AS TEXT) ->> '$.psbts[0].txid'), ''
        FROM responses WHERE route IN ('/v1/wallets/{name}/psbts', '/v1/wallets/{name}/stake/psbts')
        UNION ALL
        SELECT key, responded_at, shown, substr(shown, length(reversed) + 1, 2) || reversed FROM reversal WHERE length(reversed) < 64)
    SELECT key, shown,
           (SELECT max(id) FROM payments WHERE txid = unhex(reversed) AND expires_at IS NOT NULL AND created_at <= responded_at) AS number
    FROM reversal WHERE length(reversed) = 64;
UPDATE requests SET key = old.key,
                    instruction = iif(EXISTS (SELECT 1 FROM account_entries AS entry
                                              WHERE entry.kind = 'withdrawal' AND id = shown AND state = 'cancelled'), 'cancel', 'pay')
    FROM old_psbt_keys AS old WHERE request = number AND requests.key IS NULL;
-- Where a PSBT and a payment have made the same request, either may have paid it.
UPDATE requests AS own SET is_single = 1
    WHERE EXISTS (SELECT 1 FROM requests WHERE key = own.key AND details = own.details AND is_psbt != own.is_psbt AND NOT is_undone);
UPDATE account_entries SET reference = key FROM old_psbt_keys WHERE kind = 'withdrawal' AND id = shown AND reference IS NULL;

DROP TABLE cancelled_requests;
DROP TABLE undone_requests;
DROP TABLE contract_spends;
DROP TABLE payouts;
DROP TABLE payments;

-- The attempts of requests. `draft`: a PSBT is out to be signed elsewhere; `signed`: to be broadcast (again).
CREATE TABLE payments (
    id         INTEGER PRIMARY KEY AUTOINCREMENT,
    request    INTEGER NOT NULL REFERENCES requests,
    state      TEXT    NOT NULL CHECK (state IN ('draft', 'signed', 'broadcast', 'failed', 'released', 'replaced')),
    end_reason TEXT    CHECK (end_reason IN ('rejected', 'undone', 'conflicted', 'lost')),
    txid       BLOB    NOT NULL CHECK (length(txid) = 32),
    raw        BLOB,
    -- For people only.
    error      TEXT,
    created_at INTEGER NOT NULL,
    expires_at INTEGER,
    -- Set while the wallet checks that the network still has a payment that spends none of the wallet's coins.
    is_tracked INTEGER NOT NULL DEFAULT 0 CHECK (is_tracked IN (0, 1))
) STRICT;
INSERT INTO payments
    SELECT id, number, state,
           CASE WHEN error = 'undone by a snapshot revert' THEN 'undone'
                WHEN error IN ('one of its coins was spent by another transaction or no longer exists',
                               'a transaction that it depends on was replaced') AND state != 'signed' THEN 'lost'
                -- A node may have kept a transaction with missing inputs.
                WHEN state = 'failed' AND NOT instr(error, 'missingorspent') AND NOT instr(error, 'missing-inputs') THEN 'rejected' END,
           txid, raw, error, created_at, expires_at, is_tracked
    FROM old_payments;
CREATE INDEX payments_by_request ON payments (request);
CREATE INDEX payments_by_state ON payments (state);
CREATE INDEX payments_by_txid ON payments (txid);
CREATE INDEX tracked_payments ON payments (state) WHERE is_tracked = 1;
CREATE INDEX conflicted_payments ON payments (id) WHERE end_reason = 'conflicted';
INSERT OR IGNORE INTO reservations SELECT * FROM old_reservations;
INSERT OR IGNORE INTO draft_psbts SELECT * FROM old_psbts;

-- The queue. `batch` is the first attempt of a payout's batch, and `attempt` the newest that includes it. Address and amount
-- repeat the request's, for selection.
CREATE TABLE payouts (
    id         INTEGER PRIMARY KEY AUTOINCREMENT,
    request    INTEGER NOT NULL UNIQUE REFERENCES requests,
    address    TEXT    NOT NULL,
    amount_sat INTEGER NOT NULL CHECK (amount_sat > 0),
    created_at INTEGER NOT NULL,
    stage      TEXT    NOT NULL DEFAULT 'queued' CHECK (stage IN ('queued', 'cancelled', 'batched')),
    batch      INTEGER REFERENCES payments (id),
    attempt    INTEGER REFERENCES payments (id),
    -- Why a queued payout is held, or was left out of the last batch.
    error      TEXT,
    -- The id of a token with limits, and its `TokenLimits` without the addresses (ADR 33).
    limited_by TEXT,
    limits     TEXT,
    -- The fees that count toward those limits, and when the last was added.
    charged_sat INTEGER NOT NULL DEFAULT 0,
    charged_at INTEGER,
    -- Its fees at the queue's maximum rate, which count instead while they are higher.
    allowance_sat INTEGER NOT NULL DEFAULT 0,
    -- Why the last retry or fee bump of its batch exceeded the limits.
    refusal    TEXT,
    -- A `PayoutHold` and a `PayoutDecision`.
    hold       TEXT,
    decision   TEXT,
    CHECK ((stage = 'batched') = (batch IS NOT NULL AND attempt IS NOT NULL))
) STRICT;
INSERT INTO payouts (id, request, address, amount_sat, created_at, stage, batch, attempt, error)
    SELECT id, number, address, amount_sat, created_at, stage, batch, attempt, error FROM old_payouts;
CREATE INDEX payouts_by_stage ON payouts (stage);
CREATE INDEX limited_payouts ON payouts (limited_by, stage, charged_at) WHERE limited_by IS NOT NULL;
CREATE INDEX refused_payouts ON payouts (id) WHERE refusal IS NOT NULL;
CREATE INDEX payouts_by_batch ON payouts (batch, address, amount_sat) WHERE batch IS NOT NULL;

-- What a repeated contract spend or sweep gets again. The PSBT has no secrets.
CREATE TABLE contract_spends (
    request    INTEGER PRIMARY KEY REFERENCES requests,
    branch     TEXT    NOT NULL,
    psbt       BLOB    NOT NULL,
    coins_left INTEGER NOT NULL CHECK (coins_left >= 0)
) STRICT;
INSERT INTO contract_spends SELECT number, branch, psbt, coins_left FROM old_spends;

DELETE FROM sqlite_sequence WHERE name IN (SELECT name FROM old_sequences) OR (name IN ('payments', 'payouts', 'requests') AND seq = 0);
INSERT INTO sqlite_sequence SELECT * FROM old_sequences;
DROP TABLE old_payments;
DROP TABLE old_payouts;
DROP TABLE old_spends;
DROP TABLE old_reservations;
DROP TABLE old_psbts;
DROP TABLE old_psbt_keys;
DROP TABLE old_sequences;

-- What the wallet knows about being a restored copy.
CREATE TABLE restore (
    id              INTEGER PRIMARY KEY CHECK (id = 1),
    -- Set in a backup until it is reconciled: it lacks later requests.
    is_backup       INTEGER NOT NULL,
    -- Set while the queue is stopped, and payouts claim what has paid them.
    is_reconciling  INTEGER NOT NULL,
    -- The last position of `payment_list` that its backup had; 0 if that is unknown, null if it was never restored.
    backup_position INTEGER,
    -- Set until its application has said how many addresses were issued.
    lacks_addresses INTEGER NOT NULL,
    -- Spends up to this height precede the import or the upgrade; null until the first sync has ended.
    watched_from    INTEGER
) STRICT;
INSERT INTO restore
    SELECT 1, lacks_payments, is_restored, backup_position, lacks_addresses,
           (SELECT (SELECT max(height) FROM blocks) FROM wallet WHERE synced_at IS NOT NULL)
    FROM payout_queue, account_progress;
ALTER TABLE payout_queue DROP is_restored;
ALTER TABLE payout_queue DROP lacks_payments;
ALTER TABLE payout_queue DROP backup_position;
ALTER TABLE account_progress DROP lacks_addresses;

-- Spends of the wallet's coins that had no attempt when a sync found them.
CREATE TABLE unexplained_spends (
    txid   BLOB PRIMARY KEY CHECK (length(txid) = 32),
    -- Only an open one holds requests. A later reconciliation can claim any but a dismissed one.
    status TEXT NOT NULL CHECK (status IN ('open', 'explained', 'reconciled', 'dismissed'))
) STRICT, WITHOUT ROWID;
CREATE INDEX unexplained_spends_by_status ON unexplained_spends (status);

-- Limited tokens that were revoked. A request that was running then can still reach the queue.
CREATE TABLE revoked_tokens (token TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;

-- What a fee-raising child pays for each batch among its ancestors.
CREATE TABLE fee_children (
    parent  BLOB    NOT NULL CHECK (length(parent) = 32),
    child   BLOB    NOT NULL CHECK (length(child) = 32),
    fee_sat INTEGER NOT NULL CHECK (fee_sat >= 0),
    PRIMARY KEY (parent, child)
) STRICT, WITHOUT ROWID;

-- A `SurplusSweep`, the checksum of its target's descriptors, and why the last sweep failed.
CREATE TABLE surplus_sweep (
    id       INTEGER PRIMARY KEY CHECK (id = 1),
    sweep    TEXT    NOT NULL,
    checksum TEXT    NOT NULL,
    error    TEXT
) STRICT;

-- Whether the last event reported a payout as held, or a deposit as immature.
ALTER TABLE account_entries ADD COLUMN is_waiting INTEGER NOT NULL DEFAULT 0;

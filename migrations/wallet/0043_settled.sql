-- The entries whose present state has no event yet, because a restore holds it back.
CREATE TABLE IF NOT EXISTS withheld_entries (
    kind  TEXT    NOT NULL,
    entry INTEGER NOT NULL,
    PRIMARY KEY (kind, entry)
) STRICT, WITHOUT ROWID;

-- A confirmed withdrawal or payout waits until its block is irreversible. The others count as reported settled, and get no event.
-- Entries have the txid in reversed byte order.
WITH RECURSIVE reversed (rest, displayed) AS (
    SELECT lower(hex(txid)), '' FROM account_transactions AS marked WHERE stage != '"settled"' AND NOT EXISTS (
        SELECT 1 FROM anchors JOIN blocks USING (height) WHERE txid = marked.txid AND hash = block_hash
        AND (height <= (SELECT height FROM last_final) OR NOT (SELECT has_finality FROM engine) AND height + 5 <= (SELECT max(height) FROM blocks)))
    UNION ALL
    SELECT substr(rest, 3), substr(rest, 1, 2) || displayed FROM reversed WHERE rest != ''
)
UPDATE account_entries SET is_waiting = 1
    WHERE kind != 'deposit' AND state = 'confirmed' AND txid IN (SELECT displayed FROM reversed WHERE rest = '');
-- A reader that begins at the start learns it from their last events.
UPDATE account_events SET body = json_set(body, '$.' || kind || '.settled', json('true')) FROM account_entries
    WHERE position = entry AND superseded_at IS NULL AND kind != 'deposit' AND state = 'confirmed' AND NOT is_waiting;

CREATE INDEX IF NOT EXISTS account_events_by_type ON account_events (json_extract(body, '$.type'));

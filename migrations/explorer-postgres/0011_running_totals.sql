-- Running totals, so that a sum over a range costs two lookups.

-- The part of funded_sat that coinbases paid. A coinbase has position 0 in its block.
ALTER TABLE history ADD COLUMN IF NOT EXISTS mined_sat BIGINT NOT NULL DEFAULT 0;
-- An explorer of an earlier release that is still running must fail to add blocks, or their sums would be wrong.
ALTER TABLE history ALTER COLUMN mined_sat DROP DEFAULT;
UPDATE history SET mined_sat = sums.mined_sat
FROM (SELECT part, script, tx_id, sum(amount_sat) OVER (PARTITION BY part, script ORDER BY tx_id) AS mined_sat
      FROM (SELECT own.part, own.script, own.tx_id,
                CASE WHEN (own.tx_id & 1048575) > 0 THEN 0 ELSE own.funded_sat
                    - coalesce(lag(own.funded_sat) OVER (PARTITION BY own.part, own.script ORDER BY own.tx_id), 0)
                END AS amount_sat
            FROM (SELECT DISTINCT part, script FROM history WHERE (tx_id & 1048575) = 0) AS miners CROSS JOIN history AS own
            WHERE own.part = miners.part AND own.script = miners.script) AS amounts) AS sums
WHERE history.part = sums.part AND history.script = sums.script AND history.tx_id = sums.tx_id;

-- The totals of all blocks up to every eighth height, as numbers of eight bytes. The explorer fills it when it starts.
CREATE TABLE IF NOT EXISTS block_totals (height BIGINT PRIMARY KEY, totals BYTEA NOT NULL);

CREATE INDEX IF NOT EXISTS stake_slashes_owner ON stake_events (owner, id) WHERE kind = 'slash';
CREATE INDEX IF NOT EXISTS stake_slashes_delegate ON stake_events (delegate, id) WHERE kind = 'slash';

-- Without statistics on this table, lookups scan whole indexes. The explorer renews them with each new part.
ANALYZE parts;

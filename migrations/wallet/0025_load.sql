-- Set on a cancelled withdrawal that no node ever had. The end of a conflict cannot bring it back.
ALTER TABLE account_entries ADD COLUMN is_refused INTEGER NOT NULL DEFAULT 0;
CREATE INDEX revivable_withdrawals ON account_entries (position) WHERE kind = 'withdrawal' AND state = 'cancelled' AND NOT is_refused;

CREATE INDEX held_payouts ON payouts (stage) WHERE hold IS NOT NULL;

-- What each payout counts toward the daily limit of its token. `hour` is in Unix time, or -1 while the payout is queued.
CREATE VIEW token_charges AS
    SELECT id, limited_by AS token, stage, charged_at, iif(stage = 'queued', -1, coalesce(charged_at, 0) / 3600) AS hour,
           CASE WHEN decision IS NOT NULL THEN 0
                WHEN stage = 'batched' THEN amount_sat + max(charged_sat, allowance_sat)
                ELSE iif(hold IS NULL, amount_sat, 0) END AS sat
    FROM payouts WHERE limited_by IS NOT NULL AND stage != 'cancelled';

-- The sums of that view, so that a new payout does not read its token's whole day. Only the triggers write them.
-- Payouts are never deleted.
CREATE TABLE token_usage (
    token TEXT    NOT NULL,
    hour  INTEGER NOT NULL,
    count INTEGER NOT NULL,
    sat   INTEGER NOT NULL,
    PRIMARY KEY (token, hour)
) STRICT, WITHOUT ROWID;
INSERT INTO token_usage SELECT token, hour, count(*), sum(sat) FROM token_charges GROUP BY token, hour;
CREATE TRIGGER charge_added AFTER INSERT ON payouts WHEN new.limited_by IS NOT NULL BEGIN
    INSERT INTO token_usage SELECT token, hour, 1, sat FROM token_charges WHERE id = new.id
        ON CONFLICT DO UPDATE SET count = count + excluded.count, sat = sat + excluded.sat;
END;
CREATE TRIGGER charge_changing BEFORE UPDATE ON payouts WHEN old.limited_by IS NOT NULL BEGIN
    INSERT INTO token_usage SELECT token, hour, -1, -sat FROM token_charges WHERE id = old.id
        ON CONFLICT DO UPDATE SET count = count + excluded.count, sat = sat + excluded.sat;
END;
CREATE TRIGGER charge_changed AFTER UPDATE ON payouts WHEN new.limited_by IS NOT NULL BEGIN
    INSERT INTO token_usage SELECT token, hour, 1, sat FROM token_charges WHERE id = new.id
        ON CONFLICT DO UPDATE SET count = count + excluded.count, sat = sat + excluded.sat;
END;

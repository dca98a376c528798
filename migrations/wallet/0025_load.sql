-- Set on a cancelled withdrawal that no node ever had. The end of a conflict cannot bring it back.
ALTER TABLE account_entries ADD COLUMN is_refused INTEGER NOT NULL DEFAULT 0;
CREATE INDEX revivable_withdrawals ON account_entries (position) WHERE kind = 'withdrawal' AND state = 'cancelled' AND NOT is_refused;

-- In a restored wallet, the last position of `payment_list` that its backup had; 0 if that is unknown.
ALTER TABLE payout_queue ADD COLUMN backup_position INTEGER;
UPDATE payout_queue SET backup_position = 0 WHERE is_restored;

-- The caller's metadata as JSON.
ALTER TABLE payouts ADD COLUMN metadata TEXT NOT NULL DEFAULT '{}';

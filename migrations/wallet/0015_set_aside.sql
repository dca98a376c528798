-- Why a queued payout was left out of the last batch.
ALTER TABLE payouts ADD COLUMN error TEXT;

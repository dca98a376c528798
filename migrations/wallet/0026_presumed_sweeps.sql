-- The recipient of a spend that a reconciliation has taken for a sweep. A payment or payout to that address looks the same, so the
-- spend stays open.
ALTER TABLE unexplained_spends ADD COLUMN swept_to TEXT;

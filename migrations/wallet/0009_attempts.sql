-- The options of a request that are compared when its id is reused; null where they were not recorded.
ALTER TABLE payments ADD COLUMN options TEXT;

-- The request id of an attempt that has passed it on to a retry.
ALTER TABLE payments ADD COLUMN retried_request_id TEXT;
CREATE INDEX payments_by_retried_request ON payments (retried_request_id) WHERE retried_request_id IS NOT NULL;

-- Set while the wallet checks that the network still has a payment that spends none of the wallet's coins.
ALTER TABLE payments ADD COLUMN is_tracked INTEGER NOT NULL DEFAULT 0 CHECK (is_tracked IN (0, 1));
CREATE INDEX tracked_payments ON payments (state) WHERE is_tracked = 1;

-- Before this version, an interrupted sync could advance the position without storing its transactions. Scan again.
UPDATE wallet SET synced_height = NULL, watched_external = 0, watched_internal = 0, revision = revision + 1;

-- Set on an attempt that has ended, once its request is known to be settled or cancelled. It only spares examining that again.
ALTER TABLE payments ADD COLUMN is_closed INTEGER NOT NULL DEFAULT 0;
-- A PSBT is released when its transaction reaches the network.
UPDATE payments SET is_closed = 1 WHERE state = 'released' AND txid IN (
    SELECT txid FROM anchors JOIN blocks USING (height) WHERE hash = block_hash AND height + 5 <= (SELECT max(height) FROM blocks));
CREATE INDEX unclosed_payments ON payments (id) WHERE state IN ('failed', 'released', 'replaced') AND NOT is_closed;

-- The attempts whose end may have left a batch failed, or an application's withdrawal suspended.
CREATE VIEW ended_attempts AS
    SELECT id FROM payments INDEXED BY unclosed_payments CROSS JOIN requests USING (request)
    WHERE state IN ('failed', 'released', 'replaced') AND NOT is_closed
      AND (kind = 'batch' OR kind = 'payment' AND key IS NOT NULL AND NOT is_undone AND end_reason IS NOT 'rejected');

-- Until when a service follows the wallet without a request, because it has issued a labelled address.
CREATE TABLE expected_deposits (
    id         INTEGER PRIMARY KEY CHECK (id = 1),
    expires_at INTEGER NOT NULL
) STRICT;

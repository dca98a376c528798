-- A spend that may have paid the request of this ended attempt, and was still unclaimed at the end of a reconciliation.
ALTER TABLE payments ADD COLUMN suspected_payer BLOB;
CREATE INDEX suspected_payers ON payments (suspected_payer) WHERE suspected_payer IS NOT NULL;

-- With such a spend, a rejected attempt also leaves its withdrawal suspended.
DROP VIEW ended_attempts;
CREATE VIEW ended_attempts AS
    SELECT id FROM payments INDEXED BY unclosed_payments CROSS JOIN requests USING (request)
    WHERE state IN ('failed', 'released', 'replaced') AND NOT is_closed
      AND (kind = 'batch' OR kind = 'payment' AND key IS NOT NULL AND NOT is_undone
           AND (end_reason IS NOT 'rejected' OR suspected_payer IS NOT NULL));

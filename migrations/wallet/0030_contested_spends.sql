-- Earlier versions let one output explain two requests. The wallet explains each spend again, unless it needs a claim.
UPDATE unexplained_spends SET status = 'open' WHERE status = 'explained';

-- The same can have happened to a reconciled or dismissed spend. Only its inputs show that, so the wallet reviews it when it is opened.
ALTER TABLE restore ADD COLUMN needs_review INTEGER NOT NULL DEFAULT 0;
UPDATE restore SET needs_review = EXISTS (SELECT 1 FROM unexplained_spends WHERE status != 'open');

-- The orders that any of the spends has confirmed get an event if their state changes. Entries have the txid in reversed byte order.
WITH RECURSIVE reversed (rest, displayed) AS (
    SELECT lower(hex(txid)), '' FROM unexplained_spends
    UNION ALL
    SELECT substr(rest, 3), substr(rest, 1, 2) || displayed FROM reversed WHERE rest != ''
)
UPDATE account_entries SET is_open = 1 WHERE kind != 'deposit' AND txid IN (SELECT displayed FROM reversed WHERE rest = '');

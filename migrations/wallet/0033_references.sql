-- The references of a payment or payout, as a JSON object by address. They are no part of the fingerprint.
ALTER TABLE requests ADD COLUMN payee_references TEXT NOT NULL DEFAULT '{}';

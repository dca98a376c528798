-- The coinbase outputs that are first balances, as JSON; null until the network's explorer has reported them.
ALTER TABLE networks ADD COLUMN allocation TEXT;

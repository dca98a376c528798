-- Finds the latest payments without scanning empty blocks.
CREATE INDEX IF NOT EXISTS blocks_with_payments ON blocks (height, tx_count) WHERE tx_count > 1;

-- Whose reward each block is where rewards accrue: its outputs pay what earlier blocks earned.
CREATE TABLE IF NOT EXISTS pool_payees (
    height      BIGINT PRIMARY KEY,
    script      BYTEA NOT NULL,
    -- As `history.script`.
    script_hash BYTEA NOT NULL
);
CREATE INDEX IF NOT EXISTS pool_payees_script ON pool_payees (script_hash, height);

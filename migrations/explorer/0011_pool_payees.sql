-- Whose reward each block is where rewards accrue: its outputs pay what earlier blocks earned.
CREATE TABLE pool_payees (
    height      INTEGER PRIMARY KEY,
    script      BLOB NOT NULL,
    -- As `history.script`.
    script_hash BLOB NOT NULL
) STRICT;
CREATE INDEX pool_payees_script ON pool_payees (script_hash, height);

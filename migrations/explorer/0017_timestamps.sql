-- `payment_references` also has the hash of each timestamp, after a zero byte, which no reference contains.
-- The explorer adds those of earlier blocks when it starts. They are in a script of 34 bytes: OP_RETURN and one push.

INSERT OR IGNORE INTO reference_backlog SELECT id FROM transactions WHERE instr(raw, x'226a20') > 0;

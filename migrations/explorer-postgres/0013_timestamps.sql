-- `payment_references` also has the hash of each timestamp, after a zero byte, which no reference contains.
-- The explorer adds those of earlier blocks when it starts. They are in a script of 34 bytes: OP_RETURN and one push.

INSERT INTO reference_backlog SELECT id FROM transactions WHERE position('\x226a20'::BYTEA IN raw) > 0 ON CONFLICT DO NOTHING;

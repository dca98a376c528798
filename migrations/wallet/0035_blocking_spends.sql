-- Whether the spend has blocked a repeated request. The end of a reconciliation then leaves it open.
ALTER TABLE unexplained_spends ADD COLUMN has_blocked INTEGER NOT NULL DEFAULT 0;

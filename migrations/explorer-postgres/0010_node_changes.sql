-- 1 if the index left its branch because the explorer moved to another node.
ALTER TABLE reorgs ADD COLUMN IF NOT EXISTS is_node_change BIGINT NOT NULL DEFAULT 0;

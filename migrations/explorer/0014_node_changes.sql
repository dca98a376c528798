-- 1 if the index left its branch because the explorer moved to another node.
ALTER TABLE reorgs ADD COLUMN is_node_change INTEGER NOT NULL DEFAULT 0;

-- Each database stores the first balances of its chain, because a wallet that belongs to one network has no row in `networks`.
-- A sync fills the column; null means that none are known.
ALTER TABLE wallet ADD COLUMN allocation TEXT;
UPDATE wallet SET allocation = (SELECT networks.allocation FROM networks WHERE key = '');
ALTER TABLE networks DROP COLUMN allocation;

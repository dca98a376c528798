-- The name of the network's coin, as its explorer last reported it.
ALTER TABLE networks ADD COLUMN ticker TEXT;

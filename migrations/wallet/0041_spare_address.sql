-- The receiving address that `address unused` has last revealed. Any other one may belong to a customer.
CREATE TABLE IF NOT EXISTS spare_address (
    id            INTEGER PRIMARY KEY CHECK (id = 1),
    address_index INTEGER NOT NULL
) STRICT;

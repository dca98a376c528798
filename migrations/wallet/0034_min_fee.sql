-- The minimum fee rate of the network's chain spec, as its explorer last reported it. Offline payments pay it.
CREATE TABLE IF NOT EXISTS min_fee (
    id      INTEGER PRIMARY KEY CHECK (id = 1),
    sat_kvb INTEGER
) STRICT;

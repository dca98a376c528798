-- Whether the network's engine makes blocks final, as its explorer last reported it. There is no row before that.
CREATE TABLE IF NOT EXISTS engine (
    id           INTEGER PRIMARY KEY CHECK (id = 1),
    has_finality INTEGER NOT NULL
) STRICT;

-- Has its row once a marker file was written beside the database. From then on, a database without that file is a copy.
CREATE TABLE IF NOT EXISTS marker (
    id INTEGER PRIMARY KEY CHECK (id = 1)
) STRICT;

-- The responses to requests with an idempotency key, apart from spends, whose keys are stored with them.
CREATE TABLE responses (
    route       TEXT    NOT NULL,
    request_id  TEXT    NOT NULL,
    -- A hash of the request.
    fingerprint TEXT    NOT NULL,
    status      INTEGER NOT NULL,
    body        BLOB    NOT NULL,
    created_at  INTEGER NOT NULL,
    PRIMARY KEY (route, request_id)
) STRICT;
CREATE INDEX responses_by_age ON responses (created_at);

-- The PSBT of each draft, in Base64.
CREATE TABLE draft_psbts (
    payment INTEGER PRIMARY KEY REFERENCES payments (id) ON DELETE CASCADE,
    psbt    TEXT    NOT NULL
) STRICT;

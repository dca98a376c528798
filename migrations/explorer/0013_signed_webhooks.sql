-- Signs the messages of the format 'mempool', whose `secret` is sent in a header. Empty for unsigned messages.
ALTER TABLE webhooks ADD COLUMN mempool_signing_secret TEXT NOT NULL DEFAULT '';

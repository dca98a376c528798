-- Before this version, a restored wallet counted scripts as synced that it no longer queried. Scan again.
UPDATE wallet SET synced_height = NULL, watched_external = 0, watched_internal = 0, revision = revision + 1
    WHERE watched_external > 0;

-- The coins (TXID:VOUT) and change scripts (hex) of a JSON-RPC wallet's other descriptors.
CREATE TABLE siblings (
    reference TEXT PRIMARY KEY
) STRICT, WITHOUT ROWID;

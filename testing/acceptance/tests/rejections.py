"""Gets a signed payment rejected by a real node, although wallets foresee the usual reasons."""

import contextlib
import pathlib
import sqlite3

from network import PATIENCE_S

# In sat/vB. Nodes relay nothing below 1.
LOW_RATE = 0.01


def outdate_minimum(database: pathlib.Path) -> None:
    """Makes an open wallet expect no minimum fee, as if the network had adopted one since. It then signs at `LOW_RATE`."""
    with contextlib.closing(sqlite3.connect(database, PATIENCE_S)) as connection, connection:
        connection.execute("REPLACE INTO min_fee VALUES (1, 0)")

"""Compares a wallet's statement with its holdings and with the blocks."""

from collections import Counter

from network import get


def check_statement(statement, balance, api):
    """Returns the kinds of the rows."""
    rows, fees, changes = statement["rows"], {}, Counter()
    totals = {f"{it}_sat": sum(row[f"{it}_change_sat"] for row in rows) for it in ("balance", "stake")}
    assert totals == statement["closing"] == {"balance_sat": balance["total_sat"], "stake_sat": balance.get("stake_sat", 0)}
    for row in (row for row in rows if row["kind"] != "signed"):
        mined, change = get(f"{api}/tx/{row['txid']}").json, row["balance_change_sat"] + row["stake_change_sat"]
        assert (row["height"], row["time"]) == (mined["status"]["block_height"], mined["status"]["block_time"]), row
        if row["vout"] is not None:
            assert abs(change) == mined["vout"][row["vout"]]["value"], row
        elif row["kind"] != "slashing":
            fees[row["txid"]] = -mined["fee"]
            changes[row["txid"]] += change
    assert dict(changes) == fees
    return {row["kind"] for row in rows}

"""Compares a wallet's statement with its holdings, the blocks and its exports, and its events with its lists."""

import csv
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


def check_export(statement, table):
    """Compares the balance and the fees of a CSV file of the history, and returns its rows."""
    rows = list(csv.DictReader(table.removeprefix("\ufeff").splitlines(keepends=True)))
    paid = [it for it in statement["rows"] if it["kind"] in ("fee", "cancellation")]
    fees = {it["txid"]: int(it["fee_sat"]) for it in rows if int(it["fee_sat"] or 0)}
    stated = {it["txid"]: fee for it in paid if (fee := -it["balance_change_sat"] - it["stake_change_sat"])}
    assert fees == stated, [(it["txid"], fees.get(it["txid"]), it) for it in statement["rows"]]
    deducted = sum(fees.values()) if rows and "vout" in rows[0] else 0
    assert sum(int(it["amount_sat"]) for it in rows) - deducted == statement["closing"]["balance_sat"]
    return rows


def booked(events):
    """What an application knows that applies events in order."""
    kinds = ("deposit", "withdrawal", "payout")
    last = {(kind, event[kind]["id"]): event for event in events for kind in kinds if kind in event}
    return dict(entry(kind, event[kind]) for (kind, _), event in last.items() if event["type"] != "withdrawal.removed")


def listed(items):
    """The same from the lists, which `items` reads by their names."""
    return dict(entry(kind, it) for kind in ("deposit", "withdrawal", "payout") for it in items(f"{kind}s"))


def entry(kind, item):
    return (kind, item["id"]), (item["state"], item["amount_sat"], item.get("settled"), item.get("request_id"))


def differences(events, items):
    return set(booked(events).items()) ^ set(listed(items).items())

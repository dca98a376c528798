"""Compares the tables of a page with their CSV files."""

import csv
import html
import io
import re

from displays import words
from network import get

# For each file, the columns that hold what a heading of its table shows.
PAYMENTS = {"Transaction": "txid", "Payment": "recipients recipient_names sender_name", "Fee": "fee_sat", "sat/vB": "rate_sat_vb"}
EVENTS = {"Transaction": "txid kind", "Time": "time", "Amount": "amount_sat", "Validator": "delegate validator_name"}
EVENTS |= {"Owner": "owner owner_name", "Lost to slashing": "amount_sat"}
RELEASE = {"Release": "release_height is_released release_time", "Amount": "amount_sat"}
COLUMNS = {
    r"address/.*/history": {"Transaction": "txid", "Amount": "change_btc", "Block": "height is_final", "Time": "time"},
    r"address/.*/unspent": {"Outputs": "txid output spendable_height", "Value": "value_btc", "Block": "height is_final"},
    r"block/.*/transactions": PAYMENTS,
    "mempool": PAYMENTS | {"First seen": "time"},
    "transactions": {
        "Transaction": "txid", "Kind": "kind", "From": "largest_sender sender_name", "Amount and recipient": "recipients recipient_names",
        "Time": "time", "State": "height confirmations is_final",
    },
    "payments": {"Transaction": "txid", "To": "address name is_change", "Amount": "amount_sat", "Time": "time"},
    "statement": {"Time": "time", "Transaction": "txid kind", "Amount": "reward_sat transfer_sat", "Balance": "balance_sat"},
    "wallet": {"Address": "address name", "#": "branch index", "Transactions": "transactions", "Balance": "balance_btc unconfirmed_btc"},
    "charts": {
        "Block": "first_height last_height", "Payments": "payments", "Time": "time", "Block interval": "interval_s",
        "Transactions": "transactions", "Size": "size", "Fees (sat)": "fees_sat", "sat/vB": "median_rate_sat_vb",
    },
    "miners": {
        "Miner": "address name", "Blocks": "blocks share_percent", "Empty blocks": "empty", "Fees": "fees_btc",
        "Latest block": "last_height",
    },
    "names": {"Name": "name", "Type": "type", "Refers to": "ref"},
    "tips": {"Node": "name", "State": "state", "Latest block": "block", "Height": "height"},
    "members": {
        "Key": "key name", "State": "role contradictions", "Last signed block": "last_signed", "Last message": "last_heard is_self",
    },
    "validators": {
        "#": "rank", "Validator": "delegate name", "State": "state is_online is_outvoted is_voter votes_above_height", "Stake": "stake_sat",
        "Share of the votes": "share_percent", "Share of the weight": "share_percent", "Expected yield": "yield_percent",
        "Commission": "commission_percent next_commission_percent next_commission_height",
        "Uptime": "uptime_percent total_blocks total_slots",
        "Income, 1 day": "income_1d_sat", "Income, 7 days": "income_7d_sat", "Income, 31 days": "income_31d_sat",
    },
    "slots": {"Slot": "slot", "Time": "unix_time", "Validator": "delegate name"},
    "finality": {
        "Checkpoint": "epoch block height", "Source": "source_epoch source_block source_height",
        "Votes": "votes validators missing missing_names", "Share of the weight": "weight_sat total_sat", "State": "justified",
    },
    r"validator/.*/delegators": {
        "Owner": "owner owner_name bond_sat", "Since block": "since_height", "Stake": "bonded_sat", "Rewards": "rewards_sat accrued_sat",
    },
    r"validator/.*/commissions": {
        "Commission": "percent", "Applies from": "from_height is_announced", "Declared in": "height", "Transaction": "txid",
    },
    r"validator/.*/blocks": {"Block": "height", "Time": "time", "Block reward": "reward_sat", "To delegators": "shared_sat"},
    r"validator/.*/missed-slots": {"Slot": "slot", "Time": "time", "Next block": "next_height"},
    r".*/(events|slashings)": EVENTS,
    r"owner/.*/outputs": RELEASE | {"Kind": "kind", "Validator": "delegate validator_name validator_state is_online",
        "Transaction": "txid vout"},
    r"owner/.*/rewards": RELEASE | {"Block": "height", "Time": "time", "Validator": "delegate validator_name"},
}
# A page links its file before the table, in the same section or else in its title.
FILE, TABLE = r'href="(/[^"?]+\.csv(?:\?(?!references)[^"]*)?)"', r'<table class="list.*?</table>'


def tables(markup: str) -> list[tuple[str, str]]:
    """Pairs each file's path with the first table after its link."""
    pairs, path = [], None
    for found in re.finditer(f"{FILE}|{TABLE}", markup, re.DOTALL):
        if found[1]:
            path = html.unescape(found[1])
        elif path:
            pairs.append((path, found[0]))
            path = None
    return pairs


def shown_facts(row: str) -> set[str]:
    """Returns the ids, names, amounts in satoshis, times and bare numbers of a table's row."""
    facts = set(re.findall(r'href="/(?:tx|block|address|validator|owner)/(\w+)', row))
    names = re.findall(r'<a href="/(?:(?:address|validator|owner)/\w+" title="\w+|wallet[^"]*)">([^<]*)', row)
    facts |= set(map(html.unescape, names))
    facts |= {re.sub(r"\D", "", it) for it in re.findall(r'title="([^"]*) sat"', row)}
    facts |= set(re.findall(r'<time datetime="([^"]*)"(?![^>]*countdown)', row))
    return facts | {it for it in map(words, re.findall(r"<td.*?</td>", row, re.DOTALL)) if it.isdigit()}


def filed_facts(row: dict[str, str]) -> set[str]:
    facts = set()
    for name, cell in row.items():
        if name.endswith("_btc") and cell:
            facts.add(str(int(re.sub(r"\D", "", cell))))
        facts |= {cell.lstrip("-").removesuffix(".0"), *re.split(r"; |[ :]", cell), *cell.split("; ")}
    return facts


def compare(root: str, path: str) -> set[str]:
    """Fails if a file lacks a column or a fact of its table. Returns the patterns of the files that were compared."""
    compared = set()
    for file, table in tables(get(root + path).text):
        pattern = next(it for it in COLUMNS if re.match(rf"/{it}\.csv", file))
        reader = csv.DictReader(io.StringIO(get(root + file).text))
        filed = [filed_facts(it) for it in reader]
        for heading in map(words, re.findall(r"<th .*?</th>", table)):
            assert heading in COLUMNS[pattern], f"{path} has a column {heading!r}; add it to {file}"
            assert set(COLUMNS[pattern][heading].split()) <= set(reader.fieldnames or []), (file, heading)
        for row in re.findall(r"<tr.*?</tr>", table, re.DOTALL)[1:]:
            lacking = min((shown_facts(row) - it for it in filed), key=len)
            assert not lacking, f"{file} lacks {lacking} of the row {words(row)!r}"
        compared.add(pattern)
    return compared

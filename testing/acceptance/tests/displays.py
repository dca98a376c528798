"""Reads a network's figures from its pages, their JSON, their CSV files and the command line, and checks that they agree."""

import csv
import html
import io
import json
import re
from typing import Any

from network import Network, Person, get

Row = dict[str, Any]
UNKNOWN = "–"
# What the chain alone determines, so that a restart must not change it.
CHAIN_FIGURES = ("state", "rank", "seat", "bond_sat", "delegated_sat", "sealed", "missed", "last_slot", "rewards_sat", "yield_percent")


def words(markup: str) -> str:
    """Returns the text of some HTML, with single spaces."""
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", re.sub(r"</?span[^>]*>|\u202f", "", markup))).split())


def part(markup: str, name: str) -> str:
    """Returns the section or paragraph with an id."""
    found = re.search(rf'<(section|p|div)\b[^>]* id="{name}".*?</\1>', markup, re.DOTALL)
    assert found, f"the page has no #{name}"
    return found[0]


def facts(markup: str) -> dict[str, str]:
    """Returns the values of a page's lists of facts as HTML, by their names."""
    return {words(name): value for name, value in re.findall(r"<dt>(.*?)</dt><dd>(.*?)</dd>", markup, re.DOTALL)}


def linked_validators(markup: str) -> set[str]:
    return set(re.findall(r'href="/validator/([0-9a-f]{40})"', markup))


def percent(value: float | None) -> str:
    return UNKNOWN if value is None else f"{value:.2f}".rstrip("0").rstrip(".") + " %"


def satoshis(coins: str) -> int:
    """Reads an amount with eight decimals."""
    return int(re.sub(r"[^-\d]", "", coins.replace("\u2212", "-")))


class Displays:
    """The ways in which a user looks at one network."""

    def __init__(self, network: Network, wallet: str | None = None) -> None:
        self.network = network
        self.person = Person(network.folder, network).with_wallets_of(network, wallet)

    def page(self, path: str) -> str:
        response = get(self.network.pages + path)
        assert response.status == 200, (path, response.status)
        return response.text

    def json(self, path: str) -> Row:
        return json.loads(self.page(path))

    def csv(self, path: str) -> list[Row]:
        return list(csv.DictReader(io.StringIO(self.page(path).lstrip("\ufeff"))))

    def synod(self, *arguments: str) -> Row:
        return json.loads(self.person.run("synod", *arguments, "--json"))["data"]

    def validators(self) -> dict[str, Row]:
        """Returns the validators by name, or else by key hash, after comparing all their displays."""
        listed = self.json("/v1/validators")["validators"]
        in_file = {row["delegate"]: row for row in self.csv("/validators.csv")}
        in_wallet = {row["delegate"]: row for row in self.person.json("stake", "validators")["validators"]}
        services = {row["name"]: row for row in self.synod("status")["services"]}
        rows = part(self.page("/validators"), "list").split("<tr>")[2:]
        assert list(in_file) == [it["delegate"] for it in listed]
        for it, row in zip(listed, rows, strict=True):
            key, history = it["delegate"], it["history"]
            totals = [history["blocks"], history["missed_slots"]]
            self.compare_pages(it, row)
            line = in_file[key]
            counts = [int(line[name]) for name in ("sealed", "missed", "total_blocks", "total_missed")]
            assert counts == [it["sealed"], it["missed"], *totals]
            assert (line["state"], float(line["yield_percent"]) if line["yield_percent"] else None) == (it["state"], it["yield_percent"])
            assert (line["is_outvoted"] == "true") == it.get("is_outvoted", False) == in_wallet[key].get("is_outvoted", False)
            assert [in_wallet[key][name] for name in ("state", "yield_percent", "history")] == [it["state"], it["yield_percent"], history]
            if service := services.get(it["name"]):
                assert [service["sealed"], service["missed"]] == totals
        return {it["name"] or it["delegate"]: it for it in listed}

    def compare_pages(self, listed: Row, row: str) -> None:
        """Compares a validator's entry in the JSON list with its row, its page and the JSON of that page."""
        key, history = listed["delegate"], listed["history"]
        report, page = self.json(f"/v1/validators/{key}"), self.page(f"/validator/{key}")
        assert [report["current"][name] for name in CHAIN_FIGURES] == [listed[name] for name in CHAIN_FIGURES]
        assert report["history"] == history
        assert f"{history['blocks']} / {history['blocks'] + history['missed_slots']} {percent(listed['yield_percent'])}" in words(row)
        shown = {name: words(value) for name, value in facts(page).items()}
        assert (shown["Sealed"], shown["Missed"]) == (str(history["blocks"]), str(history["missed_slots"]))
        assert shown["Expected yield"] == percent(listed["yield_percent"])
        for markup in row, part(page, "standing"):
            assert ("Offline" in markup) == (history["is_online"] is False)
            assert ("Outvoted" in markup) <= listed.get("is_outvoted", False)

    def wallet(self, name: str) -> dict[str, int]:
        """Returns what each transaction did to the selected wallet, after comparing all its displays."""
        report, page, balance = self.json(f"/v1/wallet?q={name}"), self.page(f"/wallet?q={name}"), self.person.json("balance")
        changes = {it["txid"]: it["net_sat"] for it in report["transactions"]}
        assert changes.items() <= {it["txid"]: it["net_sat"] for it in self.person.json("history")}.items()
        rows = re.findall(r'<td class="s1"><a [^>]*?href="/tx/(\w+)".*?<td class="num s2">(.*?)</td>', part(page, "history"))
        assert {txid: satoshis(words(amount)) for txid, amount in rows} == changes
        assert sum(satoshis(it["balance_btc"]) for it in self.csv(f"/wallet.csv?q={name}")) == report["confirmed_sat"]
        assert satoshis(words(facts(page)["Confirmed"])) == report["confirmed_sat"]
        immature = re.search(r'href="#immature">(.*?)</a>', page)
        assert (satoshis(words(immature[1])) if immature else 0) == report["immature_sat"] == balance["immature_sat"]
        return changes

    def margin(self, path: str) -> str:
        """Returns how many more faults a page says that finality survives."""
        return words(re.findall(r'id="margin">.*?<p class="big">(.*?)</p>', self.page(path))[0])

    def silent_members(self) -> int:
        """Returns how many members are unreachable, after comparing all displays."""
        listed = self.json("/v1/members")["members"]
        in_file = [(row["key"], row["role"] == "silent") for row in self.csv("/members.csv")]
        assert in_file == [(it["key"], it["role"] == "silent") for it in listed]
        assert [(it["key"], it["role"] == "silent") for it in self.synod("members")["members"]] == in_file
        silent = sum(it["role"] == "silent" for it in listed)
        assert part(self.page("/members"), "members").count("Unreachable") == silent
        assert self.margin("/members") == self.margin("/finality")
        return silent

    def operation(self, txid: str) -> str:
        """Returns what a transaction's page says that it does."""
        return "; ".join(words(it) for it in re.findall(r'<p class="lead">(.*?)</p>', part(self.page(f"/tx/{txid}"), "receipt")))

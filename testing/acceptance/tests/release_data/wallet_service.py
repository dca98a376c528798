"""The state of the wallet service: for test_released_service.py, test_released_accounts.py and test_released_terms.py."""

import contextlib
import functools
import sqlite3
from pathlib import Path

from synod_client.service import Service

from network import SOMEBODY, Network, Person, get, wait_for
from release_data.recording import absent_receiver, fund, kept_network, only, save
from released import PASSWORD
from test_released_accounts import BUMPED_SAT, CANCELLED_SAT, DRAFT_SAT, RENT_SAT
from test_released_service import PAYOUTS
from test_released_terms import AMENDED_SEATS, summary

MANUAL = ("--preset", "regtest", "--nodes", "1", "--mine", "manual")


def service(folder: Path) -> None:
    with kept_network(folder / "net", *MANUAL, "--wallet", "shop=1btc") as network:
        shop = network.control.wallet("shop")
        shop.add_webhook(absent_receiver(), topics=["payment"])

        def queue(key: str) -> int:
            return shop.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": PAYOUTS[key]}, key)["id"]

        paid = queue("paid")
        shop.flush_payouts()
        network.control.mine()
        settings = {"paused": True, "batch_size": 30}
        shop.call("PUT", "/payout-queue", settings)
        cancelled = queue("cancelled")
        shop.cancel_payout(cancelled)
        payouts = [only(shop.payout(it), "id", "state", "amount_sat", "txid") for it in (paid, cancelled, queue("queued"))]
        save(folder, "token", shop.call("POST", "/tokens", {"scope": "read"})["token"])
        balance = shop.balance()["total_sat"]
        wait_for("an undelivered event", lambda: shop.webhooks()[0]["pending"])
    with contextlib.closing(sqlite3.connect(folder / "net/wallet/wallets/shop.sqlite")) as database:
        sequences = [number for [number] in database.execute("SELECT sequence FROM webhook_messages ORDER BY sequence")]
    save(folder, "facts.txt", *payouts, settings, balance, sequences)


def pay_rent(network: Network, name: str) -> str:
    """Pays from the command-line wallet alice, with the same request id on every network."""
    person = Person(network.folder, network, PASSWORD)
    fund(network, person, "alice")
    network.control.mine()
    sent = person.json("-w", "alice", "send", "--to", f"{SOMEBODY}:{RENT_SAT}sat", "--label", f"rent {name}", "--request-id", "rent", "-y")
    network.control.mine()
    return sent["txid"]


def accounts(folder: Path) -> None:
    with kept_network(folder / "other", *MANUAL) as network:
        Person(folder, network, PASSWORD).hot("create", "alice")
        other_rent = pay_rent(network, "other")
    with kept_network(folder / "net", *MANUAL, "--wallet", "shop=1btc") as network:
        shop, rent = network.control.wallet("shop"), pay_rent(network, "net")

        def spend(route: str, key: str, amount_sat: int, **fields: object) -> dict:
            return shop.call("POST", route, {"recipients": [{"address": SOMEBODY, "amount_sat": amount_sat}], **fields}, key)

        address = shop.call("POST", "/addresses", {"label": "customer 7"}, "customer-7")["address"]
        network.faucet(address, 3_000_000)
        network.control.mine(10)
        cursor = shop.account_events()[-1]["id"]
        bumped = shop.bump(spend("/payments", "bumped", BUMPED_SAT, label="Zoë", metadata={"customer": "7"})["txid"], fee_rate=5)
        network.control.mine()
        shop.cancel(spend("/payments", "cancelled", CANCELLED_SAT)["txid"], fee_rate=5)
        # Deep enough that further blocks change no state.
        network.control.mine(10)
        psbt = spend("/psbts", "draft", DRAFT_SAT)["psbt"]
        entries = [only(it, "id", "state", "label", "amount_sat") for it in shop.deposits()]
        for withdrawal in shop.withdrawals():
            attempts = [it["txid"] for it in withdrawal["attempts"]]
            entries.append(only(withdrawal, "id", "state", "label", "metadata") | {"attempts": attempts})
        events = [only(it, "id", "type") | {"of": (it.get("deposit") or it["withdrawal"])["id"]} for it in shop.account_events(cursor)]
        save(folder, "cursor", cursor)
        save(folder, "facts.txt", address, bumped, psbt, rent, other_rent, *entries, events, shop.balance()["total_sat"])
    (folder / "hot").rename(folder / "wallets")


def use_treasury(network: Network, person: Person) -> list[object]:
    """Leaves an approved, a rejected and an ordinary payout of a limited token, and a sweep setting."""
    hot = network.control.wallet("hot")
    person.environment |= {"SYNOD_URL_WALLET": network.endpoints["wallet"]["url"], "SYNOD_TOKEN": network.endpoints["wallet"]["token"]}
    treasury = functools.partial(person.hot, "-w", "hot", "treasury")

    def grant(label: str, *options: str) -> Service:
        token = treasury("grant", *options, "--label", label).strip()
        save(network.folder, label, token)
        return Service(hot.url, token)

    hot.call("PUT", "/payout-queue", {"max_age_s": 3600, "max_fee_rate_sat_vb": 20})
    shop, officer = grant("shop", "spend", "--per-payment", "0.015btc"), grant("officer", "approve")
    amounts = {"approved": 2_000_000, "rejected": 8_000_000, "ordinary": 60_000}
    ids = {key: shop.call("POST", "/payouts", {"address": SOMEBODY, "amount_sat": amount}, key)["id"] for key, amount in amounts.items()}
    officer.call("POST", f"/payouts/{ids['approved']}/approve")
    officer.call("POST", f"/payouts/{ids['rejected']}/reject")
    hot.flush_payouts()
    person.cold("create", "vault")
    wallets = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
    wallets.call("POST", "/v1/wallets", {"name": "vault", "definition": person.cold("export", "watch-only")})
    treasury("sweep", "--to", "vault", "--above", "3btc")
    network.control.mine(10)
    return [ids["approved"], *map(summary, hot.payouts()), only(hot.payout_queue()["sweep"], "to", "above_sat")]


def terms(folder: Path) -> None:
    options = ["--engine", "dpos", "--nodes", "2", "--mine", "manual", "--ticker", "IRON", "--terms", "recommended"]
    with kept_network(folder / "net", *options, "--wallet", "hot=1btc") as network:
        person = Person(folder, network, PASSWORD)
        treasury = use_treasury(network, person)
    person.run("synod-node", "amend", "--network", "net/network.toml", "--height", "250", "--terms", f"seats={AMENDED_SEATS}", "new.toml")
    (folder / "new.toml").replace(folder / "net/network.toml")
    with kept_network(folder / "net") as network:
        parameters = get(f"{network.node()}/v1/chain/parameters").json
        state = only(get(f"{network.node()}/v1/state").json, "height", "supply_sat", "accrued_sat")
    heights = [it["height"] for it in parameters["amendments"]]
    save(folder, "facts.txt", {"ticker": parameters["ticker"], "heights": heights}, state, *treasury)

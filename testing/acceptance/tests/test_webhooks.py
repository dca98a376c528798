"""Events that come from the change feed, and the webhooks of wallets."""

import base64
import contextlib
import hmac
import http.client
import json
import random
import sqlite3
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer

import pytest
from synod_client import ControlError, Wallet

from network import SOMEBODY, Network, Process, bearer, free_port, get, post, program, wait_for

OPENING_SAT = 10_000
PASSPHRASE = "correct horse battery staple"
REMOVALS = {"payment.replaced", "payment.dropped", "payment.failed"}


class Receiver(TCPServer):
    """Responds with the entries of `refusals` first, and then accepts every message."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.refusals, self.requests, self.events = [], [], []

    def books(self):
        books = {}
        for event in self.events:
            data = event["data"]
            if event["type"] in REMOVALS:
                books.pop(data["txid"], None)
            else:
                books[data["txid"]] = data["received_sat"] - data["sent_sat"]
        return books

    def types(self, txid):
        return [event["type"].removeprefix("payment.") for event in self.events if event["data"].get("txid") == txid]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append((self.headers, body))
        status, headers = self.server.refusals.pop(0) if self.server.refusals else (204, {})
        if status == 204:
            self.server.events.append(json.loads(body))
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def receiver():
    with Receiver() as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def network(tmp_path, receiver, request):
    engine = getattr(request, "param", "pow")
    wallets = ["--wallet", "payer=1btc", "--wallet", f"shop={OPENING_SAT}sat"]
    network = Network(tmp_path, "--test", "--engine", engine, "--nodes", "1", *wallets)
    yield network
    assert network.stop() == 0


def drain(service):
    wait_for("all messages to be delivered", lambda: not any(webhook["pending"] for webhook in service.webhooks()))


def test_history_does_not_depend_on_when_it_is_read(network):
    payer, shop = map(network.control.wallet, ["payer", "shop"])
    address, expected = shop.new_address(), []
    for number in range(5):
        first = payer.pay(address, 5000 + number)
        expected += [(first, "replaced"), (payer.bump(first), "pending")]
    assert [(payment["txid"], payment["state"]) for payment in reversed(shop.payments(address=address))] == expected
    # JSON-RPC lists these.
    newest = shop.call("GET", "/transactions")["items"][:len(expected)]
    assert [transaction["txid"] for transaction in reversed(newest)] == [txid for txid, _ in expected]


@pytest.mark.parametrize("source", ["explorer", "wallet"])
def test_every_state_of_a_payment_is_reported_without_pauses(network, receiver, source):
    control = network.control
    payer, shop = map(control.wallet, ["payer", "shop"])
    address, expected = shop.new_address(), {}
    service, options = (shop, {"topics": ["payment"]}) if source == "wallet" else (control.explorer, {"address": address})
    service.add_webhook(receiver.url, confirmations=1, **options)
    for number in range(4):
        # Unlike the steps of the control API, these requests do not wait for webhooks.
        first = payer.pay(address, 5000 + number)
        bump = payer.bump(first)
        [block] = network.mine()
        get(f"{network.api}/blocks/tip/height")
        assert post(f"{network.node()}/dev/v1/chain/invalidate", {"hash": block}).status == 204
        payer.cancel(bump)
        network.mine(2, payer.new_address())
        expected |= {first: ["seen", "replaced"], bump: ["seen", "confirmed", "unconfirmed", "replaced"]}
        if source == "explorer":
            # It reports each new conflict of a payment, and when a cancellation confirms.
            expected[first] += ["replaced", "double_spent"]
            expected[bump] += ["double_spent"]
    control.mine()
    drain(service)
    assert {txid: receiver.types(txid) for txid in expected} == expected


def test_the_balance_from_events_equals_the_chain(network, receiver):
    control, chance = network.control, random.Random(1)
    payer, shop = map(control.wallet, ["payer", "shop"])
    secret = shop.add_webhook(receiver.url, confirmations=2, topics=["payment"])["secret"]
    payer.pay(shop.new_address(), 10_000_000)
    control.mine(3)
    # Saving a snapshot restarts the explorer, which is a gap in the feed.
    fates = ["keep", "bump", "cancel", "drop", "reorg", "double-spend", "gap"]
    cases = [(fate, sender) for fate in fates for sender in (payer, shop)]
    for number, (fate, sender) in enumerate(chance.sample(cases, len(cases))):
        txid = sender.pay(shop.new_address() if sender is payer else SOMEBODY, chance.randrange(5000, 90_000))
        if fate in ("bump", "cancel"):
            getattr(sender, fate)(txid)
        elif fate == "drop":
            control.drop(txid)
        elif fate == "gap":
            control.save_snapshot(f"gap{number}")
        control.mine()
        if fate == "reorg":
            control.reorg(1)
        elif fate == "double-spend":
            control.double_spend(txid)
    control.mine(2)
    drain(shop)
    addresses = {coin["address"] for coin in shop.coins()}
    on_chain = sum(coin["value"] for address in addresses for coin in get(f"{network.api}/address/{address}/utxo").json)
    assert OPENING_SAT + sum(receiver.books().values()) == on_chain == shop.balance()["total_sat"]
    sequences = list({event["id"]: event["sequence"] for event in receiver.events}.values())
    assert sequences == list(range(1, len(sequences) + 1))
    for event in receiver.events:
        assert event["data"]["payment"]["payment_id"] == shop.payment(event["data"]["txid"])["payment_id"]
    for headers, body in receiver.requests:
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
        mac = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), signed, "sha256")
        assert headers["webhook-signature"] == "v1," + base64.b64encode(mac).decode()


@pytest.mark.parametrize("network", ["raft"], indirect=True)
def test_a_payment_in_a_final_block_is_final(network, receiver):
    payer, shop = map(network.control.wallet, ["payer", "shop"])
    shop.add_webhook(receiver.url, confirmations=1, topics=["payment"])
    txid = payer.pay(shop.new_address(), 5000)
    network.control.mine()
    drain(shop)
    assert receiver.types(txid)[-2:] == ["confirmed", "final"]


@pytest.mark.parametrize("source", ["explorer", "wallet"])
def test_a_receiver_can_delay_and_pause_delivery_and_the_user_can_resend_and_skip(network, receiver, source):
    control = network.control
    shop = control.wallet("shop")
    address = shop.new_address()
    service, options = (shop, {"topics": ["payment"]}) if source == "wallet" else (control.explorer, {"address": address})
    receiver.refusals += [(429, {"Retry-After": "3"}), (410, {}), (410, {})]
    webhook = service.add_webhook(receiver.url, **options)["id"]
    for sat in 5000, 6000, 7000:
        control.faucet(address, sat)
    assert len(service.deliveries(webhook)) == 3

    wait_for("the first 410", lambda: service.deliveries(webhook)[-1]["response_status"] == 410)
    first, second = (int(headers["webhook-timestamp"]) for headers, _ in receiver.requests)
    assert second - first >= 3
    for action in service.resend_delivery, service.skip_delivery:
        with pytest.raises(ControlError) as refused:
            action(webhook, 2)
        assert refused.value.code == "delivery-out-of-order"
    skipped = service.skip_delivery(webhook, 1)
    assert (skipped["status"], skipped["attempts"]) == ("failed", 2)
    wait_for("the second 410", lambda: service.deliveries(webhook)[-2]["response_status"] == 410)
    with pytest.raises(AssertionError):
        wait_for("a retry", lambda: receiver.events, patience=2.5)
    assert service.resend_delivery(webhook, 2)["status"] == "delivered"
    drain(service)
    assert service.resend_delivery(webhook, 1)["status"] == "delivered"
    assert [event["sequence"] for event in receiver.events] == [2, 3, 1]


def test_sequence_numbers_continue_after_a_revert(network, receiver):
    control = network.control
    shop = control.wallet("shop")
    address = shop.new_address()
    shop.add_webhook(receiver.url, topics=["payment"])
    control.save_snapshot("start")
    for _ in range(2):
        control.faucet(address, 5000)
        drain(shop)
        control.revert("start")
    drain(shop)
    expected = enumerate(["payment.seen", "network.reverted"] * 2, start=1)
    assert [(event["sequence"], event["type"]) for event in receiver.events] == list(expected)


def subscribe_at_explorer(network, receiver, address, **fields):
    body, token = {"url": receiver.url, "address": address, "format": "events", **fields}, network.endpoints["control"]["token"]
    assert post(f"{network.pages}/v1/webhooks", body, headers=bearer(token)).status == 201


def wait_for_count(receiver, after, count):
    """Waits for a confirmation among the events after some; returns the number of events."""
    wait_for("the count", lambda: any(it["data"].get("confirmations") == count for it in receiver.events[after:]))
    return len(receiver.events)


def test_a_block_that_leaves_and_returns_is_confirmed_under_new_ids(network, receiver):
    subscribe_at_explorer(network, receiver, address := network.control.wallet("shop").new_address(), confirmations=2)
    network.control.faucet(address, 5000)
    [own], [next_block] = network.control.mine(), network.control.mine()
    received = wait_for_count(receiver, 0, 2)
    for block, count in [(own, 0), (next_block, 1)] * 2:
        for action, expected in ("invalidate", count), ("reconsider", 2):
            assert post(f"{network.node()}/dev/v1/chain/{action}", {"hash": block}).status < 300
            received = wait_for_count(receiver, received, expected)
    assert {it["data"]["block_hash"] for it in receiver.events if it["type"] == "payment.confirmed"} == {own}
    assert len({it["id"] for it in receiver.events}) == len(receiver.events)


def test_the_same_block_after_a_revert_is_confirmed_under_a_new_id(network, receiver):
    subscribe_at_explorer(network, receiver, address := network.control.wallet("shop").new_address(), confirmations=1)
    network.control.save_snapshot("start")
    network.control.faucet(address, 5000)
    block = get(f"{network.node()}/v1/blocks/{network.control.mine()[0]}/raw").body
    received = wait_for_count(receiver, 0, 1)
    for _ in range(2):
        network.control.revert("start")
        assert post(f"{network.node()}/v1/blocks", block, headers=bearer(network.endpoints["control"]["token"])).status < 300
        received = wait_for_count(receiver, received, 1)
    confirmed = [it for it in receiver.events if it["type"] == "payment.confirmed"]
    assert [it["data"] for it in confirmed] == [confirmed[0]["data"]] * 3 and len({it["id"] for it in confirmed}) == 3


def test_webhooks_with_one_secret_report_one_transaction_under_different_ids(network, receiver):
    address, secret = network.control.wallet("shop").new_address(), "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
    for _ in range(2):
        subscribe_at_explorer(network, receiver, address, secret=secret)
    txid = network.control.faucet(address, 5000)
    network.control.mine()
    wait_for("both confirmations", lambda: receiver.types(txid).count("confirmed") == 2)
    assert len({it["id"] for it in receiver.events}) == len(receiver.events)


def test_subscriptions_are_validated_and_limited(network, receiver):
    service = network.endpoints["wallet"]

    def add(**fields):
        body = {"url": receiver.url, "topics": ["payment"], **fields}
        return post(f"{service['url']}/v1/wallets/shop/webhooks", body, headers=bearer(service["token"])).status

    assert {add(url=receiver.url.replace("http", "ftp")), add(secret="short"), add(confirmations=0), add(confirmations=101)} == {422}
    assert [add(confirmations=100) for _ in range(11)] == [201] * 10 + [422]
    shop = network.control.wallet("shop")
    shop.remove_webhook(shop.webhooks()[0]["id"])
    assert add() == 201


def test_the_feed_is_read_across_pages(network):
    payer, shop = map(network.control.wallet, ["payer", "shop"])
    address, start = shop.new_address(), get(f"{network.api}/changes").json["state"]
    for _ in range(3):
        network.mine(800)
    first = payer.pay(address, 5000)
    bump = payer.bump(first)
    head = get(f"{network.api}/changes?after={start}").json
    tail = get(f"{network.api}/changes?after={head['state']}").json
    assert (head["has_more"], tail["has_more"]) == (True, False)
    assert sum(len(change["blocks"]) for change in head["changes"] + tail["changes"]) == 2400
    assert [payment["txid"] for payment in shop.payments(address=address)] == [bump, first]


def test_a_full_outbox_catches_up_when_it_has_capacity(network, proxied, receiver, tmp_path):
    shop, _ = proxied
    webhook = shop.add_webhook(receiver.url, topics=["payment"])["id"]

    def set_backlog(count):
        with contextlib.closing(sqlite3.connect(tmp_path / "own" / "shop.sqlite")) as database, database:
            database.execute("UPDATE webhooks SET finished = queued - ?", [count])

    set_backlog(10_000)
    txid = network.control.wallet("payer").pay(shop.new_address(), 5000)
    network.control.mine()
    shop.balance()
    assert shop.deliveries(webhook) == []
    set_backlog(0)
    drain(shop)
    assert receiver.types(txid) == ["confirmed"]


def test_a_wallets_message_is_retried_for_days_while_a_gauge_shows_that_it_is_blocked(network, proxied, receiver, tmp_path):
    shop, _ = proxied
    receiver.refusals += [(500, {})] * 100
    webhook = shop.add_webhook(receiver.url, topics=["payment"])["id"]
    network.control.faucet(shop.new_address(), 5000)
    wait_for("an attempt", lambda: any(it["attempts"] for it in shop.deliveries(webhook)))
    with contextlib.closing(sqlite3.connect(tmp_path / "own" / "shop.sqlite")) as database, database:
        database.execute("UPDATE webhook_messages SET first_attempt_at = first_attempt_at - 3 * 86400")
    # An attempt that was under way may have read the time before.
    enough = shop.deliveries(webhook)[0]["attempts"] + 2
    wait_for("further attempts", lambda: (it := shop.deliveries(webhook)[0])["attempts"] >= enough or it["status"] == "failed")
    assert shop.deliveries(webhook)[0]["status"] == "pending"

    def blocked_seconds():
        lines = get(shop.url.partition("/v1/")[0] + "/metrics").text.splitlines()
        return next(int(it.split()[1]) for it in lines if it.startswith("synod_wallet_webhook_blocked_seconds "))

    wait_for("the gauge to rise", lambda: blocked_seconds() >= 3 * 86400)
    receiver.refusals.clear()
    wait_for("the gauge to fall", lambda: blocked_seconds() == 0)
    assert [event["sequence"] for event in receiver.events] == [1]


class WalletService:
    """A wallet service of its own, which keeps one wallet open."""

    def __init__(self, folder, explorer):
        listen = f"127.0.0.1:{free_port()}"
        self.url, self.folder = f"http://{listen}", folder / "own"
        arguments = [program("synod-wallet"), "serve", "--listen", listen, "--keep-open", "1"]
        self.process = Process(arguments, folder / "wallet.log", {"SYNOD_WALLET_DIR": str(self.folder), "SYNOD_EXPLORER": explorer})

    def create(self, name):
        wait_for("the service", lambda: get(f"{self.url}/health/ready").status == 200)
        token = (self.folder / "wallet.token").read_text().strip()
        created = post(f"{self.url}/v1/wallets", {"name": name, "passphrase": PASSPHRASE}, headers=bearer(token))
        assert created.status == 201, created.text
        return Wallet(self.url, token, name)


def test_a_wallet_that_is_closed_or_not_opened_since_a_crash_gets_its_events(network, receiver, tmp_path):
    payer, service = network.control.wallet("payer"), WalletService(tmp_path, network.api)
    try:
        shop = service.create("shop")
        address = shop.new_address()
        shop.add_webhook(receiver.url, topics=["payment"])
        service.create("other")
        first = payer.pay(address, 5000)
        bump = payer.bump(first)
        wait_for("the fee bump", lambda: receiver.types(bump))
        assert receiver.types(first) == ["seen", "replaced"]
        service.process.kill()
        network.mine()
        service = WalletService(tmp_path, network.api)
        wait_for("the confirmation", lambda: "confirmed" in receiver.types(bump))
    finally:
        service.process.stop()


class Proxy(Handler):
    """Forwards to the explorer. A broadcast goes through the next of the server's `interceptors`, if there is one."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

        def forward():
            with contextlib.closing(http.client.HTTPConnection(self.server.explorer)) as connection:
                connection.request(self.command, self.path, body, dict(self.headers))
                response = connection.getresponse()
                return response.status, response.read()

        with contextlib.suppress(OSError):
            interceptors = self.server.interceptors
            status, content = interceptors.pop()(forward) if self.path.startswith("/api/tx?") and interceptors else forward()
            self.send_response(status)
            self.end_headers()
            self.wfile.write(content)

    def do_GET(self):
        self.do_POST()


@pytest.fixture
def proxied(network, tmp_path):
    """A funded wallet, and the interceptors of its broadcasts."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.explorer, proxy.interceptors = network.pages.removeprefix("http://"), []
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        service = WalletService(tmp_path, f"http://127.0.0.1:{proxy.server_port}/api")
        try:
            shop = service.create("shop")
            shop.call("POST", "/unlock", {"passphrase": PASSPHRASE})
            network.control.faucet(shop.new_address(), 1_000_000)
            network.control.mine()
            yield shop, proxy.interceptors
        finally:
            service.process.stop()
            proxy.shutdown()


def test_a_payment_that_is_dropped_before_the_response_to_its_broadcast_is_sent_again(network, proxied):
    shop, interceptors = proxied

    def drop(forward):
        status, txid = forward()
        network.control.drop(txid.decode())
        shop.coins()
        return status, txid

    interceptors.append(drop)
    txid = shop.pay(SOMEBODY, 5000)
    # The node rejects a dropped transaction until the next block.
    network.mine()
    shop.balance()
    assert not interceptors
    assert get(f"{network.api}/mempool/txids").json == [txid]


def test_a_payment_that_is_dropped_during_a_bump_that_fails_is_sent_again(network, proxied, receiver):
    shop, interceptors = proxied
    shop.add_webhook(receiver.url, topics=["payment"])
    txid = shop.pay(SOMEBODY, 5000)

    def reject(_):
        network.control.drop(txid)
        shop.coins()
        return 400, b'sendrawtransaction RPC error: {"code":-26,"message":"insufficient fee"}'

    interceptors.append(reject)
    with pytest.raises(ControlError):
        shop.bump(txid)
    network.mine()
    drain(shop)
    assert get(f"{network.api}/mempool/txids").json == [txid]
    # The payment goes on, so its refused bump is no failure.
    assert [event["type"] for event in receiver.events] == ["payment.seen"]
    assert list(receiver.books()) == [txid]


def test_a_rejected_payment_is_reported_as_failed(proxied, receiver):
    shop, interceptors = proxied
    shop.add_webhook(receiver.url, topics=["payment"])
    interceptors.append(lambda _: (400, b'sendrawtransaction RPC error: {"code":-26,"message":"dust"}'))
    with pytest.raises(ControlError):
        shop.pay(SOMEBODY, 6000)
    drain(shop)
    assert [event["type"] for event in receiver.events] == ["payment.failed"]

"""A key pays once, by whichever route, also after a cancellation, a conflict that vanishes, or a restore of the wallet's files."""

import contextlib
import hashlib
import json
import random
import shutil
import sqlite3

import pytest
from embit.networks import NETWORKS
from embit.script import Script
from synod_client import WALLET_PASSPHRASE, ControlError, Network, Wallet
from synod_client.service import Service

from copied_files import as_disk_snapshot
from exchange.customers import Exchange
from exchange.deployment import Service as Program
from network import Person, Services, get, wait_for
from rejections import LOW_RATE, outdate_minimum
from restoring import answer, declare, reconcile

# For a test that signs a PSBT, backs the wallet up, renames it, starts it locked, or needs its seed words or the CLI.
# Also for one that matches spends with several recipients: a wallet without a keystore does not shuffle its outputs,
# and selects the largest coins first.
with_keystore = pytest.mark.parametrize("shop", [True], ids=["keystore"], indirect=True)


class Shop:
    """A funded wallet in a service of its own, and a payee that only it pays."""

    def __init__(self, network, folder):
        self.network, self.folder, self.files = network, folder, folder / "wallets"
        (folder / "password").touch(0o600)
        (folder / "password").write_text(WALLET_PASSPHRASE)
        variables = {"SYNOD_WALLET_DIR": str(self.files), "SYNOD_EXPLORER": network.endpoints["explorer"]["esplora_root"]}
        self.program = Program(folder, variables, "synod-wallet", "serve")
        self.payee = Script(b"\x00\x14" + random.Random(folder.name).randbytes(20)).address(NETWORKS["regtest"])

    def create(self, has_keystore, heeds_spends=False):
        """A keystore costs a key derivation now and at each restore. Without one the service loads the keys when it starts.

        Unless it `heeds_spends`, a forgotten spend opens no restore, so that a test sees what the spend blocks by itself.
        """
        self.program.start()
        token = (self.program.data / "wallet.token").read_text().strip()
        self.service, self.wallet = Service(self.program.url, token), Wallet(self.program.url, token, "shop")
        if has_keystore:
            self.words = self.service.call("POST", "/v1/wallets", {"name": "shop", "passphrase": WALLET_PASSPHRASE})["seed_words"]
            if not heeds_spends:
                answer(self.wallet, keys_used_elsewhere=True)
        else:
            self.service.call("POST", "/v1/test-wallets", {"alias": "shop", "load_on_startup": True})
        self.unlock_options = ("--unlock", f"shop={self.folder / 'password'}") if has_keystore else ()
        self.wallet.configure_payouts(paused=True)
        self.deposit = self.network.wallet("faucet").pay(self.wallet.new_address(), 5_000_000)
        self.network.mine()

    def copy(self, source, target, is_noticed=False):
        self.program.kill()
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)
        if not is_noticed:
            as_disk_snapshot(target)
        self.program.start(*self.unlock_options)

    @contextlib.contextmanager
    def forgotten(self, is_mined=True):
        self.copy(self.files, self.folder / "copy")
        yield
        if is_mined:
            self.network.mine()
        self.copy(self.folder / "copy", self.files)

    def post(self, route, key, amount_sat=50_000, **fields):
        recipient = {"address": self.payee, "amount_sat": amount_sat}
        return self.wallet.call("POST", route, (recipient if route == "/payouts" else {"recipients": [recipient]}) | fields, key)

    def post_rejected(self, key, amount_sat=50_000, **fields):
        """Makes a payment that is signed and stored, and that the node rejects."""
        self.wallet.balance()
        outdate_minimum(self.files / "shop.sqlite")
        assert refusal(self.post, "/payments", key, amount_sat, fee_rate_sat_vb=LOW_RATE, **fields) == "tx-rejected"

    def broadcast(self, draft):
        signed = self.wallet.call("POST", "/psbts/sign", {"psbt": draft["psbt"]})
        self.service.call("POST", "/v1/psbts/finalize", {"psbt": signed["psbt"], "broadcast": True})

    def paid(self):
        return sorted(coin["value"] for coin in get(f"{self.network.endpoints['explorer']['api']}/address/{self.payee}/utxo").json)


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--test", "--nodes", "1") as network:
        yield network


@pytest.fixture
def shop(network, tmp_path, request):
    shop = Shop(network, tmp_path)
    try:
        shop.create(has_keystore=getattr(request, "param", False))
        yield shop
    finally:
        shop.program.kill()


def refusal(call, *arguments, **fields):
    with pytest.raises(ControlError) as raised:
        call(*arguments, **fields)
    return raised.value.code


@with_keystore
def test_the_key_of_a_psbt_pays_once_by_any_route(shop):
    details = {"label": "rent", "metadata": {"customer": "alice"}}
    draft = shop.post("/psbts", "order", **details)
    assert [refusal(shop.post, route, "order", **details) for route in ("/payments", "/payouts")] == ["request-id-taken"] * 2
    shop.broadcast(draft)
    assert shop.post("/payments", "order", **details)["txid"] == draft["txid"]
    [withdrawal] = shop.wallet.withdrawals(request_id="order")
    assert details.items() <= withdrawal.items()
    shop.post("/payments", "direct", 60_000)
    assert refusal(shop.post, "/psbts", "direct", 60_000) == "request-id-taken"
    shop.post("/psbts", "direct", 70_000)
    assert shop.paid() == [50_000, 60_000]


@with_keystore
def test_the_payment_that_follows_an_abandoned_psbt_conflicts_with_it(shop, network):
    draft = shop.post("/psbts", "order", retry=True)
    shop.wallet.call("DELETE", f"/psbts/{shop.wallet.payment(draft['txid'])['payment']}")
    # A first attempt would select this coin.
    network.faucet(shop.wallet.new_address(), 200_000)
    network.mine()
    assert shop.post("/payments", "order", fee_rate_sat_vb=9)["payment_id"] == draft["txid"]
    assert refusal(shop.broadcast, draft) == "tx-rejected"


@with_keystore
def test_a_draft_expires_without_a_new_block_and_can_still_be_sent(shop):
    draft = shop.post("/psbts", "order")
    assert shop.wallet.balance()["held_sat"] == 5_000_000
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite")) as database, database:
        database.execute("UPDATE payments SET expires_at = expires_at - 86400")
    assert shop.wallet.balance()["held_sat"] == 0
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="order")] == ["suspended"]
    shop.broadcast(draft)
    assert shop.post("/payments", "order")["txid"] == draft["txid"]
    assert shop.paid() == [50_000]


def test_by_default_a_read_does_not_change_what_a_key_does(shop):
    for key, read in ("unread", list), ("read", shop.wallet.deposits):
        shop.post_rejected(key)
        read()
        assert refusal(shop.post, "/payments", key) == "payment-failed"


def test_by_default_an_abandoned_psbt_ends_its_key(shop):
    shop.wallet.call("DELETE", f"/psbts/{shop.post('/psbts', 'order')['txid']}")
    assert refusal(shop.post, "/payments", "order") == "payment-failed"


def test_a_stored_request_keeps_its_setting_and_matches_its_repetition(shop):
    shop.post_rejected("once")
    assert refusal(shop.post, "/payments", "once", retry=True) == "payment-failed"
    # Requests that an earlier release has stored without the field are like this one.
    shop.post_rejected("order", 60_000, retry=True)
    shop.post_rejected("order", 60_000)
    txid = shop.post("/payments", "order", 60_000)["txid"]
    assert [shop.post("/payments", "order", 60_000, retry=it)["txid"] for it in (None, False, True)] == [txid] * 3


def test_a_request_records_its_token(shop):
    token = shop.wallet.call("POST", "/tokens", {"scope": "spend"})
    application = Wallet(shop.program.url, token["token"], "shop")
    application.pay(shop.payee, 50_000)
    application.create_payout(shop.payee, 60_000)
    shop.post("/payments", "operator")
    with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite")) as database:
        assert [row[0] for row in database.execute("SELECT token FROM requests ORDER BY request")] == [token["id"], token["id"], None]


def test_a_cancellation_is_remembered_and_no_retry_includes_the_payout(shop, network):
    mistake, wanted = (shop.post("/payouts", str(amount), amount)["id"] for amount in (50_000, 60_000))
    shop.wallet.cancel(shop.wallet.flush_payouts()["payment"]["txid"])
    assert refusal(shop.wallet.cancel_payout, mistake) == "payout-batched"
    network.mine(5)
    assert shop.wallet.payout(mistake)["state"] == "failed"
    network.mine()
    assert shop.wallet.retry_payout(wanted)["payouts"] == [wanted]
    assert [event["payout"]["id"] for event in shop.wallet.account_events() if event["type"] == "payout.cancelled"] == [mistake]
    assert shop.paid() == [60_000]


def test_a_repeated_flush_shows_the_current_state(shop, network):
    shop.post("/payouts", "order")
    first = shop.wallet.call("POST", "/payout-queue/flush", None, "flush")
    network.mine()
    assert shop.wallet.call("POST", "/payout-queue/flush", None, "flush") == first | {"payment": first["payment"] | {"state": "confirmed"}}


@pytest.mark.parametrize("meanwhile,expected", [("nothing", [50_000]), ("settled", []), ("abandoned", [])])
def test_a_payment_is_sent_again_after_its_conflict_has_vanished(shop, network, meanwhile, expected):
    txid = shop.post("/payments", "order")["txid"]
    fork = network.double_spend_with_report(shop.deposit).reorg
    if meanwhile == "settled":
        network.mine(6)
    assert shop.wallet.payment(txid)["state"] == "failed"
    if meanwhile == "abandoned":
        shop.wallet.call("DELETE", f"/payments/{txid}")
    node = Service(network.endpoints["nodes"][0]["url"], network.endpoints["control"]["token"])
    node.call("POST", "/dev/v1/chain/invalidate", {"hash": fork.blocks[0]})
    network.mine(10)
    assert shop.wallet.payment(shop.deposit)["state"] == "confirmed"
    assert shop.paid() == expected


@with_keystore
@pytest.mark.parametrize("blocks", [1, 20], ids=["in time", "after the timeout"])
def test_an_evicted_swap_claim_is_sent_again_also_once_the_refund_is_open(shop, network, blocks):
    keys = {"receiver": shop.wallet.contract_key(), "sender": network.create_wallet(f"sender-{blocks}").contract_key()}
    contract = shop.wallet.compile_contract(keys, template="swap", hash=hashlib.sha256(b"7" * 32).hexdigest(), delay="20")
    network.faucet(contract["address"], 1_000_000)
    network.mine()
    claim = shop.wallet.spend_contract(contract, shop.payee, secrets=["37" * 32])
    shop.program.kill()
    network.drop(claim["txid"])
    network.mine(blocks)
    shop.program.start()
    assert shop.wallet.payment(claim["txid"])["state"] == "pending"
    assert len(shop.paid()) == 1


@with_keystore
def test_a_swap_claim_waits_for_its_evicted_funding(shop, network):
    sender = network.create_wallet("evicted-sender")
    keys = {"receiver": shop.wallet.contract_key(), "sender": sender.contract_key()}
    contract = shop.wallet.compile_contract(keys, template="swap", hash=hashlib.sha256(b"7" * 32).hexdigest(), delay="20")
    funding = network.faucet(contract["address"], 1_000_000)
    claim = shop.wallet.spend_contract(contract, shop.payee, secrets=["37" * 32])
    shop.program.kill()
    network.drop(funding)
    shop.program.start()
    assert shop.wallet.payment(claim["txid"])["state"] == "unsent"
    # The faucet sends the funding again after a block.
    network.mine()
    wait_for("the funding", lambda: get(f"{network.endpoints['explorer']['esplora_root']}/tx/{funding}").status == 200)
    network.mine()
    wait_for("the claim", lambda: len(shop.paid()) == 1)


@with_keystore
def test_recipients_who_fill_a_chain_block_neither_a_payment_nor_a_bump(shop, network):
    def spread(wallet, address, count, amount_sat):
        body = {"recipients": [{"address": address, "amount_sat": amount_sat}] * count, "fee_rate_sat_vb": 1}
        return wallet.call("POST", "/payments", body)["txid"]

    customer = network.create_wallet("customer")
    spread(network.wallet("faucet"), shop.wallet.new_address(), 20, 40_000)
    network.mine()
    txid = spread(shop.wallet, customer.new_address(), 25, 100_000)
    for coin in customer.coins():
        recipients = [{"address": coin["address"], "amount_sat": 50_000}]
        customer.call("POST", "/payments", {"recipients": recipients, "from": [coin["outpoint"]], "fee_rate_sat_vb": 1})
    shop.post("/payments", "order", 600_000, fee_rate_sat_vb=1)
    shop.wallet.bump(txid)
    assert shop.paid() == [600_000]


@with_keystore
def test_restored_files_hold_the_payouts_that_a_forgotten_batch_may_have_paid(shop):
    queued = shop.post("/payouts", "queued")["id"]
    with shop.forgotten():
        shop.post("/payouts", "later", 60_000)
        batch = shop.wallet.flush_payouts()["payment"]["txid"]
    assert refusal(shop.wallet.cancel_payout, queued) == "payment-restored"
    other = shop.post("/payouts", "other", 70_000)["id"]
    assert shop.wallet.flush_payouts()["payouts"] == [other]
    assert shop.wallet.call("PUT", "/payout-queue?reconciled=true")["unexplained_spends"] == [batch]
    assert batch in shop.wallet.payout(queued)["error"]
    wait_for("the alert", lambda: "synod_wallet_unexplained_spends 1" in get(f"{shop.program.url}/metrics").text)
    assert refusal(reconcile, shop.wallet) == "restore-open"
    # Another application repeats its request only now.
    later = shop.post("/payouts", "later", 60_000)["id"]
    assert "unexplained_spends" not in reconcile(shop.wallet)
    assert [shop.wallet.payout(it)["txid"] for it in (queued, later)] == [batch, batch]
    assert shop.paid() == [50_000, 60_000, 70_000]


def test_restored_files_hold_a_payment_until_its_spend_is_claimed_or_dismissed(shop):
    with shop.forgotten():
        large, salary = shop.post("/payments", "large", 4_000_000)["txid"], shop.post("/payments", "may")["txid"]
    assert [refusal(shop.post, route, "large", 4_000_000) for route in ("/payments", "/psbts")] == ["payment-restored"] * 2
    assert shop.post("/payments?restored=true", "large", 4_000_000)["txid"] == large
    june = shop.post("/payouts", "june")["id"]
    assert refusal(shop.wallet.flush_payouts) == "payment-restored"
    shop.wallet.call("PUT", f"/payout-queue?dismiss={salary}")
    reconcile(shop.wallet)
    assert shop.wallet.flush_payouts()["payouts"] == [june]
    assert shop.paid() == [50_000, 50_000, 4_000_000]


def test_the_example_leaves_the_end_of_a_reconciliation_to_the_operator(shop, network):
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        exchange = Exchange(shop.wallet, database)
        network.faucet(exchange.deposit_address("alice"), 1_000_000)
        network.mine(6)
        exchange.sync()
        with shop.forgotten():
            exchange.withdraw("first", "alice", shop.payee, 60_000)
            exchange.sync()
            shop.wallet.flush_payouts()
            salary = shop.post("/payments", "salary", 50_000)["txid"]
        declare(shop.wallet)
        # Queued now, this would be blocked by the other application's payment.
        exchange.withdraw("second", "alice", shop.payee, 50_000)
        unclaimed = exchange.sync()
        assert shop.wallet.payout_queue().get("restored")
        assert unclaimed == [{"txid": salary, "address": shop.payee, "amount_sat": 50_000}]
        assert shop.post("/payments?restored=true", "salary", 50_000)["txid"] == salary
        assert exchange.sync() == []
        shop.wallet.finish_reconciliation()
        assert exchange.sync() is None
    shop.wallet.flush_payouts()
    assert shop.paid() == [50_000, 50_000, 60_000]


def test_a_forgotten_batch_from_a_forgotten_address_is_detected(shop, network):
    shop.post("/payouts", "queued", 6_000_000)
    with shop.forgotten():
        network.faucet(shop.wallet.call("POST", "/addresses", {"min_index": 300})["address"], 20_000_000)
        network.mine()
        shop.wallet.flush_payouts()
    assert refusal(shop.wallet.flush_payouts) == "payment-restored"


def test_a_forgotten_payment_is_not_taken_for_a_rejected_one_with_another_key(shop):
    shop.post_rejected("first", retry=True)
    with shop.forgotten():
        txid = shop.post("/payments", "second")["txid"]
    assert shop.post("/payments?restored=true", "second")["txid"] == txid
    for amount in 60_000, 70_000:
        shop.post("/payments?restored=true", str(amount), amount)
    assert [it["state"] for it in shop.wallet.withdrawals(request_id="first")] == ["cancelled"]
    assert shop.paid() == [50_000, 60_000, 70_000]


def test_a_cancelled_spend_holds_until_it_cannot_confirm(shop, network):
    shop.post("/payouts", "queued")
    with shop.forgotten(is_mined=False):
        batch = shop.wallet.flush_payouts()["payment"]["txid"]
    shop.wallet.cancel(batch)
    network.mine(5)
    assert refusal(shop.wallet.flush_payouts) == "payment-restored"
    network.mine()
    shop.wallet.flush_payouts()
    assert shop.paid() == [50_000]


@with_keystore
def test_a_payout_claims_no_part_of_a_payment(shop):
    both = [{"address": shop.payee, "amount_sat": amount} for amount in (50_000, 60_000)]
    shop.post("/payouts", "queued")
    with shop.forgotten():
        spend = shop.post("/payments", "both", recipients=both)["txid"]
    declare(shop.wallet)
    assert shop.post("/payouts", "queued")["txid"] is None
    assert refusal(shop.post, "/payments", "both", recipients=both) == "payment-restored"
    assert shop.post("/payments?restored=true", "both", recipients=both)["txid"] == spend


@with_keystore
def test_the_spends_of_a_watch_only_wallet_hold_nothing_unless_it_is_a_copy(shop):
    public = {key: value for key, value in shop.wallet.call("GET", "").items() if key.endswith("_descriptor")}
    shop.service.call("POST", "/v1/wallets", {"name": "watched", **public})
    shop.service.call("GET", "/v1/wallets/watched/balance")
    shop.post("/payments", "order")
    body = {"recipients": [{"address": shop.payee, "amount_sat": 50_000}]}
    assert shop.service.call("POST", "/v1/wallets/watched/psbts", body, "new")
    shop.service.call("PUT", "/v1/wallets/watched/payout-queue?restored=true")
    assert refusal(shop.service.call, "POST", "/v1/wallets/watched/psbts", body, "order") == "payment-restored"


def limited(shop, **limits):
    shop.wallet.call("PUT", "/payout-queue", {"max_fee_rate_sat_vb": 2})
    return Wallet(shop.program.url, shop.wallet.call("POST", "/tokens", {"scope": "spend", "limits": limits})["token"], "shop")


def test_a_daily_limit_counts_from_the_signature(shop):
    def fits_after(hours):
        with contextlib.closing(sqlite3.connect(shop.files / "shop.sqlite", timeout=60)) as database, database:
            database.execute("UPDATE payouts SET charged_at = charged_at - ?", [hours * 3600])
        return "hold" not in token.create_payout(shop.payee, 60_000)

    token = limited(shop, per_day_sat=100_000)
    assert [fits_after(0), fits_after(48)] == [True, False]
    shop.wallet.flush_payouts()
    assert [fits_after(23), fits_after(2)] == [False, True]


def test_a_payout_whose_approval_a_restore_has_lost_is_not_reported_as_cancelled(shop):
    payout = limited(shop, per_day_sat=1).create_payout(shop.payee, 60_000)["id"]
    with shop.forgotten():
        shop.wallet.call("POST", f"/payouts/{payout}/approve")
        shop.wallet.flush_payouts()
    assert refusal(shop.wallet.call, "POST", f"/payouts/{payout}/reject") == "payment-restored"
    reconcile(shop.wallet)
    assert (shop.wallet.payout(payout)["state"], shop.paid()) == ("confirmed", [60_000])


@pytest.mark.parametrize(("shop", "is_typed"), [(False, False), (True, True)], ids=["service", "command line"], indirect=["shop"])
def test_the_payouts_of_a_token_that_an_earlier_release_has_revoked_are_held(shop, network, is_typed):
    shop.wallet.configure_payouts(max_age_s=3600)
    tokens = [shop.wallet.call("POST", "/tokens", {"scope": "spend"})["token"] for _ in range(2)]
    held, paid = (Wallet(shop.program.url, it, "shop").create_payout(shop.payee, 50_000)["id"] for it in tokens)
    shop.program.kill()
    # Release 0.9.0 revoked a token without limits by removing it from this file.
    file = shop.files / "shop.tokens.json"
    stored = json.loads(file.read_text())
    file.write_text(json.dumps({"wallet": stored["wallet"], "tokens": stored["tokens"][1:]}))
    if is_typed:
        operator = Person(shop.folder, Services(network.endpoints), WALLET_PASSPHRASE)
        operator.environment["SYNOD_WALLET_DIR"] = str(shop.files)
        assert operator.json("payout", "flush", "--yes")["payouts"] == [paid]
    shop.program.start()
    if not is_typed:
        assert shop.wallet.flush_payouts()["payouts"] == [paid]
    assert "revoked" in shop.wallet.payout(held)["hold"]["reason"]

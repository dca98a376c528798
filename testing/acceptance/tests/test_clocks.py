"""Which clock the services of `synod up` read: the network's, the machine's plus all forward jumps, or the machine's."""

import calendar
import json
import time

import pytest
from synod_client import ControlError, Network, Wallet
from synod_client.service import Service

from network import SOMEBODY, wait_for
from projects import projects

HOUR, DAY = 3600, 86400
PAST = 1_769_904_000  # 2026-02-01
WALLETS = ["--wallet", "shop=1btc", "--wallet", "customer=1btc"]


def up(folder, *options):
    return Network.up(folder, "--test", "--nodes", "1", *WALLETS, *options)


def first_node(network):
    node = network.endpoints["nodes"][0]
    return Service(node["url"], node.get("token") or network.endpoints["control"]["token"])


def limited(network, **limits):
    """The shop's wallet, through a token with limits."""
    shop = network.wallet("shop")
    shop.configure_payouts(max_age_s=HOUR, max_fee_rate=2)
    token = shop.call("POST", "/tokens", {"scope": "spend", "limits": limits})["token"]
    return Wallet(network.endpoints["wallet"]["url"], token, "shop")


def use_up_limit(network):
    """Returns a function that tells whether the daily limit is still used up."""
    till = limited(network, per_day_sat=100_000)
    till.create_payout(SOMEBODY, 90_000)
    network.wallet("shop").flush_payouts()
    network.mine()

    def is_used_up():
        payout = till.create_payout(SOMEBODY, 80_000)
        network.wallet("shop").cancel_payout(payout["id"])
        return payout.get("hold") is not None

    return is_used_up


@pytest.mark.parametrize("engine", ["pow", "pos", "raft"])
def test_shown_times_follow_a_jump_and_a_webhook_is_signed_with_the_machines_time(tmp_path, engine):
    with up(tmp_path, "--engine", engine) as network:
        shop, customer = network.wallet("shop"), network.wallet("customer")
        punctual, late = shop.new_address(), shop.new_address()
        customer.pay(punctual, 40_000)
        jumped_to = network.advance_time(2 * DAY).unix
        with shop.inbox() as inbox, network.explorer.inbox(late) as explorer_inbox:
            before = int(time.time())
            txid = customer.pay(late, 50_000)
            [entry] = [it for it in shop.items("/history") if it["txid"] == txid]
            [row] = [it for it in shop.call("GET", "/history/statement")["rows"] if it["txid"] == txid]
            shown = [entry["time"], row["time"], shop.call("GET", f"/transactions/{txid}")["time"]]
            network.mine()
            for box in inbox, explorer_inbox:
                # The wallet can notice the punctual payment only after its webhook was added.
                message = next(it for it in iter(box.next, None) if txid in json.dumps(json.loads(it.body)))
                assert before <= int(message.headers["webhook-timestamp"]) <= time.time()
                shown.append(calendar.timegm(time.strptime(json.loads(message.body)["timestamp"], "%Y-%m-%dT%H:%M:%SZ")))
        shown += [shop.deposits(late)[0]["first_seen_at"], shop.account_events()[-1]["created_at"]]
        shown += [it.payment(txid)["created_at"] for it in (shop, customer)]
        shown += [shop.create_payout(SOMEBODY, 1000)["created_at"], shop.call("POST", "/tokens", {"scope": "read"})["created_at"]]
        now = network.time().unix
        assert [jumped_to <= it <= now + 1 for it in shown] == [True] * len(shown), shown
        assert shop.deposits(punctual)[0]["first_seen_at"] < jumped_to - DAY


@pytest.mark.parametrize("options", [[], ["--time", "2026-02-01"], ["--engine", "raft"]], ids=["pow", "past", "raft"])
def test_a_daily_limit_ends_with_forward_jumps_and_with_nothing_else(tmp_path, options):
    with up(tmp_path, *options) as network:
        is_used_up = use_up_limit(network)
        network.advance_time(23 * HOUR)
        assert is_used_up()
        if "raft" not in options:
            # From 2026 this moves the clock forward, and otherwise back.
            network.set_time(None)
            assert is_used_up()
        network.save_snapshot("used")
        network.advance_time(HOUR)
        assert not is_used_up()
        network.revert("used")
        assert is_used_up()
        network.advance_time(HOUR)
        assert not is_used_up()


def test_a_reservation_a_hold_and_a_batch_follow_jumps(tmp_path):
    with up(tmp_path, "--time", "2026-02-01") as network:
        shop, customer, till = network.wallet("shop"), network.wallet("customer"), limited(network, per_payment_sat=10_000)
        customer.call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]})
        queued, held = till.create_payout(SOMEBODY, 5000), till.create_payout(SOMEBODY, 50_000)
        assert (queued["created_at"], held["hold"]["expires_at"]) == (PAST, PAST + DAY)
        assert PAST < shop.payout_queue()["due_at"] <= PAST + HOUR
        network.advance_time(HOUR)
        wait_for("the batch", lambda: shop.payout(queued["id"])["state"] == "pending")
        with pytest.raises(ControlError, match="insufficient-funds|reserved"):
            customer.pay(SOMEBODY, 6000)
        assert shop.payout(held["id"])["state"] == "queued"
        network.advance_time(23 * HOUR)
        customer.pay(SOMEBODY, 6000)
        wait_for("the hold to expire", lambda: shop.payout(held["id"])["state"] == "cancelled")


def test_a_frozen_clock_stops_no_payout_and_a_clock_that_goes_back_changes_no_order(tmp_path):
    with up(tmp_path, "--time", "2026-02-01") as network:
        shop, customer = network.wallet("shop"), network.wallet("customer")
        shop.configure_payouts(max_age_s=1)
        payout = shop.create_payout(SOMEBODY, 50_000)
        wait_for("the batch", lambda: shop.payout(payout["id"])["state"] == "pending")
        paid = []
        for unix in PAST + 2 * DAY, PAST + DAY, PAST:
            network.set_time(unix)
            paid.insert(0, (customer.pay(SOMEBODY, 1000 + len(paid), idempotency_key=str(unix)), unix))
            # The order of unconfirmed transactions has whole seconds.
            time.sleep(1)
        assert [(it["txid"], it["time"]) for it in customer.items("/history")][:3] == paid
        rows = customer.call("GET", "/history/statement?order=newest")["rows"]
        assert [(it["txid"], it["time"]) for it in rows if it["kind"] == "payment"] == paid
        entries = Service(network.endpoints["nodes"][0]["url"]).items("/v1/mempool/entries?limit=1")
        assert [(it["txid"], it["time"]) for it in entries][1:] == paid[::-1]
        network.advance_time(10 * DAY)
        assert customer.pay(SOMEBODY, 1002, idempotency_key=str(PAST)) == paid[0][0]


def test_the_command_line_shares_the_clock_of_a_networks_wallet_only_and_jumps_survive_a_restart(tmp_path):
    with projects(tmp_path) as create:
        project = create().up("--ports auto --preset regtest --mine manual --nodes 1 --wallet shop=1btc")
        project.variables["SYNOD_WALLET_PASSWORD_FILE"] = str(project.folder / "pass")
        (project.folder / "pass").chmod(0o600)
        project.run("wallet create own")
        now = project.data("time advance 9d")["unix"]
        txid = project.data("wallet -w shop send own 50000sat --yes")["txid"]
        assert project.data(f"wallet -w shop tx show {txid}")["created_at"] == now
        assert project.data(f"wallet -w own tx show {txid}")["created_at"] <= time.time()
        project.run("mine")
        assert project.data(f"wallet -w shop psbt create {SOMEBODY} 5000sat")["held_until"] == now + DAY
        project.run("down")
        project.up()
        assert "reserved" in project.run(f"wallet -w shop send {SOMEBODY} 6000sat --yes", code=6)
        project.run("time advance 1d")
        project.run(f"wallet -w shop send {SOMEBODY} 6000sat --yes")


@pytest.mark.parametrize("engine", ["pow", "dpos", "bft"])
def test_a_payment_follows_one_that_a_jump_has_expired(tmp_path, engine):
    with Network.up(tmp_path, "--test", "--nodes", "2", "--engine", engine, *WALLETS) as network:
        shop = network.wallet("shop")
        first = shop.pay(SOMEBODY, 50_000)
        network.advance_time(15 * DAY)
        second = shop.pay(SOMEBODY, 60_000)
        network.mine()
        assert [shop.payment(it)["state"] for it in (first, second)] == ["confirmed"] * 2


def test_a_frozen_clock_does_not_delay_the_event_of_a_dropped_payment(tmp_path):
    with up(tmp_path, "--time", "2026-02-01") as network, network.explorer.inbox(SOMEBODY) as inbox:
        txid = network.faucet(SOMEBODY, 50_000)
        inbox.next("payment.seen")
        # Unlike `network.drop`, the node leaves the explorer to wait for a replacement.
        first_node(network).call("DELETE", f"/dev/v1/mempool/{txid}")
        assert txid in str(inbox.next("payment.dropped").body)


@pytest.mark.parametrize("restart", ["snapshot", "down"])
def test_a_jump_on_a_nodes_own_route_does_not_lengthen_a_reservation_after_a_restart(tmp_path, restart):
    with projects(tmp_path) as create:
        project = create().up("--ports auto --preset regtest --mine manual --nodes 1 --wallet shop=1btc")
        network = Network.attach(project.directory)
        first_node(network).call("POST", "/dev/v1/time", {"unix": int(time.time()) + 300 * DAY})
        network.wallet("shop").call("POST", "/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 5000}]})
        if restart == "snapshot":
            network.save_snapshot("reserved")
        else:
            project.run("down")
            network = Network.attach(project.up().directory)
        network.advance_time(DAY)
        network.wallet("shop").pay(SOMEBODY, 6000)

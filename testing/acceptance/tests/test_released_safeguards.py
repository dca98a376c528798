"""What an earlier release has stored to prevent a loss or a leak still prevents it."""

import base64
import contextlib
import hmac
import json
import threading
import types

import pytest

import released
from network import SOMEBODY, Network, Node, Person, bearer, get, post, wait_for
from test_released_features import redirect_webhooks
from test_webhooks import Receiver

RELEASES = released.full_releases("0.10.0")
CLAIM = ("-w", "trader", "contract", "spend", "files/swap.json", "--to", SOMEBODY, "--preimage-file", "files/swap.secret")
WATCHED = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"


def ask_faucet(network):
    control = network.endpoints["control"]
    headers = bearer(control["token"]) | {"Idempotency-Key": "gift"}
    return post(f"{control['url']}/control/v1/faucet", {"address": SOMEBODY, "amount_sat": 50_000}, headers=headers).json["txid"]


def open_steps(person):
    return [it["kind"] for it in person.json("-w", "shop", "reconcile")["steps"]]


def refusal(person, *arguments):
    return json.loads(person.hot(*arguments, "--json", code=5))["error"]["code"]


@pytest.fixture(scope="module", params=RELEASES)
def stored(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("safeguards")
    released.unpack(request.param, "safeguards", folder)
    with Receiver() as receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        redirect_webhooks((folder / "net").rename(folder / "data"), receiver.url)
        network = Network(folder)
        person = Person(folder, network, released.PASSWORD)
        yield types.SimpleNamespace(network=network, person=person, files=folder / "files", receiver=receiver)
        assert network.stop() == 0
        receiver.shutdown()


def test_the_faucet_pays_no_key_again(stored):
    assert ask_faucet(stored.network) == (stored.files / "faucet").read_text().strip()


def test_a_restore_goes_on_with_its_open_steps(stored):
    """Of its two payouts, one was repeated."""
    assert open_steps(stored.person) == json.loads((stored.files / "steps").read_text()) == ["payout"]
    assert refusal(stored.person, "-w", "shop", "send", "--to", f"{SOMEBODY}:9000sat", "--request-id", "order-2", "--yes") == "restore-open"


def test_a_webhook_of_the_default_format_stays_signed(stored):
    stored.network.faucet(WATCHED, 50_000)
    headers, body = wait_for("a message", lambda: stored.receiver.requests)[0]
    key = base64.b64decode((stored.files / "signing_secret").read_text().removeprefix("whsec_"))
    mac = hmac.digest(key, f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body, "sha256")
    assert headers["webhook-signature"] == f"v1,{base64.b64encode(mac).decode()}"


def test_the_unused_address_stays_the_same(stored):
    assert stored.person.hot("-w", "trader", "address", "unused").strip() == (stored.files / "unused").read_text().strip()


def test_a_retired_wallet_issues_no_address(stored):
    assert refusal(stored.person, "-w", "old", "address", "new") == "wallet-retired"


def test_the_secret_of_a_swap_is_not_given_away_by_a_late_claim(stored):
    assert refusal(stored.person, *CLAIM, "--yes") == "contract-unsafe-claim"


def test_a_keystore_recognizes_the_fee_bump_of_what_it_has_signed(stored):
    assert "for the same recipients and amounts" in stored.person.cold("psbt", "inspect", "files/bump.psbt")


def test_a_watch_only_file_finds_a_payment_beyond_the_default_gap_limit(stored):
    stored.person.hot("create", "auditor", "--watch-only", "files/vault.json")
    assert 1_000_000 in [it["received_sat"] for it in stored.person.json("-w", "auditor", "history")]


@pytest.mark.parametrize("is_copy", [False, True])
@pytest.mark.parametrize("release", RELEASES)
def test_a_marker_shows_a_copy(release, is_copy, tmp_path):
    released.unpack(release, "safeguards", tmp_path, is_copy)
    person = Person(tmp_path, types.SimpleNamespace(api="http://127.0.0.1:1"), released.PASSWORD)
    assert person.json("-w", "trader", "--offline", "payout", "queue").get("restored", False) == is_copy


@pytest.mark.parametrize("release", RELEASES)
def test_a_closed_network_admits_its_follower_and_no_other_node(release, tmp_path):
    released.unpack(release, "consortium", tmp_path)
    with contextlib.ExitStack() as stack:

        def start(name, *options):
            node = Node(tmp_path / name, tmp_path / "files/network.toml", *options)
            stack.callback(node.kill)
            return node

        member = start("member")
        assert member.chain()["chain_id"] == (tmp_path / "files/chain_id").read_text().strip()
        follower, outsider = (start(name, "--peer", member.url) for name in ("follower", "outsider"))
        wait_for("the follower's first block", lambda: follower.chain()["height"])
        peers, token = f"{outsider.url}/v1/peers", bearer(outsider.token)
        error = wait_for("the refusal", lambda: get(peers, headers=token).json["peers"][0]["last_error"])
        assert "`synod-node member` prints the key" in error
        assert outsider.chain()["height"] == 0

"""A restore that an earlier release has left open goes on from the same step, can be ended, and pays each order once.

One wallet is named after each step, and its operator has stopped there. All have the same history, which release_data/restores.py
tells. The other wallets are named after the way their restore began, and have paid one order.
"""

import types

import pytest

import released
from network import Network
from released_shops import Shops, order, paid, payouts, unpack
from restoring import answer, steps, subjects
from test_requests import refusal

# Before the copy, `refunded` and `batched` were queued and `abandoned` was signed. The old machine has not paid those named `owed`.
PAYOUTS = {"refunded": 11_000, "batched": 12_000, "later": 14_000, "owed-payout": 18_000}
PAYMENTS = {"abandoned": 21_000, "paid": 22_000, "owed-payment": 24_000}
KEYLESS_SAT = 31_000
NEXT_INDEX = 50
# Whether the operator can end the restore by saying that nothing is newer.
ORIGINS = {"files": True, "backup": True, "declared": False, "words": False, "unsynced-words": False}


class Operator:
    """Has a method for each step. Some also settle a part of the next one, so that a wallet stops in the middle of that."""

    STEPS = ("addresses", "token", "payment", "frozen", "move", "wait", "spend", "payout", "end")

    def __init__(self, network, wallet, facts):
        self.network, self.wallet, self.facts = network, wallet, facts

    def take(self, names):
        for name in names:
            getattr(self, name)()

    def repeat(self, *keys):
        for key in keys:
            order(self.wallet, "/payouts" if key in PAYOUTS else "/payments?restored=true", key, (PAYOUTS | PAYMENTS)[key])

    def addresses(self):
        self.wallet.new_address(min_index=NEXT_INDEX)
        answer(self.wallet, confirm_tokens=[self.facts["tokens"]["valid"]["id"]])

    def token(self):
        self.wallet.call("DELETE", f"/tokens/{self.facts['tokens']['revoked']['id']}")

    def payment(self):
        self.wallet.call("DELETE", f"/payments/{self.facts['txids']['abandoned']}")

    def frozen(self):
        self.wallet.call("POST", "/coins/unfreeze", {"coins": [self.facts["frozen"]]})

    def move(self):
        [step] = [it for it in steps(self.wallet) if it["kind"] == "move"]
        self.wallet.call("POST", "/payments", step["requests"][0]["body"])
        self.network.control.mine()

    def wait(self):
        self.network.control.mine(6)
        answer(self.wallet, dismiss=[self.facts["txids"]["keyless"]])
        self.repeat("paid", "batched")

    def spend(self):
        self.repeat("later", "owed-payout", "owed-payment")
        self.network.control.mine(6)

    def payout(self):
        self.wallet.cancel_payout(self.facts["refunded"])

    def end(self):
        self.wallet.finish_reconciliation()


def state(wallet):
    return {"steps": [[it["kind"], it.get("subject")] for it in steps(wallet)], "payouts": payouts(wallet)}


@pytest.fixture(scope="module", params=released.full_releases("0.10.0"))
def stored(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("restores")
    facts = unpack(request.param, "restores", folder)
    network = Network(folder)
    try:
        with Shops(folder, network) as shops:
            # The wallets share a chain, and the blocks of one test would end the step `wait` of another.
            opened = {name: state(shops.wallet(name)) for name in facts}
            yield types.SimpleNamespace(network=network, shops=shops, facts=facts, opened=opened)
    finally:
        assert network.stop() == 0


@pytest.mark.parametrize("step", Operator.STEPS)
def test_a_restore_goes_on_from_its_step_and_pays_each_order_once(stored, step):
    facts, network = stored.facts[step], stored.network
    assert stored.opened[step] == facts["state"]
    assert stored.opened[step]["steps"][0][0] == step
    wallet = stored.shops.unlocked(step)
    valid, revoked = (stored.shops.wallet(step, facts["tokens"][it]["token"]) for it in ("valid", "revoked"))
    assert refusal(wallet.flush_payouts) == "payouts-restored"
    assert refusal(order, wallet, "/payments", "new", 40_000) == "restore-open"
    assert refusal(order, revoked, "/payments", None, 40_000) == ("token-restored" if step in ("addresses", "token") else "unauthorized")

    operator = Operator(network, wallet, facts)
    operator.take(Operator.STEPS[Operator.STEPS.index(step) :])
    assert steps(wallet) == []
    owed = {key: sat for key, sat in (PAYOUTS | PAYMENTS).items() if key not in ("refunded", "abandoned")}
    txids = {key: order(wallet, "/payouts" if key in PAYOUTS else "/payments", key, sat).get("txid") for key, sat in owed.items()}
    assert [txids[it] for it in ("paid", "batched", "later")] == [facts["txids"][it] for it in ("paid", "batch", "batch")]
    wallet.flush_payouts()
    network.control.mine()
    assert paid(network, wallet) == [*owed.values(), KEYLESS_SAT]
    assert wallet.payout(facts["refunded"])["state"] == "cancelled"
    assert valid.call("POST", "/addresses", {})["index"] > NEXT_INDEX
    assert refusal(revoked.balance) == "unauthorized"


@pytest.mark.parametrize("origin", ORIGINS)
def test_a_restore_remembers_whether_its_copy_can_be_the_newest(stored, origin):
    facts, wallet = stored.facts[origin], stored.shops.unlocked(origin)
    assert stored.opened[origin] == facts["state"]
    assert refusal(wallet.new_address) == "addresses-restored"
    if ORIGINS[origin]:
        answer(wallet, nothing_newer=True)
    else:
        assert refusal(answer, wallet, nothing_newer=True) == "not-newest"
        assert subjects(wallet, "spend") == [facts["txid"]] * origin.endswith("words")
        wallet.new_address(min_index=NEXT_INDEX)
        answer(wallet, waive_move=True)
        order(wallet, "/payments?restored=true", "paid", PAYMENTS["paid"])
        wallet.finish_reconciliation()
    assert order(wallet, "/payments", "paid", PAYMENTS["paid"])["txid"] == facts["txid"]
    order(wallet, "/payments", "new", 40_000)
    assert (steps(wallet), paid(stored.network, wallet)) == ([], [PAYMENTS["paid"], 40_000])

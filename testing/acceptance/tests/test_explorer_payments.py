"""What the explorer reports for replaced payments, and in the statement of a wallet with stake."""

import base64
import contextlib
import sqlite3

import pytest
from browsed import operate
from embit import script
from embit.networks import NETWORKS
from embit.transaction import Transaction, TransactionInput, TransactionOutput
from network import SOMEBODY, Network, bearer, get, post, wait_for

ANYONE = script.Script(b"\x51")
PAYER, SHOP = script.p2wsh(ANYONE), script.address_to_scriptpubkey(SOMEBODY)
COIN_SAT = 500_000


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    started = Network(tmp_path_factory.mktemp("payments"), "--mine", "manual", "--engine", "pos", "--nodes", "1", "--validators", "1")
    yield started
    assert started.stop() == 0


def new_coins(network, count):
    address = PAYER.address(NETWORKS["regtest"])
    txids = [network.faucet(address, COIN_SAT) for _ in range(count)]
    network.control.mine(1)
    return [coin for coin in get(f"{network.api}/address/{address}/utxo").json if coin["txid"] in txids]


def payment(coins, amounts, fee_sat):
    inputs = [TransactionInput(bytes.fromhex(it["txid"]), it["vout"], sequence=1, witness=script.Witness([ANYONE.data])) for it in coins]
    change = TransactionOutput(len(coins) * COIN_SAT - sum(amounts) - fee_sat, PAYER)
    return Transaction(vin=inputs, vout=[*(TransactionOutput(sat, SHOP) for sat in amounts), change])


def settlements(network, txids):
    found = [output["settlement"] for txid in txids for output in get(f"{network.pages}/v1/transactions/{txid}").json["outputs"][:-1]]
    return sorted((it["status"], it["amount_sat"]) for it in found)


def pay(network, coins, amounts, fee_sat):
    sent = post(f"{network.api}/tx", payment(coins, amounts, fee_sat).serialize().hex())
    assert sent.status == 200, sent.text
    wait_for("the explorer to see it", lambda: sent.text in get(f"{network.api}/mempool/txids").json)
    return sent.text


@pytest.mark.parametrize(
    ("payments", "replacement", "expected"),
    [
        ([[7000], [7000]], [7000], [("paid", 7000), ("unpaid", 0)]),
        ([[3000], [4000]], [6000], [("paid", 3000), ("reduced", 3000)]),
        ([[3000, 4000]], [7500], [("paid", 3000), ("paid", 4500)]),
        ([[7000]], [3000, 4000], [("paid", 7000)]),
    ],
)
def test_each_satoshi_of_a_replacement_counts_once(network, payments, replacement, expected):
    coins = new_coins(network, len(payments))
    txids = [pay(network, [coin], amounts, 1000) for coin, amounts in zip(coins, payments, strict=True)]
    pay(network, coins, replacement, 9000)
    network.control.mine(1)
    assert settlements(network, txids) == expected


@pytest.mark.parametrize(("amounts", "first", "second"), [([], max, min), ([7001], max, min), ([7000, 600], min, max)])
def test_another_version_of_a_payment_does_not_hide_it(network, amounts, first, second):
    coins, txids = new_coins(network, 2), []
    for coin in coins:
        # Ties are resolved by txid, which a payer can choose.
        txids.append(pay(network, [coin], [7000], first(range(1000, 1050), key=lambda fee: payment([coin], [7000], fee).txid()[::-1])))
        pay(network, [coin], amounts, second(range(2000, 2050), key=lambda fee: payment([coin], amounts, fee).txid()[::-1]))
    pay(network, coins, [7000], 9000)
    network.control.mine(1)
    assert settlements(network, txids) == [("paid", 7000), ("unpaid", 0)]


@pytest.mark.parametrize(
    ("payments", "later", "expected"),
    [
        ([7000, 7000], [([0], [4000, 4000]), ([1], [4000, 4000]), ([0, 1], [7500])], [("paid", 7000), ("reduced", 500)]),
        ([7000, 7000, 7000], [([1, 2], [7000]), ([0, 1, 2], [7000, 7000])], [("paid", 7000), ("paid", 7000), ("unpaid", 0)]),
        ([7000, 50_000], [([1], [5000]), ([0, 1], [12_000])], [("paid", 7000), ("reduced", 5000)]),
        ([3000, 4000], [([0, 1], [7000]), ([0, 1], [7000])], [("paid", 3000), ("paid", 4000)]),
        ([3000, 4000], [([0, 1], [3000, 4000, 5000])], [("paid", 3000), ("paid", 4000)]),
        ([3000, 7000], [([0], [3000, 1000]), ([0, 1], [3000, 7000])], [("paid", 3000), ("paid", 7000)]),
        ([3000, 7000], [([0, 1], [7000])], [("paid", 7000), ("unpaid", 0)]),
    ],
)
def test_separate_payments_add_up_to_their_last_replacement(network, payments, later, expected):
    coins = new_coins(network, len(payments))
    txids = [pay(network, [coin], [sat], 1000) for coin, sat in zip(coins, payments, strict=True)]
    for step, (spent, amounts) in enumerate(later):
        pay(network, [coins[index] for index in spent], amounts, 5000 * 2**step)
    network.control.mine(1)
    assert settlements(network, txids) == expected


def test_a_merged_payment_is_paid_after_a_further_merge_and_a_fee_bump(network):
    coins = new_coins(network, 3)
    pay(network, coins[:1], [3000], 1000)
    txids = [pay(network, coins[:2], [7000], 2000), *(pay(network, coins[2:], [5000], fee) for fee in (1000, 2000, 3000))]
    for fee in (9000, 12_000):
        pay(network, coins, [12_000], fee)
    network.control.mine(1)
    assert settlements(network, txids) == [("paid", 5000)] * 3 + [("paid", 7000)]


def test_the_heading_of_a_reduced_payment_says_so(network):
    coins = new_coins(network, 1)
    txid = pay(network, coins, [7000], 1000)
    pay(network, coins, [600], 9000)
    page = get(f"{network.pages}/tx/{txid}").text
    assert "Replaced with a smaller amount" in page
    assert page.partition('id="receipt"')[2].partition("</section>")[0].count("<s>") == 1


def test_payments_of_stale_blocks_share_their_replacement_also_after_a_migration(tmp_path):
    network = Network(tmp_path, "--preset", "regtest", "--mine", "manual", "--nodes", "1")

    def rpc(method, *params):
        login = base64.b64encode("{user}:{password}".format(**network.endpoints["rpc"]).encode()).decode()
        body = {"id": 1, "method": method, "params": params}
        response = post(network.endpoints["rpc"]["url"], body, headers={"Authorization": f"Basic {login}"})
        assert response.status == 200, response.text
        return response.json["result"]

    def mine(*transactions):
        return rpc("generateblock", SOMEBODY, [it.serialize().hex() for it in transactions])["hash"]

    def wait_for_tip(block):
        wait_for("the explorer", lambda: get(f"{network.api}/blocks/tip/hash").text == block)

    try:
        coins = new_coins(network, 2)
        lost = [payment([coin], [7000], 1000) for coin in coins]
        winning = [mine(payment(coins, [7000], 9000)), mine(), mine()]
        rpc("invalidateblock", winning[0])
        for transaction in lost:
            wait_for_tip(mine(transaction))
        rpc("reconsiderblock", winning[0])
        wait_for_tip(winning[-1])
        txids = [it.txid().hex() for it in lost]
        assert settlements(network, txids) == [("paid", 7000), ("unpaid", 0)]
        assert network.stop() == 0
        with contextlib.closing(sqlite3.connect(tmp_path / "data/explorer/explorer.sqlite")) as index:
            index.executescript("DROP TABLE stale_inputs; DROP TABLE stale_backlog; DELETE FROM _sqlx_migrations WHERE version = 12")
        network.start()
        assert settlements(network, txids) == [("paid", 7000), ("unpaid", 0)]
    finally:
        network.stop()


def test_a_wallet_statement_includes_stake_or_says_that_it_does_not(network):
    operate(network, action="create", wallet="all")
    network.control.mine(1)
    service, url = network.endpoints["wallet"], f"{network.pages}/v1/wallet/statement?q=demo-alice"
    wallet, headers = f"{service['url']}/v1/wallets/demo-alice", bearer(service["token"])
    wait_for("the funds", lambda: get(f"{wallet}/balance", headers=headers).json["spendable_sat"] >= 2_000_000_000)
    delegate = get(f"{network.pages}/v1/validators").json["validators"][0]["delegate"]
    sent = post(f"{wallet}/stake/delegate", {"delegate": delegate, "amount_sat": 1_000_000_000}, headers=headers)
    assert sent.status == 201, sent.text
    network.control.mine(1)
    owner = get(f"{wallet}/stake", headers=headers).json["owner"]
    assert get(url).json["totals"] == get(f"{url}&owner={owner}").json["totals"]
    assert "not included" not in get(f"{network.pages}/statement?wallet=demo-alice").text
    descriptor = get(wallet, headers=headers).json["external_descriptor"].partition("#")[0]
    assert "not included" in get(f"{network.pages}/statement?wallet={descriptor}&owner=").text
    assert "not a valid extended public key" in get(f"{network.pages}/statement?wallet=nobody").text

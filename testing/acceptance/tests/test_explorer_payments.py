"""What the explorer reports for replaced payments, and in the statement of a wallet with stake."""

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


def pay(network, coins, amounts, fee_sat):
    inputs = [TransactionInput(bytes.fromhex(it["txid"]), it["vout"], sequence=1, witness=script.Witness([ANYONE.data])) for it in coins]
    change = TransactionOutput(len(coins) * COIN_SAT - sum(amounts) - fee_sat, PAYER)
    transaction = Transaction(vin=inputs, vout=[*(TransactionOutput(sat, SHOP) for sat in amounts), change])
    sent = post(f"{network.api}/tx", transaction.serialize().hex())
    assert sent.status == 200, sent.text
    wait_for("the explorer to see it", lambda: sent.text in get(f"{network.api}/mempool/txids").json)
    return sent.text


@pytest.mark.parametrize(
    ("payments", "replacement", "expected"),
    [
        ([[7000], [7000]], [7000], [("paid", 7000), ("unpaid", 0)]),
        ([[3000], [4000]], [6000], [("paid", 4000), ("reduced", 2000)]),
        ([[3000, 4000]], [7500], [("paid", 3000), ("paid", 4500)]),
        ([[7000]], [3000, 4000], [("paid", 7000)]),
    ],
)
def test_each_satoshi_of_a_replacement_counts_once(network, payments, replacement, expected):
    address = PAYER.address(NETWORKS["regtest"])
    for _ in payments:
        network.faucet(address, COIN_SAT)
    network.control.mine(1)
    coins = [coin for coin in get(f"{network.api}/address/{address}/utxo").json if coin["value"] == COIN_SAT]
    txids = [pay(network, [coin], amounts, 1000) for coin, amounts in zip(coins, payments, strict=True)]
    pay(network, coins, replacement, 9000)
    network.control.mine(1)
    found = [output["settlement"] for txid in txids for output in get(f"{network.pages}/v1/transactions/{txid}").json["outputs"][:-1]]
    assert sorted((it["status"], it["amount_sat"]) for it in found) == expected


def test_a_wallet_statement_includes_stake_or_says_that_it_does_not(network):
    operate(network, action="create", wallet="all")
    network.control.mine(1)
    service, url = network.endpoints["wallet"], f"{network.pages}/v1/wallet/statement?q=Alice"
    wallet, headers = f"{service['url']}/v1/wallets/demo-alice", bearer(service["token"])
    wait_for("the funds", lambda: get(f"{wallet}/balance", headers=headers).json["spendable_sat"] >= 2_000_000_000)
    delegate = get(f"{network.pages}/v1/validators").json["validators"][0]["delegate"]
    sent = post(f"{wallet}/stake/delegate", {"delegate": delegate, "amount_sat": 1_000_000_000}, headers=headers)
    assert sent.status == 201, sent.text
    network.control.mine(1)
    owner = get(f"{wallet}/stake", headers=headers).json["owner"]
    assert get(url).json["totals"] == get(f"{url}&owner={owner}").json["totals"]
    assert "not included" not in get(f"{network.pages}/statement?wallet=Alice").text
    descriptor = get(wallet, headers=headers).json["external_descriptor"].partition("#")[0]
    assert "not included" in get(f"{network.pages}/statement?wallet={descriptor}&owner=").text
    assert "not a valid extended public key" in get(f"{network.pages}/statement?wallet=nobody").text

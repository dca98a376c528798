"""A transaction that lacks its change output is refused by every broadcast, and still relayed and mined once it is allowed."""

import json
import socket
import urllib.parse

import pytest
from embit.psbt import PSBT
from embit.script import Witness, address_to_scriptpubkey
from embit.transaction import Transaction, TransactionInput, TransactionOutput
from synod_client import Network

from network import PATIENCE_S, SOMEBODY, Person, Services, bearer, get, post, wait_for

# Pays to the script OP_TRUE, so a spend needs no key.
ANYONE = "bcrt1qft5p2uhsdcdc3l2ua4ap5qqfg4pjaqlp250x7us7a8qqhrxrxfsqseac85"
COIN_SAT, SIZE_VB = 10_000_000, 96
LIMIT_SAT = 10_000 * SIZE_VB
CODE, FIGURES = "max-fee-exceeded", f"the fee of {LIMIT_SAT + 1} sat exceeds the limit of {LIMIT_SAT} sat"
NO_LIMIT = "max_fee_sat_kvb=4294967295"


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("net"), "--preset=regtest", "--mine=manual", "--nodes=2") as network:
        yield network


def spend(txid, vout, amount_sat):
    coin = TransactionInput(bytes.fromhex(txid), vout, witness=Witness([b"\x51"]))
    return Transaction(vin=[coin], vout=[TransactionOutput(amount_sat, address_to_scriptpubkey(ANYONE))])


def paying(network, fee_sat):
    """Returns the spend of a new coin."""
    txid = network.faucet(ANYONE, COIN_SAT)
    network.mine()
    outputs = get(f"{network.endpoints['explorer']['api']}/tx/{txid}").json["vout"]
    return spend(txid, [it["scriptpubkey_address"] for it in outputs].index(ANYONE), COIN_SAT - fee_sat)


def package_paying(network, fee_sat):
    """Returns a parent with an ordinary fee, and its child."""
    parent = paying(network, 1000)
    return parent, spend(parent.txid().hex(), 0, COIN_SAT - 1000 - fee_sat)


def urls(network):
    return network.endpoints["nodes"][0]["url"], network.endpoints["explorer"]["api"]


def electrum(network, method, argument):
    server = urllib.parse.urlsplit(network.endpoints["electrum"])
    with socket.create_connection((server.hostname, server.port), PATIENCE_S) as connection:
        connection.sendall(json.dumps({"id": 1, "method": f"blockchain.transaction.{method}", "params": [argument]}).encode() + b"\n")
        return connection.makefile().readline()


def test_every_broadcast_refuses_a_fee_above_the_limit_with_its_figures(network):
    (node, api), raw = urls(network), paying(network, LIMIT_SAT + 1).serialize().hex()
    package = [it.serialize().hex() for it in package_paying(network, LIMIT_SAT + 1)]
    page = f"{network.endpoints['explorer']['url']}/developer/transaction"
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    responses = {
        url: post(url, body).text
        for url, body in [
            (f"{node}/v1/transactions", raw),
            (f"{node}/v1/transactions/test", raw),
            (f"{node}/v1/transactions/package", package),
            (f"{node}/v1/mempool/admit", {"transactions": package}),
            (f"{api}/tx", raw),
            (f"{api}/txs/test", [raw]),
            (f"{api}/txs/package", package),
            (f"{api}/txs/package?maxfeerate=0.1", package),
        ]
    }
    responses |= {action: post(page, f"action={action}&raw={raw}", headers=form).text for action in ("test", "send")}
    responses |= {method: electrum(network, method, it) for method, it in (("broadcast", raw), ("broadcast_package", package))}
    assert [name for name, text in responses.items() if CODE not in text or FIGURES not in text] == []
    # Only the parent of the package is accepted.
    assert [it["fee"] for it in get(f"{api}/mempool/recent").json] == [1000]


def test_a_fee_at_the_limit_is_accepted(network):
    assert post(f"{urls(network)[1]}/tx", paying(network, LIMIT_SAT).serialize().hex()).status == 200


@pytest.mark.parametrize("lifted", ["maxfeerate=0", "maxfeerate=200000"])
def test_a_parameter_lifts_the_limit_and_other_nodes_follow(network, lifted):
    (node, api), second = urls(network), network.endpoints["nodes"][1]["url"]
    single, package = paying(network, COIN_SAT - 2000), package_paying(network, COIN_SAT - 2000)
    raw = single.serialize().hex()
    assert post(f"{node}/v1/transactions/test?{NO_LIMIT}", raw).json["allowed"]
    assert post(f"{api}/txs/test?{lifted}", [raw]).json[0]["allowed"]
    # A node that has refused it to a client still accepts it from a peer.
    assert post(f"{second}/v1/transactions", raw).json["code"] == CODE
    assert post(f"{api}/tx?{lifted}", raw).status == 200
    assert post(f"{api}/txs/package?{lifted}", [it.serialize().hex() for it in package]).json["package_msg"] == "success"
    for it in single, *package:
        wait_for("the relay", lambda it=it: get(f"{second}/v1/transactions/{it.txid().hex()}").status == 200)
    network.mine()
    assert get(f"{api}/tx/{single.txid().hex()}/status").json["confirmed"]


@pytest.mark.parametrize(("query", "status"), [("", 404), (NO_LIMIT, 200)])
def test_an_orphan_keeps_its_limit_until_its_parent_arrives(network, query, status):
    node, (parent, child) = urls(network)[0], package_paying(network, LIMIT_SAT + 1)
    assert post(f"{node}/v1/transactions?{query}", child.serialize().hex()).json["orphan"]
    assert post(f"{node}/v1/transactions", parent.serialize().hex()).status == 200
    assert get(f"{node}/v1/transactions/{child.txid().hex()}").status == status


def test_the_wallet_service_sends_a_foreign_psbt_above_the_limit_only_when_it_is_told_to(network):
    transaction, service = paying(network, LIMIT_SAT + 1), network.endpoints["wallet"]
    witness, transaction.vin[0].witness = transaction.vin[0].witness, Witness([])
    psbt = PSBT(transaction)
    psbt.inputs[0].witness_utxo = TransactionOutput(COIN_SAT, address_to_scriptpubkey(ANYONE))
    psbt.inputs[0].final_scriptwitness = witness
    url, body = f"{service['url']}/v1/psbts/finalize", {"psbt": psbt.to_string(), "broadcast": True}
    assert FIGURES in post(url, body, headers=bearer(service["token"])).text
    assert post(f"{url}?allow_high_fee=true", body, headers=bearer(service["token"])).status == 200
    network.mine()


def test_a_refusal_for_a_low_fee_has_its_figures(network):
    text = post(f"{urls(network)[1]}/tx", paying(network, 7).serialize().hex()).text
    assert text.startswith(f"sendrawtransaction RPC error -26: min relay fee not met, the fee of 7 sat is below {SIZE_VB} sat")


def test_json_rpc_and_wallets_lift_the_limit_only_when_they_are_told_to(tmp_path):
    with Network.up(tmp_path, "--preset=regtest", "--mine=manual", "--nodes=1", "--wallet=shop=1btc") as network:
        user = Person(tmp_path, Services(network.endpoints))
        user.environment["SYNOD_DATA"] = str(tmp_path / "data")
        first, second = (paying(network, LIMIT_SAT + 1).serialize().hex() for _ in range(2))
        user.run("synod", "rpc", "sendrawtransaction", first, "0")
        (tmp_path / "raw.hex").write_text(second)
        wallet = ["synod-wallet", "-w", "shop", "--json"]
        assert FIGURES in json.loads(user.run(*wallet, "tx", "broadcast", "raw.hex", code=5))["error"]["message"]
        user.run(*wallet, "tx", "broadcast", "raw.hex", "--allow-high-fee")
        payment = ["--to", f"{SOMEBODY}:0.1btc", "--fee-rate=20000", "--allow-high-fee"]
        user.run(*wallet, "send", *payment, "--yes")
        # Signing a PSBT needs a keystore.
        user.hot("create", "vault")
        user.run("synod", "faucet", "vault", "1btc")
        network.mine()
        wallet = ["synod-wallet", "-w", "vault"]
        user.run(*wallet, "psbt", "create", *payment, "-o", "high.psbt")
        user.run(*wallet, "psbt", "sign", "high.psbt", "--allow-high-fee", "--yes", "-o", "signed.psbt")
        user.run(*wallet, "tx", "broadcast", "signed.psbt")

"""No parameter of any method that `help` lists causes a panic or a response that is not JSON-RPC.

Calls start from valid arguments, so that they get past the first check, and have one of them mutated.
`SYNOD_RPC_CALLS` is the least number of calls for each parameter, and `SYNOD_RPC_SEED` varies them."""

import base64
import contextlib
import math
import os
import random
import re

from embit import bip32
from embit.networks import NETWORKS
from verystable.core.descriptors import descsum_create

from drop_in import bitcoind
from network import SOMEBODY, free_port

CALLS = int(os.environ.get("SYNOD_RPC_CALLS", "6"))
SEED = os.environ.get("SYNOD_RPC_SEED", "1")
INTERNAL_ERROR = -32603
ROOT = bip32.HDKey.from_seed(bytes(32), version=NETWORKS["regtest"]["xprv"])
KEY, WIF = ROOT.sec().hex(), ROOT.key.wif(NETWORKS["regtest"])
NUMBERS = [0, 1, -1, 1e-8, 0.5, 21_000_000, 2**31 - 1, 2**31, 2**32 - 1, 2**32, 2**63 - 1, -(2**63), 2**64 - 1, 1e308]
ODD_VALUES = [None, True, False, "", "*", "00", "é" * 32, "\0", "\ud800", "x" * 5000, "00" * 32, [], [[]], [None], {}, [{}], {"": {}}]
DESCRIPTORS = [
    f"combo({WIF})",
    f"wpkh({ROOT}/1h/*)",
    f"pkh({ROOT.to_public()}/1h)",
    f"sh(wsh(sortedmulti(1,{KEY},{ROOT}/0)))",
    f"tr({KEY},{{pk({ROOT}/1),and_v(v:pkh({WIF}),older(2))}})",
    f"rawtr({WIF})",
    f"addr({SOMEBODY})",
    "raw(51)",
]
# These spend the coins, confirm the transaction or remove the blocks that the valid arguments name.
LAST = ["submitpackage", "sendrawtransaction", "generateblock", "generatetoaddress", "generatetodescriptor"]
LAST += ["lockunspent", "sendall", "setmocktime", "invalidateblock", "reconsiderblock", "unloadwallet", "stop"]


def valid_arguments(wallet):
    """Returns values by `PARAMETER` or `METHOD.PARAMETER`."""
    addresses = [wallet.getnewaddress("", kind) for kind in ("legacy", "p2sh-segwit", "bech32", "bech32m")]
    mined = wallet.sendmany("", dict.fromkeys(addresses, 1))
    [block] = wallet.generatetoaddress(1, SOMEBODY)
    coins = [{name: coin[name] for name in ("txid", "vout", "scriptPubKey", "amount")} for coin in wallet.listunspent(1, 1, addresses)]
    points = [{"txid": coin["txid"], "vout": coin["vout"]} for coin in coins]
    wallet.lockunspent(False, points)
    raw = wallet.createrawtransaction(points, {SOMEBODY: 3.999})
    signed, empty = wallet.signrawtransactionwithwallet(raw)["hex"], wallet.converttopsbt(raw)
    psbts = [empty] + [wallet.walletprocesspsbt(empty, sign, finalize=final)["psbt"] for sign in (False, True) for final in (False, True)]
    pending = wallet.sendtoaddress(SOMEBODY, 1)
    descriptors = [descsum_create(text) for text in DESCRIPTORS]
    options = {
        "fee_rate": 30,
        "feeRate": 0.0001,
        "conf_target": 2,
        "change_position": 0,
        "change_address": SOMEBODY,
        "change_type": "legacy",
        "subtract_fee_from_outputs": [0],
        "subtractFeeFromOutputs": [0],
        "inputs": points,
        "input_weights": [points[0] | {"weight": 600}],
        "minconf": 1,
        "maxconf": 200,
        "locktime": 1,
        "max_tx_weight": 4000,
        "outputs": {SOMEBODY: 0.1},
        "original_change_index": 0,
        "solving_data": {"descriptors": descriptors[:1], "pubkeys": [KEY]},
    }
    values = {
        "address output address_filter": addresses,
        "addresses recipients subtractfeefrom": [[SOMEBODY]],
        "address_type": ["legacy", "bech32"],
        "action": ["status", "abort", "start"],
        "amount": [0.1],
        "amounts": [{SOMEBODY: 0.1}],
        "outputs": [{SOMEBODY: 0.1}, [{SOMEBODY: 0.1}, {"data": "00"}]],
        "gettxspendingprevout.outputs": [points],
        "generateblock.transactions": [[], [signed]],
        "deriveaddresses.descriptor": descriptors[1:2],
        "estimate_mode": ["unset"],
        "stats": [["txs"]],
        "blockhash hash_or_height": [block],
        "command": ["remove"],
        "descriptor": descriptors,
        "descriptors scanobjects": [[{"desc": text, "range": [1, 2]}] for text in descriptors],
        "hexdata": [wallet.getblock(block, 0)],
        "hexstring": [raw, signed, wallet.createrawtransaction([], {SOMEBODY: 0.1}), f"5121{KEY}51ae"],
        "inputs transactions": [points, []],
        "keys": [[KEY, KEY]],
        "label message comment wallet_name filename destination backup_file": ["other"],
        "node": [f"127.0.0.1:{free_port()}"],
        "options": [{name: value} for name, value in options.items()],
        "package rawtxs": [[signed]],
        "prevtxs": [coins],
        "privkey": [WIF],
        "privkeys": [[WIF]],
        "proof": [wallet.gettxoutproof([mined])],
        "psbt": psbts,
        "query_options": [{"minimumAmount": 0.1, "maximumCount": 2, "minimumSumAmount": 1}],
        "requests": [[{"desc": text, "timestamp": 0} | ({"range": 2, "next_index": 1} if "*" in text else {})] for text in descriptors],
        "sighashtype": ["ALL", "SINGLE|ANYONECANPAY"],
        "signature": [wallet.signmessagewithprivkey(WIF, "other")],
        "template_request": [{"rules": ["segwit"]}],
        "txid": [mined, pending],
        "psbtbumpfee.txid": [pending],
        "bumpfee.txid": [wallet.sendtoaddress(SOMEBODY, 1)],
        "verifymessage.address signmessage.address": addresses[:1],
        "txids": [[mined]],
        "combinepsbt.txs": [psbts[1:4]],
        "joinpsbts.txs": [[empty, wallet.createpsbt([], {SOMEBODY: 1})]],
        "unlock": [True, False],
        "dummy": [None],
    }
    return {name: choices for names, choices in values.items() for name in names.split()}


def mutate_bytes(rng, data):
    start, size = rng.randrange(len(data) + 1), rng.choice([1, 1, 4, 8])
    return data[:start] + rng.choice([b"", b"\0" * size, b"\xff" * size, rng.randbytes(size)]) + data[start + size :]


def mutate_text(rng, text):
    with contextlib.suppress(ValueError):
        return mutate_bytes(rng, bytes.fromhex(text)).hex()
    if text.startswith("cHNidP"):
        return base64.b64encode(mutate_bytes(rng, base64.b64decode(text))).decode()
    tokens = re.findall(r"\w+|.", text.split("#")[0])
    tokens[rng.randrange(len(tokens))] = rng.choice([*tokens, "", "0", "*h", "4294967295", "<0;1>", KEY[2:], "thresh"])
    return descsum_create("".join(tokens)) if "#" in text else "".join(tokens)


def mutate(rng, value):
    if not value or rng.random() < 0.2:
        return rng.choice(ODD_VALUES + NUMBERS)
    if isinstance(value, str):
        return mutate_text(rng, value)
    if isinstance(value, dict):
        name = rng.choice(list(value))
        return value | {name: mutate(rng, value[name])}
    if isinstance(value, list):
        index = rng.randrange(len(value))
        return value * 2 if rng.random() < 0.1 else [*value[:index], mutate(rng, value[index]), *value[index + 1 :]]
    return rng.choice([*NUMBERS, True, False])


def calls(method, usage, valid):
    rng = random.Random(f"{SEED} {method}")
    names, required = re.findall(r"\w+", usage), re.findall(r"\w+", usage.split("(")[0])
    yield [None] * (len(names) + 1)
    choices = {name: valid.get(f"{method}.{name}", valid.get(name, [1])) for name in names}
    starts = [(name, value) for name in names for value in choices[name] * math.ceil(CALLS / len(choices[name]))]
    for mutated, start in starts:
        value = mutate(rng, start)
        params = {name: rng.choice(choices[name]) for name in required} | {mutated: value}
        # Valid requests that would end the test: to stop, or to mine for days.
        is_count = type(value) is int and 0 <= value < 2**32
        if method == "stop" and (is_count or value is None):
            continue
        if not (method.startswith("generateto") and mutated == names[0] and is_count and value > 1):
            yield params
    if method != "stop":
        yield {name: choices[name][-1] for name in required}


def test_every_call_gets_a_json_rpc_response(tmp_path, monkeypatch):
    # Relative paths of backups start there.
    monkeypatch.chdir(tmp_path)
    with bitcoind(tmp_path) as node:
        wallet = node.new_wallet("main")
        node.generatetoaddress(110, wallet.getnewaddress())
        valid, failures, succeeded = valid_arguments(wallet), [], set()
        usages = dict(re.findall(r"^(\w+)(.*)$", node.help(), re.MULTILINE))
        for method in sorted(usages.keys() - LAST) + LAST:
            for params in calls(method, usages[method], valid):
                response = wallet.request(method, params)
                body = response.json if response.status == 200 else {}
                if body.keys() == {"jsonrpc", "id", "result"}:
                    succeeded.add(method)
                elif body.keys() != {"jsonrpc", "id", "error"} or body["error"]["code"] == INTERNAL_ERROR:
                    failures.append(f"{method} {params!a:.2000}: {response.text}")
        assert not failures, "\n".join(failures)
        assert len(succeeded) > len(usages) * 3 / 4, "too few calls get past the checks of their parameters"
        assert not re.findall(".*(?:panicked|internal error).*", (tmp_path / "regtest/debug.log").read_text())

"""The methods of `bitcoind` that need no wallet, and `/rest`.

Expected values are vectors of Bitcoin Core's tests, or are computed with embit and Core's test framework."""

import base64
import hashlib
import struct

import pytest
from embit import bip32, ec, hashes
from embit.descriptor import Descriptor
from embit.networks import NETWORKS
from embit.psbt import PSBT
from embit.script import Script
from embit.transaction import TransactionOutput
from verystable.core.crypto.muhash import MuHash3072
from verystable.core.descriptors import descsum_create as checked
from verystable.core.messages import CBlock, CMerkleBlock, COutPoint, from_hex, hash256, tx_from_hex

from drop_in import RpcError, bitcoind
from network import SOMEBODY, Process, free_port, get, program, wait_for

REGTEST = NETWORKS["regtest"]
TPRV = "tprv8ZgxMBicQKsPd7Uf69XL1XwhmjHopUGep8GuEiJDZmbQz6o58LninorQAfcKZWARbtRtfnLcJ5MQ2AtHcQJCCRUcMRvmDUjyEmNUWwx8UbK"
ROOT = bip32.HDKey.from_string(TPRV)
TPUB = str(ROOT.to_public())
KEYS = [ec.PrivateKey(bytes([n]) * 32) for n in (1, 2, 3)]
WIFS = [key.wif(REGTEST) for key in KEYS]
A, B, C = PUBLIC = [key.sec().hex() for key in KEYS]
UNKNOWN = "ff" * 32


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with bitcoind(tmp_path_factory.mktemp("utilities"), "-rest") as node:
        wallet = node.new_wallet("miner")
        node.generatetoaddress(101, wallet.getnewaddress())
        yield wallet


def refused(code, text):
    return pytest.raises(RpcError, match=f"^{code} .*{text}")


def address(node, descriptor):
    return node.deriveaddresses(checked(descriptor))[0]


def deposit(node, to):
    """Returns a confirmed coin of 1 BTC as an element of `prevtxs`."""
    txid = node.sendtoaddress(to, 1)
    node.generatetoaddress(1, SOMEBODY)
    [output] = [output for output in node.getrawtransaction(txid, 1)["vout"] if output["scriptPubKey"]["address"] == to]
    return {"txid": txid, "vout": output["n"], "scriptPubKey": output["scriptPubKey"]["hex"], "amount": 1}


def is_accepted(node, raw):
    return node.testmempoolaccept([raw])[0]["allowed"]


def test_descriptors_give_cores_checksums_and_addresses(node):
    assert node.getdescriptorinfo(f"wpkh({TPRV}/1/1/0)") == {
        "descriptor": f"wpkh({TPUB}/1/1/0)#s9ga3alw",
        "checksum": "t6wfjs64",
        "isrange": False,
        "issolvable": True,
        "hasprivatekeys": True,
    }
    assert not node.getdescriptorinfo(f"addr({SOMEBODY})")["issolvable"]
    assert node.deriveaddresses(checked(f"combo({TPRV}/1/1/0)")) == [
        "mtfUoUax9L4tzXARpw1oTGxWyoogp52KhJ",
        "bcrt1qjqmxmkpmxt80xz4y3746zgt0q3u3ferr34acd5",
        "2NDvEwGfpEqJWfybzpKPHF2XH3jwoQV3D7x",
    ]


@pytest.mark.parametrize(
    "text",
    [
        f"sh(wpkh([00aabbcc/49h]{TPUB}/0/*))",
        f"wsh(sortedmulti(2,{TPUB}/0/*,{TPRV}/1h/*,{A}))",
        f"wsh(and_v(v:pk({TPUB}/*),sha256({UNKNOWN})))",
        f"tr({TPUB}/0/*,{{pk({A[2:]}),sortedmulti_a(1,{TPUB}/1/*,{TPUB}/2/*)}})",
    ],
    ids=["nested", "sorted", "miniscript", "taproot"],
)
def test_ranged_addresses_match_embit(node, text):
    expected = [Descriptor.from_string(text).derive(index).address(REGTEST) for index in range(2, 7)]
    assert node.deriveaddresses(checked(text), [2, 6]) == expected


def test_hardened_steps_need_the_private_key(node):
    assert node.deriveaddresses(checked(f"pkh({TPRV}/*h)"), [7, 7]) == [address(node, f"pkh({ROOT.derive('m/7h').sec().hex()})")]
    for text in f"pkh({TPUB}/*h)", f"pkh({TPUB}/1h/*)":
        with refused(-5, "without private keys"):
            node.scantxoutset("start", [text])


def test_invalid_descriptors_and_ranges_are_refused(node):
    ranged = checked(f"wpkh({TPUB}/*)")
    for arguments, code, text in [
        ([ranged[:-9], 1], -5, "Missing checksum"),
        ([ranged[:-8] + "q" * 8, 1], -5, "does not match computed checksum"),
        ([ranged], -8, "Range must be specified"),
        ([ranged, [2, 0]], -8, "begin after end"),
        ([ranged, 2**31], -8, "too high"),
        ([ranged, 100_000], -8, "too large"),
        ([checked(f"wpkh({A})"), 1], -8, "should not be specified"),
        ([checked(f"pk({A})")], -5, "does not have a corresponding address"),
        ([checked(f"wpkh({TPUB}{'/0' * 256})")], -5, "depth"),
        ([checked(f"tr({A},{'n' * 500}:pk({B}))")], -5, "depth"),
        ([checked(f"wsh({'or_i(0,' * 500}pk({B}){')' * 500})")], -5, "depth"),
        ([checked(f"tr({A}," + f"{{pk({B})," * 129 + f"pk({C})" + "}" * 129 + ")")], -5, "depth"),
    ]:
        with refused(code, text):
            node.deriveaddresses(*arguments)


def test_deeply_nested_descriptors_have_scripts(node):
    def leaves(tree):
        text = f"tr({A},{tree})"
        psbt = node.utxoupdatepsbt(node.createpsbt([], {address(node, text): 1}), [text])
        return node.decodepsbt(psbt)["outputs"][0]["taproot_tree"]

    assert max(leaf["depth"] for leaf in leaves(f"{{pk({B})," * 128 + f"pk({C})" + "}" * 128)) == 128
    [leaf] = leaves("and_v(v:older(1)," * 390 + f"pk({B})" + ")" * 390)
    assert leaf["script"] == "51b269" * 390 + f"20{B[2:]}ac"


@pytest.mark.parametrize(("address_type", "wrapper"), [("legacy", "sh({})"), ("p2sh-segwit", "sh(wsh({}))"), ("bech32", "wsh({})")])
def test_signers_of_a_raw_multisig_take_turns(node, address_type, wrapper):
    shared, text = node.createmultisig(2, PUBLIC, address_type), wrapper.format(f"multi(2,{A},{B},{C})")
    assert (shared["descriptor"], shared["address"]) == (checked(text), Descriptor.from_string(text).address(REGTEST))
    coin = deposit(node, shared["address"]) | {"redeemScript": shared["redeemScript"]}
    first = node.signrawtransactionwithkey(node.createrawtransaction([coin], {SOMEBODY: 0.999}), WIFS[2:], [coin])
    assert not first["complete"] and "need more signatures" in first["errors"][0]["error"]
    second = node.signrawtransactionwithkey(first["hex"], WIFS[:1])
    assert second["complete"] and is_accepted(node, second["hex"])
    altered = tx_from_hex(first["hex"])
    altered.vout[0].nValue -= 1
    assert not node.signrawtransactionwithkey(altered.serialize().hex(), WIFS[:1])["complete"]


def test_a_key_signs_each_of_its_scripts_with_each_hash_type(node):
    coins = [deposit(node, address(node, text.format(WIFS[0]))) for text in ("pkh({})", "wpkh({})", "sh(wpkh({}))", "rawtr({})")]
    unsigned = node.createrawtransaction(coins, {SOMEBODY: 3.999})
    for hash_type in "DEFAULT", "ALL", "NONE|ANYONECANPAY":
        assert is_accepted(node, node.signrawtransactionwithkey(unsigned, WIFS, None, hash_type)["hex"])
    errors = node.signrawtransactionwithkey(unsigned, WIFS, None, "SINGLE")["errors"]
    assert [error["txid"] for error in errors] == [coin["txid"] for coin in coins[1:]]


def test_prevtxs_describe_coins_that_the_node_lacks(node):
    coin = {"txid": UNKNOWN, "vout": 0, "scriptPubKey": "0014" + hashes.hash160(KEYS[0].sec()).hex()}
    unsigned = node.createrawtransaction([coin], {SOMEBODY: 5}, 1_000_000)
    assert node.signrawtransactionwithkey(unsigned, WIFS)["errors"][0]["error"] == "Input not found or already spent"
    assert node.signrawtransactionwithkey(unsigned, WIFS, [coin | {"amount": 1}])["complete"]
    with refused(-3, "Missing amount"):
        node.signrawtransactionwithkey(unsigned, WIFS, [coin])


def test_only_signing_with_keys_checks_the_scripts_of_prevtxs(node):
    coin = deposit(node, node.getnewaddress("", "p2sh-segwit"))
    unsigned = node.createrawtransaction([coin], {SOMEBODY: 0.999})
    for scripts, text in [
        ({"redeemScript": ""}, "does not match scriptPubKey"),
        ({"redeemScript": "51", "witnessScript": "52"}, "does not correspond"),
        ({}, "Missing redeemScript"),
    ]:
        assert node.signrawtransactionwithwallet(unsigned, [coin | scripts])["complete"]
        with refused(-8, text):
            node.signrawtransactionwithkey(unsigned, WIFS, [coin | scripts])
    with refused(-22, "cannot be negative"):
        node.signrawtransactionwithkey(unsigned, WIFS, [coin | {"vout": -1}])


def claim_coin(node, address_type):
    """Returns a PSBT whose input has only a `witness_utxo`, which pays the wallet."""
    psbt = PSBT.from_string(node.createpsbt([{"txid": UNKNOWN, "vout": 0}], {SOMEBODY: 0.999}))
    psbt.inputs[0].witness_utxo = TransactionOutput(10**8, Script.from_address(node.getnewaddress("", address_type)))
    return psbt


def test_a_legacy_input_is_not_signed_without_its_previous_transaction(node):
    assert node.walletprocesspsbt(str(claim_coin(node, "p2sh-segwit")))["complete"]
    processed = node.walletprocesspsbt(str(claim_coin(node, "legacy")))["psbt"]
    assert not node.decodepsbt(processed)["inputs"][0].keys() & {"partial_signatures", "final_scriptSig"}


def test_an_input_with_empty_final_scripts_is_signed(node):
    psbt = claim_coin(node, "bech32")
    psbt.inputs[0].unknown = {b"\x07": b"", b"\x08": b"\0"}  # BIP174's final scriptSig and witness
    assert node.walletprocesspsbt(str(psbt))["complete"]


def test_a_psbt_passes_through_every_role_with_external_signers(node):
    text = f"sh(wsh(multi(2,{TPUB}/5,{A})))"
    empty = node.createpsbt([deposit(node, address(node, text))], {SOMEBODY: 0.999})
    assert node.analyzepsbt(empty) == {"inputs": [{"has_utxo": False, "is_final": False, "next": "updater"}], "next": "updater"}
    script_hash = Descriptor.from_string(text).derive(0).script_pubkey().data[2:-1].hex()
    assert node.analyzepsbt(node.utxoupdatepsbt(empty))["inputs"][0]["missing"] == {"redeemscript": script_hash}
    updated = node.utxoupdatepsbt(empty, [text, f"addr({address(node, text)})"])
    origin = {"pubkey": ROOT.child(5).sec().hex(), "master_fingerprint": ROOT.my_fingerprint.hex(), "path": "m/5"}
    assert origin in node.decodepsbt(updated)["inputs"][0]["bip32_derivs"]

    first, second = PSBT.from_string(updated), PSBT.from_string(updated)
    assert first.sign_with(ROOT) and second.sign_with(KEYS[0])
    analysis = node.analyzepsbt(str(first))
    assert (analysis["next"], analysis["fee"]) == ("signer", 0.001)
    assert analysis["inputs"][0]["missing"] == {"signatures": [hashes.hash160(KEYS[0].sec()).hex()]}
    combined = node.combinepsbt([empty, str(first), str(second)])
    assert node.decodepsbt(combined)["inputs"][0].keys() >= {"witness_utxo", "non_witness_utxo"}
    assert node.analyzepsbt(combined)["next"] == "finalizer"
    assert node.analyzepsbt(node.finalizepsbt(combined, False)["psbt"])["next"] == "extractor"
    [accepted] = node.testmempoolaccept([node.finalizepsbt(combined)["hex"]])
    assert analysis["estimated_vsize"] - accepted["vsize"] in (0, 1)

    signatures = first.inputs[0].partial_sigs
    signatures[KEYS[0].get_public_key()] = next(iter(signatures.values()))
    assert not node.finalizepsbt(str(first))["complete"]


@pytest.mark.parametrize(
    "text",
    [
        f"wsh(or_d(pk({B}),and_v(v:pkh({WIFS[0]}),older(1))))",
        f"tr({B},{{pk({C}),and_v(v:pkh({WIFS[0]}),older(1))}})",
        f"tr({B},sortedmulti_a(2,{WIFS[0]},{C},{TPRV}/1h))",
        f"tr({WIFS[1]},pk({C}))",
    ],
    ids=["miniscript", "leaf", "multi_a", "key_path"],
)
def test_script_paths_are_signed_and_finalized(node, text):
    signer = node.new_wallet(address(node, text), blank=True)
    assert signer.importdescriptors([{"desc": checked(text), "timestamp": "now"}])[0]["success"]
    psbt = node.createpsbt([deposit(node, address(node, text)) | {"sequence": 1}], {SOMEBODY: 0.999})
    assert is_accepted(node, node.finalizepsbt(signer.walletprocesspsbt(psbt, finalize=False)["psbt"])["hex"])


def test_only_matching_psbts_combine_and_only_distinct_ones_join(node):
    first, second = (node.createpsbt([{"txid": UNKNOWN, "vout": n}], {SOMEBODY: n}, n) for n in (1, 2))
    joined = node.decodepsbt(node.joinpsbts([first, second]))["tx"]
    assert ({item["vout"] for item in joined["vin"]}, {item["value"] for item in joined["vout"]}, joined["locktime"]) == ({1, 2}, {1, 2}, 1)
    with refused(-8, "not compatible"):
        node.combinepsbt([first, second])
    with refused(-8, "exists in multiple"):
        node.joinpsbts([first, first])
    with refused(-22, "extra data"):
        node.decodepsbt(base64.b64encode(base64.b64decode(first) + b"\0").decode())
    with refused(-22, "must not have scriptSigs"):
        node.converttopsbt(node.getblock(node.getblockhash(1), 2)["tx"][0]["hex"])


def test_decodescript_wraps_only_what_can_be_spent(node):
    script = f"5121{A}51ae"
    decoded = node.decodescript(script)
    assert (decoded["type"], decoded["asm"]) == ("multisig", f"1 {A} 1 OP_CHECKMULTISIG")
    assert decoded["p2sh"] == Descriptor.from_string(f"sh(multi(1,{A}))").address(REGTEST)
    assert decoded["segwit"]["hex"] == "0020" + hashlib.sha256(bytes.fromhex(script)).hexdigest()
    assert node.decodescript(f"21{A}ad5ab2")["segwit"]["desc"] == checked(f"wsh(and_v(v:pk({A}),older(10)))")
    assert node.decodescript(f"21{A}ac")["segwit"]["type"] == "witness_v0_keyhash"
    for unwrappable in "6a00", "ba", "50", "02ee", f"5120{A[2:]}":
        assert not node.decodescript(unwrappable).keys() & {"p2sh", "segwit", "hex"}


def test_a_message_has_cores_signature(node):
    message, signer = "This is just a test message", "mpLQjfK79b7CCV4VMJWEWAj5Mpx8Up5zxB"
    signature = node.signmessagewithprivkey("cUeKHd5orzT3mz8P9pxyREHfsWtVfgsfDjiZZBcjUBAaGk1BTj7N", message)
    assert signature == "INbVnW4e6PeRmsv2Qgu8NuopvrVjkcxob+sX8OcZG0SALhWybUjzMLPdAsXI46YZGb0KQTRii+wWIQzRpG/U+S0="
    assert node.verifymessage(signer, signature, message)
    assert not node.verifymessage(signer, signature, message + ".")
    with refused(-3, "does not refer to key"):
        node.verifymessage(SOMEBODY, signature, message)


def test_a_proof_holds_for_a_real_transaction_of_the_active_chain(node):
    txid = node.sendtoaddress(SOMEBODY, 1)
    with refused(-5, "not yet in block"):
        node.gettxoutproof([txid])
    [block] = node.generatetoaddress(1, SOMEBODY)
    proof = node.gettxoutproof([txid])
    assert node.verifytxoutproof(proof) == [txid]
    with refused(-5, "Not all transactions"):
        node.gettxoutproof([txid, UNKNOWN], block)
    forged = from_hex(CMerkleBlock(), proof)
    forged.txn.nTransactions, forged.txn.vHash, forged.txn.vBits = 1, [forged.header.hashMerkleRoot], [True]
    assert node.verifytxoutproof(forged.serialize().hex()) == []
    node.invalidateblock(block)
    with refused(-5, "not found in chain"):
        node.verifytxoutproof(proof)
    node.reconsiderblock(block)


def test_statistics_match_a_replay_of_the_blocks(node):
    deposit(node, SOMEBODY)
    block_hashes = [node.getblockhash(height) for height in range(node.getblockcount() + 1)]
    blocks, coins = [from_hex(CBlock(), node.getblock(block, 0)) for block in block_hashes], {}
    for height, block in enumerate(blocks[1:], 1):
        for position, tx in enumerate(block.vtx):
            for spending in tx.vin:
                coins.pop(spending.prevout.serialize(), None)
            for n, output in enumerate(tx.vout):
                if output.scriptPubKey[:1] != b"\x6a":
                    coins[COutPoint(int(tx.rehash(), 16), n).serialize()] = (2 * height + (position == 0), output)
    elements = [outpoint + struct.pack("<I", code) + output.serialize() for outpoint, (code, output) in sorted(coins.items())]
    stats, muhash = node.gettxoutsetinfo(), MuHash3072()
    assert stats["hash_serialized_3"] == hash256(b"".join(elements))[::-1].hex()
    assert (stats["txouts"], stats["transactions"]) == (len(coins), len({outpoint[:32] for outpoint in coins}))
    assert stats["bogosize"] == sum(50 + len(output.scriptPubKey) for _, output in coins.values())
    for element in elements:
        muhash.insert(element)
    assert node.gettxoutsetinfo("muhash")["muhash"] == muhash.digest()[::-1].hex()

    window, counts = node.getchaintxstats(30), [len(block.vtx) for block in blocks]
    seconds = blocks[-6].nTime - blocks[-36].nTime
    assert (window["txcount"], window["window_interval"], window["txrate"]) == (sum(counts), seconds, sum(counts[-30:]) / seconds)
    with refused(-8, "Invalid block count"):
        node.getchaintxstats(5, block_hashes[5])
    # A regtest block takes two hashes on average.
    assert node.getnetworkhashps(40, 60) == 80 / (blocks[60].nTime - blocks[20].nTime)


def test_priorities_are_listed_until_they_are_mined(node):
    txid = node.sendtoaddress(SOMEBODY, 1)
    fee = round(node.getmempoolentry(txid)["fees"]["base"] * 1e8)
    node.prioritisetransaction(txid, 0, 7)
    node.prioritisetransaction(UNKNOWN, 0, -3)
    absent = {UNKNOWN: {"fee_delta": -3, "in_mempool": False}}
    assert node.getprioritisedtransactions() == absent | {txid: {"fee_delta": 7, "in_mempool": True, "modified_fee": fee + 7}}
    node.generatetoaddress(1, SOMEBODY)
    assert node.getprioritisedtransactions() == absent


def test_echo_fills_skipped_arguments_with_null(node):
    assert node.echo([1], arg2="x") == [[1], None, "x"]


def test_rest_serves_each_format(node):
    first, second = node.getblockhash(1), node.getblockhash(2)
    assert node.rest("blockhashbyheight/1.bin").body[::-1].hex() == first
    assert node.rest("blockhashbyheight/1.hex").text == first + "\n"
    assert node.rest(f"headers/{first}.bin?count=2").body.hex() == node.getblockheader(first, False) + node.getblockheader(second, False)
    assert node.rest(f"headers/{UNKNOWN}.json").json == []
    assert node.rest(f"block/notxdetails/{first}.json").json == node.getblock(first)
    txid = node.sendtoaddress(SOMEBODY, 1)
    assert node.rest(f"getutxos/{txid}-0.json").json["bitmap"] == "0"
    tip = struct.pack("<I", node.getblockcount()) + bytes.fromhex(node.getbestblockhash())[::-1]
    coin = struct.pack("<II", 0, 2**31 - 1) + tx_from_hex(node.getrawtransaction(txid)).vout[0].serialize()
    assert node.rest(f"getutxos/checkmempool/{UNKNOWN}-0/{txid}-0.bin").body == tip + bytes([1, 0b10, 1]) + coin
    assert node.rest(f"tx/{UNKNOWN}.json").text == f"{UNKNOWN} not found\r\n"
    statuses = {"tx/abc.json": 400, f"headers/2000/{first}.hex": 200, f"headers/2001/{first}.hex": 400, "chaininfo.bin": 404}
    statuses |= {f"deploymentinfo/{UNKNOWN}.json": 400, "blockhashbyheight/9999.json": 404, "getutxos/checkmempool.json": 400}
    assert {resource: node.rest(resource).status for resource in statuses} == statuses


def test_rest_needs_nothing_that_the_nodes_token_protects(node, tmp_path):
    block, txid = node.getbestblockhash(), node.sendtoaddress(SOMEBODY, 1)
    resources = [f"block/{block}", f"headers/{block}", "blockhashbyheight/1", f"tx/{txid}", f"getutxos/checkmempool/{txid}-0"]
    resources += ["chaininfo", "deploymentinfo", "mempool/info", "mempool/contents"]
    listen = f"127.0.0.1:{free_port()}"
    command = [program("synod-rpc"), "--rest", "--data", tmp_path / "rpc", "--listen", listen, "--node", node.getsynodinfo()["node"]]
    without_token = Process(command, tmp_path / "rpc.log")
    try:
        wait_for("the service", lambda: get(f"http://{listen}/health/ready").status == 200)
        assert [resource for resource in resources if get(f"http://{listen}/rest/{resource}.json").status != 200] == []
    finally:
        without_token.kill()


def test_rest_is_off_by_default(tmp_path):
    with bitcoind(tmp_path) as node:
        assert node.rest("chaininfo.json").status == 404

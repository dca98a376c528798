"""Replays the flags and first calls of public regtest set-ups; their own programs do not run.

Logins are replaced by one of ours, and listening addresses by free ports on loopback."""

import hmac
import re

import pytest
from embit import bip32
from embit.networks import NETWORKS

from drop_in import LOGIN, RpcError, bitcoind
from network import SOMEBODY, Process, free_port, get, wait_for

GENESIS = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206"
AUTH = "-rpcauth=user:salt$" + hmac.new(b"salt", b"pass", "sha256").hexdigest()
EXPOSED = "-rpcbind=127.0.0.1 -rpcallowip=0.0.0.0/0"
RAW_ZMQ = "-zmqpubrawblock=tcp://127.0.0.1:PORT -zmqpubrawtx=tcp://127.0.0.1:PORT"
FILTERS = "-blockfilterindex=1 -peerblockfilters=1"
FEE = "-fallbackfee=0.0002"
TPRV = bip32.HDKey.from_seed(bytes(32), version=NETWORKS["regtest"]["xprv"])


def funded(node, name="miner", address_type=None):
    wallet = node.new_wallet(name)
    node.generatetoaddress(101, wallet.getnewaddress("", address_type))
    assert wallet.getbalance() == 50
    return wallet


def confirm(node, txid):
    [block] = node.generatetoaddress(1, SOMEBODY)
    assert txid in node.getblock(block)["tx"]
    return block


def pay(wallet, address=SOMEBODY):
    return confirm(wallet, wallet.sendtoaddress(address, 1))


def with_descriptors(node, name, pair, **options):
    wallet = node.new_wallet(name, blank=True, **options)
    checked = [f"{text}#{node.getdescriptorinfo(text)['checksum']}" for text in pair]
    requests = [{"desc": text, "active": True, "internal": bool(n), "timestamp": "now"} for n, text in enumerate(checked)]
    assert [result["success"] for result in wallet.importdescriptors(requests)] == [True, True]
    return wallet


def segwit_pair(wallet):
    listed = sorted(wallet.listdescriptors()["descriptors"], key=lambda item: item["internal"])
    return [item["desc"].split("#")[0] for item in listed if item["desc"].startswith("wpkh(")]


def broadcast(node, psbt):
    return confirm(node, node.sendrawtransaction(node.finalizepsbt(psbt)["hex"]))


def index_with_electrs(node, *flags):
    http = f"127.0.0.1:{free_port()}"
    command = [node.folder / "bin/electrs", "--network=regtest", f"--db-dir={node.folder}/index", f"--http-addr={http}", *flags]
    command += [f"--daemon-rpc-addr=127.0.0.1:{node.port}", f"--electrum-rpc-addr=127.0.0.1:{free_port()}"]
    electrs, tip = Process(command, node.folder / "electrs.log"), node.getbestblockhash()
    try:
        wait_for("the index", lambda: electrs.child.poll() is not None or get(f"http://{http}/blocks/tip/hash").text == tip)
        assert electrs.child.poll() is None
    finally:
        electrs.kill()


def follow_with_second_backend(node):
    address = f"127.0.0.1:{free_port()}"
    with bitcoind(node.folder / "second", f"-bind={address}") as second:
        node.addnode(address, "add")
        wait_for("the second backend", lambda: second.getbestblockhash() == node.getbestblockhash())
        assert node.getconnectioncount() == second.getconnectioncount() == 1
        node.addnode(address, "remove")


def polar(node):
    assert node.listwallets() == []
    wallet = funded(node, "")
    assert wallet.getwalletinfo()["immature_balance"] == 5000
    assert wallet.listtransactions()[-1]["category"] == "immature"
    pay(wallet)
    follow_with_second_backend(node)


def nigiri(node):
    pay(funded(node, ""))
    index_with_electrs(node, "-vvvv", "--cookie", node.login, "--cors", "*", "--jsonrpc-import")


def lnd_compose(node):
    pay(funded(node, address_type="legacy"))
    with pytest.raises(RpcError, match="^-32601"):
        node.getinfo()
    assert node.getblockhash(0) == GENESIS
    assert node.getnetworkinfo()["subversion"] == "/Satoshi:28.1.0/"
    assert node.getdeploymentinfo()["deployments"]["taproot"]["active"]
    assert {topic["type"] for topic in node.getzmqnotifications()} == {"pubrawblock", "pubrawtx"}


def lnd_miner(node):
    wallet = funded(node, address_type="legacy")
    options = {"feeRate": 0.0003, "changePosition": 1, "lockUnspents": True}
    unsigned = wallet.fundrawtransaction(node.createrawtransaction([], {SOMEBODY: 1}), options)["hex"]
    assert len(wallet.listlockunspent()) == 1
    block = confirm(node, node.sendrawtransaction(wallet.signrawtransactionwithwallet(unsigned)["hex"], 0))
    assert node.getblockheader(block)["version"] == 536870914
    follow_with_second_backend(node)


def core_lightning_script(node):
    assert node.ping() is None
    assert node.listwalletdir() == {"wallets": []}
    assert node.getblockchaininfo()["initialblockdownload"]
    pay(funded(node, "default"))
    assert node.getnetworkinfo()["localrelay"]
    assert node.estimatesmartfee(2, "CONSERVATIVE")["feerate"] >= node.getmempoolinfo()["mempoolminfee"]


def core_lightning_tests(node):
    wallet = funded(node, "lightningd-tests")
    own = wallet.walletcreatefundedpsbt([], [{SOMEBODY: 1}])
    joined = node.joinpsbts([own["psbt"], node.createpsbt([], [{"data": "00"}])])
    assert node.decodepsbt(joined)["fee"] == own["fee"]
    broadcast(node, wallet.walletprocesspsbt(joined)["psbt"])


def eclair(node):
    wallet = funded(node, "eclair")
    assert wallet.getaddressinfo(wallet.getrawchangeaddress("bech32m"))["witness_version"] == 1
    [coin] = wallet.listunspent()
    spent = {"txid": coin["txid"], "vout": coin["vout"]}
    options = {"feeRate": 0.0001, "replaceable": True, "lockUnspents": True, "input_weights": [spent | {"weight": 400}]}
    unsigned = wallet.fundrawtransaction(node.createrawtransaction([spent], {SOMEBODY: 1}), options)["hex"]
    broadcast(node, wallet.walletprocesspsbt(node.utxoupdatepsbt(node.converttopsbt(unsigned)))["psbt"])


def ldk_node(node):
    txid = funded(node, "ldk_node_test").sendtoaddress(SOMEBODY, 1)
    tip = node.rest("chaininfo.json").json["bestblockhash"]
    assert [header["height"] for header in node.rest(f"headers/1/{tip}.json").json] == [101]
    assert node.rest(f"block/{tip}.bin").body.hex() == node.getblock(tip, 0)
    assert node.rest("mempool/info.json").json["size"] == 1
    assert node.rest("mempool/contents.json?verbose=false").json == [txid]
    assert node.rest(f"tx/{txid}.json").json["hex"] == node.getrawtransaction(txid)
    index_with_electrs(node, "-vvvv", "--timestamp", "--jsonrpc-import", f"--cookie={node.login}")


def ord_wallet(node):
    account = f"[{TPRV.my_fingerprint.hex()}/86'/1'/0']{TPRV.derive('m/86h/1h/0h')}"
    wallet = with_descriptors(node, "ord", [f"tr({account}/{chain}/*)" for chain in (0, 1)])
    assert [item["desc"][:3] for item in wallet.listdescriptors()["descriptors"]] == ["tr(", "tr("]
    node.generatetoaddress(101, wallet.getnewaddress(None, "bech32m"))
    options = {"feeRate": 0.00002, "changePosition": 1}
    unsigned = wallet.fundrawtransaction(node.createrawtransaction([], {SOMEBODY: 1}), options, False)["hex"]
    broadcast(node, wallet.walletprocesspsbt(node.converttopsbt(unsigned), True)["psbt"])


def specter(node):
    signer = funded(node)
    pair = segwit_pair(device := node.new_wallet("device"))
    wallet = with_descriptors(node, "specter/watched", pair, disable_private_keys=True)
    [address] = node.deriveaddresses(node.getdescriptorinfo(pair[0])["descriptor"], [0, 0])
    pay(signer, address)
    assert wallet.getreceivedbyaddress(address) == 1
    assert [item["address"] for item in wallet.listsinceblock()["transactions"]] == [address]
    psbt = wallet.walletcreatefundedpsbt([], [{SOMEBODY: 0.5}], 0, {"includeWatching": True, "replaceable": True}, True)["psbt"]
    assert node.decodepsbt(psbt)["inputs"][0]["bip32_derivs"][0]["path"] == "m/84h/1h/0h/0/0"
    broadcast(node, node.combinepsbt([psbt, device.walletprocesspsbt(psbt)["psbt"]]))


def mempool(node):
    tip = node.generatetoaddress(3, SOMEBODY)[-1]
    assert node.getdifficulty() == node.getblock(tip, 2)["difficulty"]
    assert node.getnetworkhashps(1008) > 0
    assert node.getblockstats(tip)["subsidy"] == 5_000_000_000
    assert node.getindexinfo().keys() >= {"txindex"}


def btc_rpc_explorer(node):
    node.generatetoaddress(3, SOMEBODY)
    assert node.getchaintxstats(2)["window_tx_count"] == 2
    assert node.gettxoutsetinfo()["total_amount"] == 150
    assert node.getnetworkhashps(144) == node.getmininginfo()["networkhashps"]
    assert node.getpeerinfo() == node.getrawmempool(False) == []
    assert node.getnettotals()["totalbytesrecv"] == 0


def electrs_script(node):
    node.generatetoaddress(110, SOMEBODY)
    assert node.getblockchaininfo()["size_on_disk"] > 0
    index_with_electrs(node, f"--daemon-dir={node.folder}")


def mine_and_pay(node):
    pay(funded(node))


def multisig_tutorial(node):
    signers = [funded(node), node.new_wallet("second"), node.new_wallet("third")]
    chains = zip(*map(segwit_pair, signers), strict=True)
    pair = [f"wsh(sortedmulti(2,{','.join(text[5:-1] for text in chain)}))" for chain in chains]
    shared = with_descriptors(node, "multisig", pair, disable_private_keys=True)
    pay(signers[0], shared.getnewaddress())
    psbt = shared.walletcreatefundedpsbt(outputs={SOMEBODY: 0.5})["psbt"]
    assert len(node.analyzepsbt(psbt)["inputs"][0]["missing"]["signatures"]) == 3
    broadcast(node, node.combinepsbt([signer.walletprocesspsbt(psbt)["psbt"] for signer in signers[1:]]))


def offline_tutorial(node):
    with bitcoind(node.folder / "offline") as offline:
        signer, watcher = offline.new_wallet("offline"), node.new_wallet("watching", disable_private_keys=True)
        assert all(result["success"] for result in watcher.importdescriptors(signer.listdescriptors()["descriptors"]))
        node.generatetoaddress(101, watcher.getnewaddress())
        psbt = watcher.send({SOMEBODY: 0.009})["psbt"]
        assert offline.analyzepsbt(psbt)["next"] == "signer"
        confirm(node, node.sendrawtransaction(signer.walletprocesspsbt(psbt)["hex"]))


def command_line_book(node):
    wallet = funded(node, "", "p2sh-segwit")
    keys = [wallet.getaddressinfo(wallet.getnewaddress("", "legacy"))["pubkey"] for _ in range(2)]
    shared = node.createmultisig(nrequired=2, keys=keys)
    assert node.decodescript(shared["redeemScript"])["p2sh"] == shared["address"]
    unsigned = node.createrawtransaction(wallet.listunspent(), {shared["address"]: 1, wallet.getrawchangeaddress("legacy"): 48.999})
    confirm(node, node.sendrawtransaction(wallet.signrawtransactionwithwallet(unsigned)["hex"]))


def needs_wire_protocol(node):
    assert node.getbestblockhash() == GENESIS
    assert "wire protocol is not implemented" in (node.folder / "regtest/debug.log").read_text()


SETUPS = {
    "Polar": (
        f"-server=1 {AUTH} -debug=1 {RAW_ZMQ} -txindex=1 -dnsseed=0 -upnp=0 {EXPOSED} -rest -listen=1 -port=PORT -listenonion=0 {FEE}"
        f" -zmqpubhashblock=tcp://127.0.0.1:PORT {FILTERS}",
        polar,
    ),
    "Nigiri": (
        f"-testnet=0 -dnsseed=0 -upnp=0 -port=PORT -server=1 -txindex=1 -rest=1 {LOGIN} {EXPOSED} -fallbackfee=0.00001 {RAW_ZMQ} {FILTERS}",
        nigiri,
    ),
    "LND compose": (f"-txindex -rest -printtoconsole {RAW_ZMQ} {EXPOSED} {AUTH} {FEE} {FILTERS} -wallet=DIR/wallets/miner", lnd_compose),
    "LND miner": (
        f"-txindex -whitelist=127.0.0.1 {LOGIN} -bind=127.0.0.1:PORT -rpcallowip=127.0.0.1 -server -blockversion=536870914 -debug"
        " -debuglogfile=DIR/miner.log -fallbackfee=0.00001",
        lnd_miner,
    ),
    "Core Lightning script": ("-txindex -fallbackfee=0.00000253 -daemon", core_lightning_script),
    "Core Lightning tests": (
        f"-server -logtimestamps -nolisten -txindex -nowallet -addresstype=bech32 {LOGIN} {FEE}",
        core_lightning_tests,
    ),
    "Eclair": (
        f"-server=1 {LOGIN} -txindex=1 -addresstype=bech32m -changetype=bech32m -rpcworkqueue=64 -bind=127.0.0.1 -port=PORT"
        " -zmqpubhashblock=tcp://127.0.0.1:SHARED -zmqpubrawtx=tcp://127.0.0.1:SHARED",
        eclair,
    ),
    "ldk-node": (f"-printtoconsole {EXPOSED} {LOGIN} -fallbackfee=0.00001 -rest", ldk_node),
    "ord": ("-datacarriersize=1000000 -listen=0 -txindex=1", ord_wallet),
    "Specter": (f"{FEE} -port=PORT -rpcbind=127.0.0.1 {EXPOSED} -rpcallowip=172.17.0.0/16 {LOGIN} -noprinttoconsole", specter),
    "mempool": (f"-txindex=1 -server=1 {LOGIN}", mempool),
    "btc-rpc-explorer": ("-txindex=1 -server=1", btc_rpc_explorer),
    "electrs script": ("-rest -printtoconsole=0", electrs_script),
    "Electrum": (f"-txindex=1 -printtoconsole=1 {LOGIN} -rpcallowip=127.0.0.1 -rpcbind=127.0.0.1 {RAW_ZMQ} {FEE}", mine_and_pay),
    "regtest-server": (
        "-server -txindex -zmqpubhashtx=tcp://127.0.0.1:SHARED -zmqpubhashblock=tcp://127.0.0.1:SHARED -rpcworkqueue=32",
        mine_and_pay,
    ),
    "multisig tutorial": ("-daemon", multisig_tutorial),
    "offline signing tutorial": ("", offline_tutorial),
    "command-line book": (f"-server=1 -txindex=1 {FEE}", command_line_book),
    "Kyoto": (
        "-port=PORT --txindex --blockfilterindex --peerblockfilters --rest=1 --server=1 --listen=1 --v2transport=1",
        needs_wire_protocol,
    ),
    "BTCPay": (f"{LOGIN} -server=1 -port=PORT -whitelist=0.0.0.0/0 {RAW_ZMQ} -deprecatedrpc=signrawtransaction", needs_wire_protocol),
}


@pytest.mark.parametrize("name", SETUPS)
def test_setup(name, tmp_path):
    flags, first_calls = SETUPS[name]
    flags = re.sub("PORT", lambda _: str(free_port()), flags).replace("SHARED", str(free_port()))
    with bitcoind(tmp_path, *(flag.replace("DIR", f"{tmp_path}/regtest") for flag in flags.split())) as node:
        first_calls(node)

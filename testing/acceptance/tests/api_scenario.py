"""Creates real objects of every kind through the REST APIs, so that each operation has something to return."""

import hashlib
import shutil
import struct

from api_client import Api
from embit.script import Script
from embit.transaction import Transaction, TransactionInput, TransactionOutput
from network import SOMEBODY, Node, Person, Process, free_port, get, program, wait_for

COIN = 100_000_000
# The recipient in the documents' examples.
RECIPIENT = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
UNBONDING_BLOCKS = 24


def sha256d(data):
    return hashlib.sha256(hashlib.sha256(data).digest()).digest()


def frame(data):
    return struct.pack("<I", len(data)) + data


class Scenario:
    def __init__(self, network):
        self.network = network
        endpoints = network.endpoints
        self.node = Api("node", endpoints["nodes"][0])
        self.control, self.wallet = (Api(name, endpoints[name]) for name in ("control", "wallet"))
        self.explorer = Api("explorer", endpoints["explorer"] | {"token": endpoints["control"]["token"]})
        self.services = [self.wallet, self.explorer, self.node]
        if endpoints.get("miner"):
            self.services.append(Api("miner", endpoints["miner"]))
        if endpoints.get("validators"):
            self.services.append(Api("validator", endpoints["validators"][0]))
        self.services.append(self.control)
        # Services outside the network, which have stopped.
        self.others = []
        self.wallet_webhook = None
        # The values of required parameters, by name.
        self.objects = {"name": "customer", "address": RECIPIENT}

    def mine(self, blocks=1):
        return self.control("mineNetworkBlocks", {"blocks": blocks})["blocks"][-1]

    def customer(self, operation, body=None, **parameters):
        return self.wallet(operation, body, name="customer", **parameters)

    def fund(self, address, amount_sat=1_000_000):
        return self.control("payFromFaucet", {"address": address, "amount_sat": amount_sat})["txid"]

    def pay(self):
        """Leaves a confirmed payment, a record and a payout."""
        self.customer("configurePayouts")
        self.objects["payout"] = self.customer("createPayout")["id"]
        self.customer("flushPayouts")
        self.customer("createStore", self.wallet.example("createStore") | {"wait": "pending"})
        self.mine()
        write = self.customer("writeRecords", self.wallet.example("writeRecords") | {"wait": "pending"})
        self.control("payFromFaucet")
        self.fund(self.customer("createAddress")["address"])
        first = self.customer("createPayment")["txid"]
        self.customer("releasePsbt", payment=self.draft_number(self.customer("createMendingPsbt", txid=first, mending="bump")))
        txid = self.customer("mendPayment", txid=first, mending="bump")["txid"]
        for name in "getMempoolEntry", "getRecentTransaction":
            self.node(name, txid=txid)
        self.node("lookUpMempoolEntries", {"txids": [txid]})
        block = self.mine()
        self.objects |= {"txid": txid, "hash": block, "block": block, "height": self.node("getChain")["height"]}
        self.objects["slug"] = self.explorer("getBlockExtended", hash=block)["extras"]["pool"]["slug"]
        self.explorer("getWrite", txid=write["version"])
        outputs = self.explorer("getTx", txid=txid)["vout"]
        self.objects["vout"] = [it.get("scriptpubkey_address") for it in outputs].index(RECIPIENT)
        self.explorer("findPrevouts", [{"txid": txid, "vout": self.objects["vout"]}])
        self.explorer("giveNames", [{"type": "addr", "ref": RECIPIENT, "label": "Acme Ltd"}])
        self.customer("createWalletToken")
        self.objects["deposit"] = self.customer("listDeposits")["items"][0]["id"]
        self.customer("getAddress", address=self.customer("getWallet")["first_address"])

    def draft_number(self, psbt):
        return self.customer("getPayment", txid=psbt["txid"])["payment"]

    def notify(self, url):
        """Leaves webhooks with deliveries, and a pending payment. The receiver at `url` refuses connections."""
        self.explorer("addWebhook", self.explorer.example("addWebhook") | {"url": url, "address": RECIPIENT})
        self.wallet_webhook = self.customer("addWalletWebhook", self.wallet.example("addWalletWebhook") | {"url": url})["id"]
        self.node("prioritiseTransaction", txid=self.customer("createPayment")["txid"])
        self.skip_and_resend(self.explorer, "Webhook")
        self.skip_and_resend(self.wallet, "WalletWebhook", name="customer", id=self.wallet_webhook)
        self.customer("testWalletWebhook", id=self.wallet_webhook)

    def skip_and_resend(self, api, noun, **webhook):
        listing = f"list{noun}Deliveries"
        oldest = wait_for("a delivery", lambda: api(listing, **webhook)["items"])[-1]
        for verb in "skip", "resend":
            api(f"{verb}{noun}Delivery", sequence=oldest["sequence"], **webhook)
        del api.examples[listing]
        api(listing, **webhook)

    def stake(self):
        """Leaves a delegator with rewards, and a validator that missed its slots and was slashed."""
        first, second = (it["delegate"] for it in self.node("listValidators")["validators"][:2])
        person = Person(self.network.folder, self.network)
        created = person.run("synod-validator", "key", "new", "--passphrase-file", "password", "--data", "key", "--node", self.node.url)
        key = dict(line.split(maxsplit=1) for line in created.splitlines())
        steps = [
            ("bondStake", {"delegate": key["key"], "anchor": key["anchor"], "amount_sat": 10 * COIN}),
            ("renewStake", {"commission_percent": 5}),
            ("delegateStake", {"delegate": second, "amount_sat": 10 * COIN}),
            ("redelegateStake", {"from": second, "delegate": first}),
            ("delegateStake", {"delegate": second, "amount_sat": 10 * COIN}),
        ]
        for name, body in steps:
            self.customer(name, body)
            self.mine()
        for psbt in self.customer("createStakePsbts", {"unbond": {"delegate": second}})["psbts"]:
            self.customer("releasePsbt", payment=self.draft_number(psbt))
        self.customer("unbondStake", {"delegate": second})
        self.mine(UNBONDING_BLOCKS + 1)
        if self.network.endpoints["engine"] == "pos":
            self.customer("withdrawStake")
            self.node("submitEvidence", {side: self.vote(key, side) for side in ("first", "second")})
            self.mine(2)
            self.explorer("listValidatorSlashings", validator=key["delegate"])
            self.explorer("listValidatorMissedSlots", validator=key["delegate"])
        self.node("runSlot", {"unix": self.node("getTime")["unix"]})
        self.objects |= {"validator": first, "owner": self.customer("getStake")["owner"], "keys": key["key"]}

    def vote(self, key, name):
        """Signs a vote with a copy of the key's directory, and returns it as a statement of evidence."""
        folder, listen = self.network.folder, f"127.0.0.1:{free_port()}"
        copy = shutil.copytree(folder / "key", folder / name)
        shutil.copy(folder / "key.high-water", f"{copy}.high-water")
        options = ["--passphrase-file", folder / "password", "--data", copy, "--listen", listen]
        process = Process([program("synod-validator"), "signer", *options], f"{copy}.log")
        epoch, chain = self.node("listValidators")["epoch"], {"chain_id": self.network.endpoints["chain_id"]}
        link = {end: {"epoch": at, "hash": sha256d(f"{name}{at}".encode()).hex()} for end, at in (("source", epoch - 1), ("target", epoch))}
        try:
            wait_for("the signer", lambda: get(f"http://{listen}/health/live").status == 200)
            signer = Api("validator", {"url": f"http://{listen}", "token": (copy / "token").read_text().strip()})
            signature = signer("signVote", {**link, **chain, "key": key["key"]})["signature"]
            signer("signSeal", self.template(key) | chain)
            signer("getKeys")
        finally:
            process.stop()
        self.others.append(signer)
        if name == "first":
            self.node("submitVote", {**link, "key": key["key"], "signature": signature})
        ends = b"".join(struct.pack("<Q", end["epoch"]) + bytes.fromhex(end["hash"])[::-1] for end in link.values())
        return f"02{ends.hex()}{key['key']}{signature}"

    def template(self, key):
        """Returns the parts of a block for the key's first seal; crates/chain/seal has the format."""
        commitment = Script(bytes.fromhex("6a24aa21a9ed") + sha256d(bytes(64)))
        coinbase = Transaction(vin=[TransactionInput(bytes(32), 0xFFFFFFFF, Script(b"\x51\x00"))], vout=[TransactionOutput(0, commitment)])
        block = self.node("getRawBlock", hash=self.objects["hash"])
        seal = block[block.index(b"SEAL") :][:26].hex() + key["anchor"] + key["key"] + "00" * 65
        return {"header": block[:80].hex(), "coinbase": coinbase.serialize().hex(), "branch": [], "seal": seal}

    def change_members(self):
        members = self.node("listMembers")["members"]
        change = {"leaves": next(it["key"] for it in members if not it["is_self"] and it["role"] != "leader")}
        self.node("changeMembers", change, force=True)
        self.node("withdrawMemberChange")
        self.control("changeNetworkMembers", change, force=True)
        self.node("decideBlocks", {"height": self.node("getChain")["height"]})

    def use_wallets(self):
        """Runs the wallet's operations whose input is the result of another."""
        wallet = self.wallet
        wallet("createWallet")
        self.fund(SOMEBODY)
        self.fund(wallet("compileContract")["address"])
        keys = {name: wallet("createContractKey", name=name)["key"] for name in ("shop", "customer")}
        wallet("createContractSecret")
        shared = wallet("compileContract", {"policy": "and(pk(shop),pk(customer))", "keys": keys})
        self.fund(shared["address"])
        # The key in the example of a sweep.
        self.fund(RECIPIENT)
        taproot = wallet("createTestWallet", {"alias": "vault", "type": "tr"})["name"]
        self.fund(wallet("createAddress", name=taproot)["address"], COIN)
        others = wallet("createTestWallet", {"alias": "others", "type": "tr"})["name"]
        recipients = [{"address": wallet("createAddress", name=others)["address"], "amount_sat": COIN} for _ in range(3)]
        wallet("createPayment", {"recipients": recipients})
        stamp = wallet("createStamp")["receipts"][0]
        self.mine()
        wallet("spendContract")
        wallet("spendContract", {"contract": shared, "to": RECIPIENT})
        wallet("verifyStamp", stamp)
        audit = wallet.example("proveReserves")
        wallet("verifyReserves", audit | {"proof": wallet("proveReserves", name="shop")["proof"]})
        proof = wallet("provePrivateReserves", audit | {"amount_sat": COIN, "anonymity_set": 4}, name=taproot)["proof"]
        wallet("verifyPrivateReserves", audit | {"proof": proof})
        wallet("getSignerKey")
        wallet("lockWallet")
        wallet("unlockWallet")
        wallet("restoreWallet", wallet.example("restoreWallet") | {"backup": wallet("backUpWallet")["backup"]})
        wallet("getReconciliation", name="copy")
        wallet("uploadWalletBackup", wallet("downloadWalletBackup"))
        wallet("revokeWalletToken", token_id=wallet("createWalletToken")["id"])
        for name in "contractStatus", "createTestWallet", "unloadTestWallet", "loadTestWallet", "configurePayouts", "reconcileWallet":
            wallet(name)
        wallet("configurePayouts", {"max_fee_rate_sat_vb": 50})
        token = wallet("createWalletToken", {"scope": "spend", "label": "shop", "limits": {"per_payment_sat": 10_000}})["token"]
        limited = Api("wallet", {"url": wallet.url, "token": token})
        refunded, retried = (limited("createPayout")["id"] for _ in range(2))
        wallet("rejectPayout", payout=refunded)
        wallet("approvePayout", payout=retried)
        wallet("configurePayouts", {"max_fee_rate_sat_vb": None})
        wallet("cancelPayout", payout=refunded)
        wallet("mendPayment", txid=wallet("flushPayouts")["payment"]["txid"], mending="cancel")
        self.mine(6)
        wallet("retryPayout", payout=retried)

    def use_device(self):
        fingerprint = self.wallet("listSigners")["signers"][0]["fingerprint"]
        account = next(it for it in self.wallet("listSignerAccounts", fingerprint=fingerprint)["accounts"] if it["type"] == "wpkh")
        self.wallet("createWallet", {"name": "device", **{key: it for key, it in account.items() if key.endswith("descriptor")}})
        self.fund(account["first_address"])
        self.mine()
        device = {"name": "device", "fingerprint": fingerprint}
        self.wallet("showAddressOnSigner", {"address": account["first_address"]}, **device)
        self.wallet("signPsbtOnSigner", {"psbt": self.wallet("createPsbt", name="device")["psbt"]}, **device)

    def signed(self):
        raw = self.wallet("fundWalletTransaction")["raw"]
        return self.wallet("signWalletTransaction", {"raw": raw})["raw"]

    def broadcast(self):
        node, explorer, raw = self.node, self.explorer, self.signed()
        explorer("testTxs", [raw])
        node("admitTransactions", {"dry_run": True, "transactions": [raw]})
        txid = node("testTransaction", raw)["txid"]
        self.wallet("broadcastTestWalletTransaction", {"raw": raw, "unspent_inputs": []}, txid=txid)
        self.control("doubleSpend", txid=txid)
        node("submitPackage", [self.signed()])
        explorer("broadcastPackage", [self.signed()])
        explorer("broadcastTx", self.signed())
        node("submitTransaction", self.signed())
        self.mine()
        self.control("doubleSpend", txid=self.confirmed())
        self.control("dropNetworkTransaction", txid=(txid := self.wallet("createPayment")["txid"]))
        self.wallet("dropPayment", txid=txid)
        node("dropTransaction", txid=self.fund(RECIPIENT))
        self.mine(2)

    def confirmed(self):
        txid = self.fund(RECIPIENT)
        self.mine()
        self.control("waitForNetwork", {"txid": txid})
        return txid

    def mine_by_hand(self):
        node = self.node
        template = node("getTemplate")
        work = {"template_id": template["template_id"], "extra_nonce": "00" * template["extra_nonce_bytes"], "time": template["cur_time"]}
        # Every second nonce meets the target of regtest.
        attempts = (node.send("submitWork", work | {"nonce": nonce}) for nonce in range(64))
        block = next(value for status, value in attempts if status == 200)
        node("submitBlock", node("getRawBlock", hash=block["hash"]).hex())
        for name in "invalidateBlock", "reconsiderBlock":
            node(name, {"hash": block["hash"]})

    def manage_peers(self):
        node, url = self.node, self.network.node(1)
        node("listPeers")
        node("disconnectPeer", id=node("listPeerConnections")["items"][0]["peer"]["id"])
        node("removePeer", id=node("addPeer", {"url": url})["id"])
        node("dialPeer", {"url": url, "dial": "always"})

    def act_as_peer(self):
        node, chain = self.node, self.node("getChain")
        tip, txid = chain["best_block_hash"], self.objects["txid"]
        hello = {key: chain[key] for key in ("best_block_hash", "chain_id", "chainwork", "height", "network")}
        hello |= {"agent": "example/1.0", "node_id": sha256d(b"peer").hex()[:32], "protocol_version": 2, "time": node("getTime")["unix"]}
        node.headers["x-synod-session"] = node("shakeHands", hello)["session"]
        node("swapAddresses", {"urls": [self.network.node(1)]})
        node("hearAnnouncement", {"transactions": [txid]})
        node("compareFinality", {"hash": node("getBlockAt", height=0)["hash"], "height": 0})
        node("sendTransactions", {"wtxids": [txid]})
        node("sendBlockTransactions", {"nonce": txid[:16], "ranks": [0]}, hash=self.objects["hash"])
        node("hearHeaders", node("sendHeaders", {"locator": [self.objects["hash"]]}))
        block = node("sendBlocks", {"hashes": [tip]})[4:]
        for name in "hearBlocks", "hearTransactions", "hearMessages":
            node(name, b"")
        coinbase = node("getRawTransaction", txid=self.explorer("getBlockTxid", hash=tip))
        node("hearCompactBlock", block[:80] + frame(b"") + bytes(8) + frame(coinbase) + struct.pack("<IB", 0, 24) + 2 * frame(b""))
        node("fillCompactBlock", b"", hash=tip)
        node("hearWholeBlock", block, hash=tip)

    def greet_member(self):
        """Only a node with a list of members has this route."""
        folder = self.network.folder
        person = Person(folder, self.network)
        own, other = (person.run("synod-node", "member", "--data", f"{name}/data").strip() for name in ("closed", "other"))
        process = Node(folder / "closed", "regtest", "--member", own, "--member", other)
        try:
            node = Api("node", {"url": process.url})
            node("sayHello", **{"from": other, "nonce": sha256d(b"nonce").hex()[:32]})
            assert node.send("sendBlocks", {"hashes": []})[0] == 401
        finally:
            process.stop()
        self.others.append(node)

"""Proofs of payments from real networks, checked by `synod-node check-payment` and by an independent verifier.

SYNOD_PROOF_MUTATIONS is the number of random changes to a proof, and SYNOD_PROOF_SEED their seed.
"""

import base64
import contextlib
import json
import os
import quopri
import random
import re
import shutil
import subprocess
import threading
import time
import tomllib
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

import pytest
from network import PATIENCE_S, SOMEBODY, Network, Node, free_port, get, program, wait_for
from payment_verifier import sha256d, verify

ENGINES = {
    "pow": "--nodes 1 --preset regtest",
    "pos": "--nodes 1 --validators 1 --epoch-slots 3",
    "dpos": "--nodes 1 --validators 1",
    "bft": "--nodes 4",
    "raft": "--nodes 3",
    "paxos": "--nodes 3",
}
AMOUNT_SAT = 10_000_000
EXPECT = f"--expect={SOMEBODY}=0.1btc"


def run(name, *arguments, code=0, stdin=None):
    done = subprocess.run([program(name), *map(str, arguments)], input=stdin, capture_output=True, timeout=PATIENCE_S)
    assert done.returncode == code and not (code == 1 and done.stdout), done
    return (done.stdout + done.stderr).decode()


def with_signatures(count, proof):
    """Under raft, one is enough for two members and too little for three. So are two for four and five."""
    certificate = bytes.fromhex(proof["certificate"])
    return proof | {"certificate": (certificate[:40] + bytes([count]) + certificate[41 : 41 + 96 * count]).hex()}


class Ledger(Network):
    """A network on which Alice pays."""

    def __init__(self, folder, engine, size=None):
        options = f"--engine {engine} --mine manual --ticker GLD --wallet alice=1btc {size or ENGINES[engine]}"
        super().__init__(folder, *options.split())
        self.data, self.spec = folder / "data", folder / "data/network.toml"
        self.chain_id = get(f"{self.node()}/v1/chain").json["chain_id"]

    def close(self):
        assert self.stop() == 0

    def wallet(self, *arguments, code=0):
        return run("synod", "wallet", "--data", self.data, "-w", "alice", *arguments, code=code)

    def proof(self, txid):
        return get(f"{self.pages}/v1/transactions/{txid}/proof").json

    def coinbase_proof(self, height):
        return self.proof(get(f"{self.node()}/v1/blocks/at/{height}").json["transactions"][0])

    def pay(self):
        txid = self.control.wallet("alice").pay(SOMEBODY, AMOUNT_SAT)
        self.control.mine()
        return self.proof(txid)

    def members(self):
        return get(f"{self.node()}/v1/members").json["members"]

    def remove_member(self):
        key = next(it["key"] for it in self.members() if not it["is_self"] and it["role"] != "leader")
        run("synod", "members", "remove", key, "--data", self.data)

    def check(self, proof, *options, code=0, spec=None):
        file = proof if isinstance(proof, bytes) else json.dumps(proof).encode()
        return run("synod-node", "check-payment", "-", "--network", spec or self.spec, *options, code=code, stdin=file)

    def verify(self, proof):
        return verify(proof, tomllib.loads(self.spec.read_text()), self.chain_id)

    def reject(self, proof):
        with pytest.raises(ValueError, match="invalid"):
            self.verify(proof)
        return self.check(proof, code=1)


@pytest.fixture
def ledger(tmp_path, engine):
    with contextlib.closing(Ledger(tmp_path, engine)) as ledger:
        yield ledger


@pytest.fixture(scope="module")
def consortium(tmp_path_factory):
    with contextlib.closing(Ledger(tmp_path_factory.mktemp("consortium"), "raft", "--nodes 5")) as ledger:
        ledger.remove_member()
        yield ledger


@pytest.fixture(scope="module")
def proof(consortium):
    return with_signatures(2, consortium.pay())


@pytest.mark.parametrize("engine", ENGINES)
def test_a_payment_is_proven_under_each_engine(ledger, engine, tmp_path):
    has_members, file = engine in ("bft", "raft", "paxos"), tmp_path / "proof.json"
    txid = ledger.control.wallet("alice").pay(SOMEBODY, AMOUNT_SAT)
    [block] = ledger.control.mine()
    assert "discloses all outputs" in ledger.wallet("tx", "proof", txid, "-o", file)
    offline = run("synod-node", "check-payment", file, "--network", ledger.spec, EXPECT, code=0 if has_members else 3)
    online = ledger.check(file.read_bytes(), EXPECT, "--node", ledger.node(), "--require-confirmations=1")
    is_final = get(f"{ledger.node()}/v1/blocks/{block}/finality").status == 200
    ledger.check(file.read_bytes(), EXPECT, "--node", ledger.node(), code=0 if is_final else 4)
    print(f"\n{engine}: {file.stat().st_size} bytes\n{offline}with --node:\n{online}")

    known = get(f"{ledger.api}/tx/{txid}").json
    status, outputs = known["status"], [(it["value"], bytes.fromhex(it["scriptpubkey"])) for it in known["vout"]]
    facts = {"txid": txid, "block": block, "time": status["block_time"], "outputs": outputs, "is_final": has_members}
    assert ledger.verify(json.loads(file.read_text())) == facts
    lines = [f"block: {block} at height {status['block_height']}", time.strftime("time: %FT%TZ", time.gmtime(status["block_time"]))]
    for at, it in enumerate(known["vout"]):
        lines.append(f"output: {txid}:{at} pays {it['value'] / 1e8:.8f} GLD to {it['scriptpubkey_address']}")
    assert set(lines) <= set(online.splitlines()) and ledger.chain_id in online
    assert {it if has_members else f"unproven {it}" for it in lines} <= set(offline.splitlines())
    assert ("verified" in offline) == ("former members" in offline) == ("unproven network" not in offline) == has_members
    assert "warning" not in offline + online
    assert ("honest" in offline) == (engine in ("raft", "paxos"))

    blocks = ledger.control.mine(12 if engine == "pos" else 2)
    ledger.check(ledger.proof(txid), "--node", ledger.node(), "--require-final", code=4 if engine == "pow" else 0)
    later = ledger.check(ledger.proof(txid), "--node", ledger.node(), code=4 if engine == "pow" else 0)
    assert f"{len(blocks) + 1} confirmations, {'but is not' if engine == 'pow' else 'and is'} final" in later
    assert ledger.verify(ledger.proof(txid)) == facts


@pytest.mark.parametrize("engine", ["pow"])
def test_the_proof_follows_a_fee_bump_but_not_a_cancellation(ledger):
    alice = ledger.control.wallet("alice")
    first = alice.pay(SOMEBODY, AMOUNT_SAT)
    bumped = alice.bump(first)
    link = f'href="/v1/transactions/{bumped}/proof"'
    assert "not in a block yet" in ledger.wallet("tx", "proof", first, code=5)
    assert [ledger.proof(it)["code"] for it in (first, bumped)] == ["transaction-not-found", "transaction-unconfirmed"]
    assert link not in get(f"{ledger.pages}/tx/{bumped}").text
    ledger.control.mine()
    assert ledger.verify(json.loads(ledger.wallet("tx", "proof", first[:8], "--json"))["data"]["proof"])["txid"] == bumped
    for language, warning in ("en", "discloses all outputs"), ("zh", "全部输出"):
        page = get(f"{ledger.pages}/tx/{bumped}", headers={"Accept-Language": language}).text
        assert link in page and warning in page
    cancelled = alice.pay(SOMEBODY, AMOUNT_SAT)
    alice.cancel(cancelled)
    ledger.control.mine()
    assert "cancelled" in ledger.wallet("tx", "proof", cancelled, code=3)


@pytest.mark.parametrize("engine", ["pow"])
def test_a_pruned_node_confirms_a_block_only_on_its_chain_and_at_its_height(ledger, tmp_path):
    stale = ledger.pay()
    ledger.control.reorg(1)
    ledger.mine(400)
    proof = ledger.proof(ledger.verify(stale)["txid"])
    with contextlib.ExitStack() as stack:
        node = Node(tmp_path / "own", ledger.spec, "--prune", "0")
        stack.callback(node.stop)
        assert "the node is behind" in ledger.check(proof, "--node", node.url, code=1)
        node.stop()
        node.arguments += ["--peer", ledger.node()]
        node.start()
        wait_for("the blocks", lambda: node.chain()["height"] == get(f"{ledger.node()}/v1/chain").json["height"])
        node.stop()
        node.start()
        wait_for("pruning", lambda: node.chain()["prune_height"] > proof["height"] and not node.chain()["initial_sync"])
        ledger.check(proof, EXPECT, "--node", node.url)
        for wrong in stale, proof | {"height": proof["height"] - 1}:
            ledger.check(wrong, EXPECT, code=3)
            assert "stale" in ledger.check(wrong, EXPECT, "--node", node.url, code=1)


def test_the_exit_code_compares_the_exact_total_of_each_address(consortium, proof):
    other = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
    for amounts in ["0.1gld"], ["10000000sat"], ["0.04btc", "0.06 GLD"]:
        consortium.check(proof, *[f"--expect={SOMEBODY}={it}" for it in amounts])
    for wrong in f"{SOMEBODY}=9999999sat", f"{SOMEBODY}=10000001sat":
        assert "has 0.10000000 GLD" in consortium.check(proof, "--expect", wrong, code=1)
    for second in f"{SOMEBODY.upper()}=0.1btc", f"{other}=0.1btc", f"{other}=0", f"{SOMEBODY}=0.1eur", SOMEBODY:
        assert "expect" in consortium.check(proof, EXPECT, "--expect", second, code=1)


def test_an_expected_reference_must_be_on_the_output_with_the_address_and_amount(consortium, proof):
    other = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
    recipients = [{"address": to, "amount_sat": AMOUNT_SAT, "reference": text} for to, text in ((SOMEBODY, "INV-1"), (other, "INV-2"))]
    txid = consortium.control.wallet("alice").call("POST", "/payments", {"recipients": recipients})["txid"]
    consortium.control.mine()
    referenced = consortium.proof(txid)
    outputs = json.loads(consortium.check(referenced, EXPECT, "--expect-reference=INV-1", "--json"))["data"]["outputs"]
    assert {it["reference"]: it["matched"] for it in outputs if "reference" in it} == {"INV-1": True, "INV-2": False}
    for text in "INV-2", "INV-", "inv-1":
        assert 'has "INV-1"' in consortium.check(referenced, EXPECT, f"--expect-reference={text}", code=1)
    assert "has none" in consortium.check(proof, EXPECT, "--expect-reference=INV-1", code=1)
    assert "has 0.10000000 GLD" in consortium.check(referenced, f"--expect={SOMEBODY}=0.2btc", "--expect-reference=INV-1", code=1)
    assert "exactly one" in consortium.check(referenced, EXPECT, f"--expect={other}=0.1btc", "--expect-reference=INV-2", code=1)


def test_a_proof_or_node_of_another_network_is_refused(consortium, proof, tmp_path):
    twin = tmp_path / "twin.toml"
    twin.write_text(re.sub(r"(?m)^(block_time_s = \d+)", r"\g<1>0", consortium.spec.read_text()))
    chain_id = re.search(r"proof is from another network.* has (\w{64})", consortium.check(proof, spec=twin, code=1))[1]
    assert "certificate is invalid" in consortium.check(proof | {"chain_id": chain_id}, spec=twin, code=1)
    unsigned = consortium.coinbase_proof(1) | {"chain_id": chain_id}
    assert "node is on another network" in consortium.check(unsigned, "--node", consortium.node(), spec=twin, code=1)
    error = consortium.check(proof, "--node", f"http://name:secret@127.0.0.1:{free_port()}", code=1)
    assert "cannot query" in error and "secret" not in error


def test_the_peer_list_of_a_node_does_not_name_the_signers(consortium, proof, tmp_path):
    follower, config = run("synod-node", "member", "--data", tmp_path / "follower").strip(), tmp_path / "node.toml"
    config.write_text(f"member = {[follower, *(it['key'] for it in consortium.members())]}")
    assert consortium.check(proof, "--config", config) == consortium.check(proof)
    assert "is not a member" in consortium.check(proof, "--config", config, "--member", follower, code=1)


def test_a_block_without_a_certificate_is_unproven(consortium, proof):
    bootstrap, unsigned = consortium.coinbase_proof(1), proof | {"certificate": None}
    for it in consortium.coinbase_proof(0), bootstrap, unsigned | {"height": 1}:
        assert "do not sign bootstrap blocks" in consortium.check(it, code=3)
    assert "coinbase" in consortium.check(bootstrap, "--node", consortium.node())
    assert "no finality certificate" in consortium.check(unsigned, code=1)


def test_the_block_of_a_membership_change_is_certified_by_the_previous_members(consortium, proof):
    own = consortium.coinbase_proof(proof["member_changes"][0]["height"])
    assert own["member_changes"] == [] and "verified" in consortium.check(own)


def test_the_certificate_of_a_later_block_needs_the_headers_between(consortium, proof):
    consortium.control.mine()
    child = consortium.coinbase_proof(proof["height"] + 1)
    linked = proof | {"certificate": child["certificate"], "later_headers": [child["header"]]}
    assert consortium.verify(linked)["is_final"] and f"at height {proof['height']}\n" in consortium.check(linked)
    assert "do not lead" in consortium.reject(linked | {"later_headers": []})
    assert "is at height" in consortium.reject(linked | {"height": child["height"]})


def test_a_transaction_of_64_bytes_is_neither_a_leaf_nor_an_inner_node(consortium, proof):
    def in_block(small, transaction, path):
        header = bytes(36) + sha256d(small) + bytes(12)
        return proof | {"transaction": transaction.hex(), "position": 0, "merkle_path": path, "header": header.hex()}

    # Its first half is the id of a forged payment, whose fifth byte is the number of inputs.
    attempts = (bytes.fromhex(proof["transaction"])[:-4] + it.to_bytes(4, "little") for it in range(100_000))
    forged = next(it for it in attempts if sha256d(it)[4] == 1)
    small = sha256d(forged) + bytes(14) + b"\x01" + bytes(8) + b"\x04" + bytes(8)
    padded = small[:4] + b"\x00\x01" + small[4:-4] + b"\x01\x01\x01" + small[-4:]
    for transaction, path in (small, []), (padded, []), (forged, [small[32:][::-1].hex()]):
        assert "64 bytes" in consortium.reject(in_block(small, transaction, path))


def test_no_changed_proof_is_accepted(consortium, proof):
    assert consortium.verify(proof)["is_final"]
    assert "3 are required" in consortium.reject(proof | {"member_changes": []})
    script = next(script for sat, script in consortium.verify(proof)["outputs"] if sat == AMOUNT_SAT)
    for part in AMOUNT_SAT.to_bytes(8, "little")[:4].hex(), script.hex():
        assert "does not lead" in consortium.reject(proof | {"transaction": proof["transaction"].replace(part, part[::-1])})
    for field in "version", "position", "height":
        consortium.reject(proof | {field: proof[field] + 1})
    draw, text = random.Random(os.environ.get("SYNOD_PROOF_SEED", "1")), json.dumps(proof)
    fields = list(re.finditer("[0-9a-f]{64,}", text))
    for _ in range(int(os.environ.get("SYNOD_PROOF_MUTATIONS", "60"))):
        at = draw.randrange(*draw.choice(fields).span(), 2)
        old = text[at : at + 2]
        new = draw.choice(["", old * 2, *(f"{int(old, 16) ^ 1 << bit:02x}" for bit in range(8))])
        consortium.reject(json.loads(text[:at] + new + text[at + 2 :]))


def test_a_file_that_was_saved_again_verifies_up_to_the_size_limit(consortium, proof):
    text, expected = json.dumps(proof, indent=2, sort_keys=True), consortium.check(proof)
    mailed = re.sub("(.{72})", "\\1\n ", text.replace("  ", "\xa0 ")).replace("\n", "\r\n")
    annotated = json.dumps(proof | {"amount": "9 GLD"})
    for file in text.encode("utf-8-sig"), text.encode("utf-16"), mailed.encode(), annotated.encode(), text.encode().ljust(8 << 20):
        assert consortium.check(file) == expected
    assert "larger than 8 MiB" in consortium.check(text.encode().ljust((8 << 20) + 1), code=1)
    assert "duplicate field" in consortium.check(text.replace("{", '{"height": 1,', 1).encode(), code=1)
    assert "an error, not a proof" in consortium.check(consortium.proof("00" * 32), code=1)


@pytest.mark.parametrize("engine", ["raft"])
def test_membership_changes_after_a_recovery_need_the_member_option(ledger, tmp_path):
    before, recovered = ledger.pay(), tmp_path / "recovered.toml"
    ledger.close()
    run("synod-node", "recover", "--data", ledger.data / "nodes/1", "--network", ledger.spec, "--keep-members", recovered)
    recovered.replace(ledger.spec)
    ledger.start()
    after = ledger.pay()
    for it in before, ledger.coinbase_proof(before["height"]):
        assert "recovery" not in ledger.check(it)
    assert "is final" in ledger.check(after, "--node", ledger.node())
    ledger.remove_member()
    changed = with_signatures(1, ledger.pay())
    assert "--member" in ledger.reject(changed)
    assert "is final" in ledger.check(changed, "--node", ledger.node(), *[f"--member={it['key']}" for it in ledger.members()])


@pytest.mark.parametrize("engine", ["raft"])
def test_a_block_that_a_recovery_discarded_is_not_proven(ledger, tmp_path):
    kept, recovered, backup = ledger.pay(), tmp_path / "recovered.toml", tmp_path / "backup"
    ledger.close()
    shutil.copytree(ledger.data / "nodes/1", backup)
    ledger.start()
    lost, members = ledger.pay(), [f"--member={it['key']}" for it in ledger.members()]
    run("synod-node", "recover", "--data", backup, "--network", ledger.spec, "--keep-members", recovered)
    assert "given by --member" in ledger.check(kept, EXPECT, *members, spec=recovered)
    # The running nodes have not adopted the recovery.
    assert "stale" in ledger.check(lost, EXPECT, "--node", ledger.node(), spec=recovered, code=1)
    for options in [], members:
        assert "may have discarded" in ledger.check(lost, EXPECT, *options, spec=recovered, code=3)
    assert not verify(lost, tomllib.loads(recovered.read_text()), ledger.chain_id)["is_final"]
    for proof in kept, lost:
        finality = get(f"{ledger.node()}/v1/blocks/{ledger.verify(proof)['block']}/finality").text.encode()
        report = run("synod-node", "check-finality", "--network", recovered, "-", stdin=finality, code=3 if proof is lost else 0)
        assert ("may have discarded" in report) == (proof is lost)


def test_the_one_proof_in_a_text_is_found(consortium, proof):
    text, expected = json.dumps(proof, indent=2, sort_keys=True), consortium.check(proof)
    quoted = "".join(f"> > {line}\n" for line in re.findall(".{1,60}", text))
    curly = re.sub('"([^"]*)"', "\u201c\\1\u201d", text)
    envelope = consortium.wallet("tx", "proof", consortium.verify(proof)["txid"], "--json")
    for file in (
        f'Hello {{name,\nthe 5" disks are paid :-}}\n\n{text}\n-- \nAccounts {{payable}}\n',
        f"On Monday, Ann <ann@shop.example> wrote:\n{quoted}",
        f"```json\n{text}\n```\n",
        quopri.encodestring(f"Gr\u00fc\u00dfe\n{text}".encode()).decode(),
        curly,
        curly.replace("\u201c", "\u201e").replace("\u201d", "\u201c").replace("00", "0\u200b0"),
        json.dumps(proof | {"note": "\u201cinvoice 7\u201d }"}, ensure_ascii=False),
    ):
        assert consortium.check(file.encode()) == expected
    assert consortium.check(envelope.encode()).splitlines()[1:5] == expected.splitlines()[1:5]
    for file, cause in (
        (f"{text}\nand\n{json.dumps(consortium.coinbase_proof(1))}", "contains 2 proofs"),
        (f"{text}\n{quoted}", "contains 2 proofs"),
        ("Hello,\nthe proof is attached.", "contains none"),
        ("{" * (8 << 20), "contains none"),
        (text[:-30], "end of the proof is missing"),
        (text[30:], "beginning of the proof is missing"),
        (text.replace('"header"', "[...]"), "damaged"),
    ):
        error = consortium.check(file.encode(), code=1)
        assert cause in error and "column" not in error


def streams(ledger, proof, *options, code=0, env=None):
    command = [program("synod-node"), "check-payment", "-", "--network", ledger.spec, *options]
    environment = {**os.environ, **(env or {})}
    done = subprocess.run(command, input=json.dumps(proof), capture_output=True, text=True, timeout=PATIENCE_S, env=environment)
    assert done.returncode == code, done
    return done.stdout, done.stderr


def document(ledger, proof, *options, code=0):
    output, errors = streams(ledger, proof, "--json", *options, code=code)
    result = json.loads(output)
    assert not errors and result["ok"] == (code == 0) == (result["error"] is None)
    return result


def test_matches_are_reported_beside_the_same_output_and_an_amount_needs_a_unit(consortium, proof):
    facts = consortium.verify(proof)
    vout = [sat for sat, _ in facts["outputs"]].index(AMOUNT_SAT)
    plain, _ = streams(consortium, proof)
    for amount in "10000000sat", "0.1gld":
        output, notes = streams(consortium, proof, f"--expect={SOMEBODY}={amount}")
        assert output == plain
        assert re.findall("(?m)^matched: (.*)", notes) == [f"{facts['txid']}:{vout} pays 0.10000000 GLD to {SOMEBODY}"]
    for amount in "10000000", "10000000 ":
        assert "has no unit: write 10000000gld" in consortium.check(proof, f"--expect={SOMEBODY}={amount}", code=1)


def test_json_has_the_facts_and_a_code_for_each_failure(consortium, proof):
    facts, result = consortium.verify(proof), document(consortium, proof, f"--expect={SOMEBODY}={AMOUNT_SAT}sat", "--require-final")
    outputs = result["data"].pop("outputs")
    assert result["data"] == {
        "proven": True,
        "final": True,
        "confirmations": None,
        "signers": {"count": 2, "members": 4, "smallest_quorum": 2},
        "chain_id": consortium.chain_id,
        "block_hash": facts["block"],
        "block_height": proof["height"],
        "block_time": facts["time"],
        "txid": facts["txid"],
        "coinbase": False,
    }
    assert [(it["vout"], it["amount_sat"]) for it in outputs] == list(enumerate(sat for sat, _ in facts["outputs"]))
    assert [it["address"] for it in outputs if it["matched"]] == [SOMEBODY] and result["warnings"] == []
    unsigned = proof | {"certificate": None, "height": 1}
    for file, option, code in (
        (proof, "--expect=500", "invalid-option"),
        (proof, "--config=missing.toml", "invalid-option"),
        ({}, EXPECT, "unreadable-proof"),
        (proof | {"position": 0}, EXPECT, "invalid-proof"),
        (proof, f"--expect={SOMEBODY}=1gld", "amount-mismatch"),
        (proof, f"--node=http://ann:hunter2@127.0.0.1:{free_port()}", "node-unavailable"),
        (proof, "--node=http://ann:hunter2@127.0.0.1:no-port", "node-unavailable"),
        (unsigned, f"--node={consortium.node()}", "not-on-chain"),
    ):
        result = document(consortium, file, option, code=1)
        assert (result["error"]["code"], result["data"]) == (code, None) and "hunter2" not in str(result)


@pytest.mark.parametrize("engine", ["pow"])
def test_a_depth_or_finality_can_be_required(ledger):
    proof, node = ledger.pay(), f"--node={ledger.node()}"
    ledger.control.mine()
    assert document(ledger, proof, node, "--require-confirmations=2")["data"]["confirmations"] == 2
    for options, exit_code, code in (
        ([node, "--require-confirmations=3"], 4, "too-few-confirmations"),
        ([node, "--require-final"], 4, "not-final"),
        (["--require-final"], 3, "unproven"),
    ):
        result = document(ledger, proof, *options, code=exit_code)
        assert (result["error"]["code"], result["data"]["proven"], result["data"]["final"]) == (code, exit_code == 4, False)
        assert result["error"]["message"] in ledger.check(proof, *options, code=exit_code)
    assert "--node" in ledger.check(proof, "--require-confirmations=1", code=2)
    assert "\nunproven matched: " in ledger.check(proof, EXPECT, code=3)
    ledger.control.mine(3)
    assert "5 of the 6 required" in document(ledger, proof, node, code=4)["error"]["message"]
    ledger.control.mine()
    assert document(ledger, proof, node)["data"]["confirmations"] == 6


def test_a_node_behind_a_proxy_takes_a_login(consortium, proof):
    class Proxy(BaseHTTPRequestHandler):
        def do_GET(self):
            if self.headers["Authorization"] != "Basic " + base64.b64encode(b"carol:hunter2@/").decode():
                return self.send_error(401)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(get(consortium.node() + self.path).body)

    with TCPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        host = f"127.0.0.1:{proxy.server_address[1]}"
        url = f"http://carol:hunter2%40%2F@{host}"
        assert "is final" in consortium.check(proof, "--node", url, "--require-final")
        assert "on the node's chain" in streams(consortium, proof, env={"SYNOD_PROOF_NODE": url})[0]
        assert "hunter2" not in streams(consortium, proof, "--help", env={"SYNOD_PROOF_NODE": url})[0]
        for login in "", "carol:hunter2@":
            error = consortium.check(proof, "--node", f"http://{login}{host}", code=1)
            assert "login is missing or wrong" in error and "hunter2" not in error
        proxy.shutdown()


def test_what_a_single_founder_could_forge_is_unproven_whoever_has_signed(tmp_path):
    with contextlib.closing(Ledger(tmp_path, "bft", "--nodes 1")) as ledger:
        alone, founder = ledger.pay(), f"--member={ledger.members()[0]['key']}"
        assert document(ledger, alone, "--require-final", code=3)["error"]["code"] == "unproven"
        output, notes = streams(ledger, alone, founder)
        assert output.startswith("verified: the transaction is in a final block, certified by 1 member\n")
        assert "signers: 1 of 1 members" in notes
        finality = get(f"{ledger.node()}/v1/blocks/{ledger.verify(alone)['block']}/finality").text.encode()
        check_finality = ["synod-node", "check-finality", "--network", ledger.spec, "-"]
        assert "a single key suffices" in run(*check_finality, stdin=finality, code=3)
        assert "is final" in run(*check_finality, founder, stdin=finality)

        # A forger could also make up the members that the founder approves.
        new_node = ledger.control.add_node()
        newcomer = run("synod-node", "member", "--data", ledger.data / "nodes/2").strip()
        run("synod", "members", "add", newcomer, "--data", ledger.data)
        wait_for("the node to be a member", lambda: any(it["is_self"] for it in get(f"{new_node.url}/v1/members").json["members"]))
        later, members = ledger.pay(), [f"--member={it['key']}" for it in ledger.members()]
        assert "a single key suffices" in streams(ledger, later, code=3)[0]
        for options in members, ["--node", ledger.node()]:
            assert "warning" not in ledger.check(later, *options)

        for options in members, [f"--member={newcomer}"]:
            error = ledger.check(alone, *options, code=1)
            assert "Never trust a key because a proof names it" in error and "with --member" not in error

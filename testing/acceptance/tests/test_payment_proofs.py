"""Proofs of payments from real networks, checked by `synod-node check-payment` and by an independent verifier.

SYNOD_PROOF_MUTATIONS is the number of random changes to a proof, and SYNOD_PROOF_SEED their seed.
"""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import time
import tomllib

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


def with_one_signature(proof):
    """Under raft, that is enough for two members and too little for three."""
    certificate = bytes.fromhex(proof["certificate"])
    return proof | {"certificate": (certificate[:40] + b"\x01" + certificate[41:137]).hex()}


class Ledger(Network):
    """A network on which Alice pays."""

    def __init__(self, folder, engine):
        options = f"--engine {engine} --mine manual --ticker GLD --wallet alice=1btc {ENGINES[engine]}"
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
    with contextlib.closing(Ledger(tmp_path_factory.mktemp("consortium"), "raft")) as ledger:
        ledger.remove_member()
        yield ledger


@pytest.fixture(scope="module")
def proof(consortium):
    return with_one_signature(consortium.pay())


@pytest.mark.parametrize("engine", ENGINES)
def test_a_payment_is_proven_under_each_engine(ledger, engine, tmp_path):
    has_members, file = engine in ("bft", "raft", "paxos"), tmp_path / "proof.json"
    txid = ledger.control.wallet("alice").pay(SOMEBODY, AMOUNT_SAT)
    [block] = ledger.control.mine()
    assert "discloses all outputs" in ledger.wallet("tx", "proof", txid, "-o", file)
    offline = run("synod-node", "check-payment", file, "--network", ledger.spec, EXPECT, code=0 if has_members else 3)
    online = ledger.check(file.read_bytes(), EXPECT, "--node", ledger.node())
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
    assert ("honest" in offline) == (engine in ("raft", "paxos"))

    blocks = ledger.control.mine(12 if engine == "pos" else 2)
    later = ledger.check(ledger.proof(txid), "--node", ledger.node())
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
    for amounts in ["0.1gld"], ["10000000"], ["0.04btc", "0.06 GLD"]:
        consortium.check(proof, *[f"--expect={SOMEBODY}={it}" for it in amounts])
    for wrong in f"{SOMEBODY}=9999999", f"{SOMEBODY}=10000001":
        assert "has 0.10000000 GLD" in consortium.check(proof, "--expect", wrong, code=1)
    for second in f"{SOMEBODY.upper()}=0.1btc", f"{other}=0.1btc", f"{other}=0", f"{SOMEBODY}=0.1eur", SOMEBODY:
        assert "expect" in consortium.check(proof, EXPECT, "--expect", second, code=1)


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
    assert "2 are required" in consortium.reject(proof | {"member_changes": []})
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
    changed = with_one_signature(ledger.pay())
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
        report = run("synod-node", "check-finality", "--network", recovered, "-", stdin=finality)
        assert ("may have discarded" in report) == (proof is lost)

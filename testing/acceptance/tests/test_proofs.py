"""Record proofs, record operations in PSBTs, and timestamps over REST, on one permissioned network."""

import base64
import hashlib
import json
import subprocess

import pytest
import synod_client
from embit.psbt import PSBT, OutputScope
from embit.script import Script, address_to_scriptpubkey
from embit.transaction import TransactionOutput

from network import PATIENCE_S, SOMEBODY, Network, Person, bearer, get, post, program


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("proofs"), "--engine", "raft", "--nodes", "5", "--wallet", "port=1btc")
    yield network
    assert network.stop() == 0


@pytest.fixture
def person(network, tmp_path):
    return Person(tmp_path, network)


def call(network, path, body, status=201, key=None):
    service = network.endpoints["wallet"]
    headers = bearer(service["token"]) | ({"Idempotency-Key": key} if key else {})
    response = post(f"{service['url']}/v1/{path}", body, headers=headers)
    assert response.status == status, response.text
    return response.json


def with_grant(encoded):
    """Adds an output that makes SOMEBODY the only writer of the store `cargo`."""
    psbt, writer = PSBT.from_string(encoded), address_to_scriptpubkey(SOMEBODY).data
    payload = b"SYNK\x01\x02\x04cargo" + bytes([len(writer) - 1]) + writer
    psbt.outputs.append(OutputScope(vout=TransactionOutput(0, Script(bytes([0x6A, len(payload)]) + payload))))
    return psbt.to_string()


def test_a_grant_in_a_payment_is_shown_and_must_be_accepted(network, person):
    person.hot("create", "owner")
    person.run("synod", "faucet", person.hot("address", "new").strip(), "0.1btc", "--wait", "--data", str(network.folder / "data"))
    (person.folder / "offer.psbt").write_text(with_grant(person.json("psbt", "create", "--to", f"{SOMEBODY}:0.01btc")["psbt"]))
    (person.folder / "cold").symlink_to("hot")
    for wallet in (person.hot, person.cold):
        review = wallet("psbt", "inspect", "offer.psbt")
        assert 'replaces the writers of store "cargo"' in review and f"writer {SOMEBODY}" in review
        refused = json.loads(wallet("psbt", "sign", "offer.psbt", "--json", stdin="", code=5))
        assert refused["error"]["code"] == "record-operation"
        signed = json.loads(wallet("psbt", "sign", "offer.psbt", "--json", "--yes"))
        assert signed["data"]["is_complete"] and "cargo" in signed["warnings"][0]


def test_the_wallet_service_refuses_to_sign_a_grant(network, person):
    secret = {"passphrase": "correct horse battery staple"}
    call(network, "wallets", {"name": "shop"} | secret)
    call(network, "wallets/shop/unlock", secret, 200)
    address = call(network, "wallets/shop/addresses", {})["address"]
    person.run("synod", "faucet", address, "0.1btc", "--wait", "--data", str(network.folder / "data"))
    draft = call(network, "wallets/shop/psbts", {"recipients": [{"address": SOMEBODY, "amount_sat": 1_000_000}]})
    assert call(network, "wallets/shop/psbts/sign", {"psbt": with_grant(draft["psbt"])}, 422)["code"] == "record-operation"
    assert call(network, "wallets/shop/psbts/sign", {"psbt": draft["psbt"]}, 200)["is_complete"]


def test_a_digest_is_stamped_once_per_key_and_its_receipt_verifies_as_a_file(network, person):
    digests = [hashlib.sha256(b"%d" % number).hexdigest() for number in range(1001)]
    for invalid in ([], digests, ["abc"]):
        call(network, "wallets/port/stamps", {"digests": invalid}, 400)
    body = {"digests": [digest.upper() for digest in digests[:1000]]}
    made = call(network, "wallets/port/stamps", body, key="first")
    network.wait_confirmed(made["txid"])
    repeated = call(network, "wallets/port/stamps", body, key="first")
    assert (repeated["txid"], repeated["receipts"]) == (made["txid"], made["receipts"])
    call(network, "wallets/port/stamps", {"digests": digests[:1]}, 409, key="first")

    pending = made["receipts"][7]
    verified = call(network, "stamps/verify", pending, 200)
    block = get(f"{network.api}/tx/{made['txid']}/status").json
    assert verified["state"] in ("confirmed", "final")
    assert (verified["block_hash"], verified["block_time"]) == (block["block_hash"], block["block_time"])
    assert call(network, "stamps/verify", pending | {"sha256": digests[8]}, 422)["code"] == "file-changed"
    assert call(network, "stamps/verify", pending | {"receipt": pending["receipt"][:100]}, 422)["code"] == "receipt-invalid"
    (person.folder / "seven").write_text("7")
    (person.folder / "seven.ots").write_bytes(base64.b64decode(pending["receipt"]))
    person.hot("stamp", "verify", "seven")
    assert (person.folder / "seven.ots").read_bytes() == base64.b64decode(verified["receipt"])


def test_the_original_spec_verifies_records_across_membership_changes(network, person):
    data = network.folder / "data"

    def put(key, **options):
        call(network, "wallets/port/stores/cargo/records", {"put": [{"key": key, "value": "1"}], "wait": "final", **options})

    def check(key, *options, code=0):
        owner = person.json("record", "get", "cargo", key, "--proof", "proof.json", "--force")["writer"]
        spec = str(data / "network.toml")
        return person.run("synod-node", "check-record", "--network", spec, "--owner", owner, *options, "proof.json", code=code)

    call(network, "wallets/port/stores", {"store": "cargo", "wait": "final"})
    put("before")
    members = get(f"{network.node()}/v1/members").json["members"]
    # The two that remain are too few for a certificate of the original five.
    for count, key in enumerate([member["key"] for member in members if not member["is_self"] and member["role"] != "leader"][:3]):
        person.run("synod", "members", "remove", key, "--data", str(data))
        put("after")
        # Of two members, one signs alone.
        assert "took effect" in check("after") if count < 2 else "a single key suffices" in check("after", code=3)
    assert "took effect" in check("before")
    keys = [member["key"] for member in get(f"{network.node()}/v1/members").json["members"]]
    named = [f"--member={key}" for key in keys]
    assert "took effect" in check("after", *named)
    # The peers of a node are not the signers.
    (person.folder / "node.toml").write_text(f"member = {keys}")
    check("after", "--config=node.toml", code=3)
    record = get(f"{network.pages}/v1/stores/cargo/record?key=after&proof=true").json
    assert len(record["member_changes"]) == 3 and "member_changes" not in record["proof"]["write"]["finality"]
    block = json.loads((person.folder / "proof.json").read_text())["proof"]["write"]["finality"]["hash"]
    (person.folder / "final.json").write_text(get(f"{network.node()}/v1/blocks/{block}/finality").text)
    assert "is final" in person.run("synod-node", "check-finality", "--network", str(data / "network.toml"), *named, "final.json")
    put("swap", conditions=[{"key": "swap", "version": None}])
    assert check("swap", *named, "--inclusion-only").startswith("inclusion only")
    check("swap", *named, code=3)
    check("swap", *named, "--require-effect", code=3)


def test_check_finality_says_that_it_cannot_verify_a_proof_of_stake(tmp_path):
    options = "--nodes 1 --engine pos --validators 1 --mine manual"
    with synod_client.Network.up(tmp_path, *options.split()) as staked:
        block = staked.mine(40)[0]
        proof = get(f"{staked.endpoints['nodes'][0]['url']}/v1/blocks/{block}/finality")
    command = [program("synod-node"), "check-finality", "--network", tmp_path / "data/network.toml", "-"]
    done = subprocess.run(command, input=proof.text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert (proof.status, done.returncode) == (200, 1)
    assert "finality under pos cannot be verified offline" in done.stderr


def test_check_finality_says_that_a_bootstrap_block_has_no_certificate(network):
    block = get(f"{network.node()}/v1/blocks/at/0").json["hash"]
    proof = get(f"{network.node()}/v1/blocks/{block}/finality")
    command = [program("synod-node"), "check-finality", "--network", network.folder / "data/network.toml", "-"]
    done = subprocess.run(command, input=proof.text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 1
    assert "did not sign the bootstrap blocks" in done.stderr

"""What users of an earlier release have stored opens whole with the programs of today."""

import json

import pytest

import released
from network import SOMEBODY, Network, Person, bearer, get, post, wait_for

# Grow with the chain; everything else that a release knew stays as it was.
GROWING = ("height", "synced_at", "confirmations")
# The names that earlier releases printed for these fields.
RENAMED = {"pending_sat": "untrusted_pending_sat", "pending_change_sat": "trusted_pending_sat"}
RENAMED |= {f"is_{name}": name for name in ("used", "spendable", "frozen")}
KINDS = ("wpkh", "tr", "sh-wpkh", "pkh")
MEMBER_ENGINES = ("bft", "raft", "paxos")
STAKED_ENGINES = ("dpos", "pos")
ENGINES = {"82bae49": ("pow", *STAKED_ENGINES)} | dict.fromkeys(released.releases("7ddf885"), ("pow", *MEMBER_ENGINES, *STAKED_ENGINES))
# Every incoming payment came from the faucet: one P2WPKH input and two outputs at 1 sat/vB, as 82bae49 recorded.
FAUCET_FEE_SAT = 141


class Stored:
    """A network that an earlier release left, running again, and the wallets of its user."""

    def __init__(self, release, engine, folder):
        self.release, self.engine = release, engine
        self.facts = released.facts(release)[engine]
        self.keeper = released.facts(release).get(f"{engine}-keeper")
        for entry in self.facts["alice_history"]:
            # 7ddf885 left out the fees of incoming payments, which was a bug.
            entry["fee_sat"] = entry["fee_sat"] or FAUCET_FEE_SAT
        released.unpack(release, engine, folder)
        (folder / engine).rename(folder / "data")
        (folder / f"{engine}-wallets").rename(folder / "hot")
        # Blocks on request cost less than a wait for slots. The newest set resumes on the real clock, as all do in the sweep.
        is_on_real_clock = release == released.SETS[-1] or released.OPENED == released.SETS
        self.is_manual = engine in STAKED_ENGINES and not is_on_real_clock
        with released.without_old_peers(folder / "data"):
            self.network = Network(folder, *["--mine", "manual"] * self.is_manual)
        self.person = Person(folder, self.network, released.PASSWORD)
        self.chain_at_start = get(f"{self.network.node()}/v1/chain").json
        if engine == "pow":
            self.rest()

    def rest(self):
        """Stops the miner, which goes on with the chain: a block at a time is enough here."""
        miner = self.network.endpoints["miner"]
        height = get(f"{self.network.node()}/v1/chain").json["height"]
        wait_for("the miner to search", lambda: (get(f"{miner['url']}/v1/status").json["height"] or 0) > height)
        assert post(f"{miner['url']}/v1/stop", headers=bearer(miner["token"])).status == 200

    def mine(self):
        """At the stored difficulty, the random search for a block can outlast a request."""

        def search():
            response = post(f"{self.network.node()}/dev/v1/mine", {"blocks": 1, "payout": SOMEBODY})
            assert response.status == 200 or response.json["code"] == "timeout", response.text
            return response.status == 200

        wait_for("a block", search)

    def run_until(self, what, condition):
        """As `wait_for`, with a block between the polls where blocks are made on request."""

        def poll():
            found = condition()
            if not found and self.is_manual:
                self.network.control.mine()
            return found

        return wait_for(what, poll)

    def confirm(self, *txids):
        """Returns when payments are in blocks."""
        if self.engine == "pow":
            self.mine()
        elif self.is_manual:
            self.network.control.mine()
        for txid in txids:
            self.network.wait_confirmed(txid)


def stored_cases():
    """CI opens what every engine stored only in the newest set."""
    in_ci = {"82bae49": ("dpos",), released.SETS[-4]: ("pos", "bft"), released.SETS[-3]: ("dpos", "paxos"), released.SETS[-2]: ("raft",)}
    for release in released.releases():
        mark = pytest.mark.ci_engines(*in_ci.get(release, ENGINES[release]))
        yield from (pytest.param((release, it), marks=mark, id=f"{release}-{it}") for it in ENGINES[release])


@pytest.fixture(scope="module", params=list(stored_cases()))
def stored(request, tmp_path_factory):
    release, engine = request.param
    stored = Stored(release, engine, tmp_path_factory.mktemp(engine))
    yield stored
    assert stored.network.stop() == 0


def known_of(answer, known):
    """Reduces an answer to what was known of it; programs of today may say more."""
    if isinstance(known, list) and len(known) == len(answer):
        return [known_of(*pair) for pair in zip(answer, known)]
    if isinstance(known, dict):
        return {name: known_of(answer[name if name in answer else RENAMED[name]], known[name]) for name in known if name not in GROWING}
    return answer


def check_known(answer, known):
    assert known_of(answer, known) == known_of(known, known)


def test_the_chain_goes_on_above_all_that_it_had(stored):
    network, facts = stored.network, stored.facts
    assert network.endpoints["engine"] == stored.engine
    assert len(network.endpoints["nodes"]) == (4 if stored.engine == "bft" else 3)
    chain = stored.chain_at_start
    assert chain["height"] >= facts["tap"]["height"]
    if stored.engine == "pow":
        return
    if stored.engine in MEMBER_ENGINES:
        stored.confirm(network.faucet(SOMEBODY, 50_000))
    stored.run_until("a later final block", lambda: get(f"{network.node()}/v1/chain").json["finalized"]["height"] > chain["height"])
    validators = network.endpoints["validators"]
    assert len(validators) == (0 if stored.engine in MEMBER_ENGINES else 4)
    for validator in validators:
        status = stored.run_until(
            f"{validator['name']} to seal",
            lambda: (it := get(f"{validator['url']}/v1/status").json)["sealed"] > 0 and it,
        )
        assert status["refused"] == 0, status


def test_nodes_and_explorer_know_every_payment(stored):
    network = stored.network
    for entry in stored.facts["alice_history"]:
        for node in network.endpoints["nodes"]:
            found = get(f"{node['url']}/v1/transactions/{entry['txid']}").json
            assert found["block"]["height"] == entry["height"]
        shown = get(f"{network.api}/tx/{entry['txid']}").json
        assert shown["fee"] == entry["fee_sat"]
        assert shown["status"]["block_height"] == entry["height"]
        assert shown["status"]["block_time"] == entry["time"]
        assert entry["txid"] in get(f"{network.pages}/tx/{entry['txid']}").text


def test_wallets_hold_and_remember_what_they_did(stored):
    for step, arguments in enumerate((["--offline"], [], ["--offline"])):
        for name in ("alice", "tap"):
            balance = stored.person.json("-w", name, "balance", *arguments)
            known = stored.facts[name]
            if arguments and known.get("contracts_sat"):
                # Only the explorer knows the coins of contracts.
                known = known | {"contracts_sat": None}
            check_known(balance, known)
            assert balance["height"] >= stored.facts[name]["height"]
        history = stored.person.json("-w", "alice", "history", *arguments)
        known = stored.facts["alice_history"]
        if step == 0 and stored.release == "7ddf885":
            # 7ddf885 stored neither finality nor the fees of incoming payments; the next step does.
            known = [row | {"final": False, "fee_sat": row["fee_sat"] if row["sent_sat"] else None} for row in known]
        check_known(history, known)
        assert [row["height"] for row in history] == [row["height"] for row in known]


def test_wallets_and_faucet_still_pay(stored):
    pay = ["send", "--to", f"{SOMEBODY}:0.01btc", "--yes"]
    paid = [stored.person.hot("-w", name, *pay).strip() for name in ("alice", "tap")]
    stored.confirm(*paid, stored.network.faucet(SOMEBODY, 50_000))
    for name in ("alice", "tap"):
        left = stored.person.json("-w", name, "balance")["total_sat"]
        assert 1_000_000 < stored.facts[name]["total_sat"] - left < 1_010_000


@pytest.mark.parametrize("engine", ["pow", "raft"])
@pytest.mark.parametrize("release", released.releases("7ddf885"))
def test_labels_frozen_coins_request_ids_and_contracts_are_kept(release, engine, tmp_path):
    stored = Stored(release, engine, tmp_path)
    keeper = lambda *arguments: stored.person.json("-w", "keeper", *arguments)
    try:
        request = stored.keeper["request"]
        assert keeper("send", "--to", request["to"], "--request-id", request["id"], "--yes")["txid"] == request["txid"]
        check_known(keeper("balance"), stored.keeper["balance"]["data"])
        by_outpoint = lambda coins: {coin["outpoint"]: coin for coin in coins}
        coins, known = by_outpoint(keeper("utxo", "list")), by_outpoint(stored.keeper["coins"]["data"])
        assert coins.keys() == known.keys()
        check_known(coins, known)
        assert keeper("label", "list") == stored.keeper["labels"]["data"]
        vault = keeper("contract", "status", "hot/vault.contract.json")
        address = json.loads((tmp_path / "hot" / "vault.contract.json").read_text())["address"]
        [funded] = get(f"{stored.network.api}/address/{address}/utxo").json
        assert [coin["amount_sat"] for coin in vault["coins"]] == [funded["value"]]
        assert "hot" in vault["own_keys"]
    finally:
        assert stored.network.stop() == 0


@pytest.mark.parametrize("release", released.releases("7ddf885"))
def test_a_snapshot_is_reverted_to(release, tmp_path):
    stored = Stored(release, "pow", tmp_path)
    network = stored.network
    try:
        kept = json.loads((tmp_path / "data" / "snapshots" / "kept" / "snapshot.json").read_text())
        stored.mine()
        later = get(f"{network.node()}/v1/chain").json["best_block_hash"]
        stored.person.run("synod", "snapshot", "revert", "kept", "--data", "data")
        assert get(f"{network.api}/block-height/{kept['height']}").text == kept["best_block_hash"]
        assert get(f"{network.node()}/v1/blocks/{later}").status == 404
        stored.confirm(network.faucet(SOMEBODY, 50_000))
    finally:
        assert network.stop() == 0


def test_a_snapshot_is_reverted_to_whose_validators_have_only_the_fields_of_0_9_0(tmp_path):
    fields = "phase chain_id keys node nodes signer slot watch_slots_left sealed voted refused missed last_seal last_error".split()
    network = Network(tmp_path, "--engine", "pos", "--nodes", "1", "--mine", "manual")
    try:
        kept = network.control.save_snapshot("kept")
        [file] = tmp_path.rglob("producers.json")
        saved = json.loads(file.read_text())
        file.write_text(json.dumps(saved | {"validators": [{name: it[name] for name in fields} for it in saved["validators"]]}))
        network.control.mine(1)
        network.control.revert("kept")
        assert get(f"{network.node()}/v1/chain").json["height"] == kept.height
        network.control.mine(1)
    finally:
        assert network.stop() == 0


@pytest.fixture
def regtest(tmp_path):
    """A network that mines when it is told to."""
    network = Network(tmp_path, "--preset", "regtest", "--nodes", "1", "--block-time", "86400s")
    yield network
    assert network.stop() == 0


@pytest.mark.parametrize("release", released.releases())
def test_cold_wallets_have_their_addresses_and_sign(release, tmp_path, regtest):
    released.unpack(release, "cold", tmp_path)
    person = Person(tmp_path / "cold", regtest, released.PASSWORD)
    vaults = [f"v-{kind}" for kind in KINDS]
    funded = []
    for vault, kind, known in zip(vaults, KINDS, released.facts(release)["cold"], strict=True):
        check_known(json.loads(person.cold("-w", vault, "address", "list", "--json")), known)
        person.hot("create", vault, "--watch-only", f"{kind}.watch.json")
        address = person.hot("-w", vault, "address", "new").strip()
        assert address == known["data"][1]["address"]
        funded.append(regtest.faucet(address, 1_000_000))
    # The seed words alone bring the last one back.
    person.cold("create", "again", "--type", kind, "--recover", "--seed-file", "words")
    check_known(json.loads(person.cold("-w", "again", "address", "list", "--json")), known)
    regtest.mine()
    for txid in funded:
        regtest.wait_confirmed(txid)
    paid = []
    for vault in vaults:
        person.hot("-w", vault, "psbt", "create", "--to", f"{SOMEBODY}:0.002btc", "-o", f"{vault}.psbt")
        person.cold("-w", vault, "psbt", "sign", f"{vault}.psbt", "-o", f"{vault}.signed")
        raw = person.hot("-w", vault, "psbt", "finalize", f"{vault}.signed")
        paid.append(person.hot("tx", "broadcast", "-", stdin=raw).strip())
    regtest.mine()
    for txid in paid:
        regtest.wait_confirmed(txid)

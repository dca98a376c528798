"""Contracts as their parties use them: each branch from its file to the block, or the sentence that says why not."""

import json
import re
import time

import pytest

from network import SOMEBODY, Network, Person, get

DELAY = 4


@pytest.fixture(scope="module")
def regtest(tmp_path_factory):
    """A network that makes a block when it is told to."""
    folder = tmp_path_factory.mktemp("regtest")
    network = Network(folder, "--preset", "regtest", "--nodes", "1", "--block-time", "86400s", "--wallet=funder=1btc")
    yield network
    assert network.stop() == 0


@pytest.fixture(scope="module")
def people(tmp_path_factory, regtest):
    """Three wallets of one directory, the first with coins, and the network's `funder`."""
    person = Person(tmp_path_factory.mktemp("people"), regtest).with_wallets_of(regtest)
    for name in ("alice", "bob", "carol"):
        person.hot("create", name)
    address = person.hot("-w", "alice", "address", "new").strip()
    regtest.faucet(address, 100_000_000)
    regtest.mine()
    return person


class Parties:
    """The parties of one contract, by the names that it has for them."""

    # Amounts of their own, so that no payment looks like an earlier one.
    amount_sat = 1_000_000

    def __init__(self, person, network, file, template, names, *options):
        self.person, self.network, self.file = person, network, file
        self.wallets = dict(zip(names, ("alice", "bob", "carol")))
        keys = [f"--key={name}={self.wallet(name, 'contract', 'key').strip()}" for name in names]
        person.hot("contract", "compile", "--template", template, *keys, *options, "-o", file)
        self.fund()

    def wallet(self, name, *arguments, **kwargs):
        return self.person.hot("-w", self.wallets[name], *arguments, **kwargs)

    def fund(self):
        Parties.amount_sat += 1000
        self.person.hot("-w", "funder", "contract", "fund", self.file, str(self.amount_sat))
        self.network.mine()

    def spend(self, name, *options, **kwargs):
        return self.wallet(name, "contract", "spend", self.file, "--to", SOMEBODY, *options, **kwargs)

    def refusal(self, name, *options, code=5):
        error = json.loads(self.spend(name, *options, "--json", code=code))["error"]
        return error["code"], error["message"]

    def confirm(self, txid):
        self.network.mine()
        assert get(f"{self.network.api}/tx/{txid.strip()}/status").json["confirmed"]

    def status(self):
        answer = json.loads(self.person.hot("-w", "alice", "contract", "status", self.file, "--json"))
        return answer["data"]

    def height(self):
        return get(f"{self.network.node()}/v1/chain").json["height"]

    def expect_delayed(self, name):
        """The branch of one key says when it opens, and does then."""
        first = self.status()["coins"][0]["height"] + DELAY
        while self.height() + 1 < first:
            code, message = self.refusal(name)
            assert code == "contract-closed"
            assert f"{name} is closed: it opens at block {first}" in message
            self.network.mine()
        self.confirm(self.spend(name))
        assert self.status()["amount_sat"] == 0


@pytest.mark.parametrize("first,second", [("buyer", "seller"), ("arbiter", "buyer"), ("seller", "arbiter")])
def test_an_escrow_pays_out_when_two_have_signed(people, regtest, first, second):
    file = f"escrow-{first}.json"
    escrow = Parties(people, regtest, file, "escrow", ("buyer", "seller", "arbiter"))
    escrow.spend(first, "-o", f"{first}.psbt")
    people.hot("psbt", "finalize", f"{first}.psbt", code=9)
    shown = escrow.wallet(second, "psbt", "inspect", f"{first}.psbt")
    assert "this wallet" in shown and "sign" in shown
    escrow.wallet(second, "psbt", "sign", f"{first}.psbt", "-o", f"{first}-{second}.psbt")
    raw = people.hot("psbt", "finalize", f"{first}-{second}.psbt")
    escrow.confirm(people.hot("tx", "broadcast", "-", stdin=raw))


def test_one_party_of_an_escrow_gets_a_psbt_and_is_told_who_has_to_sign(people, regtest):
    escrow = Parties(people, regtest, "alone.json", "escrow", ("buyer", "seller", "arbiter"))
    answer = json.loads(escrow.spend("buyer", "--json", code=9))
    assert "seller or arbiter" in answer["error"]["message"]
    # Two that signed apart, joined.
    (people.folder / "one.psbt").write_text(answer["data"]["psbt"])
    before = json.loads(escrow.spend("buyer", "--json", "--allow-replacement", "--fee-rate", "9", "--psbt"))
    (people.folder / "two.psbt").write_text(before["data"]["psbt"])
    escrow.wallet("seller", "psbt", "sign", "two.psbt", "-o", "three.psbt")
    people.hot("psbt", "combine", "two.psbt", "three.psbt", "-o", "joined.psbt")
    people.hot("psbt", "combine", "one.psbt", "three.psbt", code=10)
    raw = people.hot("psbt", "finalize", "joined.psbt")
    escrow.confirm(people.hot("tx", "broadcast", "-", stdin=raw))


@pytest.mark.parametrize("template,late,ready", [("vault", "hot", "recovery"), ("inheritance", "heir", "owner")])
def test_one_key_opens_at_once_and_the_other_after_the_delay(people, regtest, template, late, ready):
    delay = f"--delay={DELAY}"
    parties = Parties(people, regtest, f"{template}.json", template, (late, ready), delay)
    parties.confirm(parties.spend(ready))
    assert parties.refusal(late, code=6)[0] == "contract-empty"
    parties.fund()
    # A PSBT for the other key is made, and not signed by this one.
    for_other = json.loads(parties.spend(late, "--branch", ready, "--json", code=9))
    assert for_other["error"]["message"] == f"not sent: {ready} must sign too"
    (people.folder / "other.psbt").write_text(for_other["data"]["psbt"])
    parties.wallet(late, "psbt", "sign", "other.psbt", code=5)
    parties.wallet(ready, "psbt", "sign", "other.psbt", "-o", f"{template}.psbt")
    raw = people.hot("psbt", "finalize", f"{template}.psbt")
    parties.confirm(people.hot("tx", "broadcast", "-", stdin=raw))
    parties.fund()
    parties.expect_delayed(late)


def test_a_swap_pays_the_receiver_with_the_secret_which_the_sender_then_reads(people, regtest):
    sha256 = people.hot("contract", "secret", "secret.txt").strip()
    people.hot("contract", "secret", "other.txt")
    options = (f"--hash={sha256}", f"--timeout={DELAY}")
    swap = Parties(people, regtest, "swap.json", "swap", ("receiver", "sender"), *options)
    code, message = swap.refusal("receiver")
    assert code == "contract-closed" and f"the secret with SHA256 {sha256} is missing" in message
    assert swap.refusal("receiver", "--preimage-file", "other.txt")[0] == "contract-secret-wrong"
    assert swap.refusal("receiver", "--preimage-file", "secret.txt")[0] == "contract-unsafe-claim"
    swap.confirm(swap.spend("receiver", "--preimage-file", "secret.txt", "--allow-unsafe-claim"))
    secret = (people.folder / "secret.txt").read_text().strip()
    assert swap.status()["spent"][0]["secrets"] == [secret]
    swap.fund()
    swap.expect_delayed("sender")


def test_the_cold_wallet_signs_a_contract_after_showing_what_it_asks_for(people, regtest):
    people.cold("create", "safe")
    people.cold("export", "watch-only", "-o", "safe.json")
    people.hot("create", "safe", "--watch-only", "safe.json")
    keys = [people.cold("contract", "key").strip(), people.hot("-w", "bob", "contract", "key").strip()]
    compiled = [f"--key=recovery={keys[0]}", f"--key=hot={keys[1]}", "--delay=30d", "-o", "cold.json"]
    people.cold("contract", "compile", "--template", "vault", *compiled)
    people.hot("-w", "alice", "contract", "fund", "cold.json", "0.01btc")
    regtest.mine()
    code = json.loads(people.hot("-w", "bob", "contract", "spend", "cold.json", "--to", SOMEBODY, "--json", code=5))
    assert "median time past" in code["error"]["message"]
    people.hot("-w", "safe", "contract", "spend", "cold.json", "--to", SOMEBODY, "-o", "cold.psbt")
    assert "this wallet signs" in people.cold("psbt", "inspect", "cold.psbt")
    people.cold("psbt", "sign", "cold.psbt", "-o", "signed.psbt")
    raw = people.hot("psbt", "finalize", "signed.psbt")
    txid = people.hot("tx", "broadcast", "-", stdin=raw).strip()
    regtest.mine()
    assert get(f"{regtest.api}/tx/{txid}/status").json["confirmed"]


def test_seed_words_and_the_contract_file_bring_the_coins_back(people, regtest):
    key = people.hot("-w", "carol", "contract", "key").strip()
    people.hot("contract", "compile", "and(pk(me),older(1))", f"--key=me={key}", "-o", "own.json")
    people.hot("-w", "alice", "contract", "fund", "own.json", "0.01btc")
    regtest.mine(2)
    (people.folder / "words").write_text(people.hot("-w", "carol", "seed"))
    people.hot("create", "again", "--recover", "--seed-file", "words")
    address = people.hot("-w", "again", "address", "new").strip()
    shown = people.hot("-w", "again", "contract", "spend", "own.json", "--to", address, "--dry-run")
    assert "own 1" in shown
    people.hot("-w", "again", "contract", "spend", "own.json", "--to", address)
    regtest.mine()
    assert 990_000 < people.json("-w", "again", "balance")["total_sat"] < 1_000_000


def test_a_spend_pays_for_its_unconfirmed_funding(people, regtest):
    will = Parties(people, regtest, "cheap.json", "inheritance", ("owner", "heir"), "--delay", str(DELAY))
    will.confirm(will.spend("owner"))
    parent = people.json("-w", "alice", "contract", "fund", will.file, "777000", "--fee-rate", "1")["txid"]
    assert "effective" in will.spend("owner", "--fee-rate", "20", "--dry-run")
    child = will.spend("owner", "--fee-rate", "20").strip()
    package = [get(f"{regtest.api}/tx/{txid}").json for txid in (parent, child)]
    assert 20 <= sum(tx["fee"] for tx in package) / sum(tx["weight"] / 4 for tx in package) < 20.5


def test_a_small_coin_with_a_costly_parent_does_not_block_a_spend(people, regtest):
    will = Parties(people, regtest, "pinned.json", "inheritance", ("owner", "heir"), "--delay", str(DELAY))
    people.hot("-w", "alice", "contract", "fund", will.file, "5000", "--fee-rate", "1")
    spend = will.spend("owner", "--fee-rate", "80").strip()
    assert len(get(f"{regtest.api}/tx/{spend}").json["vin"]) == 1


def test_a_deadline_is_its_duration_from_now_without_rounding(people):
    keys = [f"--key={name}={people.hot('-w', 'alice', 'contract', 'key').strip()}" for name in ("hot", "recovery")]
    compile_vault = ["contract", "compile", "--template", "vault", *keys, "--deadline"]
    for duration, seconds in ("1m", 60), ("10m", 600), ("15 Minutes", 900), ("48h", 172_800), ("104w", 62_899_200):
        before = time.time()
        people.hot(*compile_vault, duration, "-o", f"{seconds}.json")
        lock_time = int(re.search(r"after\((\d+)\)", (people.folder / f"{seconds}.json").read_text())[1])
        assert before + seconds <= lock_time <= time.time() + seconds + 1, duration
    for wrong in "0m", "144", "1000w", "99999999999999999m":
        people.hot(*compile_vault, wrong, "-o", "wrong.json", code=2)

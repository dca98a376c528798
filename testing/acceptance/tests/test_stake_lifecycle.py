"""Every stake operation by CLI, with curl and with a cold key. `-s` shows the tables, in full with SYNOD_STAKE_ALL_WAYS=1."""

import contextlib
import json
import os
import subprocess

import pytest

from books import check_export, check_statement
from edited_spec import write_spec
from network import PATIENCE_S, Network, Person, bearer, get, post, program

COIN = 100_000_000
# How long unbonded stake and rewards are locked. Under dpos, an announced commission has to stay pending through a term in jail.
LOCK_BLOCKS = {"pos": 16, "dpos": 64}
WAYS = ["CLI", "curl", "cold key", "curl, cold key"]
# Fields of a request whose option has another name.
OPTIONS = {"amount_sat": "amount", "commission_percent": "commission"}


class Chain(Network):
    """A network with short periods, which makes blocks on request."""

    def __init__(self, folder, engine, version, validators):
        self.engine, self.is_amended, self.lock_blocks = engine, version == 3, LOCK_BLOCKS[engine]
        options = ["--engine", engine, "--nodes", "1", "--validators", str(validators), "--mine", "manual", "--seed", "stake"]
        terms = {"rules_version": version, "unbonding_blocks": self.lock_blocks, "coinbase_maturity": self.lock_blocks}
        terms |= {"epoch_slots": 4} if engine == "pos" else {"jail_misses": 2, "jail_window_slots": 4, "jail_rounds": 4}
        # A subsidy that gives every delegator an output in every block.
        terms["initial_sat"] = COIN // 100
        write_spec(folder, terms, *options)
        super().__init__(folder, *options, f"--wallet=staker{WAYS.index('CLI')}")

    def close(self):
        assert self.stop() == 0

    def mine(self, blocks=1):
        control = self.endpoints["control"]
        for left in range(blocks, 0, -50):
            assert post(f"{control['url']}/control/v1/mine", {"blocks": min(left, 50)}, headers=bearer(control["token"])).status == 200

    def mine_until(self, condition):
        for _ in range(100):
            if condition():
                return
            self.mine(4)
        pytest.fail(f"not within 400 blocks: {self.validators()}")

    def validators(self):
        return {row["delegate"]: row for row in get(f"{self.node()}/v1/validators").json["validators"]}

    def curl(self, path, body=None):
        wallet = self.endpoints["wallet"]
        command = ["curl", "-s", "--noproxy", "*", "--fail-with-body", f"{wallet['url']}/v1/{path}", "--oauth2-bearer", wallet["token"]]
        command += [] if body is None else ["-H", "Content-Type: application/json", "-d", "@-"]
        done = subprocess.run(command, input=json.dumps(body), capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == 0, f"{path}: {done.stdout}"
        return json.loads(done.stdout)


class Staker(Person):
    """A funded wallet that does everything in one way."""

    def __init__(self, chain, way, coins):
        self.chain, self.way, self.name, self.results = chain, way, f"staker{WAYS.index(way)}", {}
        (chain.folder / self.name).mkdir()
        super().__init__(chain.folder / self.name, chain)
        self.is_cold, self.is_rest = "cold" in way, "curl" in way
        if self.is_cold:
            self.cold("create", self.name)
            self.cold("export", "watch-only", "-o", "watch.json")
        if self.is_rest:
            keys = {"definition": (self.folder / "watch.json").read_text()} if self.is_cold else {"passphrase": "a long passphrase"}
            chain.curl("wallets", {"name": self.name, **keys})
            address = chain.curl(f"wallets/{self.name}/addresses", {})["address"]
        else:
            if self.is_cold:
                self.hot("create", self.name, "--watch-only", "watch.json")
            else:
                self.with_wallets_of(chain, self.name)
            address = self.hot("address", "new").strip()
        chain.curl("wallets/faucet/payments", {"recipients": [{"address": address, "amount_sat": coins * COIN}]})
        chain.mine()

    def status(self):
        return self.chain.curl(f"wallets/{self.name}/stake") if self.is_rest else self.json("stake", "status")

    def bonded(self):
        return sorted((it["delegate"], it["amount_sat"] / COIN) for it in self.status()["stake"] if it["kind"] != "unbonding")

    def notices(self):
        return {notice["code"] for notice in self.status()["notices"]}

    def stake(self, verb, **body):
        """Does an operation, and mines it."""
        (self.by_rest if self.is_rest else self.by_cli)(verb, body)
        self.chain.mine()

    def by_rest(self, verb, body):
        if not self.is_cold:
            self.chain.curl(f"wallets/{self.name}/stake/{verb}", body)
            return
        unsigned = self.chain.curl(f"wallets/{self.name}/stake/psbts", {verb: body})
        for line in self.cold("psbt", "sign", "-", "--yes", stdin=json.dumps(unsigned)).split():
            self.chain.curl("psbts/finalize", {"psbt": line, "broadcast": True})

    def by_cli(self, verb, body):
        words = ["--all"] if verb == "withdraw" and not body else body.pop("outputs", [])
        if verb in ("bond", "delegate"):
            words = [str(body.pop("amount_sat"))]
        words += [f"--{OPTIONS.get(name, name)}={value}" for name, value in body.items()]
        output = self.hot("stake", verb, *words, "--psbt" if self.is_cold else "--yes")
        if self.is_cold:
            self.hot("tx", "broadcast", "-", stdin=self.cold("psbt", "sign", "-", "--yes", stdin=output))

    @contextlib.contextmanager
    def step(self, name, needs_amendment=False):
        """Fills a cell of the table. What the rules do not allow must be refused with the remedy."""
        is_refused = needs_amendment and not self.chain.is_amended
        with pytest.raises(AssertionError, match="with the stake amendment") if is_refused else contextlib.nullcontext():
            yield
        self.results[name] = "needs amendment" if is_refused else "yes"

    def key(self, *arguments):
        output = self.run("synod-validator", "key", *arguments, "--data", "key", "--passphrase-file", "password")
        return dict(line.split(maxsplit=1) for line in output.splitlines())


def validate(chain, staker):
    """The life of a validator that never seals a block."""
    key = staker.key("new", "--node", chain.node())
    delegate, is_pos = key["delegate"], chain.engine == "pos"

    def listed(field):
        return chain.validators()[delegate].get(field)

    with staker.step("register"):
        extra = {} if is_pos else {"name": staker.name}
        if chain.is_amended:
            extra["proof"] = staker.key("prove", "--owner", staker.status()["owner"])["proof"]
        staker.stake("bond", amount_sat=60 * COIN, delegate=key["key"], anchor=key["anchor"], commission_percent=5, **extra)
        assert (listed("bond_sat"), listed("commission_percent"), bool(listed("owner_proven"))) == (60 * COIN, 5, chain.is_amended)
    with staker.step("lower the commission", needs_amendment=is_pos):
        staker.stake("renew", commission_percent=3)
        assert (listed("bond_sat"), listed("commission_percent")) == (60 * COIN, 3)
    if chain.is_amended:
        with staker.step("announce an increase"):
            staker.stake("renew", commission_percent=9)
            announced = (3, 9, staker.status()["height"] + chain.lock_blocks)
            assert staker.notices() == {"commission-increase"}
    if not is_pos:
        chain.mine_until(lambda: listed("state") == "jailed")
        with staker.step("unjail"):
            assert "validator-inactive" in staker.notices()
            staker.stake("renew")
            chain.mine_until(lambda: listed("state") != "jailed")
    with staker.step("unbond part of a bond", needs_amendment=True):
        staker.stake("unbond", delegate=delegate, amount_sat=5 * COIN)
        assert (listed("bond_sat"), staker.status()["unbonding_sat"]) == (55 * COIN, 5 * COIN)
        assert (listed("commission_percent"), listed("next_commission_percent"), listed("next_commission_height")) == announced
    with staker.step("unbond a bond"):
        staker.stake("unbond", delegate=delegate)
        assert delegate not in dict(staker.bonded())


def delegate(chain, staker, first, second):
    with staker.step("delegate"):
        for coins in (20, 30):
            staker.stake("delegate", amount_sat=coins * COIN, delegate=first)
        assert staker.bonded() == [(first, 20), (first, 30)]
    with staker.step("redelegate", needs_amendment=chain.engine == "pos"):
        staker.stake("redelegate", delegate=second, **{"from": first})
        assert staker.bonded() == ([(second, 20), (second, 30)] if chain.engine == "pos" else [(second, 50)])


def leave(chain, staker):
    chain.mine_until(lambda: staker.status()["rewards_sat"] > 0)
    key = staker.bonded()[0][0]
    with staker.step("unbond part of a delegation", needs_amendment=chain.engine == "pos"):
        staker.stake("unbond", delegate=key, amount_sat=35 * COIN)
        assert staker.bonded() == [(key, 15)]
    with staker.step("unbond a delegation"):
        staker.stake("unbond", delegate=key)
        assert staker.bonded() == []


def collect(chain, staker):
    with staker.step("withdraw"):
        assert staker.notices() == (set() if chain.is_amended else {"still-slashable"})
        staker.stake("withdraw", outputs=[it["outpoint"] for it in staker.status()["stake"]])
        assert staker.status()["stake"] == []
    with staker.step("collect rewards"):
        staker.stake("withdraw")
        status = staker.status()
        assert status["rewards_sat"] == 0 < status["earned_sat"]
    if staker.is_rest:
        books = [chain.curl(f"wallets/{staker.name}/{it}") for it in ("history/statement", "balance")]
    else:
        books = [staker.json("history", "--statement"), staker.json("balance")]
        for options in [], ["--by-recipient"]:
            check_export(books[0], staker.hot("history", "--csv", *options))
    kinds = check_statement(*books, chain.api)
    assert kinds >= {"deposit", "bond", "fee", "reward", "unbond", "release"}
    assert "redelegation" in kinds or not chain.is_amended


@pytest.mark.parametrize(
    ("engine", "version", "ways"),
    [("pos", 3, ["CLI", "curl, cold key"]), ("dpos", 3, ["curl", "cold key"]), ("pos", 2, ["curl"]), ("dpos", 2, ["curl"])],
)
def test_every_operation_works_in_every_way(tmp_path, engine, version, ways):
    if "SYNOD_STAKE_ALL_WAYS" in os.environ:
        ways = WAYS
    with contextlib.closing(Chain(tmp_path, engine, version, validators=4)) as chain:
        first, second, *_ = chain.validators()
        stakers = [Staker(chain, way, 111) for way in ways]
        for staker in stakers:
            delegate(chain, staker, first, second)
        for staker in stakers:
            validate(chain, staker)
        for staker in stakers:
            leave(chain, staker)
        chain.mine(chain.lock_blocks)
        for staker in stakers:
            collect(chain, staker)
    rows = [[f"{engine}, rules version {version}", *ways], ["---"] * (len(ways) + 1)]
    rows += [[name, *(staker.results[name] for staker in stakers)] for name in stakers[0].results]
    print("", *(f"| {' | '.join(row)} |" for row in rows), sep="\n")


def test_a_cold_delegator_collects_all_rewards_with_one_review(tmp_path):
    blocks = int(os.environ.get("SYNOD_REWARD_BLOCKS", "600"))
    with contextlib.closing(Chain(tmp_path, "dpos", 3, validators=1)) as chain:
        staker = Staker(chain, "cold key", 1001)
        [key] = chain.validators()
        staker.stake("delegate", amount_sat=1000 * COIN, delegate=key)
        chain.mine(blocks)
        staker.stake("unbond", delegate=key)
        chain.mine(chain.lock_blocks)
        expected = staker.json("balance")["spendable_sat"] + staker.status()["rewards_sat"]

        batch = staker.json("stake", "withdraw", "--all", "-o", "rewards")
        assert len(batch["txids"]) > 1
        sign = [program("synod-wallet-cold"), "--dir", "cold", "psbt", "sign", "rewards", "-o", "signed", "--yes"]
        review = subprocess.run(sign, env=staker.environment, cwd=staker.folder, capture_output=True, text=True, check=True).stderr
        print(f"\n{review}")
        assert len(review.splitlines()) < 10
        assert staker.hot("tx", "broadcast", "signed").split() == batch["txids"]
        staker.hot("stake", "withdraw", "--all", "--psbt", code=3)
        chain.mine(len(batch["txids"]))
        assert staker.json("balance")["spendable_sat"] == expected - batch["fee_sat"]

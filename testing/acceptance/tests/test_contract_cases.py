"""Contracts at all combinations of the values in contract_values.py, against the rules of BIP68 and BIP113 and a real node.

1. A longer deadline has the later lock time, and no lock is earlier than asked.
2. `fund` refuses and `status` notes a branch that is open or opens much too soon. A claim with a foreign secret notes an open refund.
3. `status` says who can spend how much, and `spend` spends exactly that.
4. The contract file and the seed words suffice, or the error names the option.

A plain run has a few cases. SYNOD_CONTRACT_PERCENT takes that share of all, and SYNOD_SWEEP_SEED chooses them."""

import hashlib
import itertools
import json
import os
import random
import re
import shlex
import subprocess
import time

import pytest
from embit import bip39
from synod_client import ControlError, Network
from synod_client.network import WALLET_PASSPHRASE
from synod_client.service import Service

from contract_values import ACCOUNTS, BALANCES, CHAINS, COINS, LATER, LOCKS, TEMPLATES, TIMED_BRANCHES, WALLETS
from network import PATIENCE_S, SOMEBODY, program

PERCENT = min(int(os.environ.get("SYNOD_CONTRACT_PERCENT", "0")), 100)
SEED = int(os.environ.get("SYNOD_SWEEP_SEED", "1"))
SECRET = bytes([7] * 32)
PARTIES = ["first", "second"]
UP = ["--test", "--nodes", "1", "--wallet=payer=10btc", *(f"--wallet={name}" for name in PARTIES)]
BRANCHES = [(template, branch) for template, (_, branches) in TEMPLATES.items() for branch in branches]
CONTRACTS = [(template, branch, lock) for template, branch in BRANCHES for lock in ([""] if template == "escrow" else LOCKS)]
# A mempool accepts 25 descendants of a transaction.
CONTRACTS_PER_FUNDING = 20
# No two payments are alike, so that none is taken for a repeat.
AMOUNTS = itertools.count(1_000_000, 1000)


def sample(cases, in_ci):
    return random.Random(SEED).sample(cases, max(1, len(cases) * PERCENT // 100)) if PERCENT else in_ci


class Desk:
    """Runs the wallet programs in a folder, on a network."""

    def __init__(self, folder, network):
        self.folder, self.network, self.cosigners = folder, network, {}
        self.service = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
        (folder / "password").write_text(WALLET_PASSPHRASE)
        (folder / "secret").write_bytes(SECRET)
        for name in "password", "secret":
            (folder / name).chmod(0o600)
        self.variables = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}
        self.variables |= {"HOME": str(folder), "SYNOD_DATA": str(folder / "data"), "SYNOD_WALLET_PASSWORD_FILE": str(folder / "password")}

    def run(self, line, name="synod-wallet"):
        words = [program(name), *shlex.split(line)]
        options = {"cwd": self.folder, "env": self.variables, "timeout": PATIENCE_S}
        return subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL, **options)

    def text(self, line, name="synod-wallet"):
        done = self.run(line, name)
        assert done.returncode == 0, (line, done.stderr)
        return done.stdout.strip()

    def json(self, line):
        return json.loads(self.run(f"{line} --json").stdout)

    def compile(self, file, template, lock, **keys):
        """Returns a contract file. The network's wallets have the keys that are not given."""
        keys = {name: self.party(template, name).contract_key() for name in TEMPLATES[template][0]} | keys
        options = " ".join(f"--key {name}={key}" for name, key in keys.items())
        secret = f"--hash {hashlib.sha256(SECRET).hexdigest()}" if template == "swap" else ""
        self.text(f"contract compile --template {template} {options} {secret} {lock} -o {file} --force")
        return json.loads((self.folder / file).read_text())

    def party(self, template, name):
        """Only a wallet with a keystore signs together with others. The rest sign without the cost of a password."""
        if template != "escrow":
            return self.network.wallet(PARTIES[TEMPLATES[template][0].index(name)])
        if name not in self.cosigners:
            self.cosigners[name] = self.network.create_wallet(name)
        return self.cosigners[name]

    def status(self, file):
        return self.service.call("POST", "/v1/contracts/status", {"contract": file})

    def cosign(self, wallet, psbt):
        signed = wallet.call("POST", "/psbts/sign", {"psbt": psbt})["psbt"]
        return self.service.call("POST", "/v1/psbts/finalize", {"psbt": signed, "broadcast": True})["txid"]

    def esplora(self, path):
        return Service(self.network.endpoints["explorer"]["api"]).call("GET", path)


def start(folder, *options):
    return Network.up(folder, *UP, *options)


def number_in(fragment, file):
    return int(re.search(rf"{fragment}\((\d+)\)", file["descriptor"])[1])


class Chain:
    """The times of the node's blocks, at one moment."""

    def __init__(self, network):
        self.node = Service(network.endpoints["nodes"][0]["url"])
        self.height, self.clock, self.times = self.node.call("GET", "/v1/chain")["height"], network.time().unix, {}

    def time(self, height):
        if height not in self.times:
            self.times[height] = self.node.call("GET", f"/v1/blocks/at/{height}")["time"]
        return self.times[height]

    def median(self, height):
        return sorted(self.time(it) for it in range(height - 10, height + 1))[5]

    def lag(self):
        """The time of six blocks at the usual pace of the last ten."""
        gaps = sorted(max(self.time(it) - self.time(it - 1), 0) for it in range(self.height - 8, self.height + 1))
        return 6 * min(gaps[4], 600)


class Case:
    """One branch of one contract."""

    def __init__(self, desk, number, template, branch, lock):
        self.desk, self.template, self.branch, self.name = desk, template, branch, f"{number}.json"
        self.label, (self.kind, self.value) = f"{template} {branch} {lock}", LOCKS.get(lock, (None, 0))
        self.timed = next((it for it in TEMPLATES[template][1] if it in TIMED_BRANCHES), None)
        before = time.time()
        self.file = desk.compile(self.name, template, lock)
        if self.kind in ("in", "at"):
            self.deadline = number_in("after", self.file)
            earliest, latest = (before + self.value, time.time() + self.value + 1) if self.kind == "in" else (self.value, self.value)
            assert earliest <= self.deadline <= latest, self.label
        elif self.kind == "seconds":
            self.delay_s = (number_in("older", self.file) - (1 << 22)) * 512
            assert self.value <= self.delay_s < self.value + 512, self.label
        elif self.kind == "blocks":
            assert number_in("older", self.file) == self.value, self.label

    def is_open(self, branch, height, chain):
        """Whether the next block can spend a coin of this height, which is None in the mempool."""
        if branch != self.timed:
            return True
        if self.kind in ("in", "at"):
            return chain.median(chain.height) > self.deadline
        if height is None:
            return False
        if self.kind == "blocks":
            return chain.height + 1 >= height + self.value
        return chain.median(chain.height) >= chain.median(height - 1) + self.delay_s

    def share_left(self, height, chain):
        """How much of the time that its author can have meant the lock still has, or None if that is counted in blocks."""
        if self.kind in ("in", "at"):
            return (self.deadline - chain.clock) / max(self.deadline - time.time(), 1)
        if self.kind == "seconds":
            if height is None:
                return (max(chain.median(chain.height) + self.delay_s - chain.clock, 0) + chain.lag()) / self.delay_s
            start, funded = chain.median(height - 1), chain.time(height)
            return 0 if start + self.delay_s <= chain.clock else (start + self.delay_s - funded) / self.delay_s
        return None

    def check_notes(self, notes, heights, chain, is_funded=True):
        notes = " ".join(it for it in notes if "branch" in it)
        if not self.timed or not heights:
            assert not notes
            return
        is_open = [self.is_open(self.timed, height, chain) for height in heights]
        assert ("already open" in notes) == any(is_open), notes
        shares = [self.share_left(height, chain) for height in heights]
        is_soon = re.search("passed|only|six blocks", notes)
        # Clocks run while this is checked, so the shares near one half, and deadlines within a minute, are left out.
        if self.kind in ("in", "at") and 0 < self.deadline - chain.clock <= 61:
            return
        if None not in shares and min(shares) < 0.4:
            assert is_soon or any(is_open), notes
        elif not any(is_open) and (None in shares or min(shares) > 0.6):
            assert not is_soon and bool(notes) == (not is_funded and self.kind == "blocks"), notes

    def check_funding(self, chain):
        self.check_notes(self.desk.status(self.file)["warnings"], [None], chain, is_funded=False)
        if self.branch == self.timed:
            shown = self.desk.json(f"-w payer contract fund {self.name} 0.01btc --dry-run")
            notes = shown["warnings"] if shown["ok"] else [shown["error"]["message"]]
            self.check_notes(notes, [None], chain, is_funded=False)
            is_weak = bool(re.search("already open|passed|only|six blocks", " ".join(notes)))
            assert (shown["error"] or {}).get("code") == ("weak-timelock" if is_weak else None), shown

    def check(self, chain, is_final):
        """Compares the status with the chain, and spends what the branch can. Returns whether coins remain."""
        coins = self.desk.esplora(f"/address/{self.file['address']}/utxo")
        coins = [(it["status"].get("block_height"), it["value"]) for it in coins]
        status = self.desk.status(self.file)
        confirmed_sat, total_sat = sum(sat for height, sat in coins if height), sum(sat for _, sat in coins)
        certainty = [total_sat - confirmed_sat, *([0, confirmed_sat] if is_final else [confirmed_sat, 0])]
        assert [status[it] for it in ("unconfirmed_sat", "confirmed_sat", "final_sat")] == certainty
        free = {name: sum(sat for height, sat in coins if self.is_open(name, height, chain)) for name in TEMPLATES[self.template][1]}
        assert {it["name"]: it["is_open"] for it in status["branches"]} == {name: sat > 0 for name, sat in free.items()}
        expected = {name: (name.split("+"), sat) for name, sat in free.items() if sat}
        assert {it["branch"]: (it["signers"], it["amount_sat"]) for it in status["spendable"]} == expected
        if coins:
            self.check_notes(status["warnings"], [height for height, _ in coins], chain)
        if not free[self.branch]:
            with pytest.raises(ControlError, match="contract-closed" if coins else "contract-empty"):
                self.spend()
            return bool(coins)
        spent = self.spend()
        assert spent["amount_sat"] + spent["fee_sat"] == free[self.branch]
        is_contested = self.branch == "receiver" and free["sender"] > 0
        assert ("refund of branch sender is already open" in str(spent.get("warnings"))) == is_contested, spent
        assert self.desk.esplora(f"/tx/{spent['txid']}/status")["confirmed"] is False
        shown = next(it for it in self.desk.status(self.file)["spent"] if it["txid"] == spent["txid"])
        assert (shown["amount_sat"], shown["height"]) == (free[self.branch], None)
        return free[self.branch] < total_sat

    def spend(self):
        first, *others = (self.desk.party(self.template, name) for name in self.branch.split("+"))
        spent = first.spend_contract(self.file, SOMEBODY, branch=self.branch, secrets=[SECRET.hex()] * (self.branch == "receiver"))
        for other in others:
            assert self.desk.cosign(other, spent["psbt"]) == spent["txid"]
        return spent


class World:
    """Takes the steps of contract_values.py for all cases of a network at once."""

    def __init__(self, network):
        self.network, self.cases, self.fundings = network, [], []

    def take(self, *steps):
        for step in steps:
            name, *numbers = step.split()
            actions = {"mine": self.network.mine, "advance": self.network.advance_time, "fund": self.fund}
            actions |= {"reorg": lambda: self.network.reorg(1, keep_mempool=True), "double-spend": self.double_spend}
            actions[name](*map(int, numbers))

    def split_payer(self):
        """Gives the payer enough coins to keep all fundings independent."""
        payer = self.network.wallet("payer")
        recipients = [{"address": payer.new_address(), "amount_sat": 60_000_000} for _ in range(16)]
        payer.call("POST", "/payments", {"recipients": recipients})
        self.network.mine()

    def fund(self):
        payer, self.fundings = self.network.wallet("payer"), []
        for at in range(0, len(self.cases), CONTRACTS_PER_FUNDING):
            cases = self.cases[at : at + CONTRACTS_PER_FUNDING]
            recipients = [{"address": it.file["address"], "amount_sat": 1_000_000 + next(AMOUNTS) % 900_000} for it in cases]
            self.fundings.append(payer.call("POST", "/payments", {"recipients": recipients})["txid"])

    def double_spend(self):
        for txid in self.fundings:
            self.network.double_spend(txid)


def labelled(case, check, *arguments):
    try:
        return check(*arguments)
    except (AssertionError, ControlError) as error:
        raise AssertionError(f"{case.label}: {error}") from error


SCENARIOS = [(chain, coins) for chain in CHAINS for coins in COINS if COINS[coins][0] == "pow" or "--time" not in CHAINS[chain][0]]
DEFAULT_SCENARIOS = [("idle", "old, new and unconfirmed"), ("ahead", "final"), ("behind", "one of two reorganized away")]


@pytest.mark.parametrize(("chain", "coins"), SCENARIOS if PERCENT else DEFAULT_SCENARIOS)
def test_status_notes_and_spends_follow_the_chain(tmp_path, chain, coins):
    (options, before), (engine, funding) = CHAINS[chain], COINS[coins]
    contracts = random.Random(f"{SEED} {chain} {coins}").sample(CONTRACTS, max(1, len(CONTRACTS) * (PERCENT or 20) // 100))
    with start(tmp_path, "--engine", engine, *options.split()) as network:
        desk, world = Desk(tmp_path, network), World(network)
        world.split_payer()
        world.take(*before)
        world.cases = cases = [Case(desk, number, *contract) for number, contract in enumerate(contracts)]
        now = Chain(network)
        for case in cases:
            labelled(case, case.check_funding, now)
        for steps in funding, *([it] for it in LATER):
            world.take(*steps)
            now = Chain(network)
            cases = [case for case in cases if labelled(case, case.check, now, engine != "pow")]


@pytest.fixture(scope="module")
def desk(tmp_path_factory):
    folder = tmp_path_factory.mktemp("desk")
    with start(folder) as network:
        yield Desk(folder, network)


def test_of_two_deadlines_the_longer_one_has_the_later_lock_time(desk):
    # The longest is compiled first, so that the time between two commands works against it.
    durations = sorted(((seconds, lock) for lock, (kind, seconds) in LOCKS.items() if kind == "in"), reverse=True)
    locks = [(seconds, Case(desk, 0, "swap", "sender", lock).deadline) for seconds, lock in durations]
    for (longer, later), (shorter, earlier) in itertools.combinations(locks, 2):
        assert later > earlier or longer == shorter, (longer, shorter)


class Signer:
    """A party that has nothing but a wallet of some kind, and the contract file."""

    def __init__(self, desk, kind, account, balance):
        self.desk, self.kind, self.place = desk, kind, f"{kind}-{next(AMOUNTS)}"
        self.hot, self.cold = f"--dir {self.place}/hot", f"--dir {self.place}/cold"
        self.words = desk.folder / f"{self.place}.words"
        self.words.write_text(bip39.mnemonic_from_bytes(hashlib.sha256(self.place.encode()).digest()[:16]))
        self.words.chmod(0o600)
        # The device with the seed words is the hot wallet itself, or else offline.
        self.device = (self.hot, "synod-wallet") if kind == "hot" else (self.cold, "synod-wallet-cold")
        self.on_device(f"create own --recover --seed-file {self.words} {account}")
        if kind == "watch-only":
            self.on_device(f"export watch-only -o {self.place}.export")
            desk.text(f"{self.hot} create own --watch-only {self.place}.export")
        if balance == "funded":
            desk.network.faucet(self.on_device("address new").split()[0], next(AMOUNTS))
            desk.network.mine()
        self.key = desk.text(f"{self.hot} contract key") if kind == "watch-only" else self.on_device("contract key")
        self.wallet = "own"
        if kind == "recovered":
            desk.text(f"{self.hot} create own --recover --seed-file {self.words}")

    def on_device(self, line):
        return self.desk.text(f"{self.device[0]} {line}", self.device[1])

    def spend(self, file, branch):
        """Returns the txid, or a PSBT with this party's signature. It adds only the options that errors name."""
        line = f"contract spend {file} --to {SOMEBODY}"
        if self.kind == "cold":
            # Another party builds the transaction.
            self.desk.text(f"-w payer {line} --branch {branch} {'--preimage-file secret' * (branch == 'receiver')} -o {file}.psbt")
            return self.sign(f"{file}.psbt")
        for _ in range(4):
            shown = self.desk.json(f"{self.hot} -w {self.wallet} {line} --yes")
            if shown["ok"]:
                return self.sign(f"{file}.psbt") if " -o " in line else shown["data"]["txid"]
            if shown["error"]["code"] == "contract-incomplete":
                # A watch-only wallet has not signed for its own key.
                assert (branch.split("+")[0] in shown["error"]["message"]) == (self.kind == "watch-only"), shown
                (self.desk.folder / f"{file}.psbt").write_text(shown["data"]["psbt"])
                return self.sign(f"{file}.psbt") if self.kind == "watch-only" else shown["data"]["psbt"]
            line += self.follow(shown["error"].get("hint") or "", file, branch)
        raise AssertionError(shown)

    def follow(self, hint, file, branch):
        if recovery := re.search(r"create NAME (--recover [^`]+)`", hint):
            self.wallet = "again"
            self.desk.text(f"{self.hot} create again {recovery[1]} --seed-file {self.words}")
            return ""
        if "--preimage-file" in hint and branch == "receiver":
            return " --preimage-file secret"
        assert self.kind == "watch-only" and "-o FILE" in hint, hint
        return f" -o {file}.psbt"

    def sign(self, file):
        return self.on_device(f"psbt sign {file} --yes")


SIGNERS_IN_CI = [
    ("hot", "--type pkh", "empty", "swap", "receiver"),
    ("cold", "--type sh-wpkh", "funded", "vault", "hot"),
    ("watch-only", "--type wpkh", "empty", "vault", "recovery"),
    ("watch-only", "--type tr", "funded", "escrow", "seller+arbiter"),
    ("recovered", "--type tr", "empty", "inheritance", "heir"),
]
SIGNERS = [(*wallet, *branch) for wallet in itertools.product(WALLETS, ACCOUNTS, BALANCES) for branch in BRANCHES]


@pytest.mark.parametrize(("kind", "account", "balance", "template", "branch"), sample(SIGNERS, SIGNERS_IN_CI))
def test_the_file_and_the_seed_words_suffice_or_the_error_names_the_option(desk, kind, account, balance, template, branch):
    signer, (first, *others) = Signer(desk, kind, account, balance), branch.split("+")
    name, amount_sat = f"{signer.place}.json", next(AMOUNTS)
    file = desk.compile(name, template, "" if template == "escrow" else "--delay 1", **{first: signer.key})
    desk.network.wallet("payer").pay(file["address"], amount_sat)
    desk.network.mine()
    result = signer.spend(name, branch)
    if others:
        result = desk.cosign(desk.party(template, others[0]), result)
    elif kind in ("cold", "watch-only"):
        result = desk.service.call("POST", "/v1/psbts/finalize", {"psbt": result, "broadcast": True})["txid"]
    desk.network.mine()
    [spent] = desk.status(file)["spent"]
    assert (spent["txid"], spent["amount_sat"], spent["height"] is not None) == (result, amount_sat, True)


def funded(desk, name, template, lock, *amounts_sat):
    file = desk.compile(name, template, lock)
    for amount_sat in amounts_sat:
        desk.network.wallet("payer").pay(file["address"], amount_sat)
        desk.network.mine(5)
    return file


def outputs(desk, txid):
    return [(it["scriptpubkey_address"], it["value"]) for it in desk.esplora(f"/tx/{txid}")["vout"]]


def test_the_text_of_a_status_has_the_open_amount_and_marks_an_unconfirmed_spend(desk):
    funded(desk, "will.json", "inheritance", "--delay 8", 10_000_000, 70_000_000)
    status = desk.text("contract status will.json")
    assert "owner: open now\n" in status and "heir: open now for 0.10000000 BTC; closed for 0.70000000 BTC, where it opens at" in status
    spent = desk.json(f"-w second contract spend will.json --to {SOMEBODY} --yes")
    assert spent["error"]["code"] == "contract-partial"
    assert "1 coin remains" in spent["error"]["message"] and "once the branch is open for it" in spent["error"]["message"]
    assert f"spent by {spent['data']['txid']}\n  unconfirmed" in desk.text("contract status will.json")
    desk.network.mine()
    status = desk.text("contract status will.json")
    assert f"spent by {spent['data']['txid']}\n" in status + "\n" and "unconfirmed" not in status


def test_a_coin_that_cannot_pay_its_fee_is_not_called_open(desk):
    file = funded(desk, "small.json", "vault", "--delay 1", 400)
    assert "recovery: closed, its coins do not cover the fee" in desk.text("contract status small.json")
    assert desk.status(file)["spendable"] == []
    assert desk.json(f"-w first contract spend small.json --to {SOMEBODY} --yes")["error"]["code"] == "insufficient-funds"


def test_unconfirmed_payments_to_a_contract_do_not_block_its_spend(desk):
    file, payer = funded(desk, "busy.json", "vault", "--delay 1", 500_000), desk.network.wallet("payer")
    payer.call("POST", "/payments", {"recipients": [{"address": payer.new_address(), "amount_sat": 90_000} for _ in range(25)]})
    desk.network.mine()
    for coin in [it for it in payer.coins() if it["amount_sat"] == 90_000]:
        recipient = {"address": file["address"], "amount_sat": 50_000 + next(AMOUNTS) // 1000 % 1000}
        payer.call("POST", "/payments", {"recipients": [recipient], "from": [coin["outpoint"]]})
    assert [desk.party("vault", "recovery").spend_contract(file, SOMEBODY)["coins_left"] for _ in range(2)] == [1, 0]
    desk.network.mine()


def test_a_claim_with_a_foreign_secret_notes_an_open_refund_and_is_sent(desk):
    funded(desk, "late.json", "swap", "--delay 1", 500_000)
    done = desk.run(f"-w first contract spend late.json --to {SOMEBODY} --preimage-file secret --yes")
    assert done.returncode == 0 and "warning: the refund of branch sender is already open" in done.stderr


def test_an_escrow_is_split_and_each_signer_sees_all_outputs_also_after_a_fee_bump(desk):
    funded(desk, "split.json", "escrow", "", 600_000, 400_000)
    seller, arbiter = (desk.network.wallet(name).new_address() for name in ("seller", "arbiter"))
    line = f"-w arbiter contract spend split.json --to {SOMEBODY} --pay {seller}:0.003btc --pay {arbiter}:20000 --yes"
    reviews = [desk.run(f"{line} --fee-rate 2 -o ruling.psbt"), desk.run("-w buyer psbt sign ruling.psbt -o ruled.psbt --yes")]
    for review in reviews:
        shown = review.stderr.replace(" ", "")
        assert review.returncode == 0 and all(it in shown for it in (SOMEBODY, f"0.00300000BTCto{seller}", arbiter)), review.stderr
    first = desk.text("tx broadcast ruled.psbt")
    desk.text(f"-w arbiter bump {first} --fee-rate 9 -o bump.psbt --yes")
    desk.text("-w arbiter psbt sign bump.psbt -o bump.psbt --force --allow-replacement --yes")
    desk.text("-w buyer psbt sign bump.psbt -o bump.psbt --force --allow-replacement --yes")
    txid = desk.text("tx broadcast bump.psbt")
    fee_sat = desk.esplora(f"/tx/{txid}")["fee"]
    assert txid != first and outputs(desk, txid) == [(SOMEBODY, 680_000 - fee_sat), (seller, 300_000), (arbiter, 20_000)]


def test_a_split_over_rest_is_paid_once_and_refused_beyond_its_limits(desk):
    file, arbiter = funded(desk, "rest.json", "escrow", "", 1_000_000), desk.network.wallet("arbiter")
    seller = desk.network.wallet("second").new_address()

    def split(*amounts_sat, key=None, **fields):
        recipients = [{"address": seller, "amount_sat": it} for it in amounts_sat]
        body = {"contract": file, "to": SOMEBODY, "recipients": recipients, **fields}
        return arbiter.call("POST", "/contracts/spend", body, key)

    # Both addresses are P2WPKH, whose dust limit is 294 sat.
    most = 1_000_000 - split(294, dry_run=True)["fee_sat"] - 294
    assert split(most, dry_run=True)["amount_sat"] == 294
    assert split(*[1000] * 100, dry_run=True)["amount_sat"] < 900_000
    for amounts, code in ([293], "dust"), ([most + 1], "insufficient-funds"), ([1000] * 101, "contract-too-large"):
        with pytest.raises(ControlError, match=code):
            split(*amounts)
    spent = split(250_000, key="ruling")
    assert arbiter.spend_contract(file, SOMEBODY, recipients={seller: 250_000})["amount_sat"] == spent["amount_sat"]
    assert split(250_000, key="ruling")["txid"] == spent["txid"]
    with pytest.raises(ControlError, match="request-id|idempotency"):
        split(250_001, key="ruling")
    txid = desk.cosign(desk.network.wallet("buyer"), spent["psbt"])
    assert outputs(desk, txid) == [(SOMEBODY, 750_000 - spent["fee_sat"]), (seller, 250_000)]


def test_a_split_that_a_repeat_would_pay_again_is_refused(desk):
    file = desk.compile("many.json", "vault", "--delay 1")
    payer, line = desk.network.wallet("payer"), f"-w first contract spend many.json --to {SOMEBODY} --pay second:5000sat --dry-run"
    payer.call("POST", "/payments", {"recipients": [{"address": file["address"], "amount_sat": 50_000 + it} for it in range(100)]})
    desk.network.mine()
    assert desk.json(line)["ok"]
    payer.pay(file["address"], 40_000)
    assert desk.json(line)["error"]["code"] == "contract-coins"


def test_a_split_leaves_too_little_in_the_contract_for_a_retry(desk):
    address = funded(desk, "kept.json", "inheritance", "--delay 8", 1_000_000, 300_000)["address"]
    owner, heir = (f"-w {name} contract spend kept.json --yes" for name in PARTIES)
    # The heir cannot spend the second coin yet.
    assert desk.json(f"{heir} --to {SOMEBODY} --pay payer:300000sat --dry-run")["ok"]
    for line in f"{heir} --to {SOMEBODY} --pay payer:299999sat", f"{owner} --to {address} --pay {SOMEBODY}:5000sat":
        assert (desk.json(line)["error"] or {}).get("code") == "contract-coins", line
    withdrawal = f"{owner} --to {SOMEBODY} --pay {address}:1200000sat"
    assert desk.json(withdrawal)["ok"]
    assert desk.json(withdrawal)["error"]["code"] == "insufficient-funds"

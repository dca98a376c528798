"""What is refused around contracts before it costs money, and what never is."""

import hashlib
import itertools
import json
import time

import pytest
from synod_client import ControlError

from network import SOMEBODY
from test_contract_cases import Desk, start

HOUR = 3600
NUMBERS = itertools.count(1)


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    folder = tmp_path_factory.mktemp("guards")
    with start(folder) as network:
        yield folder, network


@pytest.fixture
def desk(network):
    """A desk on a chain whose median time is its clock's."""
    desk = Desk(*network)
    desk.network.mine(11)
    return desk


@pytest.fixture
def own_desk(tmp_path):
    """A desk whose clock no other test has advanced: `far_hours` doubles with each jump, and a mempool forgets after two weeks."""
    with start(tmp_path) as network:
        network.mine(11)
        yield Desk(tmp_path, network)


def code(desk, line):
    return (desk.json(line)["error"] or {}).get("code")


def funded_wallet(desk):
    """Returns a new wallet with a keystore, and its name."""
    name = f"party-{next(NUMBERS)}"
    wallet = desk.network.create_wallet(name)
    desk.network.faucet(wallet.new_address(), 1_000_000)
    desk.network.mine()
    return wallet, name


def in_utc(desk, seconds):
    return time.strftime("%FT%TZ", time.gmtime(desk.network.time().unix + seconds))


class Swap:
    """One contract of a swap, whose secret the command line has made, or else the service for a wallet."""

    def __init__(self, desk, delay, maker="", receiver=None, wallet=None):
        self.desk, self.name = desk, f"swap-{next(NUMBERS)}"
        if wallet:
            self.secret, self.hash = desk.network.wallet(wallet).contract_secret()
            (desk.folder / f"{self.name}.secret").write_text(self.secret)
            (desk.folder / f"{self.name}.secret").chmod(0o600)
        else:
            self.hash = desk.text(f"{maker} contract secret {self.name}.secret")
        self.file = self.compile(self.name, delay, receiver or desk.network.wallet("first").contract_key())
        self.claim = f"contract spend {self.name} --to {SOMEBODY} --preimage-file {self.name}.secret"
        self.fund(1_000_000)
        desk.network.mine()

    def compile(self, name, delay, receiver, sender=None):
        keys = f"--key receiver={receiver} --key sender={sender or self.desk.network.wallet('second').contract_key()}"
        self.desk.text(f"contract compile --template swap {keys} --hash {self.hash} --delay {delay} -o {name}")
        return json.loads((self.desk.folder / name).read_text())

    def fund(self, amount_sat):
        self.desk.network.wallet("payer").pay(self.file["address"], amount_sat)


def test_a_delay_that_consensus_misreads_needs_the_override_and_then_shows_and_spends(desk):
    first = desk.network.wallet("first")
    key, policy = first.contract_key(), "and(pk(a),and(older(65541),older(7)))"
    line = f"contract compile '{policy}' --key a={key} -o wrapped.json"
    assert code(desk, f"{line} --yes") == "weak-timelock"
    with pytest.raises(ControlError, match="weak-timelock"):
        first.compile_contract({"a": key}, policy=policy)
    assert "7 blocks after" in desk.text(f"{line} --allow-weak-timelock")
    assert code(desk, "-w payer contract fund wrapped.json 0.01btc --yes") == "weak-timelock"
    desk.text("-w payer contract fund wrapped.json 0.01btc --allow-weak-timelock")
    desk.network.mine(7)
    assert "older(65541) is a delay of only 5 blocks" in str(desk.json("contract status wrapped.json")["warnings"])
    desk.text(f"-w first contract spend wrapped.json --to {SOMEBODY}")


def test_a_policy_wallet_with_such_a_delay_needs_the_override_and_has_the_true_recovery_path(desk):
    for name in "owner", "heir":
        desk.text(f"--dir {name} create {name}")
    owner, heir = (desk.text(f"--dir {name} export key") for name in ("owner", "heir"))
    descriptor = f"wsh(or_d(pk({owner}/<0;1>/*),and_v(v:pkh({heir}/<0;1>/*),older(65541))))"
    line = f'--dir heir create will --watch-only "{descriptor}"'
    assert code(desk, line) == "weak-timelock"
    both = {"external_descriptor": descriptor.replace("<0;1>", "0"), "internal_descriptor": descriptor.replace("<0;1>", "1")}
    for body in {"definition": descriptor}, both:
        with pytest.raises(ControlError, match="weak-timelock"):
            desk.service.call("POST", "/v1/wallets", {"name": "will", **body})
    desk.service.call("POST", "/v1/wallets?allow_weak_timelock=true", {"name": "will", **both})
    desk.network.faucet(desk.json(f"{line} --allow-weak-timelock")["data"]["first_address"], 1_000_000)
    desk.network.mine(5)
    assert "only 5 blocks" in desk.text("--dir heir info will")
    desk.text(f"--dir heir -w will send {SOMEBODY} --max --recovery-path 1 --yes")


def test_no_route_funds_a_contract_whose_deadline_has_passed_but_a_repeat_gets_its_payment(desk):
    payer, name = funded_wallet(desk)
    address = desk.compile("passed.json", "vault", f"--deadline {in_utc(desk, 1000 * HOUR)}", recovery=payer.contract_key())["address"]
    fund = f"-w {name} contract fund passed.json 70000sat --yes"
    typed, paid = desk.text(f"{fund} --request-id typed"), payer.pay(address, 80_000, idempotency_key="paid")
    desk.network.mine()
    desk.network.advance_time(1001 * HOUR)
    assert (desk.text(f"{fund} --request-id typed"), payer.pay(address, 80_000, idempotency_key="paid")) == (typed, paid)
    for line in fund, f"-w {name} send {address} 70000sat --yes", f"-w {name} psbt create --to {address}:70000sat":
        assert code(desk, line) == "weak-timelock", line
    for route in "/payments", "/psbts":
        with pytest.raises(ControlError, match="weak-timelock"):
            payer.call("POST", route, {"recipients": [{"address": address, "amount_sat": 90_000}]})
    payer.pay(address, 90_000, allow_weak_timelock=True)
    desk.text(f"-w {name} send {address} 60000sat --allow-weak-timelock")


@pytest.mark.parametrize(
    ("maker", "hours", "error"), [("other", 48, "weak-timelock"), ("service", 48, "weak-timelock"), ("other", 47, None), ("own", 49, None)]
)
def test_the_party_without_the_secret_funds_only_with_the_earlier_deadline(desk, maker, hours, error):
    # The network's clock may be far ahead, so both deadlines are.
    theirs, own = (in_utc(desk, it * HOUR + 10_000 * HOUR) for it in (48, hours))
    party, name = funded_wallet(desk)
    swap = Swap(desk, theirs, f"--dir {maker}" if maker == "other" else "", party.contract_key(), "second" if maker == "service" else None)
    desk.status(swap.file)
    swap.compile(f"{swap.name}.own", own, desk.network.wallet("second").contract_key(), party.contract_key())
    assert code(desk, f"-w {name} contract fund {swap.name}.own 0.001btc --dry-run") == error


@pytest.mark.parametrize(
    ("theirs", "own", "is_one_wallet", "error"),
    [(48, 47, False, None), (48, 48, False, "weak-timelock"), (48, None, True, "weak-timelock"), (None, 47, True, "weak-timelock")],
)
def test_the_order_of_refunds_is_checked_with_delays_and_across_wallets(desk, theirs, own, is_one_wallet, error):
    theirs, own = (in_utc(desk, (it + 10_000) * HOUR) if it else 100 for it in (theirs, own))
    payer = desk.network.wallet("payer")
    swap = Swap(desk, theirs, "--dir other", payer.contract_key() if is_one_wallet else None)
    swap.compile(f"{swap.name}.own", own, desk.network.wallet("second").contract_key(), payer.contract_key())
    assert code(desk, f"-w payer contract fund {swap.name}.own 0.001btc --dry-run") == error


def far_hours(desk):
    """Returns more hours than the network's clock is ahead."""
    return int(desk.network.time().unix - time.time()) // HOUR + 100


def vault(desk, name, compiler="typed"):
    """Returns a vault that `payer`, a wallet of `synod up --wallet`, can recover."""
    payer, hours = desk.network.wallet("payer"), far_hours(desk)
    if compiler == "typed":
        return desk.compile(name, "vault", f"--deadline {in_utc(desk, hours * HOUR)}", recovery=payer.contract_key())
    keys = {"hot": desk.network.wallet("first").contract_key(), "recovery": payer.contract_key()}
    return payer.compile_contract(keys, template="vault", delay=in_utc(desk, hours * HOUR))


@pytest.mark.parametrize("compiler", ["typed", "posted"])
def test_a_wallet_of_the_network_neither_pays_an_open_contract_nor_queues_a_timed_one(desk, compiler):
    payer, address = desk.network.wallet("payer"), vault(desk, "queued.json", compiler)["address"]
    body, line = {"address": address, "amount_sat": 50_000}, f"-w payer payout add --to {address}:50000sat"
    with pytest.raises(ControlError, match="weak-timelock"):
        payer.call("POST", "/payouts", body)
    assert code(desk, line) == "weak-timelock"
    queued = payer.call("POST", "/payouts?allow_weak_timelock=true", body, compiler)["id"]
    assert payer.call("POST", "/payouts", body, compiler)["id"] == queued
    for payout in queued, desk.text(f"{line} --allow-weak-timelock"):
        payer.call("DELETE", f"/payouts/{payout}")
    desk.network.advance_time((far_hours(desk) + 1) * HOUR)
    with pytest.raises(ControlError, match="weak-timelock"):
        payer.pay(address, 50_000)


def test_a_contract_is_not_spent_into_an_open_one_unless_that_is_itself(desk):
    payer = desk.network.wallet("payer")
    source, target = (vault(desk, f"{name}.json") for name in ("source", "target"))
    payer.pay(source["address"], 500_000)
    desk.network.mine()
    desk.network.advance_time((far_hours(desk) + 1) * HOUR)
    spend = "-w payer contract spend source.json --yes --to"
    for recipients in target["address"], f"{SOMEBODY} --pay {target['address']}:9000sat":
        assert code(desk, f"{spend} {recipients}") == "weak-timelock"
    with pytest.raises(ControlError, match="weak-timelock"):
        payer.spend_contract(source, target["address"])
    desk.text(f"{spend} {source['address']}")
    desk.text(f"{spend} {target['address']} --allow-weak-timelock")


def signed(desk, name, line):
    """Builds a PSBT with a command of a wallet, and returns the name of its signed file."""
    file = f"signed-{next(NUMBERS)}.psbt"
    desk.text(f"-w {name} {line} -o {file} --yes")
    desk.text(f"-w {name} psbt sign {file} -o {file} --force --yes")
    return file


def broadcast(desk, route, file, is_allowed=False):
    """Returns the code of the error, if there is one."""
    if route == "typed":
        return code(desk, f"tx broadcast {file} {'--allow-weak-timelock' * is_allowed}")
    body = {"psbt": (desk.folder / file).read_text().strip(), "broadcast": True}
    try:
        desk.service.call("POST", f"/v1/psbts/finalize{'?allow_weak_timelock=true' * is_allowed}", body)
    except ControlError as error:
        return error.code
    return None


@pytest.mark.parametrize("route", ["typed", "posted"])
def test_a_funding_that_is_signed_too_late_is_not_broadcast_but_a_repeat_and_a_fee_bump_are(own_desk, route):
    desk = own_desk
    payer, name = funded_wallet(desk)
    desk.network.faucet(payer.new_address(), 1_000_000)
    desk.network.mine()
    hours = far_hours(desk)
    file = desk.compile("slow.json", "vault", f"--deadline {in_utc(desk, hours * HOUR)}", recovery=payer.contract_key())
    timely, late = (signed(desk, name, f"psbt create --to {file['address']}:{it}sat --fee-rate 2") for it in (70_000, 60_000))
    txid = desk.text(f"tx broadcast {timely}")
    desk.network.advance_time((hours + 1) * HOUR)
    assert broadcast(desk, route, late) == "weak-timelock"
    assert desk.status(file)["unconfirmed_sat"] == 70_000
    assert broadcast(desk, route, timely) is None
    assert broadcast(desk, route, signed(desk, name, f"bump {txid} --fee-rate 9")) is None
    assert broadcast(desk, route, late, is_allowed=True) is None
    assert broadcast(desk, route, late) is None
    assert desk.status(file)["unconfirmed_sat"] == 130_000


def test_the_funding_of_a_watch_only_wallet_is_checked_when_it_is_broadcast(own_desk):
    desk = own_desk
    desk.text("--dir signer create far", "synod-wallet-cold")
    desk.text("--dir signer export watch-only -o watched.json", "synod-wallet-cold")
    desk.text("--dir watcher create far --watch-only watched.json")
    desk.network.faucet(desk.text("--dir watcher address new"), 1_000_000)
    desk.network.mine()
    hours, key = far_hours(desk), desk.text("--dir watcher contract key")
    address = desk.compile("watched-vault.json", "vault", f"--deadline {in_utc(desk, hours * HOUR)}", recovery=key)["address"]
    desk.text("--dir watcher contract status watched-vault.json")
    desk.text(f"--dir watcher psbt create --to {address}:70000sat -o watched.psbt")
    desk.text("--dir signer psbt sign watched.psbt -o watched.psbt --force --yes", "synod-wallet-cold")
    desk.network.advance_time((hours + 1) * HOUR)
    assert code(desk, "--dir watcher tx broadcast watched.psbt") == "weak-timelock"


@pytest.mark.parametrize("route", ["typed", "posted"])
def test_a_signed_claim_or_refund_is_broadcast_into_a_contract_that_has_opened(own_desk, route):
    desk = own_desk
    party, name = funded_wallet(desk)
    claimed, refunded = Swap(desk, 100, "--dir other", party.contract_key()), f"refunded-{route}.json"
    party.pay(desk.compile(refunded, "inheritance", "--delay 1", heir=party.contract_key())["address"], 300_000)
    desk.network.mine(2)
    hours = far_hours(desk)
    target = desk.compile("opened.json", "vault", f"--deadline {in_utc(desk, hours * HOUR)}", recovery=party.contract_key())["address"]
    for file, source in ("claim", f"{claimed.name} --preimage-file {claimed.name}.secret"), ("refund", refunded):
        desk.text(f"-w {name} contract spend {source} --to {target} -o {route}-{file}.psbt --yes")
    desk.network.advance_time((hours + 1) * HOUR)
    assert [broadcast(desk, route, f"{route}-{it}.psbt") for it in ("claim", "refund")] == [None, None]


def test_a_spend_that_leaves_coins_is_sent_and_exits_with_8_until_none_are_left(desk):
    file = desk.compile("crowded.json", "vault", "--delay 1")
    recipients = [{"address": file["address"], "amount_sat": 50_000 + it} for it in range(101)]
    for _ in range(2):
        desk.network.wallet("payer").call("POST", "/payments", {"recipients": recipients})
        desk.network.mine()
    line = f"-w first contract spend crowded.json --to {SOMEBODY} --yes"
    first = desk.run(line)
    assert first.returncode == 8 and "102 coins remain in the contract; run this command again" in first.stderr, first.stderr
    assert len(desk.esplora(f"/tx/{first.stdout.strip()}")["vin"]) == 100
    second = desk.json(line)
    assert (second["error"]["code"], second["data"]["coins_left"]) == ("contract-partial", 2)
    assert len(desk.esplora(f"/tx/{desk.text(line)}")["vin"]) == 2


def test_a_spend_that_leaves_only_dust_succeeds_with_a_warning(desk):
    file = desk.compile("dusted.json", "inheritance", "--delay 2")
    payer = desk.network.wallet("payer")
    payer.pay(file["address"], 50_000)
    desk.network.mine(2)
    payer.pay(file["address"], 546)
    spent = desk.run(f"-w second contract spend dusted.json --to {SOMEBODY} --yes")
    assert spent.returncode == 0 and "1 coin remains in the contract" in spent.stderr, spent.stderr


@pytest.mark.parametrize("maker", ["", "-w first"], ids=["no wallet", "network's wallet"])
def test_a_late_first_claim_is_refused_and_every_later_one_is_sent(desk, maker):
    swap = Swap(desk, 8, maker)
    assert code(desk, f"-w first {swap.claim} --dry-run") is None
    desk.network.mine()
    for options in "--yes", "--dry-run", "--psbt":
        assert code(desk, f"-w first {swap.claim} {options}") == "contract-unsafe-claim"
    assert desk.status(swap.file)["spent"] == []
    txid = desk.text(f"-w first {swap.claim} --allow-unsafe-claim")
    desk.text(f"-w first bump {txid} --fee-rate 9")
    # The other party claims its own contract, whose refund is open.
    other = swap.compile(f"{swap.name}.other", 1, *(desk.network.wallet(it).contract_key() for it in ("second", "first")))
    desk.network.wallet("payer").pay(other["address"], 500_000)
    desk.network.mine()
    desk.text(f"-w second contract spend {swap.name}.other --to {SOMEBODY} --preimage-file {swap.name}.secret")


def test_the_second_party_claims_in_the_service_that_made_the_secret(desk):
    # The maker has published it on another network. The refunds are open.
    typed, posted = (Swap(desk, 1, wallet="second") for _ in range(2))
    desk.text(f"-w first {typed.claim}")
    assert desk.network.wallet("first").spend_contract(posted.file, SOMEBODY, secrets=[posted.secret])["is_complete"]


def test_a_secret_from_the_command_line_is_guarded_on_another_network_and_then_is_public_on_both(desk, tmp_path):
    swap = Swap(desk, 1, "-w second")
    with start(tmp_path) as network:
        keys = {"receiver": network.wallet("second").contract_key(), "sender": network.wallet("first").contract_key()}
        file = network.wallet("second").compile_contract(keys, template="swap", hash=swap.hash, delay="1")
        (desk.folder / "far.json").write_text(json.dumps(file))
        network.wallet("payer").pay(file["address"], 300_000)
        network.mine()
        claim = f"--data {tmp_path / 'data'} -w second contract spend far.json --to {SOMEBODY} --preimage-file {swap.name}.secret"
        assert code(desk, claim) == "contract-unsafe-claim"
        desk.text(f"{claim} --allow-unsafe-claim")
    desk.text(f"-w first {swap.claim}")


def test_a_short_swap_is_claimed_in_time_and_an_unused_secret_does_not_stop_a_refund(desk):
    timely, late = (Swap(desk, in_utc(desk, 600)) for _ in range(2))
    desk.text(f"-w first {timely.claim}")
    desk.network.advance_time(601)
    assert code(desk, f"-w first {late.claim}") == "contract-unsafe-claim"
    desk.network.mine(6)
    desk.text(f"-w second {late.claim} --branch sender")
    assert code(desk, f"-w first {late.claim} --allow-replacement --fee-rate 30") == "contract-unsafe-claim"


def test_unconfirmed_coins_delay_a_first_claim_unless_they_are_dust(desk):
    swap = Swap(desk, 100)
    swap.fund(10_001)
    assert "wait for a block" in desk.json(f"-w first {swap.claim}")["error"]["message"]
    desk.network.mine()
    swap.fund(10_100)
    spent = desk.json(f"-w first {swap.claim}")["data"]
    assert spent["amount_sat"] + spent["fee_sat"] == 1_010_001


def test_a_claim_that_a_cold_wallet_signs_too_late_is_not_broadcast(desk):
    desk.text("--dir cold create safe", "synod-wallet-cold")
    desk.text("--dir cold export watch-only -o safe.json", "synod-wallet-cold")
    desk.service.call("POST", "/v1/wallets", {"name": "safe", "definition": (desk.folder / "safe.json").read_text()})
    swap = Swap(desk, 8, receiver=desk.text("-w safe contract key"), wallet="safe")
    desk.status(swap.file)
    desk.text(f"-w safe {swap.claim} -o claim.psbt")
    signed = desk.text("--dir cold psbt sign claim.psbt --yes", "synod-wallet-cold")
    (desk.folder / "signed.psbt").write_text(signed)
    desk.network.mine()
    assert code(desk, "tx broadcast signed.psbt") == "contract-unsafe-claim"
    with pytest.raises(ControlError, match="contract-unsafe-claim"):
        desk.service.call("POST", "/v1/psbts/finalize", {"psbt": signed, "broadcast": True})
    desk.text(f"-w safe {swap.claim} --psbt --allow-unsafe-claim")
    desk.text("tx broadcast signed.psbt")


def test_the_second_party_signs_equal_claims_of_two_swaps(desk):
    wallet, name = funded_wallet(desk)
    for swap in [Swap(desk, 1, "--dir other", wallet.contract_key()) for _ in range(2)]:
        desk.text(f"-w {name} {swap.claim} --fee-rate 2 -o {swap.name}.psbt --yes")


def test_the_fee_bump_of_a_recurring_payment_is_no_further_repeat(desk):
    wallet, name = funded_wallet(desk)
    desk.network.faucet(wallet.new_address(), 1_000_000)
    desk.network.mine()
    for file in "first", "again":
        desk.text(f"-w {name} psbt create --to {SOMEBODY}:70000sat --fee-rate 2 -o {file}.psbt")
    desk.text(f"-w {name} psbt sign first.psbt -o first.signed --yes")
    assert code(desk, f"-w {name} psbt sign again.psbt --yes") == "same-payment-signed"
    desk.text(f"-w {name} psbt sign again.psbt -o again.signed --allow-repeat")
    txid = desk.text("tx broadcast again.signed")
    desk.text(f"-w {name} bump {txid} --fee-rate 9 -o bump.psbt")
    assert desk.json(f"-w {name} psbt inspect bump.psbt")["data"]["findings"] == []
    wallet.call("POST", "/psbts/sign", {"psbt": desk.text(f"-w {name} psbt sign bump.psbt")})


def test_the_service_guards_its_own_secret_and_repeats_a_claim_after_the_refund_has_opened(desk):
    first, files = desk.network.wallet("first"), []
    secrets = [first.contract_secret() for _ in range(2)]
    for secret, sha256 in secrets:
        assert hashlib.sha256(bytes.fromhex(secret)).hexdigest() == sha256
        keys = {"receiver": first.contract_key(), "sender": desk.network.wallet("second").contract_key()}
        files.append(first.compile_contract(keys, template="swap", hash=sha256, delay="8"))
        desk.network.wallet("payer").pay(files[-1]["address"], 300_000)
    desk.network.mine()
    timely, late = ({"contract": file, "to": SOMEBODY, "secrets": [secret]} for file, (secret, _) in zip(files, secrets, strict=True))
    txid = first.call("POST", "/contracts/spend", timely, "timely")["txid"]
    desk.network.mine(8)
    assert first.call("POST", "/contracts/spend", timely, "timely")["txid"] == txid
    for body, key in (late, None), (late, "late"), (late | {"dry_run": True}, None):
        with pytest.raises(ControlError, match="contract-unsafe-claim"):
            first.call("POST", "/contracts/spend", body, key)
    assert first.spend_contract(files[1], SOMEBODY, secrets=late["secrets"], allow_unsafe_claim=True)["is_complete"]


def test_the_service_names_the_override_for_an_address_of_an_undefined_witness_version(desk):
    with pytest.raises(ControlError, match=r"unknown-script.*--allow-unspendable"):
        desk.network.wallet("payer").pay("bcrt1zw508d6qejxtdg4y5r3zarvaryv2wuatf", 50_000)

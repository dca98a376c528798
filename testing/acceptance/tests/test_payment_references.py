"""References, from the payer's request to each place where the payee sees them. The builder and the batches have unit tests."""

import csv
import io
import json
import shutil
import subprocess
import uuid

import pytest
from bitcoin.core import COutPoint, CMutableTransaction, CMutableTxIn, CTransaction, CTxOut, lx
from bitcoin.core.script import CScript
from embit.script import address_to_scriptpubkey
from synod_client import WALLET_PASSPHRASE, ControlError, Network
from synod_client.service import Service

from copied_files import as_disk_snapshot
from network import PATIENCE_S, SOMEBODY, Person, Services, bearer, get, program
from payment_references import data_script, references
from rejections import LOW_RATE, outdate_minimum
from restoring import declare

# They have no password, which would cost two key derivations.
WALLETS = ("payer", "batches", "refused", "hostile")
PAYEES = ("supplier", "books", "victim")
OTHERS = [SOMEBODY, "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080", "bcrt1qrp33g0q5c5txsp9arysrx4k6zdkfs4nce4xj0gdcccefvpysxf3qzf4jry"]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("net")


@pytest.fixture(scope="module")
def network(folder):
    """It relays 83 bytes of data."""
    wallets = [*(f"--wallet={it}=1btc" for it in WALLETS), *(f"--wallet={it}" for it in PAYEES)]
    with Network.up(folder, "--preset", "regtest", "--nodes", "1", "--mine", "manual", *wallets) as network:
        yield network


@pytest.fixture
def cli(network, folder):
    def run(wallet, *arguments, code=0):
        command = [program("synod"), "wallet", "--data", folder / "data", "-w", wallet, *map(str, arguments)]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == code, done
        return done.stdout if code == 0 else done.stderr

    return run


def script_of(address):
    return address_to_scriptpubkey(address).data


def transaction(network, txid):
    return CTransaction.deserialize(bytes.fromhex(network.explorer.call("GET", f"/v1/transactions/{txid}")["hex"]))


def refusal(call, *arguments, **options):
    with pytest.raises(ControlError) as refused:
        call(*arguments, **options)
    return refused.value.status, refused.value.code


def test_the_payee_sees_its_own_reference_also_after_a_bump(network, cli):
    payer, supplier = network.wallet("payer"), network.wallet("supplier")
    address = supplier.new_address()
    recipients = [{"address": address, "amount_sat": 50_000, "reference": "INV-1002"}]
    recipients += [{"address": SOMEBODY, "amount_sat": 50_000, "reference": "other"}]
    preview = payer.call("POST", "/payments", {"recipients": recipients, "dry_run": True})
    assert {it["address"]: it["reference"] for it in preview["outputs"] if "reference" in it} == {address: "INV-1002", SOMEBODY: "other"}
    assert any("public" in it for it in preview["notes"])

    with supplier.inbox() as inbox:
        first = payer.call("POST", "/payments", {"recipients": recipients, "label": "private"})["txid"]
        assert [it["reference"] for it in inbox.next("payment.seen").data["payment"]["references"]] == ["INV-1002"]
    txid = payer.bump(first, fee_rate=9)
    network.mine()
    assert references(transaction(network, txid)) == {script_of(address): "INV-1002", script_of(SOMEBODY): "other"}
    assert b"private" not in transaction(network, txid).serialize()

    [deposit] = supplier.deposits(state="confirmed")
    own = [{"vout": int(deposit["id"].split(":")[1]), "reference": "INV-1002"}]
    assert {it["deposit"]["reference"] for it in supplier.account_events()} == {deposit["reference"]} == {"INV-1002"}
    assert [it["references"] for it in supplier.items("/history")] == [own]
    assert [it["references"] for it in json.loads(cli("supplier", "history", "--json"))["data"]] == [own]
    assert [it["reference"] for it in supplier.call("GET", "/history/statement")["rows"]] == ["INV-1002"]
    assert 'reference "INV-1002"' in cli("supplier", "tx", "show", txid)
    assert network.explorer.call("GET", f"/v1/transactions/{txid}")["outputs"][own[0]["vout"]]["reference"] == "INV-1002"
    withdrawal = payer.withdrawal(first)
    assert len(withdrawal["recipients"]) == len(withdrawal["references"]) == 2 and own[0] in withdrawal["references"]


def test_a_reference_stays_text_and_changes_no_released_format(network, cli):
    books, text = network.wallet("books"), '=1+1,"<script>'
    txid = cli("payer", "send", books.new_address(), "5000sat", "--reference", text, "--yes").strip()
    network.mine()
    for form in [], ["--by-recipient"], ["--statement"]:
        assert "1+1" not in cli("books", "history", *form)
        assert f'reference "{text}"' in cli("books", "history", *form, "--references")
        plain, extended = (list(csv.reader(io.StringIO(cli("books", "history", "--csv", *form, *it)))) for it in ([], ["--references"]))
        assert [it[:-1] for it in extended if it] == [it for it in plain if it]
        assert [it[-1] for it in extended if it] == ["reference", f"'{text}"]
    service = network.endpoints["wallet"]
    for query in "", "statement=true&":
        url = f"{service['url']}/v1/wallets/books/history/export?{query}"
        plain, extended = (get(url + it, headers=bearer(service["token"])).text for it in ("references=false", "references=true"))
        assert "1+1" not in plain and [it[-1] for it in csv.reader(io.StringIO(extended))] == ["reference", f"'{text}"]
    page = get(f"{network.endpoints['explorer']['url']}/tx/{txid}").text
    assert page.count("<bdi>=1+1,") == 2 and '"<script>' not in page
    # Spreadsheets in many countries split at semicolons only.
    network.wallet("payer").pay(books.new_address(), 5000, reference="a;=2+2;")
    cells = [it for row in csv.reader(io.StringIO(cli("books", "history", "--csv", "--references")), delimiter=";") for it in row]
    assert [it for it in cells if "2+2" in it] == ["'=2+2"]


def test_a_malformed_reference_hides_no_payment(network):
    hostile, victim = network.wallet("hostile"), network.wallet("victim")
    scripts = [script_of(victim.new_address()) for _ in range(3)]
    coin, paid = hostile.coins()[0], [CTxOut(10_000, CScript(it)) for it in [*scripts, scripts[1]]]
    data = data_script(zip(scripts, [b"\x1b[2J", b"paid twice", b"valid"], strict=True))
    txid, vout = coin["outpoint"].split(":")
    change = CTxOut(coin["amount_sat"] - 41_000, CScript(script_of(hostile.new_address())))
    unsigned = CMutableTransaction([CMutableTxIn(COutPoint(lx(txid), int(vout)))], [*paid, CTxOut(0, CScript(data)), change])
    network.explorer.broadcast(hostile.call("POST", "/transactions/sign", {"raw": unsigned.serialize().hex()})["raw"])
    network.mine()
    assert {it["id"][-1]: it.get("reference") for it in victim.deposits()} == {"0": None, "1": None, "2": "valid", "3": None}


def test_a_replacement_with_another_reference_does_not_settle_the_first(network):
    hostile, script = network.wallet("hostile"), script_of(SOMEBODY)
    txids = [hostile.pay(SOMEBODY, 10_000, reference="INV-1")]
    for text in b"INV-1", b"INV-2":
        replacement = CMutableTransaction.from_tx(transaction(network, txids[-1]))
        data, _, change = sorted(replacement.vout, key=lambda it: it.nValue)
        data.scriptPubKey, change.nValue = CScript(data_script([(script, text)])), change.nValue - 1000
        unsigned = replacement.serialize({"include_witness": False}).hex()
        txids.append(network.explorer.broadcast(hostile.call("POST", "/transactions/sign", {"raw": unsigned})["raw"]))
        network.wait(txid=txids[-1], confirmations=0, timeout_s=PATIENCE_S)
        outputs = network.explorer.call("GET", f"/v1/transactions/{txids[0]}")["outputs"]
        assert [it["settlement"]["status"] for it in outputs if "reference" in it] == ["pending" if text == b"INV-1" else "unpaid"]


def test_a_payment_that_cannot_carry_its_references_is_refused(network, cli):
    wallet = network.wallet("refused")

    def pay(route, *pairs):
        recipients = [{"address": address, "amount_sat": 5000, "reference": text} for address, text in pairs]
        return wallet.call("POST", route, {"recipients": recipients})

    for route in "/payments", "/psbts":
        for text in "", "x" * 36, "a\nb", "a\u202eb", " a":
            assert refusal(pay, route, (SOMEBODY, text)) == (422, "reference-invalid")
        for second in (SOMEBODY, None), (SOMEBODY, "B"), (SOMEBODY.upper(), "B"):
            assert refusal(pay, route, (SOMEBODY, "A"), second) == (422, "reference-ambiguous")
        assert refusal(pay, route, (OTHERS[0], "x" * 35), (OTHERS[1], "y" * 23)) == (422, "references-too-large")
    assert refusal(wallet.create_payout, SOMEBODY, 5000, reference="") == (422, "reference-invalid")
    both = ["--to", f"{OTHERS[0]}:5000", "--to", f"{OTHERS[1]}:5000", "--reference", "x" * 35, "--yes"]
    assert "one --reference for each" in cli("refused", "send", *both, code=2)
    assert "max_data_bytes" in cli("refused", "send", *both, "--reference", "y" * 23, code=5)
    assert wallet.withdrawals() == []
    assert len(references(transaction(network, pay("/payments", (OTHERS[0], "x" * 35), (OTHERS[1], "y" * 22))["txid"]))) == 2


def test_a_key_keeps_its_reference_even_for_a_retry(network, folder):
    payer = network.wallet("payer")
    for create in payer.pay, payer.create_payout:
        key = create.__name__
        first = create(SOMEBODY, 7000, reference="A", idempotency_key=key)
        again = create(SOMEBODY, 7000, reference="A", idempotency_key=key)
        assert first == again if key == "pay" else first["id"] == again["id"]
        for other in "B", None:
            assert refusal(create, SOMEBODY, 7000, reference=other, idempotency_key=key) == (409, "request-id-taken")
    outdate_minimum(folder / "data/wallet/wallets/payer.sqlite")
    rejected = refusal(payer.pay, SOMEBODY, 8000, reference="C", fee_rate=LOW_RATE, idempotency_key="retried", retry=True)
    assert rejected == (422, "tx-rejected")
    assert refusal(payer.pay, SOMEBODY, 8000, idempotency_key="retried") == (409, "request-id-taken")
    retry = payer.pay(SOMEBODY, 8000, reference="C", idempotency_key="retried")
    assert references(transaction(network, retry)) == {script_of(SOMEBODY): "C"}


def test_batches_shrink_to_the_limit_and_a_rebuilt_one_keeps_its_references(network):
    wallet = network.wallet("batches")
    wallet.configure_payouts(paused=True)
    queue = [(OTHERS[0], "x" * 35), (OTHERS[0], None), (OTHERS[1], "y" * 23), (OTHERS[2], "z" * 22)]
    ids = [wallet.create_payout(address, 50_000, reference=text)["id"] for address, text in queue]
    first = wallet.flush_payouts()
    assert first["payouts"] == [ids[0], ids[3]]
    wallet.cancel(first["payment"]["txid"])
    network.mine(6)
    wallet.cancel_payout(ids[0])
    rebuilt, second = wallet.retry_payout(ids[3]), wallet.flush_payouts()
    assert references(transaction(network, rebuilt["payment"]["txid"])) == {script_of(OTHERS[2]): "z" * 22}
    assert references(transaction(network, second["payment"]["txid"])) == {script_of(OTHERS[1]): "y" * 23}
    assert [wallet.payout(it).get("reference") for it in ids] == [text for _, text in queue]


def test_the_cold_review_shows_references_and_only_a_named_column_is_published(network, cli, tmp_path):
    payees, psbt = tmp_path / "payees.csv", tmp_path / "payment.psbt"
    payees.write_text(f"address,amount_sat,memo,reference\n{OTHERS[0]},5000,secret,INV-7\n{OTHERS[1]},6000,secret,\n")
    for source in ["--payees", payees, "--no-references"], [f"bitcoin:{SOMEBODY}?amount=0.001&message=secret&reference=INV-7"]:
        outputs = json.loads(cli("payer", "send", *source, "--dry-run", "--json"))["data"]["outputs"]
        assert all(it["address"] for it in outputs)
    cli("payer", "psbt", "create", "--payees", payees, "--reference-column", "reference", "-o", psbt)
    command = [program("synod-wallet-cold"), "--dir", tmp_path / "cold", "psbt", "inspect", psbt]
    review = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=True).stdout.splitlines()
    [at] = (at for at, line in enumerate(review) if line.startswith("reference "))
    assert review[at].endswith('"INV-7"') and OTHERS[0] in review[at - 1].replace(" ", "")
    assert any("references are public" in it for it in review) and not any("script" in it for it in review)


def test_after_a_restore_a_reference_chooses_among_equal_requests_but_prevents_no_hold(network):
    old, new = network.create_wallet("old", 10_000_000), network.wallet("new")
    old.configure_payouts(paused=True)
    backup = old.backup(WALLET_PASSPHRASE)
    paid = old.pay(OTHERS[0], 50_000, reference="INV-2")
    # It stands for a fee bump by another program, which has dropped the reference.
    bare = old.pay(OTHERS[0], 40_000)
    # Without change or other coins, a fee bump reduces the amount.
    network.faucet(old.new_address(), 30_000)
    network.mine()
    [coin] = (it["outpoint"] for it in old.coins() if it["amount_sat"] == 30_000)
    exact = {"recipients": [{"address": OTHERS[1], "amount_sat": 29_800, "reference": "INV-9"}], "from": [coin], "fee_rate_sat_vb": 1}
    first = old.call("POST", "/payments", exact)["txid"]
    old.call("POST", "/coins/freeze", {"coins": [it["outpoint"] for it in old.coins()]})
    reduced = old.call("POST", f"/payments/{first}/bump", {"fee_rate_sat_vb": 10, "fee_from_amount": True})["txid"]
    old.call("POST", "/coins/unfreeze", {"coins": [it["outpoint"] for it in old.coins()]})
    batches = {}
    for address, text in (OTHERS[2], "P-2"), (OTHERS[2], None), (OTHERS[1], "P-5"):
        old.create_payout(address, 60_000, reference=text)
        batches[text] = old.flush_payouts()["payment"]["txid"]
    network.mine()
    old.call("DELETE", "?confirmed=true")
    new.restore(backup, WALLET_PASSPHRASE)
    new.unlock(WALLET_PASSPHRASE)
    declare(new)

    def repeat(text):
        return new.pay(OTHERS[0], 50_000, reference=text, restored=True, idempotency_key=f"payment {text}")

    def name(txid, amount_sat):
        recipient = {"address": OTHERS[0], "amount_sat": amount_sat, "reference": "INV-3"}
        return new.call("POST", f"/payments?paid_by={txid}", {"recipients": [recipient]}, "named")["txid"]

    assert refusal(repeat, "INV-1") == refusal(repeat, None) == (409, "payment-restored")
    assert refusal(name, paid, 50_000) == refusal(name, bare, 50_000) == (404, "not-found")
    assert refusal(new.pay, OTHERS[0], 40_000, reference="INV-3", restored=True, idempotency_key="named") == (409, "payment-restored")
    assert name(bare, 40_000) == new.pay(OTHERS[0], 40_000, reference="INV-3", label="own", idempotency_key="named") == bare
    assert repeat("INV-2") == paid
    assert references(transaction(network, repeat("INV-1"))) == {script_of(OTHERS[0]): "INV-1"}
    assert new.call("POST", "/payments?restored=true", exact, "reduced")["txid"] == reduced

    payouts = {text: new.create_payout(OTHERS[2], 60_000, reference=text) for text in ("P-1", None, "P-2")}
    assert {text: it["txid"] for text, it in payouts.items()} == {"P-1": None, None: batches[None], "P-2": batches["P-2"]}
    held = new.create_payout(OTHERS[1], 60_000, reference="P-6")["id"]
    assert [it["reference"] for it in new.payout_queue()["unclaimed_outputs"]] == ["P-5"]
    assert refusal(new.finish_reconciliation) == (409, "restore-open")
    assert batches["P-5"] in new.payout(held)["error"]
    new.call("PUT", f"/payout-queue?dismiss={batches['P-5']}")
    new.finish_reconciliation()
    assert new.flush_payouts()["payouts"] == [payouts["P-1"]["id"], held]


class Lost:
    """A wallet with one coin, which is lost and then restored from one kind of copy."""

    def __init__(self, network, folder, copy):
        self.service = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
        self.name = uuid.uuid4().hex[:12]
        self.old, self.new = network.wallet(f"old-{self.name}"), network.wallet(self.name)
        words = self.service.call("POST", "/v1/wallets", {"name": f"old-{self.name}", "passphrase": WALLET_PASSPHRASE})["seed_words"]
        network.faucet(self.old.new_address(), 10_000_000)
        network.mine()
        self.backup = self.old.backup(WALLET_PASSPHRASE) if copy == "backup" else None
        self.keys = {key: value for key, value in self.old.call("GET", "").items() if key.endswith("_descriptor")}
        if copy == "words":
            self.keys = {"seed_words": words, "passphrase": WALLET_PASSPHRASE, "type": "wpkh"}
        (folder / "words").write_text(words)
        self.outside = Person(folder, Services(network.endpoints))

    def use_other_program(self, *arguments):
        self.outside.hot("create", "outside", "--recover", "--seed-file", "words", "--type", "wpkh")
        return self.outside.json(*arguments, "--yes")["txid"]

    def lose(self):
        self.old.call("DELETE", "?confirmed=true")

    def restore(self):
        if self.backup:
            self.new.restore(self.backup, WALLET_PASSPHRASE)
        else:
            self.service.call("POST", "/v1/wallets", {"name": self.name, **self.keys})
        declare(self.new)
        return self.new

    def send(self, route, text="INV-1", address=OTHERS[0]):
        return self.new.call("POST", route, {"recipients": [{"address": address, "amount_sat": 50_000, "reference": text}]}, text)["txid"]


@pytest.mark.parametrize("copy", ["backup", "words", "descriptors"])
def test_a_request_whose_lost_spend_lacks_its_reference_stays_blocked_and_keeps_the_restore_open(network, tmp_path, copy):
    lost = Lost(network, tmp_path, copy)
    other = lost.old.pay(OTHERS[0], 50_000, reference="INV-2")
    third = lost.old.pay(OTHERS[2], 50_000, reference="INV-3")
    # These two stand for fee bumps by another program, which has dropped the references.
    batch = lost.old.pay(OTHERS[1], 60_000)
    network.mine()
    bare = lost.old.pay(OTHERS[0], 50_000)
    lost.lose()
    new = lost.restore()

    assert refusal(lost.send, "/payments?restored=true") == (409, "payment-restored")
    assert lost.send("/payments?restored=true", "INV-2") == other
    payout = new.create_payout(OTHERS[1], 60_000, reference="P-1")["id"]
    bumped = lost.use_other_program("bump", bare, "--fee-rate", "20")
    network.mine()

    assert refusal(new.finish_reconciliation) == (409, "restore-open")
    assert set(new.payout_queue()["unexplained_spends"]) == {bumped, batch, third}
    assert refusal(lost.send, "/psbts") == refusal(lost.send, "/payments?restored=true") == (409, "payment-restored")
    assert lost.send("/payments?restored=true", "INV-3", OTHERS[2]) == third
    assert batch in new.payout(payout)["error"]
    assert lost.send(f"/payments?paid_by={bumped}") == bumped
    assert refusal(new.cancel_payout, payout) == (409, "payment-restored")
    assert not new.call("PUT", f"/payout-queue?dismiss={batch}").get("unexplained_spends")
    assert new.payout(payout)["state"] == "cancelled"


@pytest.mark.parametrize("copy", ["backup", "descriptors"])
def test_a_request_stays_blocked_if_its_original_confirms_instead_of_the_bump_without_its_reference(network, tmp_path, copy):
    lost = Lost(network, tmp_path, copy)
    original = lost.old.pay(OTHERS[0], 50_000, reference="INV-1")
    raw = transaction(network, original).serialize().hex()
    lost.lose()
    network.drop(original)
    # Nodes accept a dropped transaction again after a block.
    network.mine()
    bump = lost.use_other_program("send", OTHERS[0], "50000sat")
    new = lost.restore()
    assert refusal(lost.send, "/payments?restored=true") == (409, "payment-restored")

    network.drop(bump)
    network.explorer.broadcast(raw)
    network.mine(7)
    assert refusal(new.finish_reconciliation) == (409, "restore-open")
    assert new.payout_queue()["unexplained_spends"] == [original]
    assert refusal(lost.send, "/psbts") == (409, "payment-restored")
    assert lost.send("/payments?restored=true") == original


def test_the_command_line_names_the_spend_that_lacks_a_reference(network, tmp_path):
    user = Person(tmp_path, Services(network.endpoints))
    user.hot("create", "shop")
    network.faucet(user.hot("address").strip(), 10_000_000)
    network.mine()
    user.hot("backup", "-o", "shop.backup")
    # It stands for a fee bump by another program, which has dropped the reference.
    bare = user.json("send", OTHERS[0], "50000sat", "--yes")["txid"]
    network.mine()
    user.environment["SYNOD_WALLET_DIR"] = str(tmp_path / "restored")
    user.hot("restore", "shop.backup")
    balance = user.json("balance")["spendable_sat"]

    def send(*options, amount="50000sat", key="order-1", code=0):
        request = ["send", OTHERS[0], amount, "--reference", "INV-1", "--request-id", key, "--yes", "--json"]
        return json.loads(user.hot(*request, *options, code=code))

    refused = send("--restored", code=5)["error"]
    assert refused["code"] == "payment-restored" and f"--paid-by {bare}" in refused["hint"]
    assert "exactly these recipients" in send("--paid-by", bare, amount="50001sat", code=3)["error"]["hint"]
    assert send("--paid-by", bare[:12])["data"]["txid"] == send("--paid-by", bare)["data"]["txid"] == send()["data"]["txid"] == bare
    assert send("--paid-by", bare, key="order-2", code=3)["error"]["code"] == "not-found"
    assert user.json("balance")["spendable_sat"] == balance


def test_a_cancelled_request_cannot_name_a_spend_with_another_reference(network, tmp_path):
    user = Person(tmp_path, Services(network.endpoints))
    user.hot("create", "shop")
    network.faucet(user.hot("address").strip(), 10_000_000)
    network.mine()
    user.hot("sync")
    shutil.copytree(tmp_path / "hot", tmp_path / "copy")
    as_disk_snapshot(tmp_path / "copy")

    def request(text):
        return ["send", OTHERS[0], "45000sat", "--reference", text, "--request-id", text, "--yes"]

    refused = json.loads(user.hot(*request("INV-1"), "--restored", "--json", code=5))["error"]
    assert refused["code"] == "not-restored" and "payout queue --restored" in refused["hint"]
    user.hot("cancel", user.json(*request("INV-1"))["txid"], "--yes")
    network.mine(7)
    paid = user.json("--dir", "copy", *request("INV-2"))["txid"]
    network.mine()
    user.hot(*request("INV-1"), "--paid-by", paid, code=3)
    assert user.json(*request("INV-2"), "--restored")["txid"] == paid

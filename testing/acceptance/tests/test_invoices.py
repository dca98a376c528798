"""A clerk's files and devices, on a network without fees whose coin is EUR."""

import csv
import io
import json
import os
import re
import shutil
import socket
import subprocess
from xml.etree import ElementTree

import duckdb
import pytest
from synod_client import ControlError, Network

from network import PATIENCE_S, SOMEBODY, bearer, get, post, wait_for
from newcomer import Newcomer

EUR = 10**8
OTHER = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
EUROS = "--engine raft --nodes 1 --no-fees --ticker EUR"
PAYERS = ("bakery", "rent", "month", "strict", "treasury", "early")
NUMBERS = ["0001002", "210000000003139471430009017", "210000000003139471430009025", "MAR-1"]
FORMULAS = ["=1+1", "a;=2+2;", '1"&"2', "b,=3+3"]


class Clerk(Newcomer):
    def wallet(self, name, line, code=0):
        return self.run(f"wallet -w {name} {line}", code)

    def warnings(self, name, line):
        return json.loads(self.wallet(name, f"{line} --json"))["warnings"]

    def error(self, name, line):
        return json.loads(self.run(f"wallet -w {name} {line} --json", None))["error"]

    def write(self, *rows, header="address,amount,invoice"):
        (self.folder / "due.csv").write_text("\n".join([header, *rows]) + "\n")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("invoices")


@pytest.fixture(scope="module")
def network(folder):
    wallets = [*(f"--wallet={it}=100eur" for it in PAYERS), "--wallet=mill", "--wallet=books"]
    with Network.up(folder, *EUROS.split(), *wallets) as network:
        yield network


@pytest.fixture
def clerk(network, folder, tmp_path):
    clerk = Clerk(tmp_path)
    clerk.variables["SYNOD_DATA"] = str(folder / "data")
    return clerk


def confirm(network, txid):
    network.wait(txid=txid, timeout_s=PATIENCE_S)
    return txid


def test_an_amount_without_a_unit_is_refused(network, clerk):
    clerk.write(f"{SOMEBODY},5eur,INV-1", f"{OTHER},1250,C-5")
    for line in "send --payees due.csv", "psbt create --payees due.csv", "payout add --payees due.csv --request-id bare":
        assert re.search("line 3: '1250' has no unit.* amount_eur", clerk.wallet("bakery", line, code=10)), line
    for line in [
        f"send --to {SOMEBODY}:1250 --yes",
        "send --to mill:1250",
        f"--offline psbt create --to {SOMEBODY}:1250 --fee-rate 1",
        f"payout add --to {SOMEBODY}:1250",
        "treasury grant spend --per-day 1250",
        "consolidate --below 1250 --dry-run",
    ]:
        assert "write 1250eur for 1250 EUR, or 1250sat for 0.00001250 EUR" in clerk.wallet("bakery", line, code=2), line
    for option in "", f"--explorer {network.endpoints['explorer']['url']}":
        assert "write 1250eur" in clerk.run(f"faucet {SOMEBODY}:1250 {option}", code=1)
        clerk.run(f"faucet {SOMEBODY} 1eur {option}")
    for recipient in f"{SOMEBODY}:1250sat", f"{SOMEBODY}:2eur", f"bitcoin:{SOMEBODY}?amount=2":
        assert clerk.warnings("bakery", f"send --to {recipient} --dry-run") == []


def test_an_amount_needs_its_unit_while_the_explorer_does_not_respond(network, tmp_path):
    user = Newcomer(tmp_path)
    user.variables["SYNOD_EXPLORER"] = f"{network.endpoints['explorer']['url']}/api"
    user.run("wallet --password-file pass create own")
    user.run("wallet sync")
    user.run("wallet contract compile pk(0279be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798) -o deal.json")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        user.variables["SYNOD_EXPLORER"] = f"http://127.0.0.1:{closed.getsockname()[1]}"
        for line in "contract fund deal.json 1250", "consolidate --below 1250", "reserves sign --private --amount 1250 audit":
            assert "write 1250eur" in user.run(f"wallet {line}", code=2), line


def test_a_sheet_in_euros_is_paid_in_euros(clerk):
    clerk.write(f"{SOMEBODY};12,40 €", f"{OTHER};3", header="address;Amount (€)")
    review = json.loads(clerk.wallet("bakery", "send --payees due.csv --dry-run --json"))
    assert (review["data"]["sent_sat"], review["warnings"]) == (1_540_000_000, [])


def test_a_header_that_is_not_understood_names_the_cure(clerk):
    clerk.write(f"{SOMEBODY};250", header="address;Betrag")
    assert "amount_sat or amount_eur" in clerk.error("bakery", "send --payees due.csv")["message"]


def test_a_scenario_needs_a_unit_and_takes_the_ticker(tmp_path):
    for amount, code, expected in ("1250", 2, "the wallet mill: '1250' has no unit: write 1250eur"), ("2eur", 0, "ok"):
        (tmp_path / "month.toml").write_text(f'network.options = "{EUROS}"\nwallets.mill = "{amount}"\n[[step]]\nrun = "status"\n')
        assert expected in Newcomer(tmp_path).run("scenario run month.toml", code)


def test_three_digits_after_a_separator_are_no_cents(clerk):
    for header, cells in ("address,Amount (€)", "1.250"), ("address,amount,currency", "1.250,€"), ("address,amount_eur", "1.250"):
        clerk.write(f"{SOMEBODY},{cells}", header=header)
        assert "ambiguous" in clerk.wallet("bakery", "send --payees due.csv --dry-run", code=10)


def test_a_price_in_euros_beside_satoshis_stays_a_note(clerk):
    for header, amount, option in ("address;amount_sat;price", "1260", ""), ("", "1260sat", "--amount-column 2"):
        clerk.write(f"{SOMEBODY};{amount};12 €", header=header)
        assert clerk.data(f"wallet -w bakery send --payees due.csv {option} --dry-run")["sent_sat"] == 1260


def test_refusals_on_a_terminal_are_in_euros(clerk):
    assert "0.00000294 EUR to 10.00000000 EUR" in clerk.on_terminal(f"faucet {SOMEBODY} 500eur", code=1)
    assert "0.00000294 EUR to 0.00000546 EUR" in clerk.on_terminal(f"wallet -w bakery send {SOMEBODY} 5sat", code=5)
    assert "294 to 546 sat" in clerk.wallet("bakery", f"send {SOMEBODY} 5sat", code=5)


def test_a_repeated_file_names_its_cancelled_payouts(network, clerk):
    network.wallet("strict").configure_payouts(paused=True)
    clerk.write(f"{SOMEBODY},1eur,A", f"{SOMEBODY},1eur,B")
    add = "payout add --payees due.csv --reference-column invoice --request-id april"
    first, second = clerk.wallet("strict", add).split()
    clerk.wallet("strict", f"payout cancel {second}")
    warnings = clerk.warnings("strict", add)
    clerk.wallet("strict", f"payout cancel {first}")
    assert [f"line 3: payout {second} is cancelled" in it for it in warnings] == [False, True]


def test_a_terminal_shows_euros_and_a_pipe_satoshis(network, clerk, tmp_path):
    service = network.endpoints["wallet"]
    approver = Clerk(tmp_path)
    approver.variables |= {"SYNOD_TOKEN": service["token"], "SYNOD_URL_WALLET": service["url"], "SYNOD_EXPLORER": "http://127.0.0.1:1"}
    token = approver.wallet("treasury", "treasury grant spend --per-payment 20eur")
    request = {"address": SOMEBODY, "amount_sat": 500 * EUR}
    assert post(f"{service['url']}/v1/wallets/treasury/payouts", request, headers=bearer(token)).json["hold"]
    held = approver.on_terminal("wallet -w treasury treasury held")
    assert "500.00000000 EUR" in held and "limit of 20.00000000 EUR" in held
    assert re.search("50000000000 sat .* limit of 2000000000 sat", approver.wallet("treasury", "treasury held"))
    sent = clerk.on_terminal(f"wallet -w treasury send {SOMEBODY} 1eur --yes")
    txid = confirm(network, re.search("[0-9a-f]{64}", sent)[0])
    lines = ["treasury tokens", "payout list", "payout queue", "history", f"tx show {txid}", f"send {SOMEBODY} 1eur --dry-run"]
    for shown in held, sent, clerk.on_terminal(f"tx show {txid}"), *(clerk.on_terminal(f"wallet -w treasury {it}") for it in lines):
        assert "EUR" in shown and not re.search(r"\d sat\b(?!/vB|; the name)|BTC", shown), shown


def test_a_rehearsal_speaks_of_euros_and_names_create_network(tmp_path):
    founder, up = Newcomer(tmp_path), f"up --detach --ports auto {EUROS}"
    try:
        assert "'500' has no unit: write 500eur" in founder.run(f"{up} --wallet bakery=500", code=2)
        refusal = founder.run(f"{up} --wallet mill=20000eur --wallet bakery=500sat", code=1)
    finally:
        founder.run("down", code=None)
    assert "need 20000.00000500 EUR," in refusal and "create-network --balance" in refusal and not re.search("BTC|fee", refusal)


def test_ten_invoices_of_one_supplier_are_paid_after_one_wait(network, clerk):
    month, mill = network.wallet("month"), network.wallet("mill")
    address = mill.new_address()
    clerk.write(*(f"{address},{it}eur,INV-{it}" for it in range(1, 11)))
    options = "--payees due.csv --reference-column invoice"
    assert "payout add --payees" in clerk.wallet("month", f"send {options} --yes", code=2)
    assert "--request-id" in clerk.wallet("month", f"payout add {options}", code=2)
    # The full queue is due at once, and no payout could wait for this age.
    month.configure_payouts(batch_size=10, max_age_s=86400)
    assert len(clerk.wallet("month", f"payout add {options} --request-id may").split()) == 10
    wait_for("ten deposits", lambda: len(mill.deposits(state="settled")) == 10)
    assert {it["reference"]: it["amount_sat"] for it in mill.deposits()} == {f"INV-{it}": it * EUR for it in range(1, 11)}
    month.create_payout(address, EUR, reference="INV-11")
    assert month.payout_queue()["due_at"] > max(it["created_at"] for it in month.items("/payouts")) + 80000


def test_payouts_that_a_flush_leaves_out_for_their_address_follow_at_once(network, clerk):
    early = network.wallet("early")
    early.configure_payouts(max_age_s=86400)
    clerk.write(f"{SOMEBODY},1eur,A", f"{SOMEBODY},1eur,B", f"{SOMEBODY},1eur,C")
    first, *_ = clerk.data("wallet -w early payout add --payees due.csv --reference-column invoice --request-id may")["payouts"]
    early.call("POST", "/payout-queue/flush", {"dry_run": True})
    assert early.payout_queue()["due_at"] >= first["created_at"] + 86400
    assert early.flush_payouts()["payouts"] == [first["id"]]
    wait_for("two more batches", lambda: early.payout_queue()["queued"] == 0)
    assert len({it["txid"] for it in early.items("/payouts")}) == 3
    later = early.create_payout(SOMEBODY, EUR, reference="D")
    assert early.payout_queue()["due_at"] >= later["created_at"] + 86400


def test_a_file_is_queued_whole_and_once(network, clerk):
    strict = network.wallet("strict")
    strict.configure_payouts(paused=True)
    rows = [f"{SOMEBODY},2eur,A", f"{SOMEBODY},1eur,A", f"{OTHER},4eur,", f"{OTHER},3eur,", f"{OTHER},3eur,"]
    add = "payout add --payees due.csv --reference-column invoice --request-id may"
    # A witness program of version 2, which no payout may have.
    clerk.write(*rows, "bcrt1zw508d6qejxtdg4y5r3zarvaryv2wuatf,1eur,B")
    assert re.search("line 7: a payout needs", clerk.wallet("strict", add, code=10)) and strict.payout_queue()["queued"] == 0
    clerk.write(*rows)
    ids = clerk.wallet("strict", add).split()
    clerk.write(*sorted(rows))
    assert sorted(clerk.wallet("strict", add).split()) == sorted(ids) and len(set(ids)) == 5
    new = f"{OTHER},9eur,NEW"
    for changed, cause in ([new, f"{SOMEBODY},5eur,A"], "line 3"), ([f"{SOMEBODY},2eur,typo"], f"({ids[0]})"):
        clerk.write(*changed, *rows[1:])
        error = clerk.error("strict", add)
        assert error["code"] == "request-id-taken" and cause in error["message"]
    assert strict.payout_queue()["queued_sat"] == 13 * EUR
    clerk.write(new, *rows)
    assert clerk.data(f"wallet -w strict {add}")["repeated"] == 5 and strict.payout_queue()["queued_sat"] == 22 * EUR
    for request_id in "may/2", "june":
        assert clerk.data(f"wallet -w strict {add.replace('may', request_id)}")["repeated"] == 0
    assert clerk.data(f"wallet -w strict {add}")["repeated"] == 6


# Each pair of references follows the earlier ones, and is a duplicate or not.
MONTHS = [(("R-1", "S-1"), False), (("R-2", "S-2"), False), (("R-1", "S-1"), True), (("R-3", "S-2"), True), (("R-3", None), True)]


def test_the_next_invoice_in_a_file_is_no_duplicate(network, clerk):
    def pay(references, amount):
        clerk.write(*(f"{to},{amount},{text or ''}" for to, text in zip((SOMEBODY, OTHER), references, strict=True)))
        return (clerk.error("rent", "send --payees due.csv --reference-column invoice") or {}).get("code")

    for references, is_duplicate in MONTHS:
        assert pay(references, "9eur") == ("same-payment-signed" if is_duplicate else None), references
    assert (pay((None, None), "1eur"), pay(("R-4", "S-4"), "1eur")) == (None, "same-payment-signed")


def test_the_next_invoice_in_a_psbt_is_no_duplicate(network):
    grocer = network.create_wallet("grocer", 100 * EUR)

    def pay(references, amount_sat):
        pairs = zip((SOMEBODY, OTHER), references, strict=True)
        recipients = [{"address": to, "amount_sat": amount_sat, "reference": text} for to, text in pairs]
        draft = grocer.call("POST", "/psbts", {"recipients": recipients})
        try:
            signed = grocer.call("POST", "/psbts/sign", {"psbt": draft["psbt"]})
        except ControlError as error:
            [payment] = {it["held_by"] for it in grocer.coins()} - {None}
            grocer.call("DELETE", f"/psbts/{payment}")
            return error.code
        service = network.endpoints["wallet"]
        sent = post(f"{service['url']}/v1/psbts/finalize", {"psbt": signed["psbt"], "broadcast": True}, headers=bearer(service["token"]))
        confirm(network, sent.json["txid"])
        return None

    for references, is_duplicate in MONTHS:
        assert pay(references, 9 * EUR) == ("same-payment-signed" if is_duplicate else None), references
    assert (pay((None, None), EUR), pay(("R-4", "S-4"), EUR)) == (None, "same-payment-signed")


@pytest.fixture(scope="module")
def books(network):
    """The address of a supplier, and its references by txid."""
    address, payer = network.wallet("books").new_address(), network.wallet("bakery")
    paid = {payer.pay(address, EUR, reference=it): it for it in NUMBERS + FORMULAS}
    for txid in paid:
        confirm(network, txid)
    return address, paid


def exports(network, clerk, address, option):
    """Every CSV file with the supplier's outputs."""
    service, explorer = network.endpoints["wallet"], network.endpoints["explorer"]["url"]
    flag, query = (f"--{option.replace('_', '-')}", f"{option}=true") if option else ("", "")
    files = [clerk.wallet("books", f"history --csv {it} {flag}") for it in ("", "--by-recipient", "--statement")]
    for it in "", "statement=true&":
        files.append(get(f"{service['url']}/v1/wallets/books/history/export?{it}{query}", headers=bearer(service["token"])).text)
    for it in f"/payments.csv?address={address}&", f"/address/{address}/unspent.csv?":
        files.append(get(explorer + it + query).text)
    return files


def table(text):
    return list(csv.reader(io.StringIO(text)))


def without_references(rows):
    """Returns the rows without the column `reference`, and that column."""
    at = rows[0].index("reference")
    return [it[:at] + it[at + 1 :] for it in rows], [it[at] for it in rows]


def test_references_stay_text_and_the_released_columns_stay(network, clerk, books):
    address, _ = books
    for files in zip(*(exports(network, clerk, address, it) for it in ("", "references", "references_as_text")), strict=True):
        plain, bare, marked = map(table, files)
        (bare_rest, bare), (marked_rest, marked) = without_references(bare), without_references(marked)
        assert bare_rest == marked_rest == plain
        assert set(bare) == {"reference", *(f"'{it}" for it in NUMBERS), "'=1+1", "a;'=2+2;", '1"&"2', "b,=3+3"}
        assert set(marked) == {"reference", *(f"'{it}" for it in NUMBERS), "'=1+1", "'a;'=2+2;", "'1\"&\"2", "'b,=3+3"}


@pytest.mark.skipif(not shutil.which("soffice"), reason="LibreOffice is not installed")
@pytest.mark.parametrize("separators", ["44", "59", "44/59/9"])
def test_libreoffice_keeps_marked_references_and_finds_no_formula(network, clerk, books, tmp_path, separators):
    files = exports(network, clerk, books[0], "references")
    # Without its apostrophes, a file shows that the spreadsheet does convert.
    files.append(files[2].replace("'0", "0").replace("'2", "2"))
    for at, text in enumerate(files):
        (tmp_path / f"{at}.csv").write_text(text)
    command = ["soffice", f"-env:UserInstallation={(tmp_path / 'profile').as_uri()}", "--headless", f"--infilter=CSV:{separators},34,76"]
    command += ["--convert-to", "fods", *(f"{at}.csv" for at in range(len(files)))]
    subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, timeout=4 * PATIENCE_S)
    sheets = [(tmp_path / f"{at}.fods").read_text() for at in range(len(files))]
    assert not any("table:formula" in it for it in sheets)
    if "44" in separators:
        *marked, bare = ({"".join(it.itertext()) for it in ElementTree.fromstring(sheet).iterfind(".//{*}p")} for sheet in sheets)
        assert all(f"'{number}" in cells for cells in marked for number in NUMBERS)
        assert "1002" in bare and NUMBERS[1] not in bare


def test_every_list_of_outputs_offers_their_references(network, clerk, books, folder):
    address, paid = books
    explorer, txid, texts = network.endpoints["explorer"]["url"], next(iter(paid)), set(paid.values())
    payments = get(f"{explorer}/v1/payments?address={address}").json["items"]
    for items in network.wallet("books").coins(), clerk.data("wallet -w books utxo list"), payments:
        assert {it["reference"] for it in items} == texts
    for line in "wallet -w books utxo list", f"tx show {txid}":
        assert 'reference "0001002"' in clerk.on_terminal(line) and 'reference "0001002"' in clerk.run(f"{line} --references")
        assert "reference" not in clerk.run(line)
    for path in f"/payments?address={address}", f"/address/{address}", f"/tx/{txid}":
        page = get(explorer + path).text
        assert "<bdi>0001002</bdi>" in page and "references=true" in page and '1"&"2' not in page
    plain, extended = (table(get(f"{explorer}/tx/{txid}/outputs.csv{it}").text) for it in ("", "?references=true"))
    rest, references = without_references(extended)
    assert rest == plain and [it for it, row in zip(references, rest, strict=True) if address in row] == ["'0001002"]
    for option, last, expected in ("", "address", {address}), ("--references", "reference", texts):
        clerk.run(f"synod-explorer export --data {folder}/data/explorer --out {last} {option}")
        outputs = duckdb.read_parquet(f"{clerk.folder}/{last}/outputs/*/*", hive_partitioning=False).filter(f"address = '{address}'")
        assert (outputs.columns[-1], {it[-1] for it in outputs.fetchall()}) == (last, expected)


def test_a_column_of_references_needs_a_decision(clerk):
    clerk.write(f"{SOMEBODY},1eur,INV-1", header="address,amount,Ref. No")
    assert clerk.error("bakery", "send --payees due.csv")["code"] == "references-undecided"
    clerk.write(f"{SOMEBODY},1eur,INV-1,X-2", header="address,amount,Reference,invoice")
    for command in "send", "psbt create", "payout add --request-id undecided":
        error = clerk.error("bakery", f"{command} --payees due.csv")
        assert error["code"] == "references-undecided" and re.search("--reference-column Reference .* --no-references", error["hint"])
    for option, expected in ("--no-references", []), ("--reference-column Reference", ["INV-1"]), ("--reference-column invoice", ["X-2"]):
        assert re.findall(r"INV-1|X-2", clerk.wallet("bakery", f"send --payees due.csv {option} --dry-run")) == expected
    for line in f"send {SOMEBODY} 1eur", f"payout add --to {SOMEBODY}:1eur", "send --payees due.csv --reference-column invoice":
        clerk.wallet("bakery", f"{line} --no-references", code=2)


def test_a_reference_that_is_not_published_gets_a_note(clerk):
    link = f"'bitcoin:{SOMEBODY}?amount=1&reference=INV-1'"
    for source, cure in (link, "--reference TEXT"), (f"{link} --reference INV-1", None):
        warnings = clerk.warnings("bakery", f"send {source} --dry-run")
        assert [cure in it for it in warnings] == [True] * bool(cure), source
    assert "not published" in clerk.warnings("strict", f"payout add --to {link}")[0]


def test_references_that_a_device_refuses_are_named_with_a_way_out(network, clerk):
    clerk.run("wallet create device --password-file pass")
    (clerk.folder / "device.txt").write_text(descriptors := clerk.wallet("device", "export descriptors"))
    clerk.run("wallet --dir watching create cold --watch-only device.txt")
    cold, fingerprint = "cold --dir watching", re.search(r"\[(\w{8})/", descriptors)[1]
    clerk.run(f"faucet {clerk.wallet(cold, 'address new')} 10eur --wait")
    # Two references of 52 bytes in all make a script of 77.
    both = f"--to {SOMEBODY}:1eur --to {OTHER}:1eur --reference {'x' * 35} --dry-run --reference {'y' * 17}"
    assert clerk.warnings(cold, f"send {both}") == clerk.warnings("bakery", f"send {both}y") == []
    assert "79 bytes" in clerk.warnings(cold, f"send {both}y")[0]

    clerk.write(*(f"{network.wallet('treasury').new_address()},1eur,INV-200{it}" for it in range(5)))
    add = "payout add --payees due.csv --reference-column invoice --request-id"
    ids = clerk.wallet(cold, f"{add} may").split()
    assert "hardware signer" in clerk.warnings(cold, "payout flush -o batch.psbt")[0]
    (hwi := clerk.folder / "hwi").write_text("""#!/bin/sh\necho '{"error": "Output type not recognized of output 0", "code": -7}'\n""")
    hwi.chmod(0o755)
    clerk.variables["PATH"] = f"{clerk.folder}{os.pathsep}{os.environ['PATH']}"
    refusal = clerk.wallet(cold, f"psbt sign batch.psbt --signer {fingerprint} --yes", code=3)
    assert '"INV-2004"' in refusal and "BitBox02" in refusal

    release, coins, cancel = re.findall(r"`synod (wallet (?:utxo|cancel) .*?)`", refusal)
    clerk.run(release.replace("PAYMENT", re.search(r"held by payment (\d+)", clerk.run(coins))[1]))
    clerk.run(cancel)
    assert "reference" not in clerk.wallet("device", "psbt inspect cancel.psbt")
    clerk.wallet("device", "psbt sign cancel.psbt -o signed.psbt --password-file pass")
    confirm(network, clerk.wallet(cold, "tx broadcast signed.psbt"))
    assert {clerk.data(f"wallet -w {cold} payout cancel {it}")["state"] for it in ids} == {"cancelled"}
    clerk.wallet(cold, "payout queue --batch-size 4")
    clerk.wallet(cold, f"{add} may-again")
    assert clerk.warnings(cold, "payout flush -o smaller.psbt") == []


def test_the_service_warns_of_references_that_a_device_refuses(network, clerk):
    service, descriptors = network.endpoints["wallet"], network.wallet("rent").call("GET", "")
    body = {"name": "watched", **{it: descriptors[it] for it in ("external_descriptor", "internal_descriptor")}}
    assert post(f"{service['url']}/v1/wallets", body, headers=bearer(service["token"])).status == 201
    watched = network.wallet("watched")
    for to in SOMEBODY, OTHER:
        watched.create_payout(to, 5 * EUR, reference="x" * 35)
    assert "hardware signer" in watched.flush_payouts()["warnings"][0]
    confirm(network, network.wallet("bakery").pay(watched.new_address(), 3 * EUR))
    recipients = [{"address": to, "amount_sat": EUR, "reference": "y" * 35} for to in (SOMEBODY, OTHER)]
    assert "hardware signer" in watched.call("POST", "/psbts", {"recipients": recipients})["warnings"][0]

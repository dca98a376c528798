"""Text that others choose does not become a formula in a CSV file."""

import csv
import hashlib
import io

import pytest
from bitcoin import segwit_addr
from bitcoin.core import COutPoint, CTransaction, CTxIn, CTxInWitness, CTxOut, CTxWitness, lx
from bitcoin.core.script import OP_RETURN, OP_TRUE, CScript, CScriptWitness
from synod_client import Network

from network import SOMEBODY, bearer, get, post

CELLS = {
    "=1+1": "'=1+1",
    " =1+1": "' =1+1",
    "\n=1+1": "'\n'=1+1",
    "a\n=1+1": "a\n'=1+1",
    "a;=1+1": "a;'=1+1",
    "a; @A1": "a;' @A1",
    **{f"{sign}1": f"'{sign}1" for sign in "+-@\uff1d\uff0b\uff0d\uff20"},
    "a=1; b": "a=1; b",
}
ANYONE = CScript([OP_TRUE])
ANYONE_ADDRESS = segwit_addr.encode("bcrt", 0, hashlib.sha256(ANYONE).digest())


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with Network.up(tmp_path_factory.mktemp("formulas"), "--wallet=payer=1btc") as network:
        yield network


def row_with(text, **wanted):
    (row,) = (row for row in csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))) if wanted.items() <= row.items())
    return row


@pytest.mark.parametrize("text", CELLS)
def test_the_explorer_marks_formulas_in_op_return_text(network, text):
    explorer = network.endpoints["explorer"]["url"]
    funding = network.wallet("payer").pay(ANYONE_ADDRESS, 10_000)
    network.mine()
    vout = row_with(get(f"{explorer}/tx/{funding}/outputs.csv").text, address=ANYONE_ADDRESS)["output"]
    outputs = [CTxOut(0, CScript([OP_RETURN, text.encode()])), CTxOut(9_000, CScript([0, bytes(20)]))]
    witness = CTxWitness([CTxInWitness(CScriptWitness([ANYONE]))])
    transaction = CTransaction([CTxIn(COutPoint(lx(funding), int(vout)))], outputs, witness=witness)
    txid = post(f"{explorer}/api/tx", transaction.serialize().hex()).text
    network.mine()
    assert row_with(get(f"{explorer}/tx/{txid}/outputs.csv").text, output="0")["text"] == CELLS[text]


@pytest.mark.parametrize("label", [it for it in CELLS if "\n" not in it and it == it.strip()])
def test_the_wallet_marks_formulas_in_labels_and_not_in_negative_amounts(network, label):
    service = network.endpoints["wallet"]
    txid = network.wallet("payer").pay(SOMEBODY, 10_000, label=label)
    row = row_with(get(f"{service['url']}/v1/wallets/payer/history/export", headers=bearer(service["token"])).text, txid=txid)
    assert (row["label"], int(row["amount_sat"])) == (CELLS[label], -10_000 - int(row["fee_sat"]))

"""The payment references of earlier releases are kept, and their networks without fees stay without."""

import types

import pytest
from synod_client import ControlError

import released
from network import Network, Person, get

FUNDS_SAT, PAID_SAT, QUEUED_SAT = 50_000_000_000, 12_540_000_000, 500_000_000
PAID, QUEUED = "发票-1001", "INV-1002"


@pytest.fixture(scope="module", params=released.full_releases("f95d1cf8"))
def stored(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("invoices")
    released.unpack(request.param, "invoices", folder)
    data = (folder / "net").rename(folder / "data")
    facts = {name: (folder / "files" / name).read_text().strip() for name in ("address", "txid", "payout")}
    with released.without_old_peers(data):
        network = Network(folder)
    yield types.SimpleNamespace(network=network, **facts)
    assert network.stop() == 0


def test_no_invoice_is_paid_twice_and_the_queued_one_keeps_its_reference_and_pays_no_fee(stored):
    control = stored.network.control
    bakery, mill = control.wallet("bakery"), control.wallet("mill")

    def received():
        return sorted((it["reference"], it["amount_sat"], it["payment_id"]) for it in mill.deposits(stored.address))

    parameters = get(f"{stored.network.node()}/v1/chain/parameters").json
    assert (parameters["ticker"], parameters["min_fee_sat_kvb"]) == ("EUR", 0)
    assert received() == [(PAID, PAID_SAT, stored.txid)]
    assert [it["deposit"]["reference"] for it in mill.account_events()] == [PAID]
    outputs = control.explorer.call("GET", f"/v1/transactions/{stored.txid}")["outputs"]
    assert [it["reference"] for it in outputs if "reference" in it] == [PAID]

    assert bakery.pay(stored.address, PAID_SAT, reference=PAID, idempotency_key="first") == stored.txid
    assert bakery.create_payout(stored.address, QUEUED_SAT, reference=QUEUED, idempotency_key="second")["id"] == int(stored.payout)
    with pytest.raises(ControlError, match="request-id-taken"):
        bakery.pay(stored.address, PAID_SAT, reference=QUEUED, idempotency_key="first")
    assert [(it["state"], it["reference"]) for it in bakery.payouts()] == [("queued", QUEUED)]

    batch = bakery.flush_payouts()["payment"]["txid"]
    control.wait(txid=batch)
    assert received() == [(QUEUED, QUEUED_SAT, batch), (PAID, PAID_SAT, stored.txid)]
    assert bakery.balance()["total_sat"] == FUNDS_SAT - PAID_SAT - QUEUED_SAT


@pytest.mark.parametrize(("reference", "code"), [(PAID, 0), (QUEUED, 1)], ids=["own", "other"])
def test_a_stored_proof_shows_only_its_own_reference(stored, reference, code):
    expected = [f"--expect={stored.address}={PAID_SAT}sat", f"--expect-reference={reference}"]
    payee = Person(stored.network.folder, stored.network)
    payee.run("synod-node", "check-payment", "files/proof.json", "--network=data/network.toml", *expected, code=code)

"""A watch-only copy passes on what it was told about its original."""

from test_contract_cases import Desk, start


def test_a_copy_of_a_copy_finds_a_payment_after_many_unpaid_invoices(tmp_path):
    with start(tmp_path) as network:
        desk = Desk(tmp_path, network)
        invoice = network.create_wallet("shop").new_address(min_index=700)
        for original, copy in ("shop", "office"), ("office", "auditor"):
            desk.text(f"-w {original} export watch-only -o {copy}.json")
            desk.text(f"create {copy} --watch-only {copy}.json")
        network.faucet(invoice, 1_000_000)
        network.mine()
        assert desk.json("-w auditor balance")["data"]["total_sat"] == 1_000_000

"""A CSV file has every fact of its table, on networks with names, daily rewards and announced commissions."""

import urllib.parse

import pytest
from displays import part, words
from filed_tables import COLUMNS, compare
from network import SOMEBODY, Network, Person, get, post

WALLETS = "--wallet", "alice=100btc", "--wallet", "bob=1btc", "--name-wallets"


def started(folder, *options):
    network = Network(folder, "--mine", "manual", *WALLETS, *options)
    network.person = Person(folder, network).with_wallets_of(network, "alice")
    assert post(f"{network.pages}/names", urllib.parse.urlencode({"ref": SOMEBODY, "name": "Tea shop"})).status == 200
    return network


def compare_all(network, paths):
    return set().union(*(compare(network.pages, it) for it in paths))


def test_the_files_of_a_mined_chain_have_the_facts_of_their_tables(tmp_path):
    network = started(tmp_path, "--preset", "regtest", "--nodes", "2")
    try:
        network.person.hot("send", "--to", f"{SOMEBODY}:0.3btc", "--yes")
        (block,) = network.mine(1, SOMEBODY)
        network.control.faucet(SOMEBODY, 50_000)
        compared = compare_all(network, ["/mempool"])
        network.control.mine()
        paths = [f"/address/{SOMEBODY}", f"/block/{block}", f"/statement?address={SOMEBODY}", "/wallet?q=alice"]
        compared |= compare_all(network, [*paths, "/transactions", "/payments", "/charts", "/miners", "/names", "/reorgs"])
        assert compared == set(list(COLUMNS)[:12])
    finally:
        assert network.stop() == 0


def test_the_file_of_members_has_the_facts_of_their_table(tmp_path):
    network = started(tmp_path, "--engine", "raft", "--nodes", "1")
    try:
        assert compare_all(network, ["/members"]) == {"members"}
    finally:
        assert network.stop() == 0


@pytest.fixture(scope="module", params=["dpos", "pos"])
def staked(request, tmp_path_factory):
    """Alice has delegated under daily rewards."""
    options = "--engine", request.param, "--nodes", "1", "--validators", "2", "--terms", "recommended"
    network = started(tmp_path_factory.mktemp("staked"), *options)
    network.validator = get(f"{network.pages}/v1/validators").json["validators"][0]["delegate"]
    network.person.hot("stake", "delegate", "40btc", "--delegate", network.validator, "--yes")
    network.control.mine(40)
    network.status = network.person.json("stake", "status")
    yield network
    assert network.stop() == 0


def test_the_files_about_stake_have_the_facts_of_their_tables(staked):
    paths = ["/validators", "/finality", f"/validator/{staked.validator}", f"/owner/{staked.status['owner']}"]
    wanted = {"validators", "slots", r"validator/.*/delegators", r"validator/.*/blocks", r".*/(events|slashings)", r"owner/.*/outputs"}
    assert compare_all(staked, paths) >= wanted


def test_a_delegators_row_has_what_its_wallet_reports_as_accrued(staked):
    owner, accrued_sat = staked.status["owner"], staked.status["accrued_sat"]
    assert accrued_sat > 0
    (row,) = (it for it in part(get(f"{staked.pages}/validator/{staked.validator}").text, "delegators").split("<tr>") if owner in it)
    assert f"Accrued, not yet paid {accrued_sat / 1e8:.8f}" in words(row)
    listed = get(f"{staked.pages}/v1/validators/{staked.validator}/delegators").json["items"]
    assert [it["accrued_sat"] for it in listed if it["owner"] == owner] == [accrued_sat]


def test_the_sender_of_an_unbonding_is_the_owners_stake(staked):
    txid = staked.person.hot("stake", "unbond", "--delegate", staked.validator, "--yes").split()[-1]
    for path, section in [(f"/tx/{txid}", "receipt"), ("/transactions?status=unconfirmed", "list")]:
        assert "Stake of alice with validator-" in words(part(get(staked.pages + path).text, section))

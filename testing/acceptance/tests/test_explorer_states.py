"""Networks of each engine go through their states. In each, a page, its JSON, its CSV file and the command line agree."""

import contextlib
import json
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterator

import pytest
from browsed import operate
from displays import CHAIN_FIGURES, Displays, Row, facts, linked_validators, part, words
from network import SOMEBODY, Network, bearer, get, post, program, wait_for
from test_stake_amendment import COIN, Stakers

STAKE_ENGINES = ["pos", "dpos"]
SUBSIDY = 1000


@contextlib.contextmanager
def running(folder: pathlib.Path, engine: str, *options: str) -> Iterator[Displays]:
    epochs = ["--epoch-slots=4"] * (engine == "pos")
    network = Network(folder, f"--engine={engine}", "--mine=manual", "--wallet=bob=200btc", *epochs, *options)
    try:
        yield Displays(network, "bob")
    finally:
        assert network.stop() == 0


def fewest_nodes(engine: str) -> int:
    return 2 if engine == "paxos" else 1


def restarted(shown: Displays) -> Displays:
    assert shown.network.stop() == 0
    shown.network.start()
    return Displays(shown.network, "bob")


def mine_until(shown: Displays, key: str, condition: Callable[[Row], bool], is_absent: bool = False) -> None:
    """The clock skips the slots of an absent key, since `mine` would wait five seconds for each."""
    for _ in range(300):
        page = shown.json("/v1/validators")
        if condition(next(it for it in page["validators"] if it["delegate"] == key)):
            return
        if is_absent and any((it["slot"], it["delegate"]) == (page["slot"] + 1, key) for it in page["turns"]):
            shown.network.control.advance_time(page["slot_s"])
        else:
            shown.network.control.mine(1)
    pytest.fail(f"not within 300 slots: {shown.json(f'/v1/validators/{key}')}")


def stake(shown: Displays, verb: str, wallet: str = "bob", **body: object) -> str:
    """Sends a stake operation, mines it, and returns its txid."""
    service = shown.network.endpoints["wallet"]
    sent = post(f"{service['url']}/v1/wallets/{wallet}/stake/{verb}", body, headers=bearer(service["token"]))
    assert sent.status == 201, sent.text
    shown.network.control.mine(1)
    return sent.json["txid"]


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", STAKE_ENGINES)
def test_a_restart_changes_no_figure_of_a_validator_that_missed_slots(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, "--nodes=1", "--validators=4") as shown:
        shown.network.control.mine(24)
        key = shown.validators()["validator-4"]["delegate"]
        mine_until(shown, key, lambda it: it["missed"] >= 3, is_absent=True)
        assert shown.validators()["validator-4"]["yield_percent"] is None or engine == "pos"
        assert "Missed by validator-4" in shown.page("/validators")
        shown.network.control.mine(80)
        before = shown.validators()
        lazy = before["validator-4"]
        uptime = lazy["sealed"] / (lazy["sealed"] + lazy["missed"])
        assert uptime < 1 and lazy["rewards_sat"] == lazy["sealed"] * SUBSIDY
        assert lazy["yield_percent"] == pytest.approx(before["validator-1"]["yield_percent"] * uptime, rel=0.05)

        after = restarted(shown).validators()
        for name, it in before.items():
            assert [after[name][figure] for figure in CHAIN_FIGURES] == [it[figure] for figure in CHAIN_FIGURES], name


@pytest.mark.parametrize("engine", STAKE_ENGINES)
def test_a_stake_operation_is_described_by_what_moves(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, "--nodes=1", "--validators=2", "--ephemeral") as shown:
        listed = shown.validators()
        first, second = (listed[f"validator-{number}"]["delegate"] for number in (1, 2))
        assert shown.operation(stake(shown, "delegate", delegate=first, amount_sat=40 * COIN)) == "40.00000000 BTC staked with validator-1"
        txid = stake(shown, "unbond", delegate=first, amount_sat=10 * COIN)
        assert re.fullmatch(r"(10\.000|9\.999)\d+ BTC unbonded from validator-1", shown.operation(txid))
        # Under `pos` an ordinary coin pays the fee, and has change.
        assert ("may be change" in shown.page(f"/tx/{txid}")) == (engine == "pos")
        txid = stake(shown, "redelegate", delegate=second, **{"from": first})
        assert re.fullmatch(r"(30\.000|29\.999)\d+ BTC redelegated to validator-2", shown.operation(txid))
        txid = stake(shown, "unbond", delegate=second)
        assert re.fullmatch(r"(30\.000|29\.999)\d+ BTC unbonded from validator-2", shown.operation(txid))
        shown.validators()


def test_a_stopped_delegate_is_jailed_and_waits_for_its_seat_once_it_is_renewed(tmp_path: pathlib.Path) -> None:
    with running(tmp_path, "dpos", "--nodes=1", "--validators=4", "--ephemeral") as shown:
        shown.network.control.mine(8)
        key = shown.validators()["validator-4"]["delegate"]
        operate(shown.network, action="stop-producer", producer="validator-4")
        mine_until(shown, key, lambda it: it["state"] == "jailed" and it["seat"] is None and not it["is_voter"], is_absent=True)
        jailed = shown.validators()["validator-4"]
        assert jailed["history"]["missed_slots"] >= 12
        assert "validators that are stopped or jailed: 1" in shown.page("/network")
        assert "It was jailed" in shown.page(f"/validator/{key}")

        operate(shown.network, action="start-producer", producer="validator-4")
        stake(shown, "renew", wallet="faucet", registration=f"{jailed['bond']['txid']}:{jailed['bond']['vout']}")

        def has_sealed(it: Row) -> bool:
            standing = part(shown.page(f"/validator/{key}"), "standing")
            assert "Offline" not in standing and "stopped signing" not in standing, it
            return it["sealed"] > jailed["sealed"]

        mine_until(shown, key, has_sealed)
        assert shown.validators()["validator-4"]["history"]["is_online"]
        assert words(facts(shown.page(f"/validator/{key}"))["Last jailed after block"]) == str(jailed["last_jailed_height"])


def test_a_candidate_has_votes_and_takes_over_a_seat_without_changing_yields(tmp_path: pathlib.Path) -> None:
    with running(tmp_path, "dpos", "--nodes=1", "--validators=4", "--terms=seats=4", "--wallet=carol=100btc", "--ephemeral") as shown:
        shown.network.control.mine(8)
        before, key = shown.validators(), Stakers(shown.network).key
        least = min(it["bond_sat"] for it in before.values())
        stake(shown, "bond", amount_sat=least - COIN, delegate=key["key"], anchor=key["anchor"], name="candidate")
        assert shown.validators()["candidate"]["state"] == "standby"
        assert words(facts(shown.page(f"/validator/{key['delegate']}"))["Votes"]) == f"{least // COIN - 1}.00000000 BTC"

        stake(shown, "delegate", wallet="carol", delegate=key["key"], amount_sat=20 * COIN)
        mine_until(shown, key["delegate"], lambda it: it["seat"] is not None)
        during = shown.validators()
        assert sum(it["state"] == "active" for it in during.values()) == 5
        (outvoted,) = (name for name, it in during.items() if it.get("is_outvoted"))
        assert during[outvoted]["yield_percent"] is None
        assert part(shown.page("/validators"), "list").count("Outvoted") == 1
        for name in before.keys() - {outvoted}:
            assert during[name]["yield_percent"] == pytest.approx(before[name]["yield_percent"], rel=0.01)


def test_a_block_names_the_votes_that_made_it_final_and_finality_those_that_are_missing(tmp_path: pathlib.Path) -> None:
    with running(tmp_path, "pos", "--nodes=1", "--validators=4", "--ephemeral") as shown:
        control, absent = shown.network.control, Stakers(shown.network).key
        control.mine(16)
        keys = {name: it["delegate"] for name, it in shown.validators().items()}
        assert shown.margin("/finality") == "1"
        stake(shown, "bond", amount_sat=50 * COIN, delegate=absent["key"], anchor=absent["anchor"])
        control.mine(16)
        (block,) = control.mine(1)
        assert "finalized_by" not in shown.json(f"/v1/blocks/{block}")
        control.mine(16)
        stopped = absent["delegate"]
        signers = shown.json(f"/v1/blocks/{block}")["finalized_by"]["signers"]
        assert {it["name"]: it["id"] for it in signers} == keys
        assert linked_validators(facts(shown.page(f"/block/{block}"))["Made final by"]) == set(keys.values())
        finality = shown.json("/v1/finality")
        assert [it["missing"] for it in finality["epochs"] if it["is_justified"]] == [[stopped]]
        assert [it["missing"] for it in shown.csv("/finality.csv") if it["justified"] == "true"] == [stopped]
        assert stopped in linked_validators(part(shown.page("/finality"), "votes"))
        assert (shown.margin("/finality"), finality["spare_voters"]) == ("0", 0)


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", STAKE_ENGINES)
def test_the_margin_of_validators_shrinks_as_soon_as_one_is_stopped_or_cut_off(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, "--nodes=2", "--validators=4", "--ephemeral") as shown:
        def margins() -> tuple[str, int | None, set[str]]:
            absent = linked_validators(part(shown.page("/finality"), "margin"))
            return shown.margin("/finality"), shown.json("/v1/finality").get("spare_voters"), absent

        shown.network.control.mine(8)
        keys = {name: it["delegate"] for name, it in shown.validators().items()}
        assert margins() == ("1", 1, set())
        operate(shown.network, action="stop-producer", producer="validator-4")
        assert margins() == ("0", 0, {keys["validator-4"]})
        shown.network.control.part(["node-2"])
        assert margins() == ("No quorum", None, {keys["validator-2"], keys["validator-4"]})


@pytest.mark.ci_engines("pos")
@pytest.mark.parametrize("engine", STAKE_ENGINES)
def test_an_equivocation_appears_as_evidence_and_as_a_slashing(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, "--nodes=1", "--validators=4", "--ephemeral") as shown:
        stakers, node = Stakers(shown.network), shown.network.endpoints["nodes"][0]
        key = stakers.key["delegate"]
        stake(shown, "bond", amount_sat=50 * COIN, delegate=stakers.key["key"], anchor=stakers.key["anchor"])
        stakers.mine(12)
        assert post(f"{node['url']}/v1/evidence", stakers.double_vote(), headers=bearer(node["token"])).status < 300
        stakers.mine(2)
        (evidence,), (line,) = shown.json("/v1/evidence")["evidence"], shown.csv("/evidence.csv")
        assert (evidence["delegate"], evidence["status"]) == (line["delegate"], line["status"]) == (key, "included")
        listed = part(shown.page("/evidence"), "list")
        assert linked_validators(listed) == {key}
        (txid,) = re.findall(r'href="/tx/(\w+)"', listed)
        assert evidence["included_txid"] == line["included_txid"] == txid
        assert re.fullmatch(r"Slashing of .*, with 50\.00000000 BTC at stake", shown.operation(txid))
        slashed = shown.validators()[key]
        lost = shown.json(f"/v1/validators/{key}")["slashed_sat"]
        assert (slashed["state"], lost) == ("slashed", shown.person.json("stake", "status")["slashed_sat"])
        assert words(facts(shown.page(f"/validator/{key}"))["Lost to slashing"]) == f"{lost / COIN:.8f} BTC"
        assert lost > 0
        assert "Seat" not in facts(shown.page(f"/validator/{key}"))
        assert all(it["votes"] <= (it["validators"] or it["votes"]) for it in shown.json("/v1/finality")["epochs"])


@pytest.mark.ci_engines("dpos")
@pytest.mark.parametrize("engine", STAKE_ENGINES)
def test_validators_that_lose_their_only_node_have_no_figures_until_it_returns(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, "--nodes=1", "--validators=2") as shown:
        network = shown.network
        network.control.mine(12)
        before = shown.validators()
        network.control.set_node("node-1", "stopped")
        for path in "/validators", "/v1/validators", "/validators.csv", f"/validator/{before['validator-1']['delegate']}", "/finality":
            assert get(network.pages + path).status == 503, path
        assert "all validators are online" not in shown.page("/network")
        status = f"{network.endpoints['validators'][0]['url']}/v1/status"
        wait_for("the validator to notice", lambda: not any(it["healthy"] for it in get(status).json["nodes"]))
        # It prints the same, but fails, once the wallet has noticed too.
        printed = subprocess.run([program("synod"), "status", "--json"], env=shown.person.environment, capture_output=True, check=False)
        services = {it["name"]: it for it in json.loads(printed.stdout)["data"]["services"]}
        assert (services["validator-1"]["sealed"], services["validator-1"]["missed"]) == (None, None)

        network.control.set_node("node-1", "running")
        network.control.mine(12)
        blocks = [sum(it["history"]["blocks"] for it in listed.values()) for listed in (before, shown.validators())]
        assert blocks[1] == blocks[0] + 12


@pytest.mark.ci_engines("bft")
@pytest.mark.parametrize(("engine", "nodes"), [("bft", 4), ("raft", 3), ("paxos", 3)])
def test_the_margin_of_members_shrinks_with_each_that_stops(tmp_path: pathlib.Path, engine: str, nodes: int) -> None:
    with running(tmp_path, engine, f"--nodes={nodes}", "--ephemeral") as shown:
        control = shown.network.control
        (block,) = control.mine(1)
        certified = words(facts(shown.page(f"/block/{block}"))["Certified by"])
        assert "one quorum" in certified and len(re.findall(r"node-\d", certified)) >= shown.json("/v1/members")["quorum"]
        assert not re.search(r'href="/(validators|evidence)"', shown.page("/finality"))
        assert (shown.silent_members(), shown.margin("/members")) == (0, "1")
        for stopped, margin in (1, "0"), (2, "No quorum"):
            control.set_node(f"node-{nodes + 1 - stopped}", "stopped")
            assert (shown.silent_members(), shown.margin("/members")) == (stopped, margin)


@pytest.mark.ci_engines("raft")
@pytest.mark.parametrize("engine", ["bft", "raft", "paxos"])
def test_an_added_member_has_the_name_of_its_node(tmp_path: pathlib.Path, engine: str) -> None:
    *founders, added = (f"node-{index + 1}" for index in range(fewest_nodes(engine) + 1))
    with running(tmp_path, engine, f"--nodes={len(founders)}", "--ephemeral") as shown:
        shown.network.control.add_node()
        key = next(it["ref"] for it in shown.csv("/names.csv") if it["name"] == added)
        if len(shown.csv("/members.csv")) == len(founders):
            shown.synod("members", "add", key)
        assert sorted(it["name"] for it in shown.csv("/members.csv")) == [*founders, added]
        assert added in words(part(shown.page("/members"), "members"))


@pytest.mark.ci_engines()
@pytest.mark.parametrize("engine", ["pow", "pos", "dpos", "bft", "raft", "paxos"])
def test_payments_are_pending_replaced_and_confirmed_on_all_displays(tmp_path: pathlib.Path, engine: str) -> None:
    with running(tmp_path, engine, f"--nodes={fewest_nodes(engine)}", "--ephemeral") as shown:
        wallet, amount = shown.person, 200 * COIN - 1_000
        first = wallet.json("send", SOMEBODY, f"{amount}sat", "--fee-rate=1", "--yes")["txid"]
        assert len(shown.json(f"/v1/transactions/{first}")["outputs"]) == 2
        second = wallet.json("bump", first, "--fee-rate=3", "--yes")["txid"]
        # This fee leaves less change than is worth an output.
        last = wallet.json("bump", second, "--fee-rate=8", "--yes")["txid"]
        assert [it["txid"] for it in shown.csv("/transactions.csv?status=unconfirmed")] == [last]
        shown.network.control.mine(1)
        assert len(shown.json(f"/v1/transactions/{last}")["outputs"]) == 1
        for txid in first, second:
            paid = next(it["settlement"] for it in shown.json(f"/v1/transactions/{txid}")["outputs"] if it["address"] == SOMEBODY)
            assert paid == {"status": "paid", "txid": last, "amount_sat": amount}
            assert shown.json(f"/v1/transactions/{txid}")["replaced_by"] == shown.synod("tx", "show", txid)["replaced_by"] == last
            receipt = part(shown.page(f"/tx/{txid}"), "receipt")
            assert set(re.findall(r'href="/tx/(\w+)"', receipt)) == {last}
            assert re.findall(r'class="badge (\w+)"', receipt) == ["ok", "quiet"]

        shown.network.faucet(wallet.json("address")["address"], COIN)
        shown.network.control.mine(1)
        (tmp_path / "contract.txt").write_text("signed")
        txid = wallet.json("stamp", "contract.txt", "--yes")["txid"]
        assert shown.json(f"/v1/transactions/{txid}")["timestamp_hash"][:6] in shown.operation(txid)
        assert shown.operation(txid).startswith("Timestamp of the hash")
        assert "Timestamp" in words(shown.page("/transactions?status=unconfirmed"))


def test_a_wallet_has_the_history_and_the_immature_coins_of_the_command_line(tmp_path: pathlib.Path) -> None:
    with running(tmp_path, "pow", "--nodes=1", "--preset=regtest", "--name-wallets", "--ephemeral") as shown:
        control, wallet = shown.network.control, shown.person
        own = wallet.json("address")["address"]
        control.mine(2, to=own)
        received = control.faucet(own, COIN // 2)
        control.mine(1)
        sent = wallet.json("send", SOMEBODY, "0.1btc", "--reference=INV-7", "--yes")
        assert shown.wallet("bob")[sent["txid"]] == -(COIN // 10 + sent["fee_sat"])
        control.mine(1)
        assert shown.wallet("bob")[received] == COIN // 2
        assert "INV-7" in part(shown.page("/statement?wallet=bob"), "entries")

        control.double_spend(sent["txid"])
        control.mine(1)
        assert sent["txid"] not in shown.wallet("bob")
        first, _ = shown.json("/v1/wallet?q=bob")["immature_coins"]
        control.mine(first["spendable_height"] - int(shown.page("/api/blocks/tip/height")) - 2)
        for count in 2, 1, 0:
            shown.wallet("bob")
            assert len(shown.json("/v1/wallet?q=bob")["immature_coins"]) == count
            control.mine(1)


def test_a_miner_stays_one_over_a_restart(tmp_path: pathlib.Path) -> None:
    with running(tmp_path, "pow", "--nodes=1") as before:
        before.network.control.mine(2)
        shown = restarted(before)
        shown.network.control.mine(2)
        (miner,) = (it for it in shown.json("/v1/miners")["items"] if it["name"] == "miner")
        assert [int(it["blocks"]) for it in shown.csv("/miners.csv") if it["name"] == "miner"] == [miner["block_count"]]
        assert words(shown.page("/miners")).split().count("miner") == 1
        assert words(re.findall(r'class="legend proposers">(.*?)</ul>', shown.page("/"), re.DOTALL)[0]) == "miner"

"""What the programs say about seats, votes and rewards. The engines' tests enumerate the states; these follow some to each display."""

import contextlib
import os
import re
import shutil
import time

import pytest
from edited_spec import write_spec
from network import SOMEBODY, Network, Node, Person, Process, bearer, free_port, get, post, program, wait_for
from test_replace_machine import run
from test_restarts import doctor
from test_stake_amendment import COIN, Stakers
from test_turnover import stakers_on, validators

MARKS = ("state", "is_voter", "votes_above_height", "is_renewed", "jailed_until")


class Displays:
    """The node, the explorer and the wallets, which must agree on one key."""

    def __init__(self, stakers, key):
        self.stakers, self.key, self.pages = stakers, key, stakers.network.pages
        self.person = Person(stakers.folder, stakers.network).with_wallets_of(stakers.network, "bob")

    def listed(self):
        return validators(self.stakers)[self.key]

    def mine_until(self, condition):
        for _ in range(200):
            if condition(self.listed()):
                return self.agree()
            self.stakers.mine(1)
        pytest.fail(f"not within 200 blocks: {self.listed()}")

    def agree(self):
        node = self.listed()
        for rows in get(f"{self.pages}/v1/validators").json, self.person.json("stake", "validators"):
            row = next(it for it in rows["validators"] if it["delegate"] == self.key)
            assert [row.get(it) for it in MARKS] == [node.get(it) for it in MARKS]
            assert node.get("is_online") in (None, row["history"]["is_online"])
        earns = node["seat"] is not None and node.get("is_online") is not False
        for text in self.page(), self.told("carol"):
            assert bool(re.search("earns? nothing", text)) != earns, (node, text)
        return node

    def page(self):
        return re.search(r'<p id="standing">.*', get(f"{self.pages}/validator/{self.key}").text)[0]

    def told(self, wallet):
        status = self.stakers.status(wallet)
        return " ".join(it["message"] for it in status["notices"] + status.get("notes", []) if it["delegate"] == self.key)


def network_page_says(stakers, words):
    return wait_for(words, lambda: words in (page := get(f"{stakers.network.pages}/network").text) and page)


def test_a_delegate_that_never_starts_is_reported_everywhere_until_it_is_renewed(tmp_path):
    options = ["--engine", "dpos", "--nodes", "1", "--validators", "4", "--terms", "recommended,seats=5"]
    with stakers_on(tmp_path, *options, bob="61btc", carol="11btc") as stakers:
        network_page_says(stakers, "all validators are online")
        assert "Share of the votes" in get(f"{stakers.network.pages}/validators").text
        stakers.send("bob", "bond", amount_sat=60 * COIN, delegate=stakers.key["key"], anchor=stakers.key["anchor"])
        stakers.delegate("carol")
        shown = Displays(stakers, stakers.key["delegate"])
        assert shown.agree()["state"] == "pending"

        offline = shown.mine_until(lambda it: it["missed"] >= 2)
        assert (offline["state"], offline["is_online"], offline["is_voter"]) == ("active", False, False)
        assert "all validators are online" not in network_page_says(stakers, "keys that have a seat but do not seal: 1")
        code, report = doctor("--node", stakers.network.node())
        assert code == 0 and f"The key {shown.key} has a seat, but does not seal" in report

        shown.mine_until(lambda it: it["state"] == "jailed")
        assert re.search(r"run `synod-wallet stake renew [0-9a-f]{64}:1`", shown.told("bob")) and "must renew" in shown.page()
        stakers.send("bob", "renew")
        after = f"can be elected from round {shown.agree()['jailed_until']} on"
        assert all(after in it and "stake renew" not in it for it in (shown.told("bob"), shown.told("carol"), shown.page()))


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_a_key_that_unbonds_earns_and_is_needed_until_the_handover_ends(tmp_path, engine):
    options = ["--engine", engine, "--nodes", "1", "--validators", "3", "--terms", "recommended"]
    with stakers_on(tmp_path, *options, *["--epoch-slots", "4"] * (engine == "pos"), bob="1btc", carol="11btc") as stakers:
        shown = Displays(stakers, next(iter(validators(stakers))))
        stakers.send("carol", "delegate", delegate=shown.key, amount_sat=10 * COIN)
        stakers.mine(24)
        assert shown.agree()["is_voter"] and shown.told("carol") == ""
        stakers.send("faucet", "unbond", delegate=shown.key)
        assert shown.agree()["state"] == "unbonding"
        assert "must keep running" in shown.page() and "until it loses its seat" in shown.told("carol")
        assert "must keep running" in shown.told("faucet") and stakers.status("faucet")["notices"] == []

        def handover(url=None):
            return get(f"{url or stakers.network.node()}/v1/finality").json.get("handover")

        shown.mine_until(lambda _: handover())
        assert handover() == handover(shown.pages) == {"joining": [], "leaving": [shown.key], "waiting_for": []}
        assert re.search(f"Handover under way.*Leaving.*{shown.key}.*id=.list", get(f"{shown.pages}/validators").text, re.S)
        stakers.mine(32)
        assert not handover() and "Handover under way" not in get(f"{shown.pages}/validators").text
        assert shown.told("faucet") == ""


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_new_stake_is_told_from_which_block_it_earns(tmp_path, engine):
    options = ["--engine", engine, "--nodes", "1", "--validators", "1", "--terms", "recommended" + ",seats=5" * (engine == "dpos")]
    with stakers_on(tmp_path, *options, *["--epoch-slots", "4"] * (engine == "pos"), carol="21btc") as stakers:
        shown = Displays(stakers, next(iter(validators(stakers))))
        stakers.send("carol", "delegate", delegate=shown.key, amount_sat=20 * COIN)
        first = int(re.search(r"new stake earns only from block (\d+) on", shown.told("carol"))[1])
        stakers.mine(first - 2 - stakers.chain()["height"])
        assert f"block {first}" in shown.told("carol") and stakers.status("carol")["notices"] == []
        stakers.mine(1)
        assert (shown.told("carol"), stakers.status("carol")["accrued_sat"]) == ("", 0)
        stakers.mine(1)
        assert stakers.status("carol")["accrued_sat"] > 0

        # What stays after a partial unbonding is a new output. A delegation keeps its age, and a vote does not.
        stakers.send("carol", "unbond", delegate=shown.key, amount_sat=5 * COIN)
        earned_sat = stakers.status("carol")["accrued_sat"]
        stakers.mine(1)
        assert (shown.told("carol") == "") == (stakers.status("carol")["accrued_sat"] > earned_sat) == (engine == "pos")


def test_the_page_says_that_a_validator_keeps_all_rewards(tmp_path):
    with stakers_on(tmp_path, "--engine", "dpos", "--nodes", "1", "--terms", "recommended", bob="11btc") as stakers:
        stakers.send("bob", "bond", amount_sat=10 * COIN, delegate=stakers.key["key"], anchor=stakers.key["anchor"], commission_percent=100)
        shown = Displays(stakers, stakers.key["delegate"])
        assert "commission is 100 %, so its delegators earn nothing" in shown.page()
        stakers.send("bob", "renew", commission_percent=99)
        assert "commission" not in shown.page()


def test_doctor_notes_a_slashed_key_that_still_has_its_seat(tmp_path):
    options = ["--engine", "pos", "--nodes", "1", "--validators", "2", "--epoch-slots", "8", "--terms", "recommended"]
    with stakers_on(tmp_path, *options, bob="11btc") as stakers:
        key, node = stakers.key["delegate"], stakers.network.endpoints["nodes"][0]
        stakers.send("bob", "bond", amount_sat=10 * COIN, delegate=stakers.key["key"], anchor=stakers.key["anchor"])
        stakers.mine(24)
        assert post(f"{node['url']}/v1/evidence", stakers.double_vote(), headers=bearer(node["token"])).status < 300
        stakers.mine(2)
        assert validators(stakers)[key]["seat"] is not None
        code, report = doctor("--node", node["url"])
        assert code == 0 and f"The key {key} has a seat, but does not seal, because it is slashed" in report


def test_a_handover_names_the_key_that_it_waits_for(tmp_path):
    options = ["--engine", "pos", "--nodes", "1", "--validators", "2", "--epoch-slots", "4", "--terms", "recommended"]
    with stakers_on(tmp_path, *options, bob="201btc") as stakers:
        key = stakers.key["delegate"]
        stakers.mine(16)
        total_sat = sum(it["bond_sat"] for it in validators(stakers).values())
        stakers.send("bob", "bond", amount_sat=total_sat, delegate=stakers.key["key"], anchor=stakers.key["anchor"])
        stakers.mine(24)
        assert get(f"{stakers.network.node()}/v1/finality").json["handover"] == {"joining": [key], "leaving": [], "waiting_for": [key]}
        assert re.search(f"Waiting for.*{key}.*Joining", get(f"{stakers.network.pages}/validators").text, re.S)
        assert f"A handover between voters waits for {key}" in doctor("--node", stakers.network.node())[1]


@pytest.mark.parametrize("engine", ["pos", "dpos"])
def test_the_change_of_a_redelegation_can_be_spent_at_once(tmp_path, engine):
    with stakers_on(tmp_path, "--engine", engine, "--nodes", "1", "--terms", "recommended", bob="300btc") as stakers:
        first, second, third = list(validators(stakers))[:3]
        stakers.send("bob", "delegate", delegate=first, amount_sat=20 * COIN)
        service = stakers.network.endpoints["wallet"]
        for verb, body in ("redelegate", {"from": first, "delegate": second}), ("delegate", {"delegate": third, "amount_sat": 20 * COIN}):
            sent = post(f"{service['url']}/v1/wallets/bob/stake/{verb}", body, headers=bearer(service["token"]))
            assert sent.status == 201, sent.text
            assert stakers.status("bob", "balance")["untrusted_pending_sat"] == 0


def probe(url):
    return get(f"{url}/v1/status?voting=true")


@pytest.mark.parametrize("engine,voters", [("dpos", 3), ("pos", 4)])
def test_the_voting_probe_counts_a_standby_only_beside_a_spare_voter_and_never_a_paused_validator(tmp_path, engine, voters):
    options = ["--engine", engine, "--nodes", "1", "--validators", str(voters + 1), "--terms", f"recommended,seats={voters}"]
    with stakers_on(tmp_path, *options, *["--epoch-slots", "4"] * (engine == "pos")) as stakers:
        stakers.mine(40)
        services = {get(f"{it['url']}/v1/status").json["keys"][0]["delegate"]: it for it in stakers.network.endpoints["validators"]}
        [standby] = [services.pop(key)["url"] for key, it in validators(stakers).items() if not it["is_voter"]]
        wait_for("the standby's state", lambda: get(f"{standby}/v1/status").json["state"] == "standby")
        assert (probe(standby).status, get(f"{standby}/health/ready").status) == (200 if voters == 4 else 409, 200)
        assert [probe(it["url"]).status for it in services.values()] == [200] * voters
        _, voter = services.popitem()
        for action, status in ("stop", 409), ("start", 200):
            assert post(f"{voter['url']}/v1/{action}", headers=bearer(voter["token"])).status == 200
            assert probe(voter["url"]).status == status


@pytest.mark.parametrize("setting,value", [("min_fee_sat_kvb", 5000), ("max_data_bytes", 200)])
def test_a_peer_with_another_setting_is_named_and_stays_connected(tmp_path, setting, value):
    with contextlib.ExitStack() as stack:

        def start(name, settings, *options, port=None):
            (tmp_path / name).mkdir(exist_ok=True)
            spec = tmp_path / f"{name}.toml"
            spec.write_text(f'base = "regtest"\n{settings}\n')
            node = Node(tmp_path / name, str(spec), *options, port=port)
            stack.callback(node.stop)
            return node

        port = free_port()
        other = start("other", f"{setting} = {value}", port=port)
        node = start("node", "", "--peer", other.url)
        [warning] = wait_for("the warning", lambda: node.chain().get("coded_warnings"))
        assert warning["code"] == "setting_mismatch" and f"{setting} is {value} at the peer {other.url}" in warning["message"]
        assert node.chain()["warnings"] == [warning["message"]] and node.chain()["peer_count"] > 0
        assert get(f"{node.url}/health/ready").status == 200
        code, report = doctor("--node", node.url)
        assert code == 0 and warning["message"] in report

        # A setting that states its default is no difference.
        other.stop()
        start("other", "min_fee_sat_kvb = 1000\nmax_data_bytes = 83", port=port)
        wait_for("a new session", lambda: other.chain()["peer_count"] > 0)
        wait_for("no warning", lambda: node.chain()["warnings"] == [] and node.chain()["peer_count"] > 0)


@pytest.mark.skipif(not os.environ.get("SYNOD_RESTORED_DELEGATE"), reason="it takes minutes; run ./test.sh --sweep restored-delegate")
@pytest.mark.parametrize("terms", ["none,orderly_turnover", "recommended"])
def test_finality_resumes_when_a_delegate_returns_beside_a_restored_one(tmp_path, terms):
    options = ["--engine", "dpos", "--nodes", "1", "--slot-time", "1s", "--terms", terms, "--seed", "restored"]
    write_spec(tmp_path, {"time": int(time.time()) - 3600}, *options)
    assert Network(tmp_path, *options).stop() == 0
    data, url = tmp_path / "data", f"http://127.0.0.1:{free_port()}"
    with contextlib.ExitStack() as stack:

        def start(name, folder, url, *arguments):
            command = [program(name), "run", "--data", folder, "--listen", url.removeprefix("http://"), *arguments]
            process = Process(command, tmp_path / f"{folder.name}-{name}.log")
            stack.callback(process.stop)
            wait_for(name, lambda: get(f"{url}/health/live").status == 200)
            process.url = url
            return process

        def validator(folder):
            files = ["--node-token-file", data / "nodes/1/token", "--passphrase-file", data / "validators/passphrase"]
            listen = f"http://127.0.0.1:{free_port()}"
            return start("synod-validator", folder, listen, "--node", url, "--payout", SOMEBODY, "--watch-slots", "0", *files)

        def finalizes():
            tip = get(f"{url}/v1/chain").json["height"]
            wait_for("finality", lambda: get(f"{url}/v1/chain").json["finalized"]["height"] > tip)

        start("synod-node", data / "nodes/1", url, "--network", data / "network.toml", "--trust-checkpoint", "tip")
        lost, other, _, paused = (validator(data / f"validators/{it}") for it in (1, 2, 3, 4))
        finalizes()
        lost.stop()
        run("synod-validator", "key", "restore", "--data", tmp_path / "new", "--node", url, *(data / "validators/1/keys").iterdir())
        restored = validator(tmp_path / "new")
        wait_for("its first block", lambda: get(f"{restored.url}/v1/status").json.get("last_error_code") == "withheld_votes")
        assert (probe(restored.url).status, probe(other.url).status) == (409, 200)

        absent, until = get(f"{paused.url}/v1/status").json["keys"][0]["delegate"], get(f"{url}/v1/validators").json["epoch"] + 20
        paused.stop()
        wait_for("20 rounds", lambda: get(f"{url}/v1/validators").json["epoch"] > until, patience=200)
        report = doctor("--node", url)[1]
        assert re.search(f"unreachable: {absent};.*Start them first.*votes only above", report), report
        validator(data / "validators/4")
        for _ in range(4):
            finalizes()
        assert [it["state"] for it in get(f"{url}/v1/validators").json["validators"]] == ["active"] * 4


@pytest.mark.skipif(not os.environ.get("SYNOD_RESTORED_DELEGATE"), reason="it takes minutes; run ./test.sh --sweep restored-delegate")
def test_a_delegate_unbonds_beside_a_restored_one(tmp_path):
    options = ["--engine", "dpos", "--nodes", "1", "--slot-time", "1s", "--terms", "recommended", "--seed", "restored"]
    write_spec(tmp_path, {"time": int(time.time()) - 3600}, *options)
    with contextlib.ExitStack() as stack:
        network = Network(tmp_path, *options)
        stack.callback(network.stop)
        stakers, folder = Stakers(network), tmp_path / "data/validators/1"
        key, *_, leaving = (get(f"{it['url']}/v1/status").json["keys"][0]["delegate"] for it in network.endpoints["validators"])

        def stop(validator):
            assert post(f"{validator['url']}/v1/stop", headers=bearer(validator["token"])).status == 200

        def finalizes():
            tip = stakers.chain()["height"]
            wait_for("finality", lambda: stakers.chain()["finalized"]["height"] > tip)

        finalizes()
        stop(network.endpoints["validators"][0])
        run("synod-validator", "key", "restore", "--data", tmp_path / "new", "--node", network.node(), *(folder / "keys").iterdir())
        assert network.stop() == 0
        shutil.rmtree(folder)
        for suffix in "", ".high-water":
            os.replace(tmp_path / f"new{suffix}", f"{folder}{suffix}")
        network.start()
        height = wait_for("its first block", lambda: validators(stakers)[key].get("votes_above_height"))

        wallet = network.endpoints["wallet"]
        sent = post(f"{wallet['url']}/v1/wallets/faucet/stake/unbond", {"delegate": leaving}, headers=bearer(wallet["token"]))
        assert sent.status == 201, sent.text
        wait_for("the release", lambda: leaving not in validators(stakers))
        assert network.stop() == 0
        network.start()
        node, (restored, other, _, leaver) = network.node(), network.endpoints["validators"]
        stop(leaver)
        finalizes()

        shown = Displays(stakers, key)
        listed = validators(stakers)[key]
        assert (listed["state"], listed["is_voter"], listed["is_online"]) == ("active", False, True)
        assert "no vote on finality" in shown.page() and f"above height {height}" in shown.page() and "empty" not in shown.page()
        assert "Not voting" in get(f"{network.pages}/validators").text
        assert f"only above height {height}" in shown.told("faucet") and stakers.status("faucet")["notices"] == []
        assert (probe(restored["url"]).status, probe(other["url"]).status) == (409, 200)
        code, report = doctor("--node", node)
        assert code == 0 and f"The key {key} seals, but votes only above height {height}" in report

        stop(restored)
        wait_for("its missed slots", lambda: validators(stakers)[key].get("is_online") is False)
        report = doctor("--node", node)[1]
        assert f"The key {key} has a seat, but does not seal; its operator can check it" in report and "empty" not in report
        finalizes()

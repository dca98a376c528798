"""Real responses match the OpenAPI documents under every engine: status, media type, schema, fields and error code.

The operations come from the served documents, so a new route is tested without a change here, unless it needs an object that
api_scenario.py does not create. `SYNOD_UPDATE_EXAMPLES=1` records the responses in openapi/examples."""

import contextlib
import copy
import os
import re
import shlex
import socket
import subprocess
import sys

import ledger_app
import pytest
from api_client import EVENTS, mismatches
from api_scenario import RECIPIENT, UNBONDING_BLOCKS, Scenario
from edited_spec import network_with
from network import PATIENCE_S, Network, program

ENGINES = {
    "pow": "--preset regtest --max-data-bytes 100000 --nodes 2",
    "pos": "--nodes 1 --validators 2 --epoch-slots 3",
    "dpos": "--nodes 1 --validators 3",
    "bft": "--nodes 4",
    "raft": "--nodes 3",
    "paxos": "--nodes 3",
}
STAKE, MEMBERS = {"pos", "dpos"}, {"bft", "raft", "paxos"}
HAS_HWI = sys.version_info < (3, 13)
# The paths that may be refused, except under these engines.
ONLY_UNDER = {
    r"/validators|/owners|/rewards/\{owner|/stake|/evidence|/duties|/missed-slots|/reward-pool|/v1/votes|/slot": STAKE,
    r"/member|/decide|/committed": MEMBERS,
    r"/finality": STAKE | MEMBERS,
    r"template|/signer-key": {"pow"},
    # They need a Lightning node. The explorer's own tests record their responses, and the linter validates those.
    r"/lightning/(channels/\{id|nodes/\{public_key)": set(),
}
# Endless binary streams; what only the scenario may call, because it opens a device or ends the network; and leases and
# faults, which need --test, and which test_shared_port.py and test_service_faults.py validate.
NOT_SWEPT = r"/api/v1/ws|/p2p/|/signers|/control/v1/stop|/control/v1/lease|/control/v1/faults"
# The operations that follow all other writes, in order.
LAST = ["renameWallet", "deleteWallet", "start", "startMining", "partNetwork", "healNetwork"]
LAST += ["saveSnapshot", "listSnapshots", "revertToSnapshot", "deleteSnapshot", "fillMempool"]


@contextlib.contextmanager
def running(engine, folder):
    options = ["--engine", engine, "--mine", "manual", "--seed", "1", "--log", "info", *ENGINES[engine].split()]
    if engine in STAKE:
        network = network_with(folder, {"unbonding_blocks": UNBONDING_BLOCKS}, *options, wallets=["customer=40btc"])
    else:
        network = Network(folder, *options, "--wallet", "customer=1btc")
    try:
        # The control API reads the log where `--detach` writes it.
        os.link(folder / "up.log", folder / "data/synod.log")
        yield Scenario(network)
    finally:
        assert network.stop() == 0


@pytest.fixture
def receiver():
    """The URL of a port that is reserved, and refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}/hook"


@pytest.fixture
def device(tmp_path, monkeypatch):
    hwi = tmp_path / "hwi"
    hwi.write_text(f'#!/bin/sh\nexec {shlex.join([sys.executable, ledger_app.__file__])} "$@"\n')
    hwi.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)


def is_offered(operation, engine):
    return all(engine in engines for pattern, engines in ONLY_UNDER.items() if re.search(pattern, operation["path"]))


def swept(api):
    return {name: it for name, it in api.operations.items() if not re.search(NOT_SWEPT, it["path"])}


def is_stream(operation):
    return EVENTS in operation["responses"].get("200", {}).get("content", {})


def read_everything(scenario, api, engine):
    """Sends each GET for a real object, and for one that does not exist."""
    for name, operation in swept(api).items():
        if operation["method"] != "get" or is_stream(operation):
            continue
        real = {key: it for key, it in scenario.objects.items() if f"{{{key}}}" in operation["path"] or key == "keys" in api.required(name)}
        earlier = api.examples.pop(name, None)
        status, value = api.send(name, **real)
        if earlier and (status != 200 or "validator" in real):
            api.examples[name] = earlier
        elif status != 200 and is_offered(operation, engine):
            api.faults.append(f"{api.name} {name} {real}: {status} {value}")
        for key, it in real.items():
            api.send(name, **real | {key: it[::-1] if isinstance(it, str) else 99_999})


def write_everything(api):
    """Sends the example of each write that the scenario did not make."""
    writes = {name: it for name, it in swept(api).items() if it["method"] != "get" and is_offered(it, "pow")}
    names = sorted(writes.keys() - api.examples.keys() - set(LAST), key=lambda it: (writes[it]["method"] == "delete", it))
    for name in names + [it for it in LAST if it in api.operations]:
        api.examples.pop(name, None)
        status, value = api.send(name)
        if status >= 300:
            api.faults.append(f"{api.name} {name}: {status} {value}")


def provoke_errors(wallet):
    """Sends the wallet's examples to wallets that are missing, empty, or without keys."""
    kept = copy.deepcopy(wallet.examples)
    empty = wallet("createTestWallet", {"alias": "empty"})["name"]
    descriptors = {key: it for key, it in wallet("getWallet", name=empty).items() if key.endswith("descriptor")}
    wallet("createWallet", {"name": "watching", **descriptors})
    for name, operation in swept(wallet).items():
        if "{name}" in operation["path"] and not is_stream(operation) and name not in [*LAST, "addWalletWebhook"]:
            for it in "missing", empty, "watching":
                wallet.send(name, **kept.get(name, {}).get("parameters", {}) | {"name": it})
    for address, amount_sat, code in (RECIPIENT, 1, "dust"), ("bcrt1q", 1000, "address-invalid"), (RECIPIENT, 10**15, "insufficient-funds"):
        assert wallet.send("createPayment", {"recipients": [{"address": address, "amount_sat": amount_sat}]})[1]["code"] == code
    wallet.examples = kept


def walk_through(api, folder):
    [commands] = re.findall(r"```sh\n(.*?)```", api.document["info"]["description"], re.S)
    path = os.path.dirname(program("synod")) + os.pathsep + os.environ["PATH"]
    environment = os.environ | {"SYNOD_DATA": str(folder / "data"), "PATH": path}
    done = subprocess.run(["sh", "-ec", commands], env=environment, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, (api.name, done.stdout, done.stderr)


@pytest.mark.ci_engines("pos", "raft")
@pytest.mark.parametrize("engine", ENGINES)
def test_every_operation_succeeds_on_real_objects_and_responds_as_documented(engine, tmp_path, receiver, device):
    with running(engine, tmp_path) as scenario:
        with contextlib.ExitStack() as streams:
            for api in scenario.services:
                for name in (name for name, it in swept(api).items() if is_stream(it)):
                    streams.enter_context(api.listening(name, **scenario.objects))
            scenario.pay()
        if engine in STAKE:
            scenario.stake()
        if engine == "pow":
            scenario.use_wallets()
            scenario.broadcast()
            scenario.mine_by_hand()
            if HAS_HWI:
                scenario.use_device()
        scenario.notify(receiver)
        for api in scenario.services:
            read_everything(scenario, api, engine)
            walk_through(api, tmp_path)
        if engine in MEMBERS:
            scenario.change_members()
        if engine in STAKE:
            write_everything(next(it for it in scenario.services if it.name == "validator"))
        if engine == "pow":
            scenario.customer("setWriters", scenario.wallet.example("setWriters") | {"wait": "pending"})
            scenario.customer("removeWalletWebhook", id=scenario.wallet_webhook)
            provoke_errors(scenario.wallet)
            scenario.manage_peers()
            scenario.act_as_peer()
            scenario.greet_member()
            for api in scenario.services:
                write_everything(api)
    services = scenario.services + scenario.others
    if replaced := os.environ.get("SYNOD_UPDATE_EXAMPLES"):
        for api in services:
            api.save_examples(tmp_path, replaced.split(","))
    faults = sorted({fault for api in services for fault in api.faults})
    assert not faults, "\n".join(faults)


@pytest.mark.parametrize("coin", [{}, {"amount_sat": None}, {"amount_sat": 1, "label": "rent"}])
def test_a_missing_mistyped_or_undocumented_field_is_a_mismatch(coin):
    schemas = {"Coin": {"required": ["amount_sat"], "properties": {"amount_sat": {"type": "integer"}}}}
    document = {"info": {"title": "Coins"}, "components": {"schemas": schemas}}
    coins = {"type": "array", "items": {"allOf": [{"$ref": "#/components/schemas/Coin"}]}}
    assert not mismatches(document, coins, [{"amount_sat": 1}])
    assert mismatches(document, coins, [coin])

"""Every stake operation in each state of a bond and of a delegation: the wallet previews and drafts only what the node accepts."""

import re

import pytest
from embit.bip32 import HDKey
from embit.psbt import PSBT
from embit.script import Witness, p2pkh
from synod_client import ControlError, Network
from synod_client.service import Service

from edited_spec import write_spec
from network import Person, Services, get, post

COIN, UNBONDING = 100_000_000, 64
MIN_BOND = 10 * COIN
ENGINES = {"pos": ["--epoch-slots=3"], "dpos": []}


class Stakers:
    """`bob` bonds a key, `carol` delegates to it, and `eve` tries to register it too."""

    def __init__(self, network, folder):
        self.network, self.node, self.faults, self.outcomes = network, network.endpoints["nodes"][0]["url"], [], set()
        self.service = Service(network.endpoints["wallet"]["url"], network.endpoints["wallet"]["token"])
        self.founders = [it["delegate"] for it in get(f"{self.node}/v1/validators").json["validators"]]
        user, options = Person(folder, Services(network.endpoints)), ["--passphrase-file", folder / "password", "--data", "key"]

        def key(*command):
            return dict(line.split()[:2] for line in user.run("synod-validator", "key", *command, *options).splitlines())

        self.key = key("new", "--node", self.node)
        self.proofs = {it: key("prove", "--owner", self.stake(it)["owner"])["proof"] for it in ("bob", "eve")}
        self.bond = {"delegate": self.key["key"], "anchor": self.key["anchor"], "amount_sat": 2 * MIN_BOND}

    def stake(self, name):
        return self.network.wallet(name).call("GET", "/stake")

    def send(self, name, verb, **body):
        return self.network.wallet(name).call("POST", f"/stake/{verb}", body)

    def operations(self, name):
        key, other = self.key["key"], self.founders[0]
        for extra in {}, {"amount_sat": MIN_BOND - 1}, {"commission_percent": 5}, *({"proof": it} for it in self.proofs.values()):
            yield "bond", self.bond | extra
        for amount_sat in 1, MIN_BOND:
            yield "delegate", {"delegate": key, "amount_sat": amount_sat}
        for extra in {}, {"commission_percent": 5}, *({"proof": it} for it in self.proofs.values()):
            yield "renew", extra
        yield "withdraw", {}
        for output in self.stake(name)["stake"]:
            named = {"outputs": [output["outpoint"]]}
            yield "withdraw", named
            for target in key, other:
                yield "redelegate", named | {"delegate": target}
            for extra in {}, *({"amount_sat": it} for it in (1, MIN_BOND, output["amount_sat"] - 1)):
                yield "unbond", named | extra

    def attempt(self, name, route, body):
        try:
            query = "" if route == "withdraw" else "?force=true"
            return self.network.wallet(name).call("POST", f"/stake/{route}{query}", body)
        except ControlError as error:
            return error

    def node_result(self, name, draft):
        """Abandons a draft, signs it with another library, and has the node test it."""
        self.network.wallet(name).call("DELETE", f"/psbts/{draft['txid']}")
        master = HDKey.from_string(self.service.call("GET", f"/v1/test-wallets/{name}/keys")["master_key"])
        psbt = PSBT.from_string(draft["psbt"])
        transaction = psbt.tx
        for index, spent in enumerate(psbt.inputs):
            [(public, origin)] = spent.bip32_derivations.items()
            digest = transaction.sighash_segwit(index, p2pkh(public), spent.utxo.value)
            signature = master.derive(origin.derivation).key.sign(digest).serialize() + b"\x01"
            # The only proprietary field of an input is the tag of its stake operation.
            transaction.vin[index].witness = Witness([signature, public.sec(), *spent.unknown.values()])
        return post(f"{self.node}/v1/transactions/test", transaction.serialize().hex()).json["code"]

    def enumerate(self, state, *names):
        for name in names:
            for verb, body in self.operations(name):
                preview, drafted = self.attempt(name, verb, body | {"dry_run": True}), self.attempt(name, "psbts", {verb: body})
                codes = [getattr(it, "code", None) for it in (preview, drafted)]
                rejection = None if codes[1] else self.node_result(name, drafted["psbts"][0])
                self.outcomes.add((verb, codes[0] is None))
                if codes[0] != codes[1] or rejection:
                    self.faults.append(f"{state}: {name}: {verb} {sorted(body)}: preview {codes[0]}, PSBT {codes[1]}, node {rejection}")

    def wait_as_told(self, name, verb, body):
        """Mines until the first block that a refusal names is next, and sends the operation."""
        refusal = self.attempt(name, verb, body | {"dry_run": True})
        told = re.search(r"before block (\d+)", getattr(refusal, "message", ""))
        assert told, "\n".join([str(refusal), *self.faults])
        self.network.mine(int(told[1]) - 2 - get(f"{self.node}/v1/chain").json["height"])
        assert f"before block {told[1]}" in self.attempt(name, verb, body | {"dry_run": True}).message
        self.network.mine()
        self.send(name, verb, **body)


def start(folder, engine, version):
    options = ["--mine=manual", f"--engine={engine}", "--nodes=1", "--validators=3", *ENGINES[engine]]
    write_spec(folder, {"rules_version": version, "unbonding_blocks": UNBONDING}, *options)
    return Network.up(folder, *options, *(f"--wallet={it}=100btc" for it in ("bob", "carol", "eve")))


@pytest.mark.parametrize(("engine", "version"), [("pos", 3), ("dpos", 3), ("pos", 1)])
def test_the_wallet_refuses_what_the_node_would(tmp_path, engine, version):
    with start(tmp_path, engine, version) as network:
        stakers = Stakers(network, tmp_path)
        key = stakers.key["key"]

        def step(state, name, verb, **body):
            stakers.send(name, verb, **body)
            stakers.enumerate(f"{state}, unconfirmed", name)
            network.mine()
            stakers.enumerate(state, name, "eve")

        stakers.enumerate("no bond", "bob")
        step("bonded", "bob", "bond", **stakers.bond)
        step("delegated", "carol", "delegate", delegate=key, amount_sat=3 * MIN_BOND)
        if version == 3:
            step("proven", "bob", "renew", proof=stakers.proofs["bob"])
            step("redelegated", "carol", "redelegate", **{"from": key, "delegate": stakers.founders[1]})
            step("partly unbonded", "carol", "unbond", delegate=stakers.founders[1], amount_sat=MIN_BOND)
        step("unbonding", "bob", "unbond", delegate=key)
        if (engine, version) == ("pos", 3):
            stakers.wait_as_told("carol", "redelegate", {"from": stakers.founders[1], "delegate": stakers.founders[0]})
        stakers.wait_as_told("bob", "withdraw", {"outputs": [it["outpoint"] for it in stakers.stake("bob")["stake"]]})
        network.mine()
        stakers.enumerate("withdrawn", "bob", "eve")
        assert stakers.faults == [], "\n".join(stakers.faults)
        assert {verb for verb, is_allowed in stakers.outcomes if is_allowed} >= {"bond", "delegate", "unbond"}


@pytest.mark.parametrize("engine", ENGINES)
def test_the_review_of_a_bond_says_whether_it_gets_a_seat(tmp_path, engine):
    options = ["--mine=manual", f"--engine={engine}", "--nodes=1", "--validators=2", "--terms=seats=2", *ENGINES[engine]]
    with Network.up(tmp_path, *options, "--wallet=carol=1000btc") as network:
        carol, listed = network.wallet("carol"), f"{network.endpoints['nodes'][0]['url']}/v1/validators"
        for founder in get(listed).json["validators"]:
            carol.call("POST", "/stake/delegate", {"delegate": founder["delegate"], "amount_sat": MIN_BOND})
        network.mine()
        last_sat = min(it["bond_sat"] + it["delegated_sat"] for it in get(listed).json["validators"])
        notes = {}
        for key, amount_sat in ("ab" * 20, last_sat - 1), ("cd" * 20, last_sat + 1):
            bond = {"delegate": key, "anchor": "ef" * 32, "amount_sat": amount_sat}
            notes[key] = " ".join(carol.call("POST", "/stake/bond", bond | {"dry_run": True})["notes"])
            carol.call("POST", "/stake/bond", bond)
            network.mine()
        states = {it["delegate"]: it["state"] for it in get(listed).json["validators"]}
        assert (states["ab" * 20], states["cd" * 20]) == ("standby", "pending")
        assert "gets no seat" in notes["ab" * 20] and "earns nothing" in notes["ab" * 20]
        assert "gets a seat" in notes["cd" * 20]

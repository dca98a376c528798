"""Neither party loses coins by following the swap in docs/contracts.md."""

import contextlib
import json
import time

import pytest

import documented
from reader import Reader

COMMANDS = [command for command in documented.typed("docs/contracts.md") if command.section.endswith("Swap")]
FIRST_CLAIM = next(index for index, command in enumerate(COMMANDS) if "contract spend" in command.text)


def run(reader, party, text, expected=0):
    code, output = reader.type(text, party)
    assert code == expected, f"{text}\n{output}"
    return output


def refund(reader, party, file, expected):
    run(reader, party, f"synod-wallet contract spend {file} --to $(synod-wallet address new) --branch sender", expected)


def pass_hours(reader, hours):
    """The median time past follows the clock six blocks later."""
    run(reader, None, f"synod time advance {hours}h && synod mine 6")


def balances(reader):
    return [json.loads(run(reader, party, "synod-wallet balance --json"))["data"]["total_sat"] for party in ("alice", "bob")]


@pytest.fixture
def funded(tmp_path):
    reader = Reader(tmp_path)
    try:
        run(reader, None, "synod up --detach --test --nodes 1")
        run(reader, None, f"synod time set {int(time.time()) + 600}")
        for command in COMMANDS[:FIRST_CLAIM]:
            # This network mines only on request.
            run(reader, command.machine, command.text.replace(" --wait", " && synod mine"))
        yield reader
    finally:
        with contextlib.closing(reader):
            run(reader, None, "synod down")


def test_bob_has_time_to_claim_even_if_alice_claims_late(funded):
    run(funded, None, "synod mine 290")
    pass_hours(funded, 23)
    refund(funded, "bob", "to-alice.json", 5)
    claim, *rest = COMMANDS[FIRST_CLAIM:]
    run(funded, claim.machine, claim.text)
    pass_hours(funded, 20)
    refund(funded, "alice", "to-bob.json", 5)
    for command in rest:
        run(funded, command.machine, command.text)
    assert balances(funded) == pytest.approx([60_000_000, 40_000_000], abs=10_000)


def test_without_a_claim_bob_gets_his_refund_before_alice(funded):
    pass_hours(funded, 25)
    refund(funded, "alice", "to-bob.json", 5)
    refund(funded, "bob", "to-alice.json", 0)
    pass_hours(funded, 25)
    refund(funded, "alice", "to-bob.json", 0)
    assert balances(funded) == pytest.approx([50_000_000, 50_000_000], abs=10_000)

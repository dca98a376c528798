"""An operator's mistake costs no final block, and the printed advice makes the network work again.

SYNOD_OPERATOR_SEEDS is the number of random plans for each engine, and SYNOD_OPERATOR_FIRST_SEED the first seed.
"""

import contextlib
import os
import random

import pytest
from founders import TOLERATES_ONE, Founders
from network import wait_for
from test_restarts import STAKED, doctor

FIRST_SEED = int(os.environ.get("SYNOD_OPERATOR_FIRST_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SYNOD_OPERATOR_SEEDS", "1")))
# With stake, or with faults that take time to be reported, a plan takes minutes on the real clock.
IS_EXTENDED = "SYNOD_OPERATOR_SEEDS" in os.environ
ENGINES = ["pow", "raft", *[*STAKED, "bft", "paxos"] * IS_EXTENDED]
# These networks adopt the recommended terms later.
WITHOUT_TERMS = ["--terms", "none"]


@contextlib.contextmanager
def founded(folder, engine, count, *options):
    network = Founders(folder, engine)
    try:
        network.found(count, *options)
        yield network
    finally:
        for founder in network.all:
            founder.kill()
        for link in {link for founder in network.all for link in founder.links}:
            link.close()


def random_plan(engine, seed):
    """Returns the number of founders and the steps. A fault that lasts comes last."""
    draw = random.Random(f"{engine} {seed}")
    count = 2 + (seed - 1) % 3

    def some(least):
        return draw.sample(range(count), draw.randint(least, count))

    def amendments(*terms):
        return [("amend", it, some(1), some(0) * draw.randint(0, 1)) for it in terms[: draw.randint(1, 2)]]

    if engine == "pow":
        plan = amendments("recommended", "half_life_s=900")
        extras = [("mine_with_fast_clock", draw.randrange(count), draw.choice([1, 8]))]
    elif engine in STAKED:
        plan = amendments("recommended", f"seats={10 * count},reward_interval_blocks=3")
        plan.append(("amend_above_final", "reward_interval_blocks=5"))
        extras = [("restart_validator", draw.randrange(count)), ("restore_key", draw.randrange(count))]
    else:
        plan, extras = [("admit",)], []
    plan += [step for step in [*extras, ("reindex", draw.randrange(count))] if draw.random() < 0.5]
    tolerates_one = count + (("admit",) in plan) >= TOLERATES_ONE[engine]
    last = draw.choice([("freeze_one",)] * tolerates_one + [("lose_half",)] * (engine != "pow"))
    # A validator whose clock was ahead waits until that time has come. A miner's fast clock has its own step.
    offsets_s = [-8 * 3600, *{"pow": [], "pos": [30], "dpos": [30]}.get(engine, [8 * 3600])]
    at = draw.randrange(count)
    faults = [("fill_disk", at), ("cut_off", at), *[("set_wrong_clock", at, it) for it in offsets_s]]
    faults += [("boot_with_fast_clock", at, 30)] * (engine in STAKED)
    return count, [*plan, *(draw.sample(faults, len(faults)) if IS_EXTENDED else faults[:1]), last]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("seed", SEEDS)
def test_random_mistakes_end_in_a_working_network(tmp_path, engine, seed):
    count, plan = random_plan(engine, seed)
    with founded(tmp_path, engine, count, *WITHOUT_TERMS) as network:
        network.settle()
        for step, *arguments in plan:
            print(step, *arguments)
            getattr(network, step)(*arguments)
            network.settle()


def test_a_quorum_that_misses_an_amendment_keeps_its_final_blocks_unless_it_insists(tmp_path):
    with founded(tmp_path, "dpos", 2, *WITHOUT_TERMS) as network:
        network.amend("recommended", late=[0, 1])
        assert network.followed == ["a later height"]
        network.settle()
        alice, missed = network.all[0], tmp_path / "1.toml"
        for founder in network.all:
            founder.kill()
        assert "add --accept-older" in alice.adopt(missed)
        assert not (alice.data / "reindex").exists() and not (alice.data / "replaced").exists()
        alice.start(missed, "--reindex", "--accept-older")
        assert alice.chain()["height"] < max(network.finals)


def test_a_delegate_that_discarded_its_blocks_is_told_how_to_resume_sealing(tmp_path):
    with founded(tmp_path, "dpos", 2, *WITHOUT_TERMS) as network:
        network.settle()
        alice, bob = network.all
        # Without Alice's blocks, the chain cannot overtake Bob's branch by chance.
        alice.kill()
        height = bob.chain()["height"] + 3
        network.spec = network.amended("recommended", height)
        alice.start(network.spec)
        wait_for("blocks under the former terms", lambda: bob.chain()["height"] > height)
        assert bob.adopt(network.spec) == ""
        wait_for("the advice", lambda: "recover --resume-sealing" in doctor("--validator", bob.validator_url)[1])
        network.follow_doctor()
        assert network.followed == ["--resume-sealing"]
        network.settle()


@pytest.mark.parametrize("has_valid_blocks", [False, True])
def test_a_miner_whose_clock_was_fast_returns_to_the_network(tmp_path, has_valid_blocks):
    with founded(tmp_path, "pow", 2) as network:
        if has_valid_blocks:
            network.settle()
        network.mine_with_fast_clock(1, hours=8)
        assert network.all[1].chain()["height"] < 20
        network.settle()

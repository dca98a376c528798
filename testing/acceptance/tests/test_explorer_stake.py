"""Every amount of the explorer's stake history, recomputed from the node's raw blocks."""

import collections
import io
import re
import time

import pytest
from browsed import operate
from edited_spec import network_with
from embit import compact, hashes
from embit.networks import NETWORKS
from embit.transaction import Transaction
from network import Person, bearer, get, post
from test_stake_amendment import COIN, Stakers

UNBONDING = 64
# Rewards are in coinbases, so they are locked for the longer of the two.
MATURITY = 70
Stake = collections.namedtuple("Stake", "is_bonded owner delegate sat height is_reward")


class Blocks:
    """Reads the chain with a third-party decoder."""

    def __init__(self, network):
        self.height = get(f"{network.node()}/v1/chain").json["height"]
        self.proposed, self.rewards = collections.defaultdict(list), collections.defaultdict(list)
        self.earned, self.allocated = collections.Counter(), collections.Counter()
        self.unspent, self.lost = {}, collections.Counter()
        for height, transactions in raw_blocks(network, self.height):
            for position, transaction in enumerate(transactions):
                self.add(transaction, height, position == 0)

    def add(self, transaction, height, is_coinbase):
        spent = [self.unspent.pop((it.txid.hex(), it.vout), None) for it in transaction.vin]
        created = []
        for vout, output in enumerate(transaction.vout):
            if found := re.fullmatch("5([23])28(.{40})(.{40})", output.script_pubkey.data.hex()):
                created.append(Stake(found[1] == "2", found[2], found[3], output.value, height, is_coinbase and found[1] == "3"))
                self.unspent[transaction.txid().hex(), vout] = created[-1]
        if all(spent) and transaction.vin[0].witness.items[-1] == b"\x02":
            for sign, stakes in ((1, spent), (-1, created)):
                for stake in stakes:
                    self.lost[stake.owner] += sign * stake.sat
        seal = b"".join(output.script_pubkey.data for output in transaction.vout).partition(b"SEAL\x01")[2]
        for output in transaction.vout if is_coinbase else ():
            if output.script_pubkey.script_type():
                (self.earned if seal[0] else self.allocated)[output.script_pubkey.address(NETWORKS["regtest"])] += output.value
        if is_coinbase and seal[0] != 0:
            slot, delegate = int.from_bytes(seal[1:9], "little"), hashes.hash160(b"\x02" + seal[53:85]).hex()
            paid = sum(output.value for output in transaction.vout)
            self.proposed[delegate].insert(0, (height, slot, paid, sum(stake.sat for stake in created)))
            for stake in created:
                self.rewards[stake.owner].insert(0, (height, delegate, stake.sat))


def raw_blocks(network, last):
    height = 1
    while height <= last:
        body = io.BytesIO(get(f"{network.node()}/v1/chain/blocks?from={height}").body)
        while body.read(4 + 80):
            yield height, [Transaction.read_from(body) for _ in range(compact.read_from(body))]
            height += 1


def rows(url, *fields):
    """Reads some fields of every item of a paged list."""
    found, cursor = [], ""
    while cursor is not None:
        page = get(f"{url}?limit=25{cursor}").json
        found += [tuple(item[field] for field in fields) for item in page["items"]]
        cursor = page["next_cursor"] and f"&cursor={page['next_cursor']}"
    return found


def shown_sat(html, label):
    return int(re.sub(r"\D", "", re.search(rf'<dt>{label}</dt><dd><span class="amount" title="([^"]+)', html)[1]))


def check_income(url, payments):
    """`payments` have a height first and satoshis third."""
    periods = rows(f"{url}/income", "height", "total_sat", "reward_sat")
    assert all(total == sum(it[2] for it in payments if it[0] <= height) for height, total, _ in periods)
    assert sum(sat for *_, sat in periods) == sum(it[2] for it in payments)
    assert get(f"{url}/income?to=2020-12-31").json["items"] == []
    (middle,) = rows(f"{url}/income", "time")[len(periods) // 2]
    for bound in ("from", "to"):
        query = time.strftime(f"{bound}=%Y-%m-%dT%H:%M:%SZ", time.gmtime(middle))
        earned = sum(item["reward_sat"] for item in get(f"{url}/income?{query}").json["items"])
        assert earned == get(f"{url}/statement?{query}").json["totals"]["rewards_sat"]


def check_statement(url, rewards_sat, stakes):
    """Returns what was lost to slashing."""
    totals = get(f"{url}/statement").json["totals"]
    *amounts, balances = zip(*rows(f"{url}/statement", "reward_sat", "transfer_sat", "slashed_sat", "balance_sat"), strict=True)
    assert [sum(column) for column in amounts] == [totals["rewards_sat"], totals["transfers_sat"], totals["slashed_sat"]]
    assert totals["rewards_sat"] == rewards_sat
    assert totals["closing_sat"] == balances[-1] == sum(stake.sat for stake in stakes)
    return totals["slashed_sat"]


def check_validator(network, blocks, listed):
    delegate, history = listed["delegate"], listed["history"]
    url, proposed = f"{network.pages}/v1/validators/{delegate}", blocks.proposed[delegate]
    assert rows(f"{url}/blocks", "height", "slot", "reward_sat", "shared_sat") == proposed
    paid, shared = (sum(it[column] for it in proposed) for column in (2, 3))
    assert (history["blocks"], history["rewards_sat"], history["shared_sat"]) == (len(proposed), paid, shared)
    html = get(f"{network.pages}/validator/{delegate}").text
    assert [shown_sat(html, label) for label in ("Rewards", "To the validator", "To delegators")] == [paid, paid - shared, shared]
    check_income(url, proposed)
    check_statement(url, paid, [stake for stake in blocks.unspent.values() if stake.delegate == delegate])
    bonded = collections.Counter()
    for stake in blocks.unspent.values():
        if stake.is_bonded and stake.delegate == delegate:
            bonded[stake.owner] += stake.sat
    delegators = {(owner, sat, sum(it[2] for it in blocks.rewards[owner] if it[1] == delegate)) for owner, sat in bonded.items()}
    assert set(rows(f"{url}/delegators", "owner", "bonded_sat", "rewards_sat")) == delegators
    rates = [percent for percent, first in rows(f"{url}/commissions", "percent", "from_height") if first and first <= blocks.height + 1]
    assert listed["commission_percent"] in (rates[0], None)
    missed = [slot for (slot,) in rows(f"{url}/missed-slots", "slot")]
    assert len(missed) == history["missed_slots"]
    return missed


def check_owner(network, blocks, owner):
    url, rewards = f"{network.pages}/v1/owners/{owner}", blocks.rewards[owner]
    assert rows(f"{url}/rewards", "height", "delegate", "amount_sat") == rewards
    check_income(url, rewards)
    owned = [stake for stake in blocks.unspent.values() if stake.owner == owner]
    assert check_statement(url, sum(it[2] for it in rewards), owned) == blocks.lost[owner]
    sums, outputs = collections.Counter(slashed_sat=blocks.lost[owner], rewards_sat=sum(it[2] for it in rewards)), set()
    for outpoint, stake in blocks.unspent.items():
        if stake.owner == owner:
            names = ("locked_rewards_sat", "released_rewards_sat") if stake.is_reward else ("unbonding_sat", "released_sat")
            release = stake.height + (MATURITY if stake.is_reward else UNBONDING)
            sums["bonded_sat" if stake.is_bonded else names[release <= blocks.height + 1]] += stake.sat
            if not stake.is_reward:
                outputs.add((*outpoint, stake.sat, None if stake.is_bonded else release))
    sums["withdrawn_rewards_sat"] = sums["rewards_sat"] - sums["locked_rewards_sat"] - sums["released_rewards_sat"]
    assert +collections.Counter(get(url).json["totals"]) == +sums
    listed = rows(f"{url}/outputs", "txid", "vout", "amount_sat", "release")
    assert {(*fields, release and release["height"]) for *fields, release in listed} == outputs
    html = get(f"{network.pages}/owner/{owner}").text
    for label, name in (("Earned", "rewards_sat"), ("Unbonding", "unbonding_sat"), ("Lost to slashing", "slashed_sat")):
        assert shown_sat(html, label) == sums[name]


def check_allocation(network, blocks):
    """What the founding blocks pay is part of the supply, and of no reward."""
    assert blocks.allocated
    for address in list(blocks.allocated)[:3]:
        assert get(f"{network.pages}/v1/addresses/{address}/statement").json["totals"]["rewards_sat"] == blocks.earned[address]
    rewards = [it[2] for proposed in blocks.proposed.values() for it in proposed]
    assert get(f"{network.api}/v1/mining/reward-stats/{blocks.height}").json["totalReward"] == str(sum(rewards))
    assert sum(it["block_count"] for it in get(f"{network.pages}/v1/miners").json["items"]) == len(rewards)
    assert get(f"{network.api}/v1/backend-info").json["supply_sat"] == get(f"{network.node()}/v1/state").json["supply_sat"]


def check_all(network):
    blocks = Blocks(network)
    check_allocation(network, blocks)
    missed = [slot for listed in validators(network).values() for slot in check_validator(network, blocks, listed)]
    sealed = [it[1] for proposed in blocks.proposed.values() for it in proposed]
    assert sorted(missed + sealed) == list(range(min(sealed), max(sealed) + 1))
    assert missed
    for owner in {stake.owner for stake in blocks.unspent.values()} | set(blocks.rewards):
        check_owner(network, blocks, owner)
    return blocks


def validators(network):
    return {row["name"]: row for row in get(f"{network.pages}/v1/validators").json["validators"]}


def start(folder, engine, version, count):
    options = ["--mine", "manual", "--engine", engine, "--nodes", "1", "--validators", str(count), "--seed", "history"]
    options += ["--epoch-slots", "4"] if engine == "pos" else []
    settings = {"rules_version": version, "unbonding_blocks": UNBONDING, "slash_percent": 10, "initial_sat": COIN // 100}
    settings["coinbase_maturity"] = MATURITY
    return Stakers(network_with(folder, settings, *options, wallets=["alice=31btc", "bob=11btc", "carol=21btc"]))


def stake_and_slash(stakers, version):
    """Alice and Carol delegate, and Bob registers a key and is slashed."""
    network = stakers.network
    first, second = (validators(network)[f"validator-{number}"]["delegate"] for number in (1, 2))
    for wallet, delegate in (("alice", first), ("alice", second), ("carol", first)):
        stakers.send(wallet, "delegate", delegate=delegate, amount_sat=10 * COIN)
    terms = {"commission_percent": 8} if version > 1 else {}
    stakers.send("bob", "bond", delegate=stakers.key["key"], anchor=stakers.key["anchor"], amount_sat=10 * COIN, **terms)
    declared = [(8 if version > 1 else 100, stakers.chain()["height"] + 1)]
    stakers.delegate("carol")
    if version == 3:
        for percent in (30, 6, 20):
            stakers.send("bob", "renew", commission_percent=percent)
        height = stakers.chain()["height"]
        declared[:0] = [(20, height + UNBONDING), (6, height), (30, None)]
    assert rows(f"{network.pages}/v1/validators/{stakers.key['delegate']}/commissions", "percent", "from_height") == declared
    stakers.mine(20)
    node = network.endpoints["nodes"][0]
    assert post(f"{node['url']}/v1/evidence", stakers.double_vote(), headers=bearer(node["token"])).status < 300
    stakers.mine(2)
    return first, second


def stop_validator(network):
    operate(network, action="stop-producer", producer="validator-3")
    network.control.mine(10)
    listed = validators(network)
    assert [listed[f"validator-{number}"]["history"]["is_online"] for number in (1, 2, 3)] == [True, True, False]
    assert ">Offline<" in get(f"{network.pages}/validator/{listed['validator-3']['delegate']}").text


@pytest.mark.parametrize(("engine", "version"), [("pos", 3), ("dpos", 2), ("pos", 1)])
def test_each_amount_matches_the_blocks(tmp_path, engine, version):
    stakers = start(tmp_path, engine, version, 4 if engine == "dpos" else 2)
    network = stakers.network
    try:
        first, second = stake_and_slash(stakers, version)
        # Under pos, every requested block would wait for the vote of a stopped validator.
        if engine == "dpos":
            stop_validator(network)
        else:
            network.control.advance_time(10)
            stakers.mine(2)
        owners = {name: stakers.status(name)["owner"] for name in ("alice", "bob", "carol")}
        slashed = {(owners[name], COIN) for name in (["bob", "carol"] if engine == "pos" else ["bob"])}
        assert set(rows(f"{network.pages}/v1/validators/{stakers.key['delegate']}/slashings", "owner", "amount_sat")) == slashed
        assert bool(check_all(network).rewards[owners["alice"]]) == (version > 1)
        if version == 3:
            network.control.save_snapshot("before")
            move_and_withdraw(stakers, first, second, owners["alice"])
            check_all(network)
            network.control.revert("before")
            stakers.mine(2)
            check_all(network)
    finally:
        assert network.stop() == 0


def test_a_delegator_is_warned_of_a_copied_name_and_a_stopped_validator(tmp_path):
    stakers = start(tmp_path, "dpos", 3, 4)
    network = stakers.network
    try:
        original, copy = validators(network)["validator-3"]["delegate"], stakers.key["delegate"]
        stakers.send("alice", "delegate", delegate=original, amount_sat=10 * COIN)
        stop_validator(network)
        stakers.send("bob", "bond", delegate=copy, anchor=stakers.key["anchor"], amount_sat=10 * COIN, name="validator-3")
        found = get(f"{network.pages}/v1/search?q=validator-3").json
        assert {item["id"] for item in found["items"]} == {original, copy}
        assert "key hash" in found["warning"]
        assert copy[:6] in re.sub("<[^>]*>", "", get(f"{network.pages}/validators").text)
        assert ">Offline<" in get(f"{network.pages}/owner/{stakers.status('alice')['owner']}").text
        listed = Person(tmp_path, network).hot("stake", "validators").splitlines()
        assert [line.split()[0] for line in listed if "offline" in line] == [original]
        assert [get(f"{network.pages}{path}?cursor={'11' * 20}").status for path in ("/v1/validators", "/validators")] == [410, 200]
    finally:
        assert network.stop() == 0


def move_and_withdraw(stakers, first, second, owner):
    stakers.send("alice", "unbond", delegate=first)
    stakers.send("alice", "redelegate", delegate=first, **{"from": second})
    events = rows(f"{stakers.network.pages}/v1/owners/{owner}/events", "kind", "delegate", "amount_sat", "txid")
    unbonding = stakers.status("alice")["unbonding_sat"]
    moved = [("redelegate_in", first, 10 * COIN), ("redelegate_out", second, 10 * COIN), ("unbond", first, unbonding)]
    assert [event[:3] for event in events] == [*moved, ("delegate", second, 10 * COIN), ("delegate", first, 10 * COIN)]
    assert re.search(rf'Stake of <a [^>]*"/owner/{owner}".*?>validator-1<', get(f"{stakers.network.pages}/tx/{events[-1][3]}").text)
    stakers.mine(UNBONDING)
    stakers.send("alice", "withdraw")
    assert get(f"{stakers.network.pages}/v1/owners/{owner}").json["totals"]["withdrawn_rewards_sat"] > 0

"""What keeps a wallet from paying twice or too late, and a ledger closed: for test_released_safeguards.py."""

import functools
from pathlib import Path
from types import SimpleNamespace

from network import SOMEBODY, Network, Node, Person, bearer, post, wait_for
from release_data.recording import absent_receiver, fund, kept_network, save
from release_data.wallet_service import MANUAL
from released import PASSWORD
from test_released_safeguards import CLAIM, WATCHED, ask_faucet, open_steps

# Beyond the default gap limit.
FAR_INDEX = 700


def lock_swap(network: Network, person: Person) -> None:
    """Leaves a funded swap whose secret was made here, and whose refund is open."""
    digest = person.hot("-w", "trader", "contract", "secret", "files/swap.secret").strip()
    receiver, sender = (person.hot("-w", name, "contract", "key").strip() for name in ("trader", "old"))
    terms = ["--template=swap", f"--key=receiver={receiver}", f"--key=sender={sender}", f"--hash={digest}", "--delay=1"]
    contract = person.json("-w", "trader", "contract", "compile", *terms, "-o", "files/swap.json")
    network.faucet(contract["address"], 1_000_000)
    network.control.mine()
    person.hot(*CLAIM, "--dry-run", "--allow-unsafe-claim")


def sign_cold(network: Network, person: Person) -> None:
    """Leaves a keystore that has signed a payment, the PSBT of its fee bump, and a watch-only file that must look far ahead."""
    vault = functools.partial(person.hot, "-w", "vault")
    person.cold("create", "vault")
    person.cold("export", "watch-only", "-o", "vault.json")
    person.hot("create", "vault", "--watch-only", "vault.json")
    network.faucet(vault("address", "new", "--min-index", str(FAR_INDEX)).strip(), 1_000_000)
    network.control.mine()
    vault("psbt", "create", "--to", f"{SOMEBODY}:70000sat", "--fee-rate", "2", "-o", "paid.psbt")
    person.cold("psbt", "sign", "paid.psbt", "-o", "paid.signed", "--yes")
    vault("export", "watch-only", "-o", "files/vault.json")
    vault("bump", person.hot("tx", "broadcast", "paid.signed").strip(), "--fee-rate", "9", "-o", "files/bump.psbt")


def begin_restore(person: Person) -> list[str]:
    """Leaves a restore whose highest index was given, with one of two payouts repeated; returns its open steps."""
    shop = functools.partial(person.hot, "-w", "shop")
    order = functools.partial(shop, "payout", "add", "--to", f"{SOMEBODY}:40000sat", "--request-id")
    for key in "refunded", "repeated":
        order(key)
    shop("payout", "queue", "--restored")
    shop("reconcile", "--waive-move")
    order("repeated")
    shop("address", "new", "--min-index", "10")
    return open_steps(person)


def safeguards(folder: Path) -> None:
    with kept_network(folder / "net", *MANUAL) as network:
        save(folder, "faucet", ask_faucet(network))
        person = Person(folder, network, PASSWORD)
        for name in "trader", "old", "shop":
            person.hot("create", name)
        for name in "old", "shop":
            fund(network, person, name)
        lock_swap(network, person)
        person.hot("-w", "old", "retire", "--to", "trader", "-o", "move.psbt")
        save(folder, "steps", begin_restore(person))
        sign_cold(network, person)
        save(folder, "unused", person.hot("-w", "trader", "address", "unused"))
        subscription, token = {"url": absent_receiver(), "address": WATCHED}, bearer(network.endpoints["control"]["token"])
        save(folder, "signing_secret", post(f"{network.pages}/v1/webhooks", subscription, headers=token).json["secret"])


def consortium(folder: Path) -> None:
    """Leaves the only member of a closed network, and the key of its listed follower."""
    spec, machines = folder / "files/network.toml", ("member", "follower")
    spec.parent.mkdir()
    run = functools.partial(Person(folder, SimpleNamespace(api=""), PASSWORD).run, "synod-node")
    member, follower = (run("member", "--data", f"{name}/data").strip() for name in machines)
    run("create-network", "--data=member/data", "--engine=raft", f"--member={member}", f"--fee-address={SOMEBODY}", spec)
    (folder / "member/data/followers").write_text(f"{follower} # the auditor\n")
    node = Node(folder / "member", spec)
    try:
        wait_for("a final block", lambda: (node.chain()["finalized"] or {}).get("height"))
        save(folder, "chain_id", node.chain()["chain_id"])
    finally:
        assert node.stop() == 0
    (folder / "member/node.log").unlink()

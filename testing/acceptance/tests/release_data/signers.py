"""Cold keystores that have signed, and further PSBTs that only their memory tells apart: for test_released_signers.py."""

import tempfile
from pathlib import Path

from network import SOMEBODY, Network, Person
from release_data.recording import fund
from released import PASSWORD


def signers(folder: Path) -> None:
    home = folder / "signers"
    home.mkdir()
    # Of the network and the watch-only wallets, nothing is kept.
    with tempfile.TemporaryDirectory() as scratch:
        network = Network(Path(scratch), "--preset", "regtest", "--nodes", "1", "--mine", "manual")
        try:
            person = Person(home, network, PASSWORD)
            person.environment["SYNOD_WALLET_DIR"] = f"{scratch}/hot"
            sign(network, person)
        finally:
            assert network.stop() == 0


def sign(network: Network, person: Person) -> None:
    for name in "solo", "partner":
        person.cold("create", name)
    person.cold("-w", "solo", "export", "watch-only", "-o", "solo.json")
    person.hot("create", "solo", "--watch-only", "solo.json")
    keys = [f"--key={person.cold('-w', name, 'export', 'key').strip()}" for name in ("solo", "partner")]
    for create in person.cold, person.hot:
        create("create", "shared", "--multisig", "2", *keys)
    for name in ["solo", "shared"] * 3:
        fund(network, person, name)
    network.control.mine()

    for name, reference in {"paid": "INV-1", "same-reference": "INV-1", "other-reference": "INV-2"}.items():
        person.hot("-w", "solo", "psbt", "create", "--to", f"{SOMEBODY}:50000sat", "--reference", reference, "-o", f"{name}.psbt", "--yes")
    for index in 9_000, 18_000, 27_000:
        address = person.hot("-w", "shared", "address", "new", "--min-index", str(index)).strip()
        person.hot("-w", "shared", "psbt", "create", "--to", f"{address}:50000sat", "-o", f"index-{index}.psbt", "--yes")
    person.cold("-w", "solo", "psbt", "sign", "paid.psbt", "--yes")
    person.cold("-w", "shared", "psbt", "sign", "index-9000.psbt", "--yes")

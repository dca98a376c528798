"""Usage: python -m release_data, with a release's programs in $SYNOD_BIN.

$SYNOD_ARCHIVES names archives to add to a set that exists.
"""

import functools
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import released
from network import program
from release_data import chains, features, invoices, killed, proofs, restores, safeguards, signers, wallet_service

MAX_BYTES = 3_000_000
ARCHIVES = {engine: functools.partial(chains.chain, engine) for engine in chains.ENGINES} | {
    "cold": chains.cold_wallets,
    "features": features.features,
    "service": wallet_service.service,
    "accounts": wallet_service.accounts,
    "terms": wallet_service.terms,
    "proofs": proofs.proofs,
    "invoices": invoices.invoices,
    "signers": signers.signers,
    "safeguards": safeguards.safeguards,
    "consortium": safeguards.consortium,
    "killed": killed.killed,
    "restores": restores.restores,
}


def anonymous(member: tarfile.TarInfo) -> tarfile.TarInfo:
    member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
    return member


def make(output: Path, names: list[str]) -> None:
    facts_file = output / "facts.json"
    facts = json.loads(facts_file.read_text()) if facts_file.exists() else {}
    for name in names:
        print(name, flush=True)
        with tempfile.TemporaryDirectory() as folder, tarfile.open(output / f"{name}.tar.xz", "w:xz") as archive:
            facts |= ARCHIVES[name](Path(folder)) or {}
            # The loose files beside the directories are logs, keys in transit and the password.
            for directory in sorted(filter(Path.is_dir, Path(folder).iterdir())):
                archive.add(directory, directory.name, filter=anonymous)
    facts_file.write_text(json.dumps(facts, sort_keys=True) + "\n")


def main() -> None:
    version = subprocess.check_output([program("synod"), "--version"], text=True).split()[1]
    destination = released.COMMITTED / version
    added = os.environ.get("SYNOD_ARCHIVES", "").split()
    if destination.exists() and not added:
        sys.exit(f"{destination} exists, and the data of a release never changes; set SYNOD_BIN to the programs of a new release")
    missing = [name for name in ARCHIVES if not (destination / f"{name}.tar.xz").exists()]
    if added and not (destination.exists() and set(added) <= set(missing)):
        sys.exit(f"SYNOD_ARCHIVES can only add what an existing set lacks; {destination} lacks: {' '.join(missing) or 'nothing'}")
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder, version)
        if added:
            shutil.copytree(destination, output)
        else:
            output.mkdir()
        make(output, added or missing)
        size = sum(path.stat().st_size for path in output.iterdir())
        if size > MAX_BYTES:
            sys.exit(f"the data has {size:,} bytes, but every clone gets it, so the limit is {MAX_BYTES:,}")
        shutil.copytree(output, destination, dirs_exist_ok=True)
    print(f"{destination}: {size:,} bytes")


main()

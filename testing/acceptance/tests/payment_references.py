"""Writes and reads references as docs/adr/0041 describes them. No code is shared with the wallet."""

import hashlib
from collections.abc import Iterable

from bitcoin.core import CTransaction
from bitcoin.core.script import OP_RETURN, CScript

PREFIX = b"SYNF\x01"


def script_hash(script: bytes) -> bytes:
    return hashlib.sha256(script).digest()[:8]


def data_script(entries: Iterable[tuple[bytes, bytes]]) -> bytes:
    """Encodes pairs of an output script and a text, which need not be valid."""
    return bytes(CScript([OP_RETURN, PREFIX + b"".join(script_hash(script) + bytes([len(text)]) + text for script, text in entries)]))


def references(transaction: CTransaction) -> dict[bytes, str]:
    """Returns the references by output script. Fails unless each entry fits exactly one output, as those of our wallet must."""
    scripts, found = [bytes(it.scriptPubKey) for it in transaction.vout], dict[bytes, str]()
    for script in scripts:
        if script[0] == OP_RETURN and PREFIX in script[:11]:
            _, data = CScript(script)
            data = data.removeprefix(PREFIX)
            while data:
                [paid] = (it for it in scripts if script_hash(it) == data[:8])
                end = 9 + data[8]
                found[paid], data = data[9:end].decode(), data[end:]
    return found

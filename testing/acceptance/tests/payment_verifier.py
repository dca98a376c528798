"""Verifies the proof of a payment as wallet/FORMATS.md describes it, with only the standard library."""

import hashlib
import io

P = 2**256 - 2**32 - 977
N = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
GENERATOR_X = 0x79BE667EF9DCBBAC55A06295CE870B07029BFCDB2DCE28D959F2815B16F81798


def require(condition, what):
    if not condition:
        raise ValueError(f"invalid {what}")


def sha256d(data):
    return hashlib.sha256(hashlib.sha256(data).digest()).digest()


def tagged_hash(tag, data):
    return hashlib.sha256(2 * hashlib.sha256(tag.encode()).digest() + data).digest()


def add(a, b):
    """Adds points of secp256k1; None is the point at infinity."""
    if not a or not b:
        return a or b
    if a[0] == b[0] and a != b:
        return None
    slope = 3 * a[0] ** 2 * pow(2 * a[1], -1, P) if a == b else (b[1] - a[1]) * pow(b[0] - a[0], -1, P)
    x = (slope**2 - a[0] - b[0]) % P
    return x, (slope * (a[0] - x) - a[1]) % P


def multiply(x, factor):
    """Multiplies the point with this x and an even y."""
    y, total = pow(x**3 + 7, (P + 1) // 4, P), None
    require(x < P and (y**2 - x**3 - 7) % P == 0, "key")
    for bit in f"{factor:b}":
        total = add(total, total)
        if bit == "1":
            total = add(total, (x, P - y if y % 2 else y))
    return total


def is_bip340(key, signature, digest):
    challenge = tagged_hash("BIP0340/challenge", signature[:32] + key + digest)
    x, r, s, e = (int.from_bytes(it, "big") for it in (key, signature[:32], signature[32:], challenge))
    point = add(multiply(GENERATOR_X, s), multiply(x, -e % N))
    return s < N and point and point[0] == r and point[1] % 2 == 0


class Reader(io.BytesIO):
    def take(self, size):
        require(size <= len(self.getbuffer()) - self.tell(), "length")
        return self.read(size)

    def number(self, size):
        return int.from_bytes(self.take(size), "little")

    def count(self):
        first = self.number(1)
        return first if first < 253 else self.number(2 ** (first - 252))


def outputs_of(transaction):
    """Returns the satoshis and script of each output, or None if the bytes are no transaction."""
    reader = Reader(transaction[4:])
    try:
        for _ in range(reader.count()):
            reader.take(36)
            reader.take(reader.count() + 4)
        outputs = [(reader.number(8), reader.take(reader.count())) for _ in range(reader.count())]
    except ValueError:
        return None
    return outputs if len(reader.read()) == 4 else None


def check_inclusion(transaction, position, path, header):
    require(len(transaction) != 64 and outputs_of(transaction), "transaction")
    node = sha256d(transaction)
    for sibling in path:
        pair = sibling + node if position % 2 else node + sibling
        require(len(pair) == 64 and outputs_of(pair) is None and (position % 2 == 0 or sibling != node), "Merkle path")
        node, position = sha256d(pair), position // 2
    require(position == 0 and len(header) == 80 and header[36:68] == node, "Merkle root")


def check_signatures(reader, digest, members, needed):
    signatures = [(reader.take(32), reader.take(64)) for _ in range(reader.number(1))]
    keys = [key for key, _ in signatures]
    require(not reader.read() and keys == sorted(members.intersection(keys)) and len(keys) >= needed, "signers")
    require(all(is_bip340(key, signature, digest) for key, signature in signatures), "signature")


def members_at(height, changes, spec, chain_id):
    if recoveries := [it for it in spec.get("recoveries", []) if it["height"] < height]:
        return set(map(bytes.fromhex, recoveries[-1]["members"]))
    members = set(map(bytes.fromhex, spec[spec["engine"]]["members"]))
    for number, change in enumerate(it for it in changes if it["height"] < height):
        reader = Reader(bytes.fromhex(change["approved"]))
        kind = reader.number(1)
        joins, leaves = ({reader.take(32)} if kind & flag else set() for flag in (1, 2))
        require(kind in (1, 2, 3) and reader.number(4) == number and leaves <= members and not joins & members, "change")
        digest = tagged_hash("synod/members/change/1", chain_id + reader.getvalue()[: reader.tell()])
        check_signatures(reader, digest, members, len(members) * 2 // 3 + 1 if spec["engine"] == "bft" else len(members) // 2 + 1)
        members = (members - leaves) | joins
    return members


def check_certificate(proof, block, spec, chain_id):
    for header in map(bytes.fromhex, proof["later_headers"]):
        require(len(header) == 80 and header[4:36] == block, "later header")
        block = sha256d(header)
    reader, height = Reader(bytes.fromhex(proof["certificate"])), proof["height"] + len(proof["later_headers"])
    require((reader.number(4), reader.take(32)) == (height, block), "certified block")
    digest = tagged_hash("synod/members/decision/1", chain_id + height.to_bytes(4, "little") + reader.take(4) + block)
    members = members_at(height, proof["member_changes"], spec, chain_id)
    check_signatures(reader, digest, members, len(members) * 2 // 3 + 1 if spec["engine"] == "bft" else (len(members) + 1) // 2)


def verify(proof, spec, chain_id):
    """Takes the parsed proof and chain spec, and the chain id in hex. Raises ValueError for an invalid proof."""
    require((proof["version"], proof["chain_id"]) == (1, chain_id), "version or network")
    transaction, header = bytes.fromhex(proof["transaction"]), bytes.fromhex(proof["header"])
    check_inclusion(transaction, proof["position"], [bytes.fromhex(it)[::-1] for it in proof["merkle_path"]], header)
    if proof["certificate"] is not None:
        check_certificate(proof, sha256d(header), spec, bytes.fromhex(chain_id))
    return {
        "txid": sha256d(transaction)[::-1].hex(),
        "block": sha256d(header)[::-1].hex(),
        "time": int.from_bytes(header[68:72], "little"),
        "outputs": outputs_of(transaction),
        "is_final": proof["certificate"] is not None and all(it["height"] >= proof["height"] for it in spec.get("recoveries", [])),
    }

"""`message verify` and its route accept what Electrum and BIP137 wallets sign, for the addresses of the signature's key only."""

import base64
import hashlib
import json

import coincurve
import pytest
from embit import ec, script
from embit.networks import NETWORKS

from network import Network, Person, bearer, post

TEXT = "This address is mine"
KEY, OTHER_KEY = (coincurve.PrivateKey(bytes([number]) * 32) for number in (7, 8))
# The first header of each group, from BIP137. Electrum writes that of a compressed P2PKH key for segwit too.
UNCOMPRESSED, COMPRESSED, NESTED, NATIVE = 27, 31, 35, 39
SCRIPTS = {"pkh": script.p2pkh, "wpkh": script.p2wpkh, "sh-wpkh": lambda key: script.p2sh(script.p2wpkh(key)), "tr": script.p2tr}


def address(kind, key=KEY, compressed=True):
    return SCRIPTS[kind](ec.PublicKey.parse(key.public_key.format(compressed))).address(NETWORKS["regtest"])


def signature(header):
    message = b"\x18Bitcoin Signed Message:\n" + bytes([len(TEXT)]) + TEXT.encode()
    signed = KEY.sign_recoverable(hashlib.sha256(message).digest())
    return base64.b64encode(bytes([header + signed[64]]) + signed[:64]).decode()


@pytest.fixture(scope="module")
def verify(tmp_path_factory):
    """Returns a function that expects `valid`, or the code of a refusal, from both the command and the route."""
    folder = tmp_path_factory.mktemp("messages")
    network = Network(folder, "--test", "--nodes", "1")
    person, service = Person(folder, network), network.endpoints["wallet"]

    def check(address, signature, text, expected):
        shown = person.cold("message", "verify", address, signature, text, "--json", code=0 if expected == "valid" else 10)
        assert (json.loads(shown)["error"] or {"code": "valid"})["code"] == expected
        body = {"address": address, "signature": signature, "message": text}
        result = post(f"{service['url']}/v1/messages/verify", body, headers=bearer(service["token"])).json
        assert result.get("code", "valid" if result.get("valid") else "signature-invalid") == expected

    yield check
    assert network.stop() == 0


@pytest.mark.parametrize("kind", ["pkh", "wpkh", "sh-wpkh"])
@pytest.mark.parametrize("header", [COMPRESSED, NESTED, NATIVE])
def test_a_signature_is_valid_for_its_key_and_text_only(verify, kind, header):
    verify(address(kind), signature(header), TEXT, "valid")
    verify(address(kind), signature(header), TEXT + ".", "signature-invalid")
    verify(address(kind, OTHER_KEY), signature(header), TEXT, "signature-invalid")


def test_an_uncompressed_key_has_no_segwit_address(verify):
    verify(address("pkh", compressed=False), signature(UNCOMPRESSED), TEXT, "valid")
    for kind in "wpkh", "sh-wpkh":
        for compressed in True, False:
            verify(address(kind, compressed=compressed), signature(UNCOMPRESSED), TEXT, "signature-invalid")


def test_taproot_and_unknown_headers_are_refused(verify):
    verify(address("tr"), signature(COMPRESSED), TEXT, "signature-legacy-address")
    for header in UNCOMPRESSED - 4, NATIVE + 4:
        verify(address("wpkh"), signature(header), TEXT, "signature-malformed")

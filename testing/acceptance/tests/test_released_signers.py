"""The keystores of earlier releases remember the references that they have signed, and the addresses of their shared wallets."""

import json
import types

import pytest

import released
from network import Person


@pytest.fixture(params=released.full_releases("0.9.0"))
def sign(request, tmp_path):
    released.unpack(request.param, "signers", tmp_path)
    person = Person(tmp_path / "signers", types.SimpleNamespace(api=""), released.PASSWORD)

    def sign(wallet, name, *options, code=0):
        return json.loads(person.cold("-w", wallet, "psbt", "sign", f"{name}.psbt", "--json", *options, code=code))

    return sign


def test_a_reference_is_recognized_before_and_after_the_keystore_is_written_again(sign):
    assert sign("solo", "same-reference", code=5)["error"]["code"] == "same-payment-signed"
    assert sign("solo", "other-reference")["warnings"] == []
    assert sign("solo", "same-reference", code=5)["error"]["code"] == "same-payment-signed"


def test_the_limit_on_indexes_of_a_shared_wallet_goes_on_from_where_it_was(sign):
    """An own address is refused if it is more than 10,000 past the last one that was signed for."""
    assert "--allow-unverified-change" in str(sign("shared", "index-27000", "--yes", code=5))
    # This writes the keystore before its shared wallet has signed again.
    sign("solo", "other-reference")
    for name in "index-18000", "index-27000":
        assert sign("shared", name, "--yes")["data"]["is_complete"]

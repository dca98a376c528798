"""Wallets shared with programs that know nothing of Synod: embit, as SeedSigner and Specter use it, and BDK."""

import bdkpython as bdk
import pytest
from embit import bip32, bip39
from embit.descriptor import Descriptor
from embit.networks import NETWORKS
from embit.psbt import PSBT

from network import SOMEBODY, Network, Person, wait_for

REGTEST = NETWORKS["regtest"]
WORDS = "zoo " * 11 + "wrong"


@pytest.fixture(scope="module")
def regtest(tmp_path_factory):
    """A network whose miner makes a block each second."""
    network = Network(tmp_path_factory.mktemp("shared"), "--preset", "regtest", "--block-time", "1s")
    yield network
    assert network.stop() == 0


def share(person, kind, theirs):
    """Makes a wallet that needs this person's signature and the other program's."""
    person.hot("create", "me")
    mine = person.hot("-w", "me", "export", "key", "--type", kind).strip()
    return person.json("create", "us", "--type", kind, "--multisig", "2", "--key", mine, "--key", theirs)


def fund(person, regtest, satoshis):
    address = person.hot("-w", "us", "address", "new").strip()
    regtest.wait_confirmed(regtest.faucet(address, satoshis))
    wait_for("the coins", lambda: person.json("-w", "us", "balance")["spendable_sat"] == satoshis)


@pytest.mark.parametrize(("kind", "path"), [("wsh", "48h/1h/0h/2h"), ("tr", "48h/1h/0h/3h")])
def test_embit_and_this_wallet_sign_for_each_other(tmp_path, regtest, kind, path):
    person = Person(tmp_path, regtest)
    root = bip32.HDKey.from_seed(bip39.mnemonic_to_seed(WORDS.strip()), version=REGTEST["xprv"])
    key = root.derive(f"m/{path}").to_public().to_string(version=REGTEST["xpub"])
    made = share(person, kind, f"[{root.my_fingerprint.hex()}/{path}]{key}")
    theirs = Descriptor.from_string(made["external"].split("#")[0])
    assert theirs.derive(0).address(REGTEST) == made["first_address"]

    for ours_first, amount_sat in (True, 700_000), (False, 600_000):
        fund(person, regtest, 1_000_000)
        name = f"{ours_first}.psbt"
        person.hot("-w", "us", "psbt", "create", "--to", f"{SOMEBODY}:{amount_sat}", "--fee-rate", "2", "-o", name)
        if ours_first:
            person.hot("psbt", "sign", name, "-o", name, "--force", "--yes")
        psbt = PSBT.from_string((tmp_path / name).read_text().strip())
        assert psbt.sign_with(root) == len(psbt.inputs)
        (tmp_path / name).write_text(psbt.to_string())
        if not ours_first:
            person.hot("psbt", "sign", name, "-o", name, "--force", "--yes")
        # A third program makes the same transaction of it.
        finalized = bdk.Psbt((tmp_path / name).read_text().strip()).finalize()
        assert finalized.could_finalize, finalized.errors
        txid = person.hot("tx", "broadcast", name).strip()
        assert txid == str(finalized.psbt.extract_tx().compute_txid())
        regtest.wait_confirmed(txid)
        empty(person, regtest, root)


def empty(person, regtest, root):
    """Pays out what is left, so that the next round begins with nothing."""
    person.hot("-w", "us", "psbt", "create", "--to", SOMEBODY, "--max", "-o", "rest.psbt")
    signed = person.hot("psbt", "sign", "rest.psbt", "--yes")
    psbt = PSBT.from_string(signed.strip())
    assert psbt.sign_with(root) == len(psbt.inputs)
    txid = person.hot("tx", "broadcast", "-", stdin=psbt.to_string()).strip()
    regtest.wait_confirmed(txid)
    (person.folder / "rest.psbt").unlink()


def test_bdk_builds_a_payment_that_this_wallet_signs_and_finalizes(tmp_path, regtest):
    person = Person(tmp_path, regtest)
    secret = bdk.DescriptorSecretKey(bdk.NetworkKind.TEST, bdk.Mnemonic.from_string(WORDS.strip()), None)
    account = secret.derive(bdk.DerivationPath("m/48h/1h/0h/2h"))
    made = share(person, "wsh", str(account.as_public()))
    public = str(account.as_public())

    def with_secret(text):
        assert public in text
        return bdk.Descriptor(text.split("#")[0].replace(public, str(account)), bdk.NetworkKind.TEST)

    wallet = bdk.Wallet(
        with_secret(made["external"]), with_secret(made["internal"]),
        bdk.Network.REGTEST, bdk.Persister.new_in_memory(),
    )
    fund(person, regtest, 1_000_000)
    client = bdk.EsploraClient(regtest.api)
    wallet.apply_update(client.full_scan(wallet.start_full_scan().build(), 5, 2))
    script = bdk.Address(SOMEBODY, bdk.Network.REGTEST).script_pubkey()
    builder = bdk.TxBuilder().add_recipient(script, bdk.Amount.from_sat(250_000))
    psbt = builder.fee_rate(bdk.FeeRate.from_sat_per_vb(2)).finish(wallet)
    assert not wallet.sign(psbt), "one signature is not enough"
    (tmp_path / "theirs.psbt").write_text(psbt.serialize())
    shown = person.json("psbt", "inspect", "theirs.psbt")
    assert (shown["wallet"], shown["missing_signatures"], shown["sent_sat"]) == ("us", 1, 250_000)
    person.hot("psbt", "sign", "theirs.psbt", "-o", "whole.psbt", "--yes")
    raw = person.hot("psbt", "finalize", "whole.psbt")
    regtest.wait_confirmed(person.hot("tx", "broadcast", "-", stdin=raw).strip())

"""Wallets that know nothing of Synod watch and sign for its wallets, and the other way round.

What they can't do, and is not tested:

* embit does not read a taproot key's signature in a PSBT (field 0x13), so it can't finalise what another program has
  signed with such a key. It signs with them itself.
* bitcoinlib has no PSBTs and no taproot. It knows the same addresses, exports keys to be watched, and pays. Its regtest
  has the coin type 0 and the main network's old addresses, so it gets a path there, and shows these on its testnet.
"""

import itertools
import json

import pytest
from embit.script import address_to_scriptpubkey

import outside
from network import Network, Person

WORDS = "cat swing flag economy stadium alone churn speed unique patch report train"
THEIR_WORDS = {
    "Bdk": "legal winner thank year wave sausage worth useful legal winner thank yellow",
    "Embit": "letter advice cage absurd amount doctor acoustic avoid letter advice cage above",
    "BitcoinJs": "zoo " * 11 + "wrong",
    "bitcoinlib": "jelly better achieve collect unaware mountain thought cargo oxygen act hood bridge",
}
SHOP = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080"
# A different one each time, so that no payment looks like an earlier one.
AMOUNTS = itertools.count(600_000)
KINDS = list(outside.PURPOSES)


def libraries(without=()):
    """Each outside wallet with each kind of address, less what it can't do."""
    reason = outside.missing_node()
    marks = {outside.BitcoinJs: pytest.mark.skipif(bool(reason), reason=reason)}
    return [
        pytest.param(library, kind, marks=marks.get(library, ()), id=f"{library.__name__}-{kind}")
        for library in (outside.Bdk, outside.Embit, outside.BitcoinJs)
        for kind in KINDS
        if (library, kind) not in without
    ]


@pytest.fixture(scope="module")
def regtest(tmp_path_factory):
    """A network that makes a block when it is told to."""
    folder = tmp_path_factory.mktemp("regtest")
    network = Network(folder, "--preset", "regtest", "--nodes", "1", "--block-time", "86400s")
    yield network
    assert network.stop() == 0


@pytest.fixture(scope="module")
def person(tmp_path_factory, regtest):
    """Somebody with a cold wallet of each kind, all of the same seed words."""
    person = Person(tmp_path_factory.mktemp("person"), regtest)
    (person.folder / "words").write_text(WORDS)
    for kind in KINDS:
        person.cold("create", kind, "--type", kind, "--recover", "--seed-file", "words")
    return person


def own_addresses(person, kind):
    return [line.split()[1] for line in person.cold("-w", kind, "address", "list").splitlines()]


def watch(person, name, kind, export):
    """Makes a watch-only wallet of what another program exports; returns the first address that it issues, which has index 1."""
    (person.folder / "export").write_text(export)
    person.hot("create", name, "--watch-only", "export", "--type", kind)
    return person.hot("-w", name, "--offline", "address", "new").strip()


def fund(regtest, address):
    regtest.faucet(address, 1_000_000)
    regtest.mine()


def confirm(regtest, txid):
    regtest.mine()
    regtest.wait_confirmed(txid)


@pytest.mark.parametrize(("library", "kind"), libraries())
def test_the_same_words_give_the_same_addresses(person, library, kind):
    assert library(kind, WORDS).addresses(10) == own_addresses(person, kind)


@pytest.mark.parametrize(("library", "kind"), libraries())
def test_this_wallet_watches_and_the_other_signs(person, regtest, library, kind):
    theirs = library(kind, THEIR_WORDS[library.__name__])
    name = f"{library.__name__}-{kind}".lower()
    address = watch(person, name, kind, theirs.export())
    assert address == theirs.addresses(2)[1]
    fund(regtest, address)

    psbt = person.hot("-w", name, "psbt", "create", "--to", f"{SHOP}:{next(AMOUNTS)}", "--fee-rate", "2")
    raw = person.hot("psbt", "finalize", "-", stdin=theirs.sign(psbt.strip()))
    confirm(regtest, person.hot("tx", "broadcast", "-", stdin=raw).strip())
    assert 398_000 < person.json("-w", name, "balance")["spendable_sat"] < 400_000


@pytest.mark.parametrize(("library", "kind"), libraries(without=[(outside.Embit, "tr")]))
def test_the_other_wallet_watches_and_this_one_signs(person, regtest, library, kind):
    descriptors = person.cold("-w", kind, "export", "descriptors").split()
    fund(regtest, own_addresses(person, kind)[0])
    psbt = library.build(kind, descriptors, regtest, SHOP, next(AMOUNTS))
    signed = person.cold("-w", kind, "psbt", "sign", "-", stdin=psbt)
    confirm(regtest, library.broadcast(regtest, signed.strip()))


@pytest.fixture(scope="module")
def bitcoinlib(tmp_path_factory, regtest):
    """The library with files of its own; it knows no other server than the explorer."""
    folder = tmp_path_factory.mktemp("bitcoinlib")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("BCL_DATA_DIR", str(folder))
        library = pytest.importorskip("bitcoinlib.wallets", reason="bitcoinlib has no package for this machine")
    explorer = {
        "provider": "blockstream", "client_class": "BlockstreamClient", "network": "regtest",
        "url": f"{regtest.api}/", "api_key": "", "priority": 10, "denominator": 100_000_000,
    }
    (folder / "providers.json").write_text(json.dumps({"explorer": explorer}))
    return library


@pytest.mark.parametrize(("kind", "theirs"), [("wpkh", "segwit"), ("sh-wpkh", "p2sh-segwit"), ("pkh", "legacy")])
def test_bitcoinlib_has_the_same_addresses(person, bitcoinlib, kind, theirs):
    wallet = bitcoinlib.Wallet.create(kind, keys=WORDS, network="testnet", witness_type=theirs)
    scripts = [address_to_scriptpubkey(key.address) for key in wallet.get_keys(number_of_keys=3)]
    own = own_addresses(person, kind)
    assert scripts == [address_to_scriptpubkey(address) for address in own[:3]]
    assert watch(person, f"bitcoinlib-{kind}", kind, wallet.public_master().wif) == own[1]


def test_bitcoinlib_pays_and_this_wallet_watches(person, regtest, bitcoinlib):
    words = THEIR_WORDS["bitcoinlib"]
    exported = bitcoinlib.Wallet.create("export", keys=words, network="testnet", witness_type="segwit")
    address = watch(person, "bitcoinlib", "wpkh", exported.public_master().wif)
    path = "m/84'/1'/account'/change/address_index"
    wallet = bitcoinlib.Wallet.create("pay", keys=words, network="regtest", witness_type="segwit", key_path=path)
    assert wallet.get_keys(number_of_keys=2)[1].address == address
    fund(regtest, address)

    wallet.utxos_update()
    # It remembers for seconds how many blocks there are, and takes the coins for unconfirmed.
    payment = wallet.send_to(SHOP, 600_000, fee=1_000, min_confirms=0, broadcast=True)
    assert payment.pushed, payment.error
    confirm(regtest, payment.txid)
    assert person.json("-w", "bitcoinlib", "balance")["spendable_sat"] == 399_000

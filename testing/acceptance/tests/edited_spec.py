"""Development networks whose chain spec differs from the one that `synod up` writes."""

import re
import shutil

from network import Network


def write_spec(folder, settings, *arguments):
    """Prepares the data directory of a network with other values for some settings of its spec; None removes a setting.

    With an older `rules_version`, or with `amendments` set to None, the network has no terms, as earlier releases made it.
    """
    draft, data = folder / "draft", folder / "data"
    draft.mkdir()
    data.mkdir(mode=0o700)
    # An ephemeral network saves the key derivation for each validator's key file.
    network = Network(draft, *arguments, "--ephemeral")
    try:
        spec = (draft / "data/network.toml").read_text()
        shutil.copy(draft / "data/faucet.seed", data)
    finally:
        assert network.stop() == 0
    if "amendments" in settings or settings.get("rules_version", 3) != 3:
        spec = spec.partition("[[amendments]]")[0]
    for name, value in settings.items():
        if name == "amendments":
            continue
        spec, count = re.subn(rf"(?m)^{name} = .*$", "" if value is None else f"{name} = {value}", spec)
        assert count == 1, name
    (data / "network.toml").write_text(spec)


def network_with(folder, settings, *arguments, wallets=()):
    """Starts a network whose spec has the settings of `write_spec`."""
    write_spec(folder, settings, *arguments)
    return Network(folder, *arguments, *(f"--wallet={wallet}" for wallet in wallets))

"""Development networks whose chain spec differs from the one that `synod up` writes."""

import re
import shutil

from network import Network


def network_with(folder, settings, *arguments, wallets=()):
    """Starts a network with other values for some settings of its spec; None removes a setting."""
    draft, data = folder / "draft", folder / "data"
    draft.mkdir()
    data.mkdir(mode=0o700)
    assert Network(draft, *arguments).stop() == 0
    spec = (draft / "data/network.toml").read_text()
    for name, value in settings.items():
        spec, count = re.subn(rf"(?m)^{name} = .*$", "" if value is None else f"{name} = {value}", spec)
        assert count == 1, name
    (data / "network.toml").write_text(spec)
    shutil.copy(draft / "data/faucet.seed", data)
    return Network(folder, *arguments, *(f"--wallet={wallet}" for wallet in wallets))

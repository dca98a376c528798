"""What the explorer reports about the time and the visitor's role."""

import re
import time

import pytest

from network import SOMEBODY, Network, bearer, get, post


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    network = Network(tmp_path_factory.mktemp("status"), "--test", "--time", "2024-02-01")
    yield network
    assert network.stop() == 0


def test_ages_follow_the_clock_of_the_network(network):
    control = network.control
    for unix in (control.time().unix + 3600, int(time.time()) + 30 * 86400):
        control.set_time(unix)
        paths = [f"/block/{control.mine()[0]}", f"/tx/{control.faucet(SOMEBODY, 10_000)}"]
        for expected in ("just now", "3 h ago"):
            for path in paths:
                assert re.search(r"<time[^>]*>([^<]*)", get(network.pages + path).text)[1] == expected
            control.advance_time(3 * 3600)


@pytest.mark.parametrize(("label", "may_edit", "may_operate"), [
    ("View only", False, False), ("Editor", True, False), ("Operator", True, True),
])
def test_the_label_matches_what_a_visitor_may_do(network, label, may_edit, may_operate):
    url = network.pages
    headers = {} if label == "Editor" else {"X-Forwarded-For": "192.0.2.1"}
    if label == "Operator":
        headers |= bearer(post(f"{url}/network/session", headers=bearer(network.endpoints["control"]["token"])).text)
    for path in ("/network", "/developer"):
        assert set(re.findall(">(View only|Editor|Operator)<", get(url + path, headers=headers).text)) == {label}

    tip = get(f"{network.api}/blocks/tip/hash").text
    post(f"{url}/developer/mine", f"blocks=1&payout={SOMEBODY}", headers=headers)
    assert (get(f"{network.api}/blocks/tip/hash").text != tip) == may_edit
    post(f"{url}/names", f"ref={SOMEBODY}&name={label}", headers=headers)
    assert (label in get(f"{url}/v1/names").text) == may_edit
    assert get(f"{url}/v1/webhooks", headers=headers).status == 401
    assert post(f"{url}/network/actions", "action=heal", headers=headers).status == (204 if may_operate else 401)

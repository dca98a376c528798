"""Lists of the command line that are longer than a screen."""

import pytest
import synod_client

from network import SOMEBODY
from newcomer import Newcomer

ROWS = 51
MORE = {"payout list": "more rows follow", "tx list": "more rows follow", "history": "shows all"}


@pytest.fixture(scope="module")
def user(tmp_path_factory):
    user = Newcomer(tmp_path_factory.mktemp("lists"))
    try:
        user.run("up --detach --test --nodes 1 --wallet shop=1btc")
        network = synod_client.Network.attach(user.folder / ".synod")
        shop = network.wallet("shop")
        shop.configure_payouts(paused=True)
        for number in range(ROWS):
            shop.create_payout(SOMEBODY, 10_000 + number)
            shop.pay(SOMEBODY, 10_000 + number)
            if number % 20 == 19:
                network.mine()
        network.mine()
        yield user
    finally:
        user.run("down", code=None)


@pytest.mark.parametrize("command", ["payout list", "payout list --state queued", "tx list", "tx list --state confirmed", "history"])
def test_a_script_gets_all_rows_unless_it_gives_a_limit(user, command):
    line = f"wallet -w shop {command}"
    # The history has the wallet's funding too.
    rows = ROWS + (command == "history")
    assert len(user.data(line)) == len(user.run(line).splitlines()) == rows
    assert user.data(f"{line} --limit 7") == user.data(line)[:7]


@pytest.mark.parametrize("command", MORE)
def test_a_terminal_says_that_more_rows_follow(user, command):
    line, rows = f"wallet -w shop {command}", ROWS + (command == "history")
    assert MORE[command] in user.on_terminal(line)
    assert MORE[command] not in user.on_terminal(f"{line} --limit {rows}")

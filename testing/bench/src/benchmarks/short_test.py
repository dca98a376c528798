"""A short test, as a user writes it. Prints the milliseconds of each repetition, with set-up and teardown."""

import os
import time
from collections.abc import Iterator

import pytest
from synod_client import Network


@pytest.fixture
def synod_options() -> list[str]:
    return ["--engine", os.environ["BENCH_ENGINE"]]


@pytest.fixture(autouse=True)
def timed() -> Iterator[None]:
    start = time.monotonic()
    yield
    print(f"\nelapsed_ms={(time.monotonic() - start) * 1000}")


@pytest.mark.parametrize("_repetition", range(int(os.environ["BENCH_TESTS"])))
def test_a_payment_is_confirmed(synod_network: Network, _repetition: int) -> None:
    customer = synod_network.create_wallet("customer", 1_000_000)
    shop = synod_network.create_wallet("shop", 1_000_000)
    txid = customer.pay(shop.new_address(), 50_000)
    synod_network.mine()
    assert shop.payment(txid)["confirmations"] == 1

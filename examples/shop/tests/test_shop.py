"""The cases in which a shop loses money. No test sleeps or polls."""

import pytest
from shop import VAULT_DELAY_S, is_authentic
from synod_client import ControlError

PRICE = 50_000

# Under these engines a block is final only some time after it is made, or never.
with_forks = pytest.mark.parametrize("engine", ["pow", "pos", "dpos"], indirect=True)
with_instant_finality = pytest.mark.parametrize("engine", ["bft", "raft", "paxos"], indirect=True)


def test_an_order_is_paid_once_its_deposit_is_settled(shop, customer, settle):
    order = shop.order(PRICE)
    assert shop.status(order) == "unpaid"
    customer.pay(order.address, PRICE)
    assert shop.status(order) == "pending"
    settle()
    assert shop.status(order) == "paid"


def test_one_satoshi_too_little_is_not_enough_until_the_rest_arrives(shop, customer, settle):
    order = shop.order(PRICE)
    customer.pay(order.address, PRICE - 1)
    settle()
    assert shop.status(order) == "unpaid"
    customer.pay(order.address, 1000)
    settle()
    assert shop.status(order) == "paid"


@pytest.mark.parametrize("engine", ["pow"], indirect=True)
def test_a_reorganization_of_six_blocks_makes_a_payment_pending_again(network, shop, customer, settle):
    order = shop.order(PRICE)
    txid = customer.pay(order.address, PRICE)
    settle()
    assert shop.status(order) == "paid"
    network.reorg(depth=6, drop=[txid])
    assert shop.status(order) == "pending"


@pytest.mark.parametrize("engine", ["pos", "dpos"], indirect=True)
def test_the_blocks_of_a_minority_pay_no_order(network, shop, customer):
    order = shop.order(PRICE)
    network.part(["node-1"])
    txid = customer.pay(order.address, PRICE)
    network.mine(6, node="node-1")
    assert (shop.wallet.payment(txid)["confirmations"], shop.status(order)) == (6, "pending")


@with_instant_finality
def test_a_final_payment_needs_one_block_and_cannot_be_reverted(network, shop, customer):
    order = shop.order(PRICE)
    txid = customer.pay(order.address, PRICE)
    network.mine()
    assert shop.status(order) == "paid"
    with pytest.raises(ControlError, match="final"):
        network.double_spend(txid)


def test_a_pending_payment_is_double_spent(network, shop, customer, settle):
    order = shop.order(PRICE)
    txid = customer.pay(order.address, PRICE)
    assert shop.status(order) == "pending"
    network.double_spend(txid)
    settle()
    assert shop.status(order) == "unpaid"


@with_forks
def test_one_confirmation_does_not_protect_against_a_double_spend(network, shop, customer):
    order = shop.order(PRICE)
    txid = customer.pay(order.address, PRICE)
    network.mine()
    assert shop.status(order) == "pending"
    network.double_spend(txid)
    assert shop.status(order) == "unpaid"


def test_a_payment_is_dropped_from_the_mempools(network, shop, customer):
    order = shop.order(PRICE)
    txid = customer.pay(order.address, PRICE)
    assert shop.status(order) == "pending"
    network.drop(txid)
    assert shop.status(order) == "unpaid"


def test_a_fee_spike_delays_a_payment_until_its_fee_is_raised(network, shop, customer):
    order = shop.order(PRICE)
    network.fill_mempool(fee_rate=20, blocks=2)
    cheap = customer.pay(order.address, PRICE, fee_rate=2)
    network.mine()
    assert shop.wallet.payment(cheap)["confirmations"] == 0
    raised = customer.bump(cheap, fee_rate=50)
    network.mine()
    assert shop.wallet.payment(raised)["confirmations"] == 1
    assert shop.wallet.payment(cheap)["replaced_by"] == raised


def test_a_refund_pays_the_current_fee_rate_and_is_sent_once(network, shop, customer, settle):
    order, address = shop.order(PRICE), customer.new_address()
    customer.pay(order.address, PRICE)
    settle()
    network.set_fees(40)
    txid = shop.refund(order, address)
    assert shop.refund(order, address) is None
    [refund] = customer.payments(address)
    assert (refund["txid"], refund["amount_sat"]) == (txid, PRICE)
    assert refund["fee_sat"] / refund["vsize"] == pytest.approx(40, rel=0.02)


@pytest.mark.parametrize("effect", ["refuse", "lose-response"])
@pytest.mark.parametrize("engine", ["pow"], indirect=True)
def test_a_refund_is_paid_once_when_the_wallet_service_fails(network, shop, customer, settle, effect):
    order, address = shop.order(PRICE), customer.new_address()
    customer.pay(order.address, PRICE)
    settle()
    network.fail("wallet", "/v1/wallets/shop/payments", effect, method="POST")
    txid = shop.refund(order, address)
    assert [(it["txid"], it["amount_sat"]) for it in customer.payments(address)] == [(txid, PRICE)]


@pytest.mark.parametrize("engine", ["pow"], indirect=True)
def test_partial_excess_late_and_bumped_payments_are_refunded_as_they_arrived(network, shop, customer, settle):
    def refunded(order, keep_sat=0):
        txid = shop.refund(order, customer.new_address(), keep_sat=keep_sat)
        return txid and customer.payment(txid)["amount_sat"]

    unpaid, partial, excess, bumped, mined = (shop.order(PRICE) for _ in range(5))
    late = shop.order(PRICE, valid_s=-1)
    for order, amount_sat in (partial, 20_000), (excess, PRICE + 7000), (late, PRICE), (bumped, PRICE):
        txid = customer.pay(order.address, amount_sat)
        assert refunded(order) is None
    customer.bump(txid, fee_rate=20)
    settle(to=mined.address)
    assert refunded(excess, keep_sat=PRICE) == 7000
    assert [shop.status(it) for it in (partial, excess, late, bumped, mined)] == ["unpaid", "paid", "unpaid", "paid", "pending"]
    assert [refunded(it) for it in (unpaid, partial, excess, late, bumped, mined)] == [None, 20_000, PRICE, PRICE, PRICE, None]
    customer.pay(partial.address, 30_000)
    settle()
    assert (shop.status(partial), refunded(partial)) == ("unpaid", 30_000)


def test_the_vault_opens_only_after_its_delay(network, shop, customer):
    vault = shop.save(1_000_000, recovery_key=customer.contract_key())
    network.mine()
    with pytest.raises(ControlError, match="contract-closed"):
        shop.withdraw(vault)
    # Timelocks compare with the median time of the last 11 blocks.
    network.advance_time(VAULT_DELAY_S + 3600)
    network.mine(6)
    txid = shop.withdraw(vault)
    network.mine()
    assert network.explorer.transaction(txid)["status"]["confirmed"]


def test_a_signed_webhook_reports_the_payment(network, shop, customer):
    order = shop.order(PRICE)
    with network.explorer.inbox(order.address) as inbox:
        txid = customer.pay(order.address, PRICE)
        network.mine()
        message = inbox.next("payment.confirmed")
    assert (message.data["txid"], message.data["received_sat"]) == (txid, PRICE)
    assert is_authentic(inbox.secret, message.headers, message.body)
    assert not is_authentic(inbox.secret, message.headers, message.body.replace(b"50000", b"90000"))


def test_a_payment_made_during_a_partition_is_confirmed_after_it(network, shop, customer, settle):
    order = shop.order(PRICE)
    network.part(["node-1"])
    txid = customer.pay(order.address, PRICE)
    network.mine(2, node="node-2")
    assert shop.status(order) == "pending"
    network.heal()
    network.wait(txid=txid, confirmations=0)
    settle()
    assert shop.status(order) == "paid"

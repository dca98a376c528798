"""The explorer's figures against a calculation from raw blocks with python-bitcoinlib."""

import html
import itertools
import math
import re
import statistics
import types

import pytest
from bitcoin.core import CBlock, b2lx

from network import SOMEBODY, Network, get

UNITS = {"k": 1e3, "M": 1e6, "": 1, "min": 60, "h": 3600, "d": 86_400}


def text(markup):
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", markup.replace("\u202f", ""))).split())


def assert_shown(markup, *values):
    """The markup has exactly these numbers, rounded to the digits that it shows."""
    found = re.findall(r"(\d+\.?(\d*))(?: ([kM](?=v?B)|(?:min|h|d)\b))?", text(markup))
    assert len(found) == len(values), (text(markup), values)
    for (number, decimals, prefix), value in zip(found, values, strict=True):
        assert abs(float(number) - value / UNITS[prefix]) <= 0.5001 / 10 ** max(len(decimals), 1), (text(markup), values)


def fact(page, name):
    return re.search(rf">{name}(?:</a>)?</(?:dt|h2)>(.*?)</(?:dd|p)>", page)[1]


def chart(page, title):
    """The latest and the greatest value as text, and the points of the line as shares of the greatest."""
    label, line = re.search(rf'<title>{title}: (.*?)</title>.*?class="line" d="M(.*?)"', page).groups()
    return label, [(118 - int(point.split()[1])) / 116 for point in line.split("L")]


def read_chain(network):
    outputs, blocks = {}, []
    for height in range(int(get(f"{network.api}/blocks/tip/height").text) + 1):
        name = get(f"{network.api}/block-height/{height}").text
        raw = get(f"{network.api}/block/{name}/raw").body
        block, payments = CBlock.deserialize(raw), []
        for tx in block.vtx:
            outputs[tx.GetTxid()] = [output.nValue for output in tx.vout]
            if not tx.is_coinbase():
                fee = sum(outputs[txin.prevout.hash][txin.prevout.n] for txin in tx.vin) - sum(outputs[tx.GetTxid()])
                vsize = math.ceil(tx.calc_weight() / 4)
                payments.append(types.SimpleNamespace(
                    txid=b2lx(tx.GetTxid()), size=len(tx.serialize()), weight=tx.calc_weight(), vsize=vsize, fee=fee, rate=fee / vsize,
                ))
        payments.sort(key=lambda tx: -tx.rate)
        blocks.append(types.SimpleNamespace(
            height=height, hash=name, time=block.nTime, size=len(raw), weight=block.GetWeight(), payments=payments,
            fees=sum(tx.fee for tx in payments), median=statistics.median([tx.rate for tx in payments] or [0]),
            miner=block.vtx[0].vout[0].scriptPubKey,
        ))
    return blocks


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Blocks at uneven intervals, an hour after the others. The last has four payments, which `pending` shows in the mempool."""
    network = Network(tmp_path_factory.mktemp("figures"), "--test", "--time", "2024-02-01", *(f"--wallet={name}=1btc" for name in "abcd"))
    try:
        control = network.control
        wallets = [control.wallet(name) for name in "abcd"]
        # Half of the last 60 intervals are short, so their median lies between two different values.
        control.advance_time(3600)
        control.mine(31)
        for seconds in ((5, 8) * 15)[:-1]:
            control.advance_time(seconds)
            control.mine()
        for wallet, rate in zip(wallets, (1.4, 3.5, 22, 2), strict=True):
            txid = wallet.pay(SOMEBODY, 10_000, fee_rate=rate)
        replaced_vsize = get(f"{network.node()}/v1/transactions/{txid}").json["vsize"]
        wallets[-1].bump(txid, fee_rate=26)
        pending = {path: get(network.pages + path) for path in ("/mempool", "/mempool/block/0", "/api/v1/fees/mempool-blocks")}
        control.advance_time(8)
        control.mine(to=SOMEBODY)
        blocks = read_chain(network)
        assert len(blocks[-1].payments) == 4
        yield types.SimpleNamespace(
            get=lambda path: get(network.pages + path, headers={"Accept": "text/html,*/*"}), pending=pending, blocks=blocks, tip=blocks[-1],
            replaced_vsize=replaced_vsize,
        )
    finally:
        assert network.stop() == 0


def assert_map_and_rows(page, payments):
    for square, tx in zip(re.findall(r"<title>([^<]* vB, [^<]*)</title>", page), payments, strict=True):
        assert_shown(square, tx.vsize, tx.rate)
        assert_shown(re.search(rf'href="/tx/{tx.txid}".*?(<td class="num s4">.*?</td>.*?</td>)', page)[1], tx.fee, tx.rate)


def test_block_page(site):
    page = site.get(f"/block/{site.tip.hash}").text
    assert_shown(fact(page, "Size"), site.tip.size)
    assert_shown(fact(page, "Weight"), site.tip.weight)
    assert_shown(re.search(r"</svg> ([\d.]+) %", page)[1], site.tip.weight / 4e6 * 100)
    assert_map_and_rows(page, site.tip.payments)


def test_block_tile_has_the_color_of_the_median_fee_rate(site):
    color, tile = re.search(rf'"tile (\w+)" href="/block/{site.tip.hash}">(.*?)</a>', site.get("/blocks").text, re.S).groups()
    assert 12 <= site.tip.median < 30
    assert color == "l3"
    assert_shown(re.sub('<time.*|<span class="proposer".*', "", tile), site.tip.height, 5, site.tip.size)


def test_transaction_pages(site):
    for tx in site.tip.payments:
        page = site.get(f"/tx/{tx.txid}").text
        for name, value in {"Size": tx.size, "Virtual size": tx.vsize, "Weight": tx.weight, "Fee rate": tx.rate}.items():
            assert_shown(fact(page, name), value)


def test_fee_and_rate_of_a_replacement(site):
    tx = site.tip.payments[0]
    rows = re.findall(r'<td class="num s4">(.*?)<td class="num s2">', site.get(f"/tx/{tx.txid}").text)
    assert len(rows) == 2
    assert_shown(rows[1], tx.fee, tx.rate)


def test_mempool_and_projected_block(site):
    payments = site.tip.payments
    mempool, projected = site.pending["/mempool"].text, site.pending["/mempool/block/0"].text
    for page in (mempool, projected):
        assert_shown(fact(page, "Virtual size"), sum(tx.vsize for tx in payments))
        assert_shown(fact(page, "Total fees"), site.tip.fees)
    bars = re.findall(r"≥ (\d+) sat/vB</th>(.*?)</tr>", mempool)
    assert [low for low, _ in bars] == ["20", "3", "1"]
    for (high, _), (low, bar) in itertools.pairwise([("inf", ""), *bars]):
        assert_shown(bar, sum(tx.vsize for tx in payments if float(low) <= tx.rate < float(high)))
    assert_map_and_rows(projected, payments)
    assert_shown(fact(projected, "Fee rate"), payments[-1].rate, payments[0].rate)


def test_fee_rates_of_the_api(site):
    payments, mined = site.tip.payments, site.get(f"/api/v1/block/{site.tip.hash}").json["extras"]
    highest, high, _, lowest = (tx.rate for tx in payments)
    for block in (mined, site.pending["/api/v1/fees/mempool-blocks"].json[0]):
        assert block["medianFee"] == pytest.approx(site.tip.median, abs=0.001)
        assert block["feeRange"] == pytest.approx([lowest, lowest, lowest, site.tip.median, high, highest, highest], abs=0.001)
    assert mined["avgFeeRate"] == 4 * site.tip.fees // sum(tx.weight for tx in payments)


def test_median_block_interval(site):
    intervals = [block.time - parent.time for parent, block in itertools.pairwise(site.blocks[-61:])]
    assert_shown(fact(site.get("/").text, "Block interval"), statistics.median(intervals))


def test_hash_rates_leave_out_the_years_since_genesis(site):
    # A block of regtest takes two hashes on average.
    rates = site.get("/api/v1/mining/hashrate/all").json
    assert rates["currentHashrate"] == pytest.approx(2 * 120 / (site.tip.time - site.blocks[-121].time))
    assert rates["hashrates"][0]["timestamp"] == site.blocks[1].time


def test_miner_shares(site):
    miners = [block.miner for block in site.blocks[1:]]
    counts = sorted(map(miners.count, set(miners)), reverse=True)
    for cell, count in zip(re.findall(r'<td class="num s2">(.*?)</td>', site.get("/miners").text), counts, strict=True):
        assert_shown(cell, count, 100 * count / len(miners))


@pytest.mark.parametrize(("span", "seconds"), [("15min", 900), ("all", math.inf)])
def test_block_charts_and_their_table(site, span, seconds):
    page, covered, points = site.get(f"/charts?span={span}").text, [], []
    for row in reversed(re.findall(r"<tr><td>.*?</tr>", page)):
        heights = [int(height) for height in re.findall(r"/block/(\d+)", row)]
        blocks = site.blocks[heights[0] : heights[-1] + 1]
        covered += blocks
        intervals = [block.time - site.blocks[block.height - 1].time for block in blocks if block.height > 1]
        point = {"Block interval": statistics.mean(intervals)} if intervals else {}
        point["Transactions"] = statistics.mean(len(block.payments) + 1 for block in blocks)
        point["Size"] = math.floor(statistics.mean(block.size for block in blocks) + 0.5)
        point["Fees"] = math.floor(statistics.mean(block.fees for block in blocks) + 0.5)
        if rates := [block.median for block in blocks if block.payments]:
            point["Median fee rate"] = statistics.mean(rates)
        assert_shown(row.split("</time>")[1], *point.values())
        points += [point] if heights[-1] else []
    assert covered == [block for block in site.blocks if block.time >= site.tip.time - seconds]
    for title in set().union(*points):
        values = [point[title] for point in points if title in point]
        if len(values) == 1:
            assert f"<title>{title}:" not in page, "a line needs two points"
            continue
        label, line = chart(page, title)
        assert_shown(label, values[-1], max(values))
        assert line == pytest.approx([value / max(values) for value in values], abs=0.01)


def test_mempool_charts_show_a_peak_between_two_samples(site):
    page = site.get("/charts").text
    # The replacement's signature is sometimes shorter than that of the payment that it replaced.
    replacement, *others = site.tip.payments
    vsize = max(replacement.vsize, site.replaced_vsize) + sum(tx.vsize for tx in others)
    peaks = {"Unconfirmed": 4, "Virtual size": vsize, "Total fees": site.tip.fees}
    for title, peak in peaks.items():
        assert_shown(chart(page, title)[0], 0, peak)

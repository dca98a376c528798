"""Every route whose OpenAPI document has a cursor returns each item exactly once, whatever the page size."""

import re
import urllib.parse

from network import SOMEBODY, Network, bearer, get, post

# The first address of BIP86, with the prefix of regtest.
TAPROOT = "bcrt1p5cyxnuxmeuwuvkwfem96lqzszd02n6xdcjrs20cac6yqjjwudpxqvg32hk"
# Lists that this network leaves with fewer than two items: they need stake, members, amendments, records, devices or a log file.
SHORT = re.compile("validators|owners|rewards|evidence|missed-slots|members|stores|signers|logs|amendments")


def read_all(url, token, limit, subject=None):
    items, query = [], {"limit": limit} | ({"q": subject} if subject else {})
    for _ in range(1000):
        response = get(f"{url}?{urllib.parse.urlencode(query)}", headers=bearer(token))
        assert response.status == 200, (url, response.text)
        page, cursor = response.json, response.headers.get("next-cursor")
        if isinstance(page, dict):
            cursor = page["next_cursor"]
            page = page.get("items", next(value for value in page.values() if isinstance(value, list)))
        assert len(page) <= limit, url
        items += page
        if not cursor or (not page and cursor == query.get("cursor")):
            return items
        query["cursor"] = cursor
    raise AssertionError(f"{url} does not end")


def fill(network, token):
    def create(url, body):
        response = post(url, body, headers=bearer(token))
        assert response.status < 300, (url, response.text)

    control, service = network.control, network.endpoints["wallet"]["url"]
    shop = f"{service}/v1/wallets/shop"
    wallet = control.create_wallet("shop", 10**8)
    # A batch would change the lists between two reads.
    wallet.configure_payouts(paused=True)
    for index in range(3):
        for owner, topics in ((shop, {"topics": ["payment"]}), (f"{network.pages}/v1", {})):
            create(f"{owner}/webhooks", {"url": f"{network.pages}/unused/{index}", **topics})
    for index in range(3):
        create(f"{service}/v1/test-wallets", {"alias": f"spare-{index}"})
        address = post(f"{shop}/addresses", {"label": f"order {index}"}, headers=bearer(token)).json["address"]
        network.faucet(address, 10**6)
        network.faucet(TAPROOT, 10**5)
        wallet.pay(SOMEBODY, 10_000)
        control.mine(2, to=SOMEBODY)
        create(f"{network.endpoints['control']['url']}/control/v1/reorg", {"depth": 1})
    for index in range(2):
        create(f"{network.endpoints['control']['url']}/control/v1/snapshots", {"name": f"saved-{index}"})
    for index in range(3):
        txid = wallet.pay(SOMEBODY, 10_000)
        create(f"{network.node()}/v1/mempool/{txid}/priority", {"fee_delta_sat": 1000})
        create(f"{network.pages}/v1/names", [{"type": "tx", "ref": txid, "label": "rent"}])
        create(f"{shop}/tokens", {"label": f"till {index}", "scope": "receive"})
        create(f"{shop}/payouts", {"address": SOMEBODY, "amount_sat": 10_000 + index})


def identity(item):
    """Peers, webhooks and deliveries have counters that change between requests."""
    return repr(item.get("peer", item).get("id", item) if isinstance(item, dict) else item)


def test_every_paged_route_returns_each_item_once(tmp_path):
    network = Network(tmp_path, "--test", "--nodes", "3")
    try:
        token = network.endpoints["control"]["token"]
        fill(network, token)
        block = get(f"{network.api}/address/{TAPROOT}/txs").json[0]["status"]["block_hash"]
        shop = get(f"{network.endpoints['wallet']['url']}/v1/wallets/shop", headers=bearer(token)).json
        counts, subjects = {}, {"/v1/search": "bcrt1q", "/v1/wallet/statement": shop["external_descriptor"]}
        for service in (network.node(), network.pages, network.endpoints["wallet"]["url"], network.endpoints["control"]["url"]):
            for path, methods in get(f"{service}/openapi.json").json["paths"].items():
                parameters = [parameter.get("name") for parameter in methods.get("get", {}).get("parameters", [])]
                if "cursor" not in parameters or SHORT.search(path):
                    continue
                url = service + path.format(name="shop", block=block, id="ID", address=TAPROOT)
                if "/ID/" in url:
                    url = url.replace("ID", str(read_all(url.split("/ID/")[0], token, 100)[0]["id"]))
                whole, *paged = ([identity(item) for item in read_all(url, token, limit, subjects.get(path))] for limit in (100, 1, 2))
                for items in paged:
                    assert len(set(items)) == len(items), path
                    # Deliveries are queued in the background, so a later read may have more.
                    assert [item for item in items if item in whole] == whole, path
                counts[path] = len(whole)
        assert len(counts) > 25
        assert [path for path, count in counts.items() if count < 2] == []
    finally:
        assert network.stop() == 0

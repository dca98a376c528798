"""Sends an unknown name to every operation of a running service's OpenAPI document."""

import json
import re

from api_client import operations, resolve
from network import bearer, get, request

TOLERANT_TAGS = {"esplora", "mempool-v1", "lightning", "p2p"}
# Values for the parameters of a path. Any other gets 1.
PATH_VALUES = dict.fromkeys(("txid", "hash", "payment_hash"), "1" * 64) | {"name": "alice", "mending": "bump", "fingerprint": "1" * 8}


def user_operations(endpoint):
    """Yields the document of a running service with each of its operations for users, and a URL of that."""
    document = get(endpoint["url"] + "/openapi.json").json
    for it in operations(document).values():
        if not TOLERANT_TAGS & set(it["tags"]):
            yield document, it, endpoint["url"] + re.sub(r"{(\w+)}", lambda name: PATH_VALUES.get(name[1], "1"), it["path"])


def unknown_body(document, operation):
    """Returns a body with an unknown field and the status of its refusal, or None for a body without fields."""
    content = operation.get("requestBody", {}).get("content")
    if content is None:
        return {"unheard": 1}, 400
    if "application/json" not in content:
        return None
    items = resolve(document, content["application/json"]["schema"]).get("items")
    if items is None:
        return {"unheard": 1}, 422
    return ([{"unheard": 1}], 422) if "properties" in resolve(document, items) else None


def check_every_route(endpoint):
    wrong, headers = {}, bearer(endpoint.get("token", "none"))
    for document, it, url in user_operations(endpoint):
        cases = {"query": (f"{url}?unheard=1", None, 400)}
        if body := unknown_body(document, it):
            cases["body"] = url, *body
        for case, (target, body, status) in cases.items():
            response = request(it["method"].upper(), target, body, headers, timeout=10)
            if response.status != status or not response.json.get("field", "").endswith("unheard"):
                wrong[f"{it['operationId']}, {case}"] = response.status, response.text[:200]
    assert not wrong, json.dumps(wrong, indent=1)

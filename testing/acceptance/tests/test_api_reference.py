"""The OpenAPI documents have what a reader of /docs needs. openapi/README.md says where to add what is missing."""

import json
import re
import subprocess

import outside
import pytest
from api_client import BYTES, operations
from network import PATIENCE_S, ROOT, program
from test_browser import find_chromium, reason

DOCUMENTS = sorted((ROOT / "openapi").glob("*.json"))
each_document = pytest.mark.parametrize("file", DOCUMENTS, ids=lambda it: it.stem)


def run_node(*arguments):
    done = subprocess.run(["node", *arguments], cwd=outside.NODE, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stderr


def selects(selector, operation):
    headers = (it["name"] for it in operation.get("parameters", []) if it["in"] == "header")
    names = (operation["operationId"], *operation["tags"], *headers)
    return selector in operation["path"] if selector.startswith("/") else selector in names


@each_document
def test_every_required_parameter_body_and_response_has_an_example(file):
    missing = []
    for name, operation in operations(json.loads(file.read_text())).items():
        parts = {it["name"]: it for it in operation.get("parameters", []) if it.get("required")}
        successes = {status: it for status, it in operation["responses"].items() if status < "300"}
        for place, body in {"request": operation.get("requestBody", {}), **successes}.items():
            parts |= {f"{place} {kind}": it for kind, it in body.get("content", {}).items() if kind != BYTES}
        missing += [f"{name}: {place}" for place, it in parts.items() if "example" not in it]
    assert not missing, "\n".join(missing)


@each_document
def test_the_guide_places_every_operation_and_names_no_other(file):
    document = json.loads(file.read_text())
    known = operations(document)
    guide = (file.parent / "guides" / f"{file.stem}.toml").read_text()
    selectors = re.findall(r'"(.+?)"', "".join(re.findall(r"^operations = \[(.*?)\]", guide, re.S | re.M)))
    assert [it for it in selectors if not any(selects(it, operation) for operation in known.values())] == []
    assert json.loads((file.parent / "examples" / file.name).read_text()).keys() <= known.keys()
    placed = [it for section in document["x-sections"] for it in section["operations"]]
    assert [name for name, operation in known.items() if not any(selects(it, operation) for it in placed)] == []


@each_document
def test_start_here_has_only_operation_ids(file):
    """`GET /` lists this section, and would omit what a tag or a path selects."""
    document = json.loads(file.read_text())
    assert set(document["x-sections"][0]["operations"]) <= operations(document).keys()


@each_document
def test_every_period_lists_since_and_until(file):
    for name, operation in operations(json.loads(file.read_text())).items():
        query = {it["name"] for it in operation.get("parameters", []) if it["in"] == "query"}
        assert {"since", "until"} <= query or not {"from", "to"} <= query, name


@pytest.mark.parametrize("route", ["payments", "history", "transactions", "history/statement", "events"])
def test_the_summary_of_a_wallets_other_list_names_the_list_for_applications(route):
    paths = json.loads((ROOT / "openapi/wallet.json").read_text())["paths"]
    assert re.search(r" for .*use /(withdrawals|account-events)", paths[f"/v1/wallets/{{name}}/{route}"]["get"]["summary"])


def test_the_guides_name_only_error_codes_of_the_programs():
    sources = [it for folder in ("crates", "services", "synod", "wallet") for it in (ROOT / folder).rglob("*.rs") if "src" in it.parts]
    literals = {word for it in sources for word in re.findall(r'"([a-z-]+)"', it.read_text())}
    guides = "".join(it.read_text() for it in (ROOT / "openapi/guides").iterdir())
    errors = "".join(re.findall(r'^errors\.\d+ = "+([^"]+)', guides, re.M))
    assert set(re.findall(r"`([a-z]+-[a-z-]+)`", errors)) - literals == set()


@pytest.mark.skipif(bool(outside.missing_node()), reason=outside.missing_node() or "")
def test_redocly_finds_no_problem():
    run_node("lint_openapi.js", *DOCUMENTS)


@pytest.mark.skipif(bool(reason), reason=reason)
def test_a_reader_filters_the_operations_and_executes_an_example():
    run_node("api_reference.js", program("synod"), find_chromium())


@pytest.mark.parametrize("file", DOCUMENTS, ids=lambda it: it.stem)
def test_no_optional_parameter_has_a_value_that_try_it_out_would_send(file):
    operations = [it for methods in json.loads(file.read_text())["paths"].values() for it in methods.values()]
    optional = [it for operation in operations for it in operation.get("parameters", []) if not it.get("required")]
    assert not [it["name"] for it in optional if {"example", "examples"} & it.keys() or {"example", "default"} & it["schema"].keys()]

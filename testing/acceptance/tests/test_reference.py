"""The book is whole, and its reference says what the programs say."""

import collections
import json
import os
import re
import subprocess
import tomllib

import pytest
import synod_client

import documented
import reference
from network import ROOT, SOMEBODY

DOCS = ROOT / "docs"


def compare(name, text):
    file = DOCS / "reference" / f"{name}.md"
    if os.environ.get("SYNOD_UPDATE_REFERENCE"):
        file.write_text(text)
    assert file.read_text() == text, "SYNOD_UPDATE_REFERENCE=1 with this test writes the page anew"


@pytest.mark.parametrize("name", ["commands", "rest", "configuration", "chain-spec"])
def test_a_page_of_the_reference_is_up_to_date(name):
    compare(name, getattr(reference, name.replace("-", "_"))())


def test_the_page_of_metrics_is_up_to_date(tmp_path_factory):
    def up(*options):
        return synod_client.Network.up(tmp_path_factory.mktemp("net"), "--nodes", "2", *options)

    urls = collections.defaultdict(list)
    with up("--preset", "regtest") as pow, up("--engine", "pos", "--slot-time", "1s") as pos, up("--engine", "raft") as raft:
        for network in pow, pos, raft:
            network.wait(txid=network.faucet(SOMEBODY, 9000))
            for service in network.status():
                urls[f"synod-{service.name.split('-')[0]}"].append(service.url)
        compare("metrics", reference.metrics(urls))


def test_the_book_has_every_page():
    listed = set(re.findall(r"\]\((.+)\)", (DOCS / "SUMMARY.md").read_text()))
    assert listed | {"SUMMARY.md"} == {str(page.relative_to(DOCS)) for page in DOCS.rglob("*.md")}
    indexed = set(re.findall(r"\]\((.+)\)", (DOCS / "adr/README.md").read_text()))
    assert indexed | {"README.md"} == {page.name for page in DOCS.glob("adr/*.md")}


def exists(file, anchor):
    def anchors():
        headings = re.findall(r"^#+ (.*)", file.read_text(), re.M)
        return {re.sub(r"[^\w -]", "", it.lower()).replace(" ", "-") for it in headings}

    return file.exists() and (not anchor or anchor in anchors())


def redirects():
    return tomllib.loads((ROOT / "book.toml").read_text())["output"]["html"]["redirect"]


def test_every_redirect_leads_from_an_address_that_is_gone_to_one_that_exists():
    def source(folder, address):
        path, _, anchor = address.lstrip("/").partition("#")
        return (folder / path).with_suffix(".md"), anchor

    assert redirects()
    for old, new in redirects().items():
        page, anchor = source(DOCS, old)
        assert not exists(page, anchor) and exists(*source(page.parent, new)), f"{old} = {new}"


def test_every_page_of_the_previous_release_exists_or_redirects():
    release = re.search(r"^previous_release=(\w+)", (ROOT / "testing/sweeps.sh").read_text(), re.M)[1]
    listing = subprocess.run(f"git ls-tree -r --name-only {release}:docs", shell=True, cwd=ROOT, capture_output=True, text=True)
    if listing.returncode:
        pytest.skip("the history in git lacks the previous release")
    pages = [it.removesuffix(".md") for it in listing.stdout.split() if it.endswith(".md")]
    assert pages and [it for it in pages if not (DOCS / f"{it}.md").exists() and f"/{it}.html" not in redirects()] == []


def test_every_link_leads_somewhere():
    for page in [*ROOT.glob("*.md"), *ROOT.glob("contributing/*.md"), ROOT / "testing/bench/RESULTS.md", *DOCS.rglob("*.md")]:
        for path, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", page.read_text()):
            target = page.parent / path if path else page
            assert exists(target, anchor), f"{page.name}: {path}#{anchor}"


def test_every_route_that_the_manual_names_exists():
    documents = [json.loads(file.read_text()) for file in (ROOT / "openapi").glob("*.json")]
    routes = [(method.upper(), path.split("/")) for it in documents for path, methods in it["paths"].items() for method in methods]

    def ends_with(route, named):
        """A page may leave out the start of a path, and give values for its parameters."""
        end = route[-len(named):]
        return len(route) > len(named) and end[0] == named[0] and all(it in (part, "COMMAND") or "{" in part for it, part in zip(named, end))

    unknown = []
    for page in documented.PAGES:
        for method, path in re.findall(r"`(GET|POST|PUT|PATCH|DELETE) (?:\.\.\.)?/([^`? ]+)", (ROOT / page).read_text()):
            # The routes of Bitcoin Core and Nigiri have no OpenAPI document.
            if not path.startswith(("rest/", "getnewaddress")) and not any(method == it and ends_with(route, path.split("/")) for it, route in routes):
                unknown.append(f"{page}: {method} /{path}")
    assert unknown == []


def test_every_guarantee_names_tests_that_exist():
    folders = ["crates", "lab", "services/explorer", "services/node", "services/validator", "synod", "testing/differential", "testing/service", "wallet"]
    sources = [file for folder in folders for file in (ROOT / folder).rglob("*.rs")]
    sources += (ROOT / "testing/acceptance/tests").glob("test_*.py")
    defined = {name for file in sources for name in re.findall(r"(?:fn|def) (\w+)\(", file.read_text())}
    page = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", (DOCS / "guarantees.md").read_text())
    cases = page.split("\n## When a node discards blocks\n")[1]
    claims = re.findall(r"^### (.*)", page, re.M) + re.findall(r"^\| (?!case )(.*?) \|", cases, re.M)
    rows = re.findall(r"^\| (.*) \| (?!tests )(.*) \|$", (ROOT / "testing/guarantees.md").read_text(), re.M)
    assert claims and [claim for claim, _ in rows] == claims
    for claim, tests in rows:
        named = set(re.findall(r"`(?:\w+::)*(\w+)(?:\[[^]]*\])?`", tests))
        assert named and not named - defined, claim


def test_the_chinese_readme_has_the_commands_of_the_english_one():
    english, chinese = ({it.text for it in documented.typed(page)} for page in ["README.md", "README.zh.md"])
    assert chinese == english


def test_the_chinese_readme_has_the_sections_of_the_english_one():
    def blocks_by_section(page):
        return [re.findall(r"```.*?```", section, re.S) for section in (ROOT / page).read_text().split("\n## ")]

    assert blocks_by_section("README.zh.md") == blocks_by_section("README.md")

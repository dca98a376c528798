"""Every command, option, route and field that a message names exists.

The test reads the string literals of the programs, and compares them with docs/reference and openapi/. It needs no build.
"""

import functools
import json
import re

import pytest

from network import ROOT

TOKEN = re.compile(r"""//[^\n]*|\br(#*)".*?"\1|"((?:[^"\\]|\\.)*)"|'(?:[^'\\]|\\.)'""", re.S)
# Descriptions of routes, tests, and attributes for the compiler.
NO_MESSAGES = re.compile(
    r"^#\[utoipa::path\(.*?\)\]\n(?=pub|async|#)|^#\[cfg\(test\)\]\nmod \w+ \{.*|#\[(deprecated|expect)\(.*?\)\]", re.S | re.M,
)
OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
ROUTE = re.compile(r"(?:\b(GET|POST|PUT|PATCH|DELETE) (\.\.\.)?|(?<![\w/}.])(?=/v1/\w))(/[\w/{}-]+)(\?[\w=&]+)?")
# The program and the OpenAPI document that a folder's messages mean unless they name another. Other folders are shared.
OWNERS = {
    "services/node/": ("synod-node", "node"),
    "services/miner/": ("synod-miner", "miner"),
    "services/validator/": ("synod-validator", "validator"),
    "services/explorer/": ("synod-explorer", "explorer"),
    "services/lightning/": ("synod-lightning", "lightning"),
    "services/wallet/": ("synod-wallet", "wallet"),
    "wallet/": ("synod-wallet", None),
    "synod/": ("synod", None),
    "lab/": ("synod", None),
}
# What messages name of other projects: curl, cargo, HWI and electrs.
FOREIGN_OPTIONS = {"--data-binary", "--release", "--locked", "--manifest-path", "--target-dir", "--cookie", "--cookie-file", "--cors"}
# What looks like a name of a file's own program, and is something else.
EXCEPTIONS = {
    # Values, codes, file names and words of other grammars.
    "crates/support/service/src/docs/responses.rs": {"field", "overloaded", "timeout", "unavailable"},
    "crates/support/webhooks/src/subscription.rs": {"whsec_"},
    "lab/src/case.rs": {"others", "byzantine"},
    "lab/src/plan.rs": {"others"},
    "services/node/src/events.rs": {"to_api"},
    "services/node/src/http/members/change.rs": {"followers"},
    "services/node/src/monitor/consensus.rs": {"followers"},
    "services/node/src/monitor/divergence.rs": {"refusal"},
    "services/wallet/src/http/wallets/signer_key.rs": {"wsh", "tr"},
    "services/wallet/src/lib.rs": {"faucet", "shop"},
    "synod/src/control/outside_validators.rs": {"clock"},
    # A route with a value for its parameter.
    "synod/src/rest/faults.rs": {"/v1/wallets/shop/payments"},
    # Options and routes of another program, which the message does not name, and a route whose end follows.
    "lab/src/commands/attack/stake.rs": {"--trust-checkpoint"},
    "services/node/src/tools/check_record.rs": {"/v1/stores/{store}/record", "/v1/stores/{store}/record?proof"},
    "services/node/src/tools/check_record/report.rs": {"GET /v1/writes/"},
    "synod/src/cli/help.rs": {"--delegate"},
}


def messages():
    for folder in "crates", "lab", "services", "synod", "wallet":
        for file in sorted((ROOT / folder).glob("**/src/**/*.rs")):
            path = file.relative_to(ROOT).as_posix()
            if not re.search(r"/(tests?|testing|testkit|target|properties)\b", path):
                literals = (it[2] or "" for it in TOKEN.finditer(NO_MESSAGES.sub("", file.read_text())))
                yield from ((path, re.sub(r"\\\n\s*", "", it).replace("{{", "{").replace("}}", "}")) for it in literals if " " in it)


@functools.cache
def commands():
    """The help of each command, by its name."""
    helps = dict(re.findall(r"^###? (.*)\n\n```text\n((?s:.*?))```", (ROOT / "docs/reference/commands.md").read_text(), re.M))
    # The reference lacks this program, which is built on its own.
    source = "".join(it.read_text() for it in (ROOT / "services/lightning/src").rglob("*.rs"))
    options = " ".join(f"  --{it.replace('_', '-')}\n" for it in re.findall(r"#\[arg\([^\n]*long.*\n\s*(?:pub\S* )?(\w+):", source))
    names = re.findall(r"^    ([A-Z]\w+)", re.search(r"enum Command \{.*?\n\}", source, re.S)[0], re.M)
    return helps | {"synod-lightning": f"<COMMAND>\n{options}"} | {f"synod-lightning {it.lower()}": "" for it in names}


@functools.cache
def options_of(command, with_subcommands=False):
    def applies(name):
        return f"{command} ".startswith(f"{name} ") or (with_subcommands and name.startswith(command and f"{command} "))

    texts = (text for name, text in commands().items() if applies(name))
    return {"--help", "--version"} | {it for text in texts for it in re.findall(r"^ +(?:-\w, )?(--[\w-]+)", text, re.M)}


def command_faults(line):
    line = re.sub(r"^synod wallet\b|^synod-wallet\(hot\)", "synod-wallet", line.replace("synod help ", "synod "))
    command, *words = re.sub(r"(?<=\w)\{\w*\}", "", line).split()
    if command not in commands():
        return [] if "{" in command else [command]
    for word in words:
        if f"{command} {word}" in commands():
            command += f" {word}"
        elif re.fullmatch(r"[a-z][a-z-]*", word) and re.search(r"^(Usage: [^<\n]*)?[<\[]COMMAND[>\]]$", commands()[command], re.M):
            return [f"{command} {word}"]
        else:
            break
    return [f"{command} {it}" for it in OPTION.findall(line) if it not in options_of(command)]


@functools.cache
def documents():
    return {file.stem: json.loads(file.read_text()) for file in (ROOT / "openapi").glob("*.json")}


def names_in(value, document, seen):
    """Yields the fields, parameters and values of enums in a part of an OpenAPI document, and in what it refers to."""
    if isinstance(value, dict):
        yield from [*value.get("properties", []), *value.get("enum", [])]
        yield from (it.get("name") for it in value.get("parameters", []) if isinstance(it, dict))
        if (target := value.get("$ref")) and target not in seen:
            seen.add(target)
            yield from names_in(functools.reduce(dict.get, target.split("/")[1:], document), document, seen)
        value = [it for key, it in value.items() if key not in ("example", "examples")]
    if isinstance(value, list):
        for it in value:
            yield from names_in(it, document, seen)


@functools.cache
def names_of(service):
    """The names in a service's document, or in all, and the keys of configuration files and chain specs."""
    chosen = [it for name, it in documents().items() if service in (None, name)]
    pages = "".join((ROOT / f"docs/reference/{it}.md").read_text() for it in ("configuration", "chain-spec"))
    keys = re.findall(r"^\| `(?:\w+\.)*(\w+)`", pages, re.M)
    return {*keys, *(name for it in chosen for name in names_in(it["paths"], it, set()))}


def stands_for(segment, part):
    return segment == part or ("{" in part and not (segment.isalpha() and segment.islower()))


def operations(services, method, path, is_suffix):
    """Yields each operation with its document that a route can mean. The route may give values for parameters."""
    named = path.strip("/").split("/")
    for service in services:
        for pattern, methods in documents()[service]["paths"].items():
            # The Esplora API is also served without its prefix.
            parts = (pattern if path.startswith(("/api/", "/v1/")) else pattern.removeprefix("/api")).strip("/").split("/")
            parts = parts[-len(named):] if is_suffix else parts
            if len(parts) == len(named) and all(map(stands_for, named, parts)):
                yield from ((it, documents()[service]) for name, it in methods.items() if method in ("", name.upper()))


def faults(path, text):
    program, service = next((it for folder, it in OWNERS.items() if path.startswith(folder)), ("", None))
    found = []
    for span in re.findall(r"`([^`]*)`", text):
        if re.match(r"synod(-[a-z{]|\s|$)", span):
            found += command_faults(span)
        elif " " in span and f"{program} {span.split()[0]}" in commands():
            found += command_faults(f"{program} {span}")

    named = re.findall(r"\bsynod(?:-[a-z]+)*", text.replace("synod wallet", "synod-wallet"))
    programs = {program, *(it for it in named if it in commands())}
    options = FOREIGN_OPTIONS.union(*(options_of(it, with_subcommands=True) for it in programs))
    found += [it for it in OPTION.findall(text) if it not in options]

    services = [it for it in documents() if service in (None, it) or it in text.lower()]
    names = set()
    routes = ROUTE.findall(text)
    for method, dots, route, query in routes:
        meant = list(operations(services, method, route, bool(dots)))
        own = {name for operation, document in meant for name in names_in(operation, document, set())}
        found += [f"{method} {route}".strip()] * (not meant)
        found += [f"{route}?{it}" for it in re.findall(r"(\w+)=", query) if it not in own]
        names |= own
    # A field beside a route must be one of that route.
    known = names if routes else names_of(service)
    return found + [it for it in re.findall(r"`\??([a-z][a-z0-9_]*)(?:=\w*)?`", text) if it not in known and not is_command(program, it)]


def is_command(program, word):
    return any(name.endswith(f" {word}") for name in commands() if name.startswith(program))


def test_every_name_in_a_message_exists():
    every = list(messages())
    assert sum("`synod" in text for _, text in every) > 100
    found = [(path, name, text) for path, text in every for name in faults(path, text)]
    assert [(path, name, text) for path, name, text in found if name not in EXCEPTIONS.get(path, ())] == []
    unused = {(path, name) for path, names in EXCEPTIONS.items() for name in names} - {(path, name) for path, name, _ in found}
    assert unused == set()


@pytest.mark.parametrize(("path", "text", "fault"), [
    ("wallet/", "run `synod-wallet tx cancel TXID`", "synod-wallet tx cancel"),
    ("wallet/", "use `stake claim`", "synod-wallet stake claim"),
    ("synod/", "run `synod down --detach`", "synod down --detach"),
    ("services/miner/", "add --peer", "--peer"),
    ("services/node/", "GET /v1/blocks lists them", "GET /v1/blocks"),
    ("services/node/", "GET /v1/chain names the latest one in `tip`", "tip"),
    ("services/wallet/", "send PUT .../payout-queue?force=true", "/payout-queue?force"),
    ("services/wallet/", "set `fee_rate`", "fee_rate"),
])
def test_a_name_that_exists_only_elsewhere_is_found(path, text, fault):
    assert faults(path, text) == [fault]

"""Writes the pages of docs/reference from the programs, their OpenAPI documents and the comments on their settings."""

import json
import re

from network import ROOT, get
from programs import help_of

PROGRAMS = [
    "synod", "synod-node", "synod-miner", "synod-validator", "synod-explorer", "synod-rpc", "synod-wallet", "synod-wallet-cold",
]
# The program, how its variables begin, and the type of its settings with its file.
SETTINGS = [
    ("synod-node", "SYNOD_NODE_", "NodeConfig", "services/node/src/config.rs"),
    ("synod-miner", "SYNOD_MINER_", "Settings", "services/miner/src/config.rs"),
    ("synod-validator", "SYNOD_VALIDATOR_", "Settings", "services/validator/src/cli/settings.rs"),
    ("synod-explorer", "SYNOD_EXPLORER_", "Settings", "services/explorer/src/settings.rs"),
    ("synod-wallet serve", "SYNOD_WALLET_SERVE_", "Settings", "services/wallet/src/settings.rs"),
    ("synod-rpc", "SYNOD_RPC_", "Settings", "services/rpc/src/settings.rs"),
    ("synod-lightning", "SYNOD_LIGHTNING_", "Settings", "services/lightning/src/config.rs"),
]
KINDS = {"bool": "true or false", "PathBuf": "path", "SocketAddr": "address and port", "BlockHash": "hash"}


def page(title, introduction, parts):
    head = "<!-- Generated: SYNOD_UPDATE_REFERENCE=1 testing/acceptance/run.sh tests/test_reference.py -->"
    return "\n\n".join([f"# {title}", head, introduction, *parts]) + "\n"


def table(headings, rows):
    cells = lambda row: "| " + " | ".join(re.sub(r"\s+", " ", it).replace("|", r"\|") for it in row) + " |"
    return "\n".join([cells(headings), "|" + "---|" * len(headings), *map(cells, rows)])


def compact(text):
    """Puts each description of a long help on the line of its option."""
    def aligned(section):
        rows = [(head, " ".join(body.split())) for head, body in re.findall(r"^( {2,6}\S.*)\n((?: {10}.*\n|\n)*)", section[0], re.M)]
        width = max(len(head) for head, _ in rows)
        return "".join(f"{head:{width}}  {body}\n" for head, body in rows)

    def names(values):
        return "[possible values: " + ", ".join(re.findall(r"^ +- ([\w-]+)", values[0], re.M)) + "]"

    text = re.sub(r"Possible values:(?:\n {10}- .*)+", names, text)
    return re.sub(r"(?<=:\n)(?:\n? {2,6}\S.*\n(?:\n? {10}.*\n)+)+", aligned, text)


def helps(command):
    """What a command and all below it say with `--help`, by their names."""
    text = re.sub(r"(\[env: \w+)=[^]]*", r"\1", compact(help_of(command)))
    listed = re.search(r"^Commands:\n((?: .*\n)+)", text, re.M)
    found = {command: text}
    if command == "synod wallet":
        return {command: "The commands of synod-wallet, for the network that the other commands of synod control."}
    for name in re.findall(r"^  (?!help )([a-z][\w-]*)", listed[1] if listed else "", re.M):
        found |= helps(f"{command} {name}")
    return found


def manual(program):
    """The parts of a program's manual; what holds for all its commands stands once."""
    texts = helps(program)
    head = texts.pop(program)
    words = lambda line: tuple(line.split())
    last = [text.splitlines() for text in texts.values() if "\nCommands:\n" not in text] or [[]]
    shared = [line for line in last[0] if re.match(" +-", line) and all(words(line) in map(words, it) for it in last)]
    unsaid = [line for line in shared if words(line) not in map(words, head.splitlines())]
    head += "\nGlobal options:\n" + "\n".join(unsaid) if unsaid else ""
    parts = [("##", program, head)]
    for command, text in texts.items():
        text = re.sub(r"\nGlobal options:\n(.+\n)+", "", text)
        text = "\n".join(line for line in text.splitlines() if words(line) not in map(words, shared) and "--help" not in line)
        parts.append(("###", command, re.sub(r"\n\nOptions:(?=\n\n|$)", "", text)))
    trimmed = lambda text: re.sub(" +$", "", text.strip(), flags=re.M)
    return [f"{level} {command}\n\n```text\n{trimmed(text)}\n```" for level, command, text in parts]


def commands():
    parts = [part for program in PROGRAMS for part in manual(program)]
    introduction = (
        "What each command says with `--help`. Options that all commands of a program have stand with the program. "
        "Those of `synod-lightning` are in [lightning.md](../lightning.md#run-a-node)."
    )
    return page("Commands", introduction, parts)


def rest():
    parts = []
    for file in sorted((ROOT / "openapi").glob("*.json")):
        document = json.loads(file.read_text())
        rows = [
            (f"`{method.upper()} {path}`", it.get("summary", ""), "optional" if {} in it.get("security", []) else "yes" if it.get("security") else "")
            for path, methods in document["paths"].items()
            for method, it in methods.items()
        ]
        parts += [f"## {document['info']['title']}", f"`openapi/{file.name}`", table(["route", "what it does", "token"], rows)]
    introduction = (
        "Bodies, parameters and errors are in the OpenAPI documents, which each running service shows at `/docs`. A token is sent as "
        "`Authorization: Bearer TOKEN`; under `synod up` `synod env` exports one for all services."
    )
    return page("REST", introduction, parts)


def fields(name, folder):
    """Name, type and comment of each field of a struct that is read from a file; None where there is no such struct."""
    files = [folder] if folder.is_file() else sorted(folder.rglob("*.rs"))
    bodies = [it for file in files for it in re.findall(rf"struct {name} {{\n(.*?)\n}}", file.read_text(), re.S)]
    if not bodies:
        return None
    found = re.findall(r"((?: +(?:///|#\[).*\n)*) +(?:pub(?:\(\w+\))? )?(\w+): (.*),", bodies[0])
    read = [(name, kind, " ".join(re.findall("/// (.*)", above))) for above, name, kind in found if "serde(skip)" not in above]
    assert all(comment for _, _, comment in read), f"each field of {name} needs a comment"
    return read


def keys(name, file, folder, prefix=""):
    """The rows of a struct's fields, and of the tables among them."""
    rows = []
    for key, kind, comment in fields(name, file):
        inner = re.findall(r"\w+", kind)[-1]
        is_table = inner.endswith(("File", "Limits")) and fields(inner, folder)
        one = "table" if is_table else "number" if re.fullmatch(r"[ui](\d+|size)", inner) else KINDS.get(inner, "text")
        rows.append((f"`{prefix}{key}`", f"list, each {one}" if "Vec<" in kind else one, comment))
        rows += keys(inner, folder, folder, f"{prefix}{key}.") if is_table else []
    return rows


def configuration():
    shared = ROOT / "crates/support/service/src/config/http.rs"
    scope = "All but `synod-lightning` have these [HTTP settings](../access.md#http-settings) besides their own."
    parts = ["## Every service", scope, table(["key", "value", "meaning"], keys("HttpSettings", shared, shared))]
    for program, prefix, name, file in SETTINGS:
        rows = keys(name, ROOT / file, (ROOT / file).parent)
        parts += [f"## {program}", f"Variables begin with `{prefix}`.", table(["key", "value", "meaning"], rows)]
    introduction = (
        "Each service reads `--config FILE` (TOML), then variables, then its [options](commands.md), where the defaults stand; what comes later "
        "goes before. A variable is the key in capitals, with `__` for the dot; lists are separated by commas. "
        "The file of `synod up` is in [network.md](../network.md#a-network-in-a-file)."
    )
    return page("Configuration", introduction, parts)


def chain_spec():
    crate = ROOT / "crates" / "chain" / "chainspec"
    rows = [("`base`", "text", "A preset whose values hold where the file says nothing: `devnet`, `regtest` or `sealed`.")]
    rows += keys("SpecFile", crate / "src", crate / "src")
    engines = ROOT / "crates" / "consensus"
    sealed = ""
    for name in re.findall(r"^    synod_engine_(\w+)::", (engines / "registry/src/lib.rs").read_text(), re.M):
        own, preset = engines / name / "src/spec.rs", engines / name / "preset.toml"
        file = own if own.exists() else engines / "members/src/spec.rs"
        (struct,) = re.findall(r"struct (\w+File) ", file.read_text())
        rows += [(f"`{name}`", "table", f"The settings of the engine `{name}`."), *keys(struct, file, file, f"{name}.")]
        sealed += f"\n{preset.read_text()}" if preset.exists() else ""
    parts = [table(["key", "value", "meaning"], rows)]
    for preset in sorted((crate / "presets").glob("*.toml")):
        text = preset.read_text() + (sealed if preset.stem == "sealed" else "")
        parts += [f"## The preset {preset.stem}", f"```toml\n{text}```"]
    introduction = (
        "The rules of a network, in TOML: `network.toml` in the data directory of `synod up`, and what `synod-node run --network FILE` reads. The chain id is the hash of "
        "the rules. Nodes with another one refuse each other and each other's data, so a changed rule is a new network.\n\n"
        '```toml\nbase = "devnet"\nname = "slow"\n\n[pow]\nspacing_s = 60\n```'
    )
    return page("The chain spec", introduction, parts)


def metrics(urls):
    """`urls` has the roots of running services by the names of their programs."""
    offered = {}
    for program, roots in urls.items():
        text = "".join(get(f"{root}/metrics").text for root in roots)
        kinds = dict(re.findall(r"^# TYPE (\w+) (\w+)", text, re.M))
        name = lambda it: f"`{it}_total`" if kinds[it] == "counter" else f"`{it}`"
        offered[program] = {(name(it), kinds[it], meaning) for it, meaning in re.findall(r"^# HELP (\w+) (.*)", text, re.M)}
    shared = set.intersection(*offered.values())
    parts = []
    for heading, rows in {"Every service": shared, **{name: rows - shared for name, rows in offered.items()}}.items():
        parts += [f"## {heading}", table(["name", "type", "meaning"], sorted(rows))] if rows else []
    return page("Metrics", "What `/metrics` shows, in the format OpenMetrics. Some are there under one engine only.", parts)

"""The commands that the documentation tells its readers to type."""

import collections
import re

from network import ROOT

PAGES = ["README.md", *sorted(f"docs/{path.name}" for path in (ROOT / "docs").glob("*.md"))]
# What no test types, and why.
UNTYPED = {
    "cargo": "builds for minutes; the tests run what it has built, and test_install.py types it when asked to",
    "cd": "leads to another workspace and its cargo",
    "target/": "is built by a cargo command above it",
    "export CHECKOUT": "is typed in the checkout; the reader has the variable",
    "./test.sh": "runs these tests",
    "docker": "needs a container runtime; test_containers.py has one",
    "synod sim": "takes minutes in a debug build; test_simulator.py has smaller ones",
}

# The reader has a stand-in for these, which provides the programs that they would build.
BUILDS = ("cargo run -- ", "cargo build")

# Pages that begin with nothing, whose sections go on from each other.
STORIES = ["README.md", "docs/start.md", "docs/processes.md", "docs/payouts.md", "docs/wallet-restore.md", "docs/webhooks.md"]
STORIES += [page for page in PAGES if page.startswith("docs/tutorial-")] + ["docs/tour.md", "docs/how-do-i.md"]
# Pages about a program that is built on its own; its tests type them. The Chinese tour has the English one's commands (test_tour.py).
TYPED_ELSEWHERE = ["docs/lightning.md", "docs/tour.zh.md"]
# Its sections are alternatives, which test_replace_machine.py types.
REPLACEMENT = "docs/replace-machine.md"
# Its commands need other containers and machines; testnet_image.py types those that need Docker.
REMOTE = "docs/remote.md"
# Its commands need a release build and a quiet machine.
MEASUREMENTS = "docs/benchmarks.md"

# `machine` is the name before a prompt such as `cold$`, for pages on more than one machine.
# `output` is what the page says that the block prints, on the block's last command.
Command = collections.namedtuple("Command", "page line section machine text ends_block output", defaults=[True, None])


def typed(page):
    """Reads the commands of a page's blocks, in their order; those that no test types are left out."""
    commands, section, language, text = [], "", None, ""
    lines = (ROOT / page).read_text().splitlines()
    for number, line in enumerate(lines, 1):
        if line.startswith("```"):
            language = line[3:] if language is None else None
        elif language is None:
            heading = re.match(r"#+ (.*)", line)
            section = heading[1] if heading else section
        elif language == "text output":
            assert is_typed(commands[-1].text), f"{page}:{number}: output of a command that no test types"
            commands[-1] = commands[-1]._replace(output=f"{commands[-1].output or ''}{line}\n")
        elif language in ("", "sh"):
            if "<<'END'" in text + line:
                # A here-document is one command.
                text += line if line == "END" else f"{line}\n"
                if line == "END":
                    commands.append(Command(page, number, section, None, text, lines[number].startswith("```")))
                    text = ""
                continue
            text += line.removesuffix("\\")
            if line.endswith("\\"):
                continue
            machine, text = re.match(r"(?:(\w+)\$ +)?(.*)", text).groups()
            text = re.sub(r"\s+#\s.*|^#.*", "", text)
            commands.append(Command(page, number, section, machine, text, lines[number].startswith("```")))
            text = ""
    return [command for command in commands if is_typed(command.text)]


def shows(output, printed):
    """Returns whether a documented output matches: `…` is any text within a line, or on its own any number of lines."""
    lines = [r"(.*\n)*" if line == "…" else ".*".join(map(re.escape, line.split("…"))) + r"\n" for line in output.splitlines()]
    return bool(re.fullmatch("".join(lines), printed.rstrip("\n") + "\n"))


def files(page):
    """Reads the files that a page asks its readers to save: blocks that begin like ```toml file=NAME."""
    return dict(re.findall(r"^```\w+ file=(\S+)\n(.*?)^```", (ROOT / page).read_text(), re.M | re.S))


def named(page):
    """Reads the commands that are named within a page's text."""
    commands = []
    for number, line in enumerate((ROOT / page).read_text().splitlines(), 1):
        for text in re.findall(r"(?<!`)`(synod(?:-[a-z]+)* [^`]+)`", line):
            commands += [Command(page, number, "", None, it) for it in alternatives(text)]
    return commands


def alternatives(text):
    """Reads a line as its readers do: `a|b X` is two commands, `1..4` a number, `[...]` may be left out."""
    text = re.sub(r" ?\[[^]]*\](\.\.\.)?|\.\.\.", "", text).strip()
    text = re.sub(r"\b\d+\.\.(?=\d)", "", text)
    one = r"[a-z]+(?: [A-Z]+)?"
    several = re.search(rf"(?<=\s){one}(?:\|{one})+", text)
    if not several:
        return [text]
    return [text[: several.start()] + one + text[several.end() :] for one in several[0].split("|")]


def is_typed(text):
    return text.startswith(BUILDS) and "--manifest-path" not in text or bool(text) and not any(text.startswith(prefix) for prefix in UNTYPED)

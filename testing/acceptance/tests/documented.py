"""The commands that the documentation tells its readers to type."""

import collections
import re

from network import ROOT

GENERATED = ["commands", "rest", "configuration", "metrics", "chain-spec"]
WRITTEN = [*(ROOT / "docs").glob("*.md"), *(it for it in (ROOT / "docs/reference").glob("*.md") if it.stem not in GENERATED)]
PAGES = ["README.md", *sorted(str(path.relative_to(ROOT)) for path in WRITTEN)]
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

# A line such as `<!-- commands: story shop -->` begins a part of a page, which lasts until the next such line, and has its own reader:
#   story      begins with nothing, and its sections go on from each other
#   sections   each section begins with a running network or a node; this is the kind of a page without such a line
#   elsewhere  another test types it, by its name
#   untyped    needs a release build and a quiet machine
MARK = re.compile(r"<!-- commands: (story|sections|elsewhere|untyped) ([\w-]+) -->")
Part = collections.namedtuple("Part", "page kind name lines")

# `machine` is the name before a prompt such as `cold$`, for pages on more than one machine.
# `output` is what the page says that the block prints, on the block's last command.
Command = collections.namedtuple("Command", "page line section machine text ends_block output", defaults=[True, None])


def parts(page):
    """Splits a page at its marks. A part has the numbers of its lines."""
    lines = (ROOT / page).read_text().splitlines()
    marks = [(number, *found.groups()) for number, line in enumerate(lines, 1) if (found := MARK.fullmatch(line))]
    starts = [(1, "sections", ""), *marks]
    ends = [number for number, *_ in marks] + [len(lines) + 1]
    return [Part(page, kind, name, range(first, end)) for (first, kind, name), end in zip(starts, ends)]


def part(name):
    """Finds a part by its name, on whichever page it is."""
    [found] = [it for page in PAGES for it in parts(page) if it.name == name]
    return found


def text_of(part):
    return "".join((ROOT / part.page).read_text().splitlines(keepends=True)[part.lines.start - 1 : part.lines.stop - 1])


def typed_in(part):
    return [command for command in typed(part.page) if command.line in part.lines]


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


def files(part):
    """Reads the files that a part asks its readers to save: blocks that begin like ```toml file=NAME."""
    return dict(re.findall(r"^```\w+ file=(\S+)\n(.*?)^```", text_of(part), re.M | re.S))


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

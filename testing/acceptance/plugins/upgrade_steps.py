"""A plugin for the tests of an earlier release's manual: its reader follows the upgrade steps of today's changelog.

A step names a command with the words "replace `OLD` with `NEW`". If a command that contains OLD fails, the reader types it again with
NEW. That must succeed, so the step is tested too, and the rest of the page still runs. Any other failure fails the test.
An output may differ from the page by such a replacement, and by lines that a step names with the words "new line `START`".
"""

import pathlib
import re

import pytest

CHANGELOG = pathlib.Path(__file__).resolve().parents[3] / "CHANGELOG.md"


def steps_since(changelog, earlier_changelog):
    """Returns the text under "Security" and "Upgrading" of the releases that the earlier changelog lacks."""
    version = re.search(r"^## (\d\S*)", earlier_changelog, re.M)[1]
    newer = re.split(rf"^## {re.escape(version)}\s", changelog, flags=re.M)[0]
    return "".join(re.findall(r"^### (?:Security|Upgrading)\n(.*?)(?=^###? |\Z)", newer, re.M | re.S))


def replacements(steps):
    return re.findall(r"[Rr]eplace\s+`([^`]+)`\s+with\s+`([^`]+)`", steps)


def without_new_lines(printed, steps):
    starts = tuple(re.findall(r"new\s+line\s+`([^`]+)`", steps))
    return "".join(line for line in printed.splitlines(keepends=True) if not line.startswith(starts))


def upgraded(text, pairs):
    for old, new in pairs:
        text = re.sub(rf"(?<![\w-]){re.escape(old)}(?![\w-])", lambda _, new=new: new, text)
    return text


def retrying(type_command, pairs):
    """Wraps `Reader.type`, which returns an exit code and the output."""

    def type_again(reader, text, *more):
        code, output = type_command(reader, text, *more)
        if code == 0 or upgraded(text, pairs) == text:
            return code, output
        return type_command(reader, upgraded(text, pairs), *more)

    return type_again


@pytest.fixture(autouse=True)
def follow_upgrade_steps(monkeypatch):
    # These modules are the earlier release's.
    import documented
    import reader

    steps = steps_since(CHANGELOG.read_text(), (documented.ROOT / "CHANGELOG.md").read_text())
    pairs, shows, named = replacements(steps), documented.shows, documented.named

    def shows_today(output, printed):
        return shows(output, printed) or shows(upgraded(output, pairs), without_new_lines(printed, steps))

    monkeypatch.setattr(reader.Reader, "type", retrying(reader.Reader.type, pairs))
    monkeypatch.setattr(documented, "shows", shows_today)
    monkeypatch.setattr(documented, "named", lambda page: [it._replace(text=upgraded(it.text, pairs)) for it in named(page)])

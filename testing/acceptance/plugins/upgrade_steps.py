"""A plugin for the tests of an earlier release's manual: its reader follows the upgrade steps of today's changelog.

A step names a command with the words "replace `OLD` with `NEW`". If a command that contains OLD fails, the reader types it again with
NEW. That must succeed, so the step is tested too, and the rest of the page still runs. Any other failure fails the test.
"""

import pathlib
import re

import pytest

CHANGELOG = pathlib.Path(__file__).resolve().parents[3] / "CHANGELOG.md"


def replacements(changelog, earlier_changelog):
    """Reads the pairs of OLD and NEW in "Security" and "Upgrading" of the releases that the earlier changelog lacks."""
    version = re.search(r"^## (\d\S*)", earlier_changelog, re.M)[1]
    newer = re.split(rf"^## {re.escape(version)}\s", changelog, flags=re.M)[0]
    steps = re.findall(r"^### (?:Security|Upgrading)\n(.*?)(?=^###? |\Z)", newer, re.M | re.S)
    return re.findall(r"[Rr]eplace\s+`([^`]+)`\s+with\s+`([^`]+)`", "".join(steps))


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

    pairs = replacements(CHANGELOG.read_text(), (documented.ROOT / "CHANGELOG.md").read_text())
    shows, named = documented.shows, documented.named
    monkeypatch.setattr(reader.Reader, "type", retrying(reader.Reader.type, pairs))
    monkeypatch.setattr(documented, "shows", lambda output, printed: shows(output, printed) or shows(upgraded(output, pairs), printed))
    monkeypatch.setattr(documented, "named", lambda page: [it._replace(text=upgraded(it.text, pairs)) for it in named(page)])

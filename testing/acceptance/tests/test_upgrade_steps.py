"""The sweep `previous-manual` excuses only what an upgrade step of a later release names."""

import runpy

import pytest

from network import ROOT

PLUGIN = runpy.run_path(ROOT / "testing/acceptance/plugins/upgrade_steps.py")
EARLIER = """## 0.9.0 (2027-01-05)

### Upgrading

* Replace `--older` with `--old`.
"""
CHANGELOG = f"""# Changelog

## Unreleased

### Security

* Keys leaked. Replace `show key` with `show key --reveal`.

### Upgrading

#### If you have scripts

* In a script, replace `--old`
  with `--new`.
* `show` prints a new line `note`.

### Changed

* You can replace `--slow` with `--fast`.

{EARLIER}"""


def test_only_the_steps_of_later_releases_count():
    steps = PLUGIN["steps_since"](CHANGELOG, EARLIER)
    assert PLUGIN["replacements"](steps) == [("show key", "show key --reveal"), ("--old", "--new")]
    assert PLUGIN["without_new_lines"]("fee   1\nnote  2\nsee note\n", steps) == "fee   1\nsee note\n"
    assert PLUGIN["steps_since"](EARLIER, EARLIER) == ""


@pytest.mark.parametrize(
    "command,working,typed,code",
    [
        ("pay --old", "pay --old", ["pay --old"], 0),
        ("pay --old", "pay --new", ["pay --old", "pay --new"], 0),
        ("pay --old", None, ["pay --old", "pay --new"], 2),
        ("pay --older", "pay --newer", ["pay --older"], 2),
    ],
)
def test_a_failed_command_is_typed_again_only_as_a_step_says(command, working, typed, code):
    def type_command(seen, text):
        seen.append(text)
        return (0 if text == working else 2), ""

    seen = []
    assert PLUGIN["retrying"](type_command, [("--old", "--new")])(seen, command) == (code, "")
    assert seen == typed

"""The steps of test.sh count what each test runner reports, and name a step that fails."""

import subprocess

import pytest

from network import PATIENCE_S, ROOT

CARGO = "test result: ok. 5 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.01s"
NEXTEST = "     Summary [  12.345s] 9 tests run: 6 passed (2 slow, 1 leaky), 2 failed, 1 timed out, 4 skipped"


@pytest.mark.parametrize(
    "script,result",
    [
        (f"suite unit echo '{CARGO}'", ["5 passed, 0 failed, 1 skipped"]),
        (f"run() {{ echo '{NEXTEST}'; false; }}; suite unit run", ["FAILED: unit", "6 passed, 3 failed, 4 skipped"]),
        (
            f"run() {{ echo '{CARGO}'; echo 'SKIPPED a: why' >>$SYNOD_SKIP_LOG; }}; suite unit run",
            ["SKIPPED a: why", "4 passed, 0 failed, 2 skipped"],
        ),
        ("suite silent false", ["FAILED: silent", "0 passed, 1 failed, 0 skipped"]),
        ("in_background suite silent false", ["FAILED: silent", "0 passed, 1 failed, 0 skipped"]),
        ("check lints false; check later true", ["FAILED: lints", "1 passed, 1 failed, 0 skipped"]),
        ("skip server missing", ["SKIPPED server: missing", "0 passed, 0 failed, 1 skipped"]),
    ],
)
def test_summary(script, result):
    command = ["bash", "-uo", "pipefail", "-c", f"source testing/steps.sh; {script}; summary"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.stdout.splitlines()[-len(result) :] == result
    assert done.returncode == (0 if ", 0 failed" in result[-1] else 1)

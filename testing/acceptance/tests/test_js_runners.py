"""The packed JavaScript kit under the usual test runners, in projects without any configuration."""

import os
import shutil
import subprocess

import pytest

import outside
from network import PATIENCE_S, ROOT, SOMEBODY, program

pytestmark = pytest.mark.skipif(bool(outside.missing_node()), reason=outside.missing_node() or "")

PAYS = f"""
async function pays(network) {{
  const txid = await network.faucet('{SOMEBODY}', 50000);
  await network.mine();
  assert.equal((await network.wait({{ txid }})).confirmations, 1);
  await assert.rejects(network.revert('absent'), ControlError);
}}
"""
IMPORTS = "import assert from 'node:assert/strict'; import { ControlError, testNetwork } from 'synod-client';"
WITH_CONTEXT = "test('pays', async (t) => pays(await testNetwork(t, '--nodes=1')));"
JEST = """
const assert = require('node:assert/strict');
const { ControlError, testNetwork, withTestNetwork } = require('synod-client');
test('pays', () => withTestNetwork(pays, '--nodes=1'));
test('passes a failure on', () => expect(withTestNetwork(() => assert.fail('mine'), '--nodes=1')).rejects.toThrow('mine'));
test('has no context', () => expect(testNetwork()).rejects.toThrow('withTestNetwork'));
test('lacks the program', () => {
  process.env.SYNOD_BIN = __dirname;
  return expect(withTestNetwork(pays)).rejects.toThrow('SYNOD_BIN');
});
"""
PROGRAMS = outside.NODE / "node_modules/.bin"
TIMEOUT = f"--testTimeout={PATIENCE_S * 1000}"
RUNNERS = {
    "node": (["node", "--test"], "kit.test.mjs", f"import test from 'node:test'; {IMPORTS} {WITH_CONTEXT}", "pass 1"),
    "vitest": ([PROGRAMS / "vitest", "run", "--globals", TIMEOUT], "kit.test.js", IMPORTS + WITH_CONTEXT, "1 passed"),
    "jest": ([PROGRAMS / "jest", TIMEOUT], "kit.test.js", JEST, "4 passed"),
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    (folder / "package.json").write_text("{}")
    subprocess.run(["npm", "pack", ROOT / "clients/js"], cwd=folder, check=True)
    subprocess.run(["npm", "install", "--offline", "--no-audit", *folder.glob("*.tgz")], cwd=folder, check=True)
    return folder


@pytest.mark.parametrize("runner", RUNNERS)
def test_a_payment_is_tested_and_its_network_removed(runner, project, tmp_path):
    command, name, source, passed = RUNNERS[runner]
    folder = shutil.copytree(project, tmp_path / "project")
    (folder / name).write_text(source + PAYS)
    environment = {**os.environ, "SYNOD_BIN": os.path.dirname(program("synod")), "TMPDIR": str(tmp_path), "NO_COLOR": "1"}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert passed in done.stdout + done.stderr
    assert list(tmp_path.glob("synod-*")) == []

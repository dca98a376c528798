"""The packed JavaScript kit under the usual test runners, in projects without any configuration."""

import json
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


TYPESCRIPT = """
import { ControlError, Network, withTestNetwork, type Endpoints, type schemas } from 'synod-client';

export const endpoints: Endpoints = ENDPOINTS;
export const refusal = new ControlError(409, 'no-finality', 'blocks do not become final');
export const urls = (network = new Network(endpoints)): string[] => {
  const { rpc, zmq, electrum, lightning, nigiri } = network.endpoints;
  return [rpc.url, zmq.rawblock, electrum, lightning?.[0].address ?? '', nigiri ?? ''];
};
export const coins: Promise<schemas.FullCoinBody[]> = withTestNetwork(async (network) => {
  await network.wallet('shop').inbox({ topics: ['deposit'] });
  // @ts-expect-error The types are not `any`.
  await network.wallet('shop').pay(50_000);
  return network.wallet('shop').coins();
});
"""


@pytest.mark.synod("--nodes", "1")
@pytest.mark.parametrize(("module", "names"), [("commonjs", ["kit.ts"]), ("node16", ["kit.cts", "kit.mts"])])
def test_typescript_finds_the_types_and_they_have_all_endpoints(module, names, project, synod_network, tmp_path):
    folder = shutil.copytree(project, tmp_path / "project")
    for name in names:
        (folder / name).write_text(TYPESCRIPT.replace("ENDPOINTS", json.dumps(synod_network.endpoints)))
    options = ["--strict", "--noEmit", "--module", module, "--types", "node"]
    command = [PROGRAMS / "tsc", *options, "--typeRoots", outside.NODE / "node_modules/@types", *names]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode == 0, done.stdout


def test_tools_that_ignore_exports_find_the_entry_point_and_others_the_manifest(project):
    script = "require('./node_modules/synod-client').Network.up.name + require('synod-client/package.json').name"
    assert subprocess.check_output(["node", "--print", script], cwd=project, text=True) == "upsynod-client\n"

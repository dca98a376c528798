"""A recovery opens no account on the word of an explorer that may lack blocks."""

import subprocess

from network import PATIENCE_S, Network, Person, bearer, get, post, program, wait_for

WORDS = "legal winner thank year wave sausage worth useful legal winner thank yellow"


def test_a_recovery_is_refused_while_the_explorer_has_no_node(tmp_path):
    network = Network(tmp_path, "--test", "--nodes", "1")
    try:
        person, service = Person(tmp_path, network), network.endpoints["wallet"]
        (tmp_path / "words").write_text(WORDS)
        subprocess.run([program("synod"), "node", "stop", "node-1", "--data", tmp_path / "data"], check=True, timeout=PATIENCE_S)
        wait_for("the explorer to notice", lambda: get(f"{network.pages}/health/ready").status == 503)
        recover = "create", "found", "--recover", "--seed-file", "words"
        person.hot(*recover, code=7)
        body = {"name": "found", "passphrase": "a long passphrase", "seed_words": WORDS}
        response = post(f"{service['url']}/v1/wallets", body, headers=bearer(service["token"]))
        assert response.status == 503, response.text
        assert person.json(*recover, "--type", "tr")["type"] == "tr"
    finally:
        assert network.stop() == 0

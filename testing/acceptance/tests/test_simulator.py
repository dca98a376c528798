"""Ways to agree, as `synod compare`, `synod attack` and `synod sim` show them."""

import json
import re
import subprocess

from network import program


def run(*arguments, code=0):
    done = subprocess.run(
        [program("synod"), *arguments, "--json"], capture_output=True, text=True, timeout=300
    )
    assert done.returncode == code and "panicked" not in done.stderr, done.stderr
    return json.loads(done.stdout)


def text_of(*arguments, code=0):
    done = subprocess.run([program("synod"), *arguments], capture_output=True, text=True, timeout=300)
    assert done.returncode == code and "panicked" not in done.stderr, done.stderr
    return done.stdout


def test_a_comparison_shows_what_each_way_to_agree_survives(tmp_path):
    page = tmp_path / "compare.html"
    options = ["--nodes", "5", "--seeds", "1", "--engine", "bft", "--engine", "raft"]
    answer = run("compare", *options, "--html", str(page))
    bft, raft = answer["data"]["engines"]
    assert [(it["survives"]["silent"], it["survives"]["lying"]) for it in (bft, raft)] == [(1, 1), (2, 0)]
    html = page.read_text()
    assert "<svg" in html and "<script" not in html
    assert not re.search(r"https?:|src=|@import|url\(", html), "the page asks nobody for anything"


def test_attacks_say_what_came_of_them_beside_the_published_odds():
    answer = run("attack", "double-spend", "--power", "0.3", "--confirmations", "2", "--attempts", "100")
    share = answer["data"]["measured"]["succeeded"] / 100
    assert abs(share - answer["data"]["published"]["rosenfeld"]) < 0.15
    assert "it does not pay" in text_of("attack", "selfish-mining", "--power", "0.2", "--blocks", "1000")
    assert "Nothing contradictory" in text_of("attack", "lying-member", "--nodes", "4")
    assert "The ledger is broken" in text_of("attack", "lying-member", "--engine", "raft", "--nodes", "3")
    assert "evidence" in text_of("attack", "equivocate", "--nodes", "4")
    assert "refused it" in text_of("attack", "long-range")
    assert "one chain" in text_of("attack", "partition", "--nodes", "4")


def test_a_run_that_breaks_a_promise_is_found_shortened_and_repeated():
    found = run("sim", "search", "--engine", "raft", "--nodes", "3", "--byzantine", "1", code=5)
    assert found["error"]["code"] == "two-final-blocks"
    again = [run("sim", "replay", found["data"]["found"]["run"], code=5) for _ in range(2)]
    assert again[0] == again[1]
    assert again[0]["data"]["broken"][0]["name"] == "two-final-blocks"


def test_what_makes_no_sense_is_refused_with_its_reason():
    for arguments, why in [
        (["attack", "double-spend", "--power", "30%"], "a share such as 0.3"),
        (["attack", "lying-member", "--nodes", "4", "--byzantine", "4"], "at least one node has to be honest"),
        (["attack", "partition", "--nodes", "4", "--first", "4"], "both sides need a node"),
        (["sim", "replay", "bft: 2s jump 1"], "invalid step `2s jump 1`"),
        (["compare", "--nodes", "2"], "from 3 to 50"),
    ]:
        answer = run(*arguments, code=2)
        assert why in answer["error"]["message"], answer

"""What can be known of the compose files and the alert rules without a container."""

import re
import shutil

import pytest
import yaml

from containers import programs_of_image, run
from network import ROOT, Network, get

PROMETHEUS = ROOT / "docker" / "prometheus"
FILES = ["docker-compose.yml", "docker/members.yml"]


def load(path):
    return yaml.safe_load((ROOT / path).read_text())


@pytest.mark.parametrize("file", FILES)
def test_every_service_is_on_loopback_with_bounded_logs_and_rare_checks(file):
    for name, service in load(file)["services"].items():
        assert service["logging"]["options"].keys() == {"max-size", "max-file"}, name
        assert all(port.startswith("127.0.0.1:") for port in service.get("ports", [])), name
        if service["image"] == "synod":
            assert service["stop_grace_period"] == "2m" and service["read_only"], name
            assert service["restart"] == "no" or (service["healthcheck"]["interval"] == "1m" and "user" not in service), name


@pytest.mark.parametrize("file", FILES)
def test_no_two_services_have_the_same_port(file):
    ports = [port.split(":")[1] for service in load(file)["services"].values() for port in service.get("ports", [])]
    assert len(ports) == len(set(ports))


@pytest.mark.parametrize("file", FILES)
def test_one_service_builds_the_image_before_any_other_needs_it(file):
    services = {name: it for name, it in load(file)["services"].items() if it["image"] == "synod"}
    [builder] = [name for name, it in services.items() if "build" in it]

    def waits(name):
        return name == builder or any(map(waits, services[name].get("depends_on", [])))

    assert "profiles" not in services[builder]
    assert [name for name, it in services.items() if not waits(name) or it["pull_policy"] != "never"] == []


def test_every_engine_has_a_profile():
    services = load(FILES[0])["services"]
    for engine in ("pow", "pos", "dpos", "bft", "raft", "paxos"):
        assert (services[engine]["profiles"], services[engine]["environment"]["ENGINE"]) == ([engine], engine)


def test_the_image_has_every_program_of_the_manual_that_is_built_with_the_workspace():
    listed = re.findall(r"^\| `(synod[a-z-]*)` \|", (ROOT / "docs/introduction.md").read_text(), re.M)
    assert set(programs_of_image()) == set(listed) - {"synod-lightning"}


def test_prometheus_asks_every_service_at_the_port_of_its_health_check():
    checked = {
        (service.get("profiles", ["pow"])[0], f"{name}:{service['healthcheck']['test'][-1].split(':')[-1]}")
        for name, service in load(FILES[0])["services"].items() if "healthcheck" in service
    }
    jobs = load(PROMETHEUS / "prometheus.yml")["scrape_configs"]
    assert {(job["job_name"], it) for job in jobs for group in job["static_configs"] for it in group["targets"]} == checked


def rules():
    return [rule for group in load(PROMETHEUS / "alerts.yml")["groups"] for rule in group["rules"]]


@pytest.mark.skipif(not shutil.which("promtool"), reason="promtool is not installed")
def test_every_alert_fires_when_it_should():
    run("promtool", "check", "config", "prometheus.yml", cwd=PROMETHEUS)
    run("promtool", "test", "rules", "alerts.test.yml", cwd=PROMETHEUS)
    tested = re.findall(r'alertname(?:="|: )(\w+)', (PROMETHEUS / "alerts.test.yml").read_text())
    assert set(tested) == {rule["alert"] for rule in rules()}


def test_every_alert_links_to_its_own_entry_in_the_manual():
    page = "docs/troubleshooting.md"
    entries = re.findall(r"^### (\w+)\n\n[^#]", (ROOT / page).read_text(), re.M)
    links = {rule["alert"]: rule["annotations"].get("runbook") for rule in rules()}
    assert links == {name: f"{page}#{name.lower()}" for name in entries}


def test_the_alerts_name_only_metrics_that_services_export(tmp_path):
    exported = set()
    for engine, *more in (["raft"], ["pos", "--nodes", "2", "--validators", "1"]):
        (tmp_path / engine).mkdir()
        network = Network(tmp_path / engine, "--engine", engine, *more)
        try:
            for root in [network.node(), network.pages, network.endpoints["wallet"]["url"], *(it["url"] for it in network.endpoints["validators"])]:
                exported |= set(re.findall(r"^\w+", get(f"{root}/metrics").text, re.M))
        finally:
            assert network.stop() == 0
    # Functions have a bracket behind their names.
    named = {name for rule in rules() for name in re.findall(r"\b[a-z]+_[a-z_]+\b(?!\()", rule["expr"])} - {"group_right"}
    assert len(named) > 10 and named <= exported, named - exported

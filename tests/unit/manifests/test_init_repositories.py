"""``sim init`` drafts what ``docker compose up`` would start, and lists a repository's units."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.init import init
from sim.errors import BadInput
from sim.support.settings.project import find_project
from tests.unit.samples.repositories import IN_GIT, app, application, verified, write

_WEB = "services:\n  web:\n    image: team/web:1\n    ports: ['8080:8080']\n"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def _drafted(files):
    write(files)
    ran = CliRunner().invoke(init, ["--force"], standalone_mode=False, catch_exceptions=False)
    text = Path("topology.yaml").read_text()
    return yaml.safe_load(text).get("services", {}), text + ran.stdout


def test_included_and_overriding_files_count():
    files = {
        "compose.yaml": f"include: [search/compose.yaml]\n{_WEB}",
        "search/compose.yaml": _WEB.replace("web", "search"),
    }
    services, _ = _drafted(files | {"compose.override.yaml": "services: {web: {environment: {LEVEL: debug}}}"})
    assert (set(services), services["web"]["env"]) == ({"web", "search"}, {"LEVEL": "debug"})
    with pytest.raises(BadInput, match="includes itself"):
        _drafted({"search/compose.yaml": "include: [../compose.yaml]\n"})


@pytest.mark.parametrize("active", ["", "tools"])
def test_a_service_behind_a_profile_is_left_out_unless_that_is_active(active):
    wipe = "  wipe:\n    image: team/wipe:1\n    profiles: [tools]\n"
    services, said = _drafted({"compose.yaml": _WEB + wipe, ".env": f"COMPOSE_PROFILES={active}"})
    assert ("wipe" in services, "only with the profile tools" in said) == (bool(active), not active)


@pytest.mark.parametrize("mounted", ["/probes", "/other"])
def test_a_health_check_from_a_volume_gives_way_to_the_port(mounted):
    check = f"    volumes: ['./probes:{mounted}']\n    healthcheck: {{test: [CMD, /probes/ready.sh]}}\n"
    readiness = _drafted({"compose.yaml": _WEB + check})[0]["web"]["readiness"]
    assert readiness == ({"tcpPort": 8080} if mounted == "/probes" else {"command": ["/probes/ready.sh"]})


def test_a_mail_port_is_not_taken_for_http():
    services, _ = _drafted({"compose.yaml": _WEB.replace("'8080:8080'", "1025, 8025")})
    assert services["web"]["httpPort"] == 8025


def test_the_units_are_listed_and_a_compose_files_topology_is_not_held_against_them():
    _drafted({"compose.yaml": _WEB, "k8s/staging/all.yaml": app("site"), "k8s/production/all.yaml": app("site")})
    assert find_project().units == ("k8s/production", "k8s/staging")
    assert verified({}, "--strict").report["topology"] is None


def test_a_repository_whose_workloads_are_elsewhere_gets_its_settings_alone():
    write(IN_GIT | {"web.yaml": application("web", "deploy", url="https://git.example.com/team/web.git")})
    ran = CliRunner().invoke(init, [], standalone_mode=False, catch_exceptions=False)
    assert "No topology was written" in ran.stdout
    assert (find_project().verify, Path("topology.yaml").exists()) == ((Path(),), False)

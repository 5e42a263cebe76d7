"""Compose services, images and canned answers stand for hosts outside, and sim lists what the pods still miss."""

from __future__ import annotations

import json
import secrets
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs import source_of
from tests.docker.programs.client_manifests import READY, web, write_manifests
from tests.recordings.kept_runs import keep_run

_ACCOUNT = f"acct1{secrets.token_hex(8)}"
_PAYS = {"PAY_URL": "https://api.pay.example.com/v1/ping", "PAY_URL_SAYS": "pong"}
_LOGS_IN = {"LOGIN_URL": "https://login.example.com/", "LOGIN_URL_SAYS": "hello https"}
_SETTINGS = """
[supply.sources.local]
compose = "app"
[supply.servers."api.pay.example.com"]
answers = [{path = "/v1/ping", body = "pong"}]
[supply.servers."login.example.com"]
image = "sim/service"
command = ["python3", "/site/program.py", "echo"]
files = {"/site" = "site"}
container_port = 8080
"""
_COMPOSE = {
    "app": {
        "build": ".",
        "env_file": ".env",
        "environment": {"SEARCH_URL": "http://search_1:8080", "REDIS_URL": "redis://cache/1"},
    },
    "search_1": {"image": "sim/service", "command": "python3 /site/program.py echo", "volumes": ["./site:/site"]},
    "cache": {"image": "redis:7-alpine", "healthcheck": {"test": ["CMD", "redis-cli", "ping"]}},
}


def _write_project(folder: Path) -> None:
    from_compose = {"envFrom": [{"secretRef": {"name": "local"}}]}
    objects = [
        *web("healthy", "", READY, uses=_PAYS),
        *web("gives-up", "gives-up", READY, uses=_PAYS),
        *web("composed", "", READY | from_compose, uses=_LOGS_IN),
        *web("lacks", "lacks", READY, uses={"ACCOUNT": _ACCOUNT}),
    ]
    write_manifests(folder, objects, "calling_program.py")
    (folder / "site").mkdir()
    (folder / "site/program.py").write_text(source_of("calling_program.py"))
    (folder / "site/greeting").write_text("hello")
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": _COMPOSE}))
    (folder / ".env").write_text("SEARCH_URL_SAYS=what only the real file has\n")
    (folder / ".env.example").write_text("SEARCH_URL_SAYS=hello http\n")
    (folder / "sim.toml").write_text(_SETTINGS)


@pytest.mark.gate
@pytest.mark.recorded
def test_described_servers_are_drilled_and_what_is_missing_is_listed(tmp_path: Path) -> None:
    _write_project(tmp_path)
    options = ["--no-topology", "--no-server", "--steps", "3,4,5", "--drills", "outage,429,503", "--json"]
    command = [*SIM, "verify", "all.yaml", *options, "--report", "reports"]

    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    folder = tmp_path / "reports" / "latest"
    keep_run("described", folder)
    assert_judged_alike(folder, 1, _ACCOUNT)
    report = json.loads(done.stdout)
    results = {(r["status"], r["rule"], r["subject"].rpartition("/")[2]): r for r in report["results"]}
    errors = {key[1:] for key, result in results.items() if key[0] == "FAIL" and result["severity"] != "warning"}
    assert errors == {("does-not-reconnect", "gives-up")}
    assert results["FAIL", "does-not-reconnect", "gives-up"]["facts"]["drills"] == ["answers of 429"]
    assert "answers of 503" in results["PASS", "does-not-reconnect", "healthy"]["message"]
    of_composed = results["PASS", "does-not-reconnect", "composed"]["message"]
    assert all(f"supplied-{name}" in of_composed for name in ("cache", "search-1", "login-example-com"))
    assert ("UNKNOWN", "does-not-start", "lacks") in results
    assert not [key for key in results if key[2].startswith("supplied-")]
    draft = (folder / "supply.toml").read_text()
    assert tomllib.loads(draft) == {"supply": {"servers": {"licence.example.org": {"answers": []}}}}
    assert '{method = "GET", path = "/v1/accounts/*/balance", json = {}}' in draft
    assert "port = 7000" in draft


def test_a_further_attempt_gets_a_new_host_and_each_edit_of_its_values(tmp_path: Path, monkeypatch) -> None:
    """The cluster's pods trust the first run's authority, which has signed for the Redis."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    uses = {"PAY_URL": _PAYS["PAY_URL"], "REDIS_URL": "redis://cache.example.com"}
    objects = web("web", "", READY | {"envFrom": [{"secretRef": {"name": "local"}}]}, uses=uses)
    write_manifests(tmp_path, objects, "calling_program.py")

    def attempt(expected: str, supply: str) -> str:
        journey = '[[journeys]]\nname = "note"\nwrite = {method = "POST", url = "http://web:8080/notes/{id}"}\n'
        (tmp_path / "sim.toml").write_text(f'{journey}[supply.values.local]\nPAY_URL_SAYS = "{expected}"\n{supply}')
        command = [*SIM, "verify", "all.yaml", "--drills", "none", "--keep", "--reuse"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    try:
        assert '[supply.servers."api.pay.example.com"]  # asked for by web' in attempt("one", "")
        for word in ("two", "three"):
            answers = f'[supply.servers."api.pay.example.com"]\nanswers = [{{body = "{word}"}}]\n'
            assert "POST /notes/{id} answered 200" in attempt(word, answers)
    finally:
        subprocess.run([*SIM, "down", "--yes"], cwd=tmp_path, check=False)

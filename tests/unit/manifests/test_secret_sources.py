"""A value is a secret because of where it comes from, or of its name. What stands beside it stays readable."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.manifests.discover.inventory import discover
from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.read.paths import read_paths
from sim.support.redaction import GATE
from tests.unit.samples.repositories import chart, deployment, made, write

_VALUE = "blue-heron-7"


@pytest.fixture(autouse=True)
def _own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def _is_hidden(manifests: str) -> bool:
    write({"all.yaml": manifests})
    discover(read_paths([Path("all.yaml")]).objects)
    return _VALUE not in GATE.redact(f"rejected {_VALUE}")


def _with_variable(name: str) -> str:
    return deployment("web", env=[{"name": name, "value": _VALUE}])


@pytest.mark.parametrize(
    "name", ["SSH_PASSPHRASE", "SMTPPASS", "DB_PW", "APIKEY", "apiKey", "SECRET_KEY_BASE", "AUTH_SALT", "REDISCLI_AUTH"]
)
def test_a_variable_with_the_name_of_a_secret_is_hidden(name: str) -> None:
    assert _is_hidden(_with_variable(name))


@pytest.mark.parametrize("name", ["CACHE_BYPASS", "COMPASS", "PASSWORD_FILE", "MONKEY", "KEYSPACE", "TOKEN_URL", "TAG"])
def test_a_variable_with_another_name_stays(name: str) -> None:
    assert not _is_hidden(_with_variable(name))


@pytest.mark.parametrize(
    ("command", "is_hidden"),
    [
        (f"app --db-password={_VALUE}", True),
        (f"app -api-key '{_VALUE}'", True),
        (f"curl -u ada:{_VALUE} http://web", True),
        (f"curl -H 'Authorization: Bearer {_VALUE}' http://web", True),
        (f"export TOKEN={_VALUE}; app", True),
        (f"app --db-name={_VALUE}", False),
        (f"app --secret-name {_VALUE}", False),
        (f"curl -u {_VALUE}:$PASSWORD http://web", False),
    ],
)
def test_a_command_line(command: str, is_hidden: bool) -> None:
    assert _is_hidden(deployment("web", command=["sh", "-c", command])) is is_hidden


@pytest.mark.parametrize(
    ("spec", "is_hidden"),
    [
        ({"users": [{"password": _VALUE}]}, True),
        ({"oidc": {"clientSecret": _VALUE}}, True),
        ({"helm": {"parameters": [{"name": "auth.password", "value": _VALUE}]}}, True),
        ({"helm": {"values": f"auth:\n  password: {_VALUE}\n"}}, True),
        ({"tlsSecret": _VALUE}, False),
        ({"passwordSecret": {"name": _VALUE, "key": _VALUE}}, False),
        ({"passwordKey": _VALUE}, False),
    ],
)
def test_a_field_of_a_custom_resource(spec: dict, is_hidden: bool) -> None:
    assert _is_hidden(made("example.org/v1", "Thing", "one", spec=spec)) is is_hidden


@pytest.mark.parametrize(("variable", "is_hidden"), [("LOGIN", True), ("DB_HOST", False)])
def test_a_secret_that_a_variable_repeats_stays_one_unless_it_is_a_host_or_the_like(
    variable: str, is_hidden: bool
) -> None:
    assert _is_hidden(made("v1", "Secret", "one", stringData={"any": _VALUE}) + _with_variable(variable)) is is_hidden


@pytest.mark.parametrize(
    ("key", "kind", "is_hidden"),
    [("licence", "Secret", True), ("licence", "ConfigMap", False), ("host", "Secret", False)],
)
def test_a_value_of_a_chart_that_feeds_a_secret(key: str, kind: str, is_hidden: bool) -> None:
    field = "stringData" if kind == "Secret" else "data"
    write(chart("chart", made("v1", kind, "one", **{field: {"app.conf": f"use {{{{ .Values.{key} }}}} now"}})))
    assert read_paths([Path("chart")], ChartOptions(settings=[f"{key}={_VALUE}"])).objects
    assert (_VALUE not in GATE.redact(f"rejected {_VALUE}")) is is_hidden

"""Reading a service's settings from its environment, with all mistakes reported at once."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from sim.services.contract.environment import EVERY_SERVICE, WITH_BUCKET, WITH_CACHE, WITH_DATABASE
from sim.services.framework.settings import CacheClusterSettings, Reader, SettingsInvalid, read_settings
from tests.unit.services.framework.environment import COMPLETE, SECRETS


def _mistakes(
    environment: dict[str, str], *, database: bool = False, cache: bool = False, bucket: bool = False
) -> dict[str, str]:
    with pytest.raises(SettingsInvalid) as raised:
        read_settings(environment, database=database, cache=cache, bucket=bucket)
    return dict(line.split(": ", 1) for line in raised.value.mistakes)


def test_complete_environment_is_read() -> None:
    """Broker hosts without a port of their own get the common one."""
    settings = read_settings(COMPLETE, database=True, cache=True, bucket=True)
    assert settings.broker.hosts == (("node-0", 5672), ("node-1", 5673), ("node-2", 5672))
    assert settings.broker.exchange("headers") == "ecommerce.headers"
    assert settings.database is not None
    assert (settings.workers, settings.database.port) == (8, 3306)


def test_cache_is_a_cluster_only_where_its_nodes_are_given() -> None:
    single = read_settings(COMPLETE, cache=True).cache
    assert single is not None
    assert single.cluster is None
    given = {**COMPLETE, "REDIS_CLUSTER_NODES": "a,b:7001", "REDIS_CLUSTER_ADDRESS_MAP": "192.0.2.1:6379=b:7001"}
    cache = read_settings(given, cache=True).cache
    assert cache is not None
    assert cache.cluster == CacheClusterSettings((("a", single.port), ("b", 7001)), {("192.0.2.1", 6379): ("b", 7001)})
    wrong = {"REDIS_CLUSTER_NODES": "", "REDIS_CLUSTER_ADDRESS_MAP": "a:1=b:port"}
    assert set(_mistakes({**COMPLETE, **wrong}, cache=True)) == set(wrong)


def test_all_missing_variables_are_reported_at_once() -> None:
    mistakes = _mistakes({}, database=True, cache=True, bucket=True)
    assert set(mistakes) == {*EVERY_SERVICE, *WITH_DATABASE, *WITH_CACHE, *WITH_BUCKET}
    assert set(mistakes.values()) == {"missing"}
    assert set(_mistakes({})) == set(EVERY_SERVICE)


@pytest.mark.parametrize(
    ("name", "value", "what"),
    [
        ("WORKERS", "many", "not a number"),
        ("WORKERS", "0", "not between 1 and 256"),
        ("WORKERS", "nan", "not between 1 and 256"),
        ("WORKERS", "1.5", "not a whole number"),
        ("HTTP_PORT", "65536", "not between 1 and 65535"),
        ("LOG_LEVEL", "loud", "not one of debug, info, warning, error"),
        ("RABBITMQ_HOSTS", "a,b:x", "not a list of host or host:port"),
        ("RABBITMQ_HOSTS", ":5672", "not a list of host or host:port"),
        ("RABBITMQ_HOSTS", " , ", "lists nothing"),
        ("RABBITMQ_VHOST", "  ", "empty"),
        ("AWS_ENDPOINT_URL", "minio:9000", "not an http:// or https:// URL"),
        ("AWS_URL", "shop.example.com", "not an http:// or https:// URL"),
    ],
)
def test_invalid_value_is_reported_with_the_reason(name: str, value: str, what: str) -> None:
    assert _mistakes(COMPLETE | {name: value}, bucket=True) == {name: what}


def test_secrets_are_neither_in_repr_nor_in_error_messages() -> None:
    shown = repr(read_settings(COMPLETE, database=True, cache=True, bucket=True))
    assert not [secret for secret in SECRETS if secret in shown]
    mistakes = _mistakes(COMPLETE | {"DB_PORT": "database-secret"}, database=True)
    assert mistakes == {"DB_PORT": "not a number"}


def test_pairs_are_parsed_and_repeated_or_incomplete_ones_refused() -> None:
    assert Reader({"S": "a=1, b=2"}).pairs("S") == {"a": "1", "b": "2"}
    for wrong in ("a=1,a=2", "a=", "a", "=1"):
        reader = Reader({"S": wrong})
        reader.pairs("S")
        with pytest.raises(SettingsInvalid):
            reader.finish()


def _start(name: str, **environment: str) -> subprocess.CompletedProcess[str]:
    kept = {"PATH": os.environ["PATH"], "PYTHONPATH": os.pathsep.join(path for path in sys.path if path)}
    return subprocess.run(
        [sys.executable, "-m", "sim.services", *([name] if name else [])],
        env=kept | environment,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


def test_start_without_settings_exits_with_2_and_lists_every_mistake() -> None:
    started = _start("payments-service", WORKERS="x")
    assert started.returncode == 2
    lines = started.stderr.splitlines()
    assert {line.split(": ")[1] for line in lines} == set(EVERY_SERVICE)
    assert "payments-service: WORKERS: not a number" in lines


def test_start_is_refused_if_service_name_is_not_the_one_in_the_command() -> None:
    started = _start("payments-service", **(COMPLETE | {"SERVICE_NAME": "orders-service"}))
    assert (started.returncode, "orders-service" in started.stderr, "Traceback" in started.stderr) == (2, True, False)


@pytest.mark.parametrize("name", ["", "nobody-service"])
def test_start_of_an_unknown_service_lists_the_known_ones(name: str) -> None:
    started = _start(name)
    assert started.returncode == 2
    assert "Usage: python -m sim.services" in started.stderr
    assert {"api-gateway", "orders-service"} <= {line.strip() for line in started.stderr.splitlines()}

"""Thirteen things broken by hand on a running stack, one at a time: each is a quick FAIL that names the cause."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.object_store.setup import public_read
from sim.errors import EXIT_PLATFORM_FAILED, EXIT_UNKNOWN
from tests.docker.kept import SIM, kept_stack

STACK = "sabotage"
_DATABASE, _NODE = "auth-service-mysql", "rabbitmq-cluster-server-2"
_WITHIN_S = 30.0

Breakage = Callable[[DocumentedStack], AbstractContextManager[None]]


@pytest.fixture(scope="module")
def stack(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DocumentedStack]:
    """One service behind the ingress, with its stores, logs and traces, in a state folder of its own."""
    only = "auth,gateway,traefik,fail2ban,redis,minio,jaeger,log-agent"
    with kept_stack(tmp_path_factory.mktemp("state"), STACK, "--only", only) as found:
        yield found


def _run(reports: Path, *patterns: str) -> tuple[int, dict[str, Any]]:
    """Run scenarios on the kept stack: (exit code, record)."""
    command = [*SIM, "run", "--stack", STACK, "--report", str(reports), *patterns]
    code = subprocess.run(command, check=False).returncode
    return code, json.loads((reports / "latest" / "record.json").read_text())


def _execute(stack: DocumentedStack, server: str, *argv: str, **environment: str) -> str:
    code, said = stack.engine.execute(server, argv, environment)
    assert code == 0, said
    return said


def _sql(stack: DocumentedStack, statement: str) -> None:
    password = stack.secrets[stack.plan.server(_DATABASE).facts["root_password_secret"]]
    _execute(stack, _DATABASE, "mysql", "-uroot", "-e", statement, MYSQL_PWD=password)


@contextmanager
def _killed(server: str, stack: DocumentedStack) -> Iterator[None]:
    stack.control.kill(server)
    try:
        yield
        assert stack.control.state(server).state == "exited", "the run started it"
    finally:
        stack.control.start(server)
        stack.wait_ready(server)


@contextmanager
def _paused(server: str, stack: DocumentedStack) -> Iterator[None]:
    stack.control.pause(server)
    try:
        yield
    finally:
        stack.control.unpause(server)


@contextmanager
def _changed_in_sql(change: str, undo: str, stack: DocumentedStack) -> Iterator[None]:
    _sql(stack, change)
    try:
        yield
    finally:
        _sql(stack, undo)


@contextmanager
def _jail_stopped(stack: DocumentedStack) -> Iterator[None]:
    client = partial(_execute, stack, stack.plan.of_kind("fail2ban")[0].name, "fail2ban-client")
    client("stop", _JAIL)
    try:
        yield
        assert _JAIL not in client("status"), "the run started it"
    finally:
        client("reload", "--restart", "--all")


@contextmanager
def _bucket_made_public(stack: DocumentedStack) -> Iterator[None]:
    store = stack.servers.object_store()
    before = store.policy("sav")
    store.set_policy("sav", public_read("sav"))
    try:
        yield
    finally:
        store.set_policy("sav", before or None)


@contextmanager
def _guest_added(stack: DocumentedStack) -> Iterator[None]:
    _execute(stack, _NODE, "rabbitmqctl", "add_user", "guest", "guest")
    try:
        yield
    finally:
        _execute(stack, _NODE, "rabbitmqctl", "delete_user", "guest")


@contextmanager
def _cpu_limit_changed(stack: DocumentedStack) -> Iterator[None]:
    before = stack.control.state("redis").cpu_limit_cores
    stack.control.limit("redis", cpu_cores=1.75)
    try:
        yield
    finally:
        stack.control.limit("redis", cpu_cores=before)


_JAIL = "logins"
_FLUSH = "SET GLOBAL innodb_flush_log_at_trx_commit = "
_BROKEN: dict[str, tuple[Breakage, str, str]] = {
    "log agent": (partial(_killed, "fluentbit"), "observability/logs-every-server", "fluentbit is not running"),
    "trace store": (partial(_killed, "jaeger"), "observability/tracing-delay", "jaeger is not running"),
    "frozen cache": (partial(_paused, "redis"), "conformance/cache-state", "redis is not running"),
    "jail": (_jail_stopped, "edge/ban-passwords", f"jail {_JAIL} is not running"),
    "public bucket": (_bucket_made_public, "conformance/object-store-private-closed", "sav"),
    "guest account": (_guest_added, "conformance/broker-no-guest", "guest"),
    "limit": (_cpu_limit_changed, "conformance/limits-redis", "redis: the CPU limit in cores is 1.75"),
    "durability": (
        partial(_changed_in_sql, f"{_FLUSH}0", f"{_FLUSH}1"),
        "conformance/databases-durability",
        "innodb_flush_log_at_trx_commit",
    ),
    "account": (
        partial(_changed_in_sql, "CREATE USER stranger IDENTIFIED BY RANDOM PASSWORD", "DROP USER stranger"),
        "conformance/databases-own-user",
        "stranger",
    ),
    "frozen gateway": (partial(_paused, "api-gateway"), "edge/rate-limit", "api-gateway is not running"),
    "a service's database": (partial(_killed, _DATABASE), "isolation/tokens-forged", f"{_DATABASE} is not running"),
    "dropped schema": (
        partial(_changed_in_sql, "DROP DATABASE auth_db", "CREATE DATABASE auth_db"),
        "conformance/databases-own-schema",
        "lack auth_db",
    ),
    "broker node": (partial(_killed, _NODE), "conformance/broker-cluster-members", f"{_NODE} is not running"),
}
"""What is broken → how, the scenario that must fail, and what its reason must say. Those that leave traces are last."""


def test_nothing_fails_before_anything_is_broken(stack: DocumentedStack, tmp_path: Path) -> None:
    """The stack was started with ``--only``: what is there is judged. The rest was named, so there is no PASS."""
    scenarios = [scenario for _, scenario, _ in _BROKEN.values()]
    code, record = _run(tmp_path, *scenarios, "conformance/servers-running", "platform/orders", "contract/orders")
    assert [row["reason"] for row in record["scenarios"] if row["verdict"] != "PASS"] == []
    assert (code, len(record["scenarios"]), record["stack"]) == (EXIT_UNKNOWN, len(scenarios) + 1, stack.id)
    assert {row["name"] for row in record["left_out"]} == {"platform/orders", "contract/orders"}


@pytest.mark.parametrize("what", _BROKEN)
def test_broken_thing_is_a_quick_fail_that_names_it(stack: DocumentedStack, tmp_path: Path, what: str) -> None:
    broken, scenario, cause = _BROKEN[what]
    with broken(stack):
        code, record = _run(tmp_path, scenario)
    (result,) = record["scenarios"]
    assert (code, result["verdict"]) == (EXIT_PLATFORM_FAILED, "FAIL"), result["reason"]
    assert cause in result["reason"]
    assert record["durations"]["scenarios_s"] < _WITHIN_S

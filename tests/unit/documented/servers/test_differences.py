"""Whatever a plan gives a server is in the document, or is declared. A long test compares the running servers."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import PurePosixPath
from typing import Any

import pytest
import yaml

from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planning.differences import POLICIES
from sim.topology.load import read_topology_file
from sim.topology.plan.model import FileSpec, Plan, ServerSpec
from tests.memory.images import fake_images
from tests.unit.samples.differences import undeclared

_DOCUMENTED = {
    "mysql": {"default_authentication_plugin": "mysql_native_password", "skip_log_bin": ""},
    "redis": {"requirepass": "${REDIS_PASSWORD}", "dir": "/data"},
    "rabbitmq": {
        "heartbeat": "60",
        "frame_max": "131072",
        "channel_max": "2047",
        "queue_master_locator": "min-masters",
        "vm_memory_high_watermark.relative": "0.8",
        "disk_free_limit.relative": "2.0",
        "cluster_partition_handling": "autoheal",
        "file enabled_plugins": "[rabbitmq_management,rabbitmq_prometheus,rabbitmq_peer_discovery_k8s,"
        "rabbitmq_federation,rabbitmq_shovel].\n",
    },
    "object-store": {"console-address": ""},
    "prometheus": {"storage.tsdb.retention.time": "30d", "global.scrape_interval": "30s"},
    "alertmanager": {"data.retention": "120h", "route.receiver": "web.hook", "route.routes": "3 entries"},
}
"""From the document, not from the topology, so that a setting added there is found as well."""
_DOCUMENTED_POLICIES = (
    *("deny-all-default", "allow-dns-*", "allow-ingress-to-gateway-*", "allow-gateway-to-services-*"),
    *("allow-own-database-*", "allow-services-to-broker-*", "allow-monitoring-scrape-*"),
    *("allow-broker-monitoring-*", "allow-broker-cluster-*"),
)


def _plan(**options: Any) -> Plan:
    document = read_topology_file(None)
    return planner(document, StackOptions(**options), fake_images(document.topology))("192.0.2.0/24")


def _undeclared(plan: Plan, server: ServerSpec) -> list[str]:
    given = dict(server.environment)
    for word in server.command:
        if word.startswith("-"):
            name, _, value = word.lstrip("-").partition("=")
            given[name.replace("-", "_") if server.kind == "mysql" else name] = value
    for file in server.files:
        given |= _settings_in(file)
    documented = dict(_DOCUMENTED.get(server.kind, {}))
    if server.kind == "mysql":
        user = server.facts["user"]
        documented[f"account {user}@%"] = f"GRANT ALL PRIVILEGES ON `{server.facts['schema']}`.* TO '{user}'@'%'"
    return undeclared(plan, server, given, documented)


def _settings_in(file: FileSpec) -> dict[str, str]:
    name = PurePosixPath(file.path).name
    if name in {"sim.conf", "rabbitmq.conf"}:
        return dict(re.findall(r"^(user \S+|\S+) (?:= )?(.*)$", file.content, re.MULTILINE))
    if name in {"prometheus.yml", "alertmanager.yml"}:
        return _flattened(yaml.safe_load(file.content))
    if name == "init.sql":
        return _accounts_and_statements(file.content)
    if name == "definitions.json":
        definitions = json.loads(file.content)
        nouns = {"users": "user", "policies": "policy", "vhosts": "vhost"}
        return {f"{noun} {entry['name']}": "" for key, noun in nouns.items() for entry in definitions[key]}
    return {f"file {name}": file.content}


def _flattened(settings: dict[str, Any], prefix: str = "") -> dict[str, str]:
    found = {}
    for key, value in settings.items():
        if isinstance(value, dict):
            found |= _flattened(value, f"{prefix}{key}.")
        else:
            found[prefix + key] = f"{len(value)} entries" if isinstance(value, list) else str(value)
    return found


def _accounts_and_statements(script: str) -> dict[str, str]:
    as_the_entrypoint = ("ALTER USER 'root'@'localhost' IDENTIFIED BY", "CREATE DATABASE", "SET SESSION")
    found: dict[str, str] = {}
    for statement in script.removesuffix(";\n").split(";\n"):
        if account := re.match(r"(CREATE USER|GRANT) .*?'(\w*)'@'(.+?)'", statement):
            name = f"account {account[2]}@{account[3]}"
            found[name] = found.get(name, "") + (statement if account[1] == "GRANT" else "")
        elif not statement.startswith(as_the_entrypoint):
            found[statement] = ""
    return found


@pytest.mark.parametrize("environment", ["development", "staging", "production"])
def test_every_setting_account_and_policy_is_documented_or_declared(environment: str) -> None:
    plan = _plan(environment=environment, kinds=frozenset(KINDS))
    assert {server.name: names for server in plan.servers if (names := _undeclared(plan, server))} == {}
    patterns = list(_DOCUMENTED_POLICIES)
    for departure in plan.departures:
        patterns += departure.settings if departure.server == POLICIES else ()
    for policy in plan.policies:
        assert any(fnmatchcase(policy.name, pattern) for pattern in patterns), policy.name


@pytest.mark.parametrize(
    ("kind", "line", "name"),
    [
        ("redis", "maxmemory-policy allkeys-lru", "maxmemory-policy"),
        ("redis", "appendfsync always", "appendfsync"),
        ("redis", "user extra on nopass", "user extra"),
        ("rabbitmq", "heartbeat = 5", "heartbeat"),
        ("mysql", "CREATE USER 'root'@'%';", "account root@%"),
        ("mysql", "GRANT SELECT ON *.* TO 'exporter'@'%';", "account exporter@%"),
        ("mysql", "SET GLOBAL sync_binlog = 0;", "SET GLOBAL sync_binlog = 0"),
        ("alertmanager", "inhibit_rules: []", "inhibit_rules"),
    ],
)
def test_a_line_added_to_a_configuration_is_found(kind: str, line: str, name: str) -> None:
    plan = _plan()
    server = plan.of_kind(kind)[0]
    first, *others = server.files
    assert _undeclared(plan, replace(server, files=(replace(first, content=f"{first.content}{line}\n"), *others))) == [
        name
    ]


@pytest.mark.parametrize("kind", [name for name, kind in KINDS.items() if kind.has_documented_settings])
def test_an_added_flag_or_variable_is_found(kind: str) -> None:
    plan = _plan()
    server = plan.of_kind(kind)[0]
    changed = replace(server, command=(*server.command, "--unsafe"), environment={**server.environment, "FAST": "1"})
    assert _undeclared(plan, changed) == ["FAST", "unsafe"]


def test_every_correction_names_a_contradiction_of_the_topology() -> None:
    named = {entry.contradiction for entry in _plan(environment="production").departures if entry.kind == "correction"}
    assert {"C1", "C3", "C4", "C6", "C15", "C21", "C36"} <= named
    assert named <= {entry.id for entry in read_topology_file(None).topology.contradictions}


@pytest.mark.parametrize(
    ("options", "what"),
    [({"enforce_policies": False}, "they block nothing"), ({"policies": ()}, "yours replace the documented ones")],
)
def test_policies_that_are_not_in_force_are_not_called_corrected(options: dict[str, Any], what: str) -> None:
    assert [entry.what for entry in _plan(**options).departures if entry.server == POLICIES] == [what]

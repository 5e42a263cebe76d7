"""Which changes to the documented platform give up one of its promises."""

from __future__ import annotations

from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import pytest
import yaml

from sim.documented.run.expectation import tests_promise as covers
from sim.documented.run.skipping import TopologyGaps
from sim.documented.topology import promises
from sim.documented.topology.promises import given_up
from sim.scenarios import SCENARIOS, scenarios_for
from sim.topology.load import (
    describe_same_servers,
    load_topology,
    parse_topology,
    read_topology_file,
    same_platform,
    topology_text,
)
from sim.topology.model import Topology

_DOCUMENT = yaml.safe_load(topology_text())
_BUCKETS = _DOCUMENT["objectStore"]["buckets"]
_ALERTS = _DOCUMENT["monitoring"]["prometheus"]["rules"]
_RULES = _DOCUMENT["security"]["networkPolicies"]["rules"]
_ALERT, _RULE = "monitoring.prometheus.rules", "security.networkPolicies.rules"


def _extended(key: str, value: Any) -> Topology:
    for name in reversed(key.split(".")):
        value = {name: value}
    return parse_topology(yaml.safe_dump({"schema": 1, "extends": "ecommerce", **value}), "own.yaml")


def _changed(entries: list[dict[str, Any]], which: str, **values: Any) -> list[dict[str, Any]]:
    return [entry | values if entry["name"] == which else entry for entry in entries]


def _without(entries: list[dict[str, Any]], name: str) -> list[dict[str, Any]]:
    return [entry for entry in entries if entry["name"] != name]


@pytest.mark.parametrize(
    ("key", "value", "promise"),
    [
        ("broker.replicas", 1, ""),
        ("broker.defaultQueueType", "classic", ""),
        ("environments.production.replicas", 2, ""),
        ("environments.production.storage", "emptyDir", ""),
        ("environments.production.podSecurity", None, ""),
        ("servers.jaeger", None, ""),
        ("backups", None, ""),
        ("backups.retention", "1d", ""),
        ("backups.binaryLog", False, ""),
        ("ingress.httpsRedirect", False, ""),
        ("gateway.objectives.p99", "10s", ""),
        ("monitoring.alertmanager.replicas", 1, ""),
        ("security.podSecurity.privileged", True, ""),
        ("services.orders.dependsOn", ["auth"], ""),
        ("services.messages-broker", None, ""),
        ("cache.args", ["redis-server", "--appendonly", "no"], ""),
        ("disruptionBudgets", [], "disruptionBudgets.auth"),
        ("objectStore.buckets", _changed(_BUCKETS, "sav", policy="public-read"), "objectStore.buckets.sav.policy"),
        (_ALERT, _without(_ALERTS, "CrashLoop"), f"{_ALERT}.CrashLoop"),
        (_ALERT, _changed(_ALERTS, "CrashLoop", expr="up > 5"), f"{_ALERT}.CrashLoop.expr"),
        (_RULE, _without(_RULES, "allow-cache-users"), f"{_RULE}.allow-cache-users"),
        (
            _RULE,
            _changed(_RULES, "allow-own-database", to=["own-database", "databases"]),
            f"{_RULE}.allow-own-database",
        ),
        (_RULE, _changed(_RULES, "allow-services-to-broker", ports=[5672, 15672]), f"{_RULE}.allow-services-to-broker"),
    ],
)
def test_a_weaker_topology_gives_up_that_promise_alone(key: str, value: Any, promise: str) -> None:
    assert [one.key for one in given_up(_extended(key, value))] == [promise or key]


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("name", "shop"),
        ("broker.replicas", 5),
        ("broker.partitionHandling", "pause_minority"),
        ("databaseServer.image", "mysql:8.4"),
        ("databaseServer.cluster", None),
        ("services.payments", None),
        ("services.reviews", {"name": "reviews-service", "dependsOn": ["auth"]}),
        ("backups.retention", "90d"),
        ("gateway.objectives.p99", "200ms"),
        ("environments.staging.podSecurity", "restricted"),
        ("cache.args", ["redis-server", "--appendonly", "yes"]),
        (_RULE, _changed(_RULES, "allow-cache-users", name="redis-clients")),
        (_ALERT, [*_ALERTS, {"name": "Down", "severity": "critical", "expr": "up == 0", "for": "1m", "summary": "x"}]),
    ],
)
def test_a_stronger_or_only_different_topology_gives_up_nothing(key: str, value: Any) -> None:
    topology = _extended(key, value)
    assert given_up(topology) == ()
    gaps = TopologyGaps(topology)
    skips = filter(None, map(gaps.skip, scenarios_for(topology).values()))
    assert [one.name for one in skips if not one.not_checked] == []


def test_a_topology_of_its_own_promises_only_what_it_has() -> None:
    copy = yaml.safe_dump(_DOCUMENT | {"broker": _DOCUMENT["broker"] | {"replicas": 1}})
    assert given_up(parse_topology(copy, "copy.yaml")) == ()
    assert given_up(parse_topology("schema: 1\nextends: ecommerce-servers\nbroker: {replicas: 1}", "own.yaml")) == ()


def test_a_stored_topology_keeps_its_promises_and_is_the_platform_that_a_release_stored(tmp_path: Path) -> None:
    (tmp_path / "own.yaml").write_text("schema: 1\nextends: ecommerce\npromises:\nbroker: {replicas: 1}\n")
    stored = read_topology_file(tmp_path / "own.yaml").text
    assert [one.key for one in given_up(parse_topology(stored, "stored"))] == ["broker.replicas"]
    released = stored.replace("promises: ecommerce\n", "")
    assert released != stored
    assert same_platform(released, stored)
    assert describe_same_servers(released, stored)


def test_the_documented_platform_has_what_every_scenario_needs() -> None:
    gaps = TopologyGaps(load_topology())
    assert list(filter(None, map(gaps.skip, scenarios_for(load_topology()).values()))) == []


def test_every_promise_has_a_documented_value_and_a_scenario(monkeypatch: pytest.MonkeyPatch) -> None:
    """A misspelt key would promise nothing."""
    for promise in promises._PROMISES:
        monkeypatch.setattr(promises, "_PROMISES", [promises._Promise(promise.key, lambda *_: False, repr)])
        keys = [one.key for one in given_up(_extended("name", "shop"))]
        assert keys, promise.key
        assert all(fnmatchcase(key, promise.key) for key in keys)
        if promise.key != "monitoring.*":  # its other keys have rows of their own
            assert [key for key in keys if not any(covers(one, key) for one in SCENARIOS.values())] == []

"""The corrections of the document on which each scenario depends, by name pattern."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from fnmatch import fnmatchcase

from sim.scenario import Scenario
from sim.verdict import Subject

_EVERY_EDGE = ("isolation/edges*", "isolation/restart-under-policies", "isolation/mutations-network")

DEPENDENTS: Mapping[str, tuple[str, ...]] = {
    "C1": (
        *("conformance/servers-running", "conformance/databases-answer", "conformance/databases-own-*"),
        *("conformance/databases-user-grants", "isolation/databases", "isolation/mysql-foreign-schemas"),
    ),
    "C3": (
        *("conformance/object-store-private-closed", "conformance/object-store-no-anonymous-list"),
        *("conformance/object-store-presigned-urls", "isolation/buckets-*", "isolation/customers", "platform/sav"),
    ),
    "C4": (*_EVERY_EDGE, "isolation/cache-edges", "isolation/store-edges"),
    "C6": (
        *("conformance/databases-binary-log", "recovery/binary-log", "recovery/dropped-table"),
        *("recovery/bad-migration", "recovery/lost-volume", "recovery/one-instant", "kubernetes/backups"),
    ),
    "C10": ("isolation/databases", "secrets/own-only"),
    "C12": (*_EVERY_EDGE, "isolation/broker-ports"),
    "C13": (
        *_EVERY_EDGE,
        *("isolation/own-database-only", "isolation/cache-edges", "conformance/mysql-exporter-sees-databases"),
        *("observability/logs-*", "observability/tracing-*", "observability/board-mysql", "failover/database-alert"),
    ),
    "C15": (
        *("conformance/broker-redelivery", "conformance/broker-dead-letters", "platform/*-killed-at-commit"),
        *("platform/bad-messages", "failover/broker-*", "failover/consumer-*", "failover/shop-*"),
        *("failover/zone-loss", "failover/game-day", "throughput/broker-loss"),
    ),
    "C17": ("conformance/servers-running", "conformance/broker-cluster-members"),
    "C19": ("secrets/environment",),
    "C21": (
        *_EVERY_EDGE,
        *("isolation/*-edges", "isolation/gateway-and-services", "isolation/own-database-only"),
        *("isolation/broker-ports", "isolation/into-the-gateway", "isolation/scraping"),
        *("isolation/names-under-policies", "edge/gateway-from-traefik-only", "kubernetes/monitoring"),
    ),
    "C22": ("kubernetes/manifests", "kubernetes/pod-security", "kubernetes/admission-rules", "kubernetes/gatekeeper"),
    "C28": (*_EVERY_EDGE, "isolation/store-edges", "isolation/scraping", "conformance/prometheus-targets-up"),
    "C33": ("observability/logs-*",),
    "C34": ("edge/rate-limit",),
    "C36": (
        *("conformance/cache-persistence", "failover/cache-entries", "failover/shop-cache*", "failover/zone-loss"),
        *("failover/game-day", "limits/redis", "throughput/redis"),
    ),
}

_OF_THE_SERVICES = frozenset({"C4", "C12", "C21"})
"""Without these rules the gateway and the services reach neither each other nor their servers."""


def with_corrections(scenario: Scenario) -> Scenario:
    found = []
    for contradiction, patterns in DEPENDENTS.items():
        is_named = any(fnmatchcase(scenario.name, pattern) for pattern in patterns)
        if is_named or (scenario.about is Subject.STAND_IN and contradiction in _OF_THE_SERVICES):
            found.append(contradiction)
    return replace(scenario, corrections=tuple(found))

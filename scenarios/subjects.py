"""What each scenario's claim is about, by name pattern; the first pattern that matches decides.

This is what a result is about at best. With the user's own images or policies, with other software in a server's
place, or with a correction of the document, :func:`sim.documented.checks.subjects.subject_of` says so instead.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Mapping
from dataclasses import replace

from sim.scenario import Scenario
from sim.verdict import Subject

_DOCUMENT, _CHOSEN, _SERVICES, _SIM = Subject.DOCUMENT, Subject.SIM_SETTING, Subject.STAND_IN, Subject.SIM_ITSELF

SUBJECTS: Mapping[str, Subject] = {
    "conformance/images-on-record": _SIM,
    "conformance/limits-*": _SIM,
    "conformance/dns-*": _SIM,
    "conformance/databases-no-*": _CHOSEN,
    "conformance/databases-durability": _CHOSEN,
    "conformance/object-store-lifecycle": _CHOSEN,
    "conformance/object-store-versioning": _CHOSEN,
    "conformance/broker-dead-letter*": _CHOSEN,
    "conformance/broker-message-expiry": _CHOSEN,
    "conformance/broker-default-queue-type": _CHOSEN,
    "conformance/broker-quorum-by-default": _CHOSEN,
    "conformance/broker-disk-limit": _CHOSEN,
    "conformance/broker-foreign-vhost": _CHOSEN,
    "conformance/prometheus-alert-rules": _CHOSEN,
    "conformance/*": _DOCUMENT,
    "isolation/buckets-urls": _CHOSEN,
    "isolation/policy-*": _SIM,
    "isolation/mutations*": _SIM,
    "isolation/mysql-*": _CHOSEN,
    "isolation/broker-ports": _DOCUMENT,
    "isolation/broker-*": _CHOSEN,
    "isolation/buckets-keys": _CHOSEN,
    "isolation/cache-edges": _DOCUMENT,
    "isolation/cache-*": _CHOSEN,
    "isolation/tokens-*": _SERVICES,
    "isolation/routes-internal": _SERVICES,
    "isolation/customers": _SERVICES,
    "isolation/*": _DOCUMENT,
    "as-written/*": _DOCUMENT,
    "contract/*": _SERVICES,
    "edge/client-address": _SERVICES,
    "edge/gateway-from-traefik-only": _DOCUMENT,
    "edge/*": _CHOSEN,
    "platform/*": _SERVICES,
    "alerts/slow-answers": _SERVICES,
    "alerts/*": _CHOSEN,
    "observability/logs-request": _SERVICES,
    "observability/logs-*": _SIM,
    "observability/tracing-*": _SERVICES,
    "observability/*": _CHOSEN,
    "failover/shop-*": _SERVICES,
    "failover/game-day": _SERVICES,
    "failover/drain-budget": _SIM,
    "failover/database-alert": _CHOSEN,
    "failover/broker-dead-letters": _CHOSEN,
    "failover/*": _DOCUMENT,
    "recovery/binary-log": _CHOSEN,
    "recovery/redis-*": _CHOSEN,
    "recovery/mysql-*": _CHOSEN,
    "recovery/store-*": _CHOSEN,
    "recovery/*": _SIM,
    "secrets/sync": _SIM,
    "secrets/wide-policy": _SIM,
    "secrets/own-only": _CHOSEN,
    "secrets/audit-log": _CHOSEN,
    "secrets/*": _SERVICES,
    "limits/services": _SERVICES,
    "limits/mysql": _CHOSEN,
    "limits/rabbitmq": _CHOSEN,
    "limits/*": _DOCUMENT,
    "throughput/capacity-model": _SIM,
    "throughput/autoscaling-live": _SIM,
    "throughput/requests": _SERVICES,
    "throughput/gateway": _SERVICES,
    "throughput/knee": _SERVICES,
    "throughput/broker-loss": _SERVICES,
    "throughput/checkouts": _SERVICES,
    "throughput/mysql": _CHOSEN,
    "throughput/broker*": _CHOSEN,
    "throughput/*": _DOCUMENT,
    "kubernetes/gitops-*": _SIM,
    "kubernetes/network-policies": _SIM,
    "kubernetes/*-rollout": _SERVICES,
    "kubernetes/rolling-update": _SERVICES,
    "kubernetes/drain-while-buying": _SERVICES,
    "kubernetes/*": _CHOSEN,
}


def with_subject(scenario: Scenario) -> Scenario:
    """The scenario with its subject from the table, unless it states its own."""
    found = (subject for pattern, subject in SUBJECTS.items() if fnmatch.fnmatchcase(scenario.name, pattern))
    return scenario if scenario.about else replace(scenario, about=next(found, None))

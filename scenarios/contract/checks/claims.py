"""Checks a service's image against the document and the published contract, whoever built the image."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, Judge, at_least, every, running, shown
from sim.scenario import Evidence
from sim.servers import exposition
from sim.services.contract.environment import (
    AUTH_ONLY,
    BROKER_SERVICE_ONLY,
    EVERY_SERVICE,
    GATEWAY_ONLY,
    WITH_BUCKET,
    WITH_CACHE,
    WITH_DATABASE,
    WITH_TOKENS,
)
from sim.services.contract.queues import DELIVERY_LIMIT
from sim.services.contract.signals import ERRORS_LABEL, GATEWAY_SIGNALS, SERVICE_SIGNALS, TRAFFIC
from sim.topology.model import Topology
from sim.topology.names import pod_names

GATEWAY = "gateway"
"""The gateway's key, where services are named by their key in the document."""
SECTION = "3"
_AS_AGREED = "as agreed"


def deployment_of(topology: Topology, key: str) -> str:
    return topology.gateway.name if key == GATEWAY else topology.services[key].name


def environment_of(topology: Topology, key: str) -> tuple[str, ...]:
    """Names of the environment variables that a service's container receives, by what the document says it uses."""
    tables: list[Mapping[str, str]] = [EVERY_SERVICE]
    if key == GATEWAY:
        tables += [WITH_TOKENS, GATEWAY_ONLY]
    else:
        service = topology.services[key]
        if service.database:
            tables.append(WITH_DATABASE)
        if service.cache_use:
            tables.append(WITH_CACHE)
        if service.bucket:
            tables.append(WITH_BUCKET)
        if key == "auth":
            tables += [WITH_TOKENS, AUTH_ONLY]
        if key == "messages-broker":
            tables.append(BROKER_SERVICE_ONLY)
    return tuple(sorted({name for table in tables for name in table}))


def signals_of(key: str) -> Mapping[str, str]:
    return GATEWAY_SIGNALS if key == GATEWAY else SERVICE_SIGNALS


def samples(page: str) -> Mapping[str, tuple[str, ...]]:
    """Metric name → its label names, from a page in the Prometheus text format."""
    seen: dict[str, set[str]] = {}
    for sample in exposition.samples(page):
        seen.setdefault(sample.name, set()).update(sample.labels)
    return {name: tuple(sorted(labels)) for name, labels in seen.items()}


@dataclass(frozen=True, slots=True)
class Contract:
    """The checks of one service. ``key`` is its key in the document, or :data:`GATEWAY`."""

    key: str

    def judge(self) -> Judge:
        of_gateway = [self._environment(), running(SECTION, self._on_pods("running")), self._health(), self._metrics()]
        of_service = [self._ping(), self._queue(), self._consumers(), self._poison(), self._database()]
        rest = [self._broker_user(), self._drain()]
        facts = of_gateway + ([] if self.key == GATEWAY else of_service) + rest
        judges = {owns: every(*(fact for fact in facts if owns or fact.op != ops.DATABASE_SESSION)) for owns in (0, 1)}
        return lambda evidence: judges[bool(self._database_of(evidence))](evidence)

    def _deployment(self, evidence: Evidence) -> str:
        return deployment_of(evidence.topology, self.key)

    def _on_pods(self, value: Any) -> Callable[[Evidence], Mapping[str, Any]]:
        def expected(evidence: Evidence) -> Mapping[str, Any]:
            replicas = next(e.replicas for n, e in evidence.topology.environments.items() if n == evidence.environment)
            found = value(evidence) if callable(value) else value
            return dict.fromkeys(pod_names(self._deployment(evidence), replicas), found)

        return expected

    def _on_deployment(self, value: Any) -> Callable[[Evidence], Mapping[str, Any]]:
        def expected(evidence: Evidence) -> Mapping[str, Any]:
            return {self._deployment(evidence): value(evidence) if callable(value) else value}

        return expected

    def _environment(self) -> Fact:
        return Fact(
            ops.ENVIRONMENT,
            SECTION,
            self._on_pods(lambda evidence: environment_of(evidence.topology, self.key)),
            at_least("its environment variables"),
            "the documented environment is given",
        )

    def _health(self) -> Fact:
        return Fact(
            ops.HEALTH,
            SECTION,
            self._on_pods({"": 200, "live": 200, "ready": 200}),
            _health_problem,
            "the health endpoints answer 200",
        )

    def _metrics(self) -> Fact:
        return Fact(
            ops.METRICS,
            SECTION,
            self._on_pods(dict(signals_of(self.key))),
            _metrics_problem,
            "the golden signals are exported",
        )

    def _ping(self) -> Fact:
        return Fact(
            ops.PING, SECTION, self._on_deployment(self._deployment), _ping_problem, "it answers through the gateway"
        )

    def _queue(self) -> Fact:
        def documented(evidence: Evidence) -> Mapping[str, Any]:
            return {
                "type": "quorum",
                "dead_letter_exchange": evidence.topology.broker.dead_letter_exchange,
                "delivery_limit": DELIVERY_LIMIT,
                "dead_letter_queue": "quorum",
            }

        return Fact(
            ops.QUEUE, "6", self._on_deployment(documented), _settings_problem, "its queue matches the contract"
        )

    def _consumers(self) -> Fact:
        return Fact(
            ops.CONSUMERS, "6", self._on_deployment(self._deployment), _consumers_problem, "it consumes as its own user"
        )

    def _broker_user(self) -> Fact:
        return Fact(
            ops.BROKER_USER,
            "10",
            self._on_deployment(_AS_AGREED),
            _permissions_problem,
            "its user has no tags and no unrestricted permission",
        )

    def _database_of(self, evidence: Evidence) -> Mapping[str, str]:
        """The service's database server → its user; empty for a service without a database."""
        if self.key == GATEWAY or evidence.topology.services[self.key].database is None:
            return {}
        database = evidence.topology.databases[str(evidence.topology.services[self.key].database)]
        return {database.deployment: database.user}

    def _database(self) -> Fact:
        return Fact(
            ops.DATABASE_SESSION, "5", self._database_of, _session_problem, "it is connected to its own database"
        )

    def _poison(self) -> Fact:
        return Fact(
            ops.POISON,
            "6",
            self._on_deployment(_AS_AGREED),
            _poison_problem,
            "malformed messages are dead-lettered and do no harm",
        )

    def _drain(self) -> Fact:
        def first_pod(evidence: Evidence) -> Mapping[str, Any]:
            return dict([next(iter(self._on_pods(0)(evidence).items()))])

        return Fact(ops.DRAIN, SECTION, first_pod, _drain_problem, "it exits cleanly on SIGTERM")


def _health_problem(observed: Any, documented: Any) -> str:
    wrong = [
        f"/health{'/' if kind else ''}{kind} answered {observed.get(kind) or 'nothing'}, not {status}"
        for kind, status in documented.items()
        if observed.get(kind) != status
    ]
    return "; ".join(wrong)


def _metrics_problem(observed: Any, documented: Any) -> str:
    missing = [f"{signal} ({name})" for signal, name in documented.items() if name not in observed]
    if missing:
        return f"its metrics lack {', '.join(missing)}"
    traffic = documented[TRAFFIC]
    return (
        ""
        if ERRORS_LABEL in observed[traffic]
        else f"{traffic} lacks the label {ERRORS_LABEL}, which distinguishes errors"
    )


def _ping_problem(observed: Any, documented: Any) -> str:
    if observed["status"] != 200:
        return f"/ping answered {observed['status']} through the gateway"
    said = observed["service"]
    return "" if said == documented else f"/ping was answered by {shown(said)}"


def _settings_problem(observed: Any, documented: Any) -> str:
    wrong = [
        f"{name} is {shown(observed.get(name))}, the contract says {shown(value)}"
        for name, value in documented.items()
        if observed.get(name) != value
    ]
    return "; ".join(wrong)


def _consumers_problem(observed: Any, documented: Any) -> str:
    if not observed:
        return "its queue has no consumer"
    others = sorted(set(observed) - {documented})
    return f"{', '.join(others)} consume its queue" if others else ""


def _permissions_problem(observed: Any, _documented: Any) -> str:
    if observed["tags"]:
        return f"its user is tagged {', '.join(observed['tags'])}"
    everything = [name for name in ("configure", "write", "read") if observed[name].strip("^$") in {".*", ".+"}]
    return f"its user may {', '.join(everything)} everything" if everything else ""


def _session_problem(observed: Any, documented: Any) -> str:
    if not observed.get(documented):
        return f"{documented} is not connected"
    return ""


def _poison_problem(observed: Any, _documented: Any) -> str:
    lines: list[str] = []
    if observed["dead_lettered"] != observed["sent"]:
        lines.append(f"{observed['dead_lettered']} of {observed['sent']} malformed messages became dead letters")
    if observed["restarted"]:
        lines.append(f"{', '.join(observed['restarted'])} was restarted by them")
    if observed["ping"] != 200:
        lines.append(f"it answered {observed['ping']} after them")
    return "; ".join(lines)


def _drain_problem(observed: Any, _documented: Any) -> str:
    if observed["exit_code"] != 0:
        return f"it exited with code {observed['exit_code']} {observed['took_s']:.1f} s after SIGTERM"
    return ""

"""Faults that the modelled platform cannot have: a history that passes is altered in one place, and judged again."""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import pytest
from sim.scenarios.isolation.checks.edge_observations import SILENT

from sim.checks import operations as ops
from sim.history import Observation, Outcome
from sim.scenarios import SCENARIOS
from sim.verdict import Status
from tests.fake.drill_rehearsal import Drill, judged, run

Alteration = Callable[[Sequence[Observation]], list[Observation]]
FAIL, UNKNOWN = Status.FAIL, Status.UNKNOWN


def _is_meant(observation: Observation, op: str, phase: str) -> bool:
    return observation.op == op and phase in {"", observation.detail.get("phase")}


def _with(op: str, phase: str = "", outcome: Outcome | None = None, **detail: Any) -> Alteration:
    """Sets details of an operation, in one phase if that is given. A function gets the detail's earlier value."""

    def altered(seen: Observation) -> Observation:
        changed = {key: new(seen.detail[key]) if callable(new) else new for key, new in detail.items()}
        return replace(seen, outcome=outcome or seen.outcome, detail={**seen.detail, **changed})

    return lambda history: [altered(seen) if _is_meant(seen, op, phase) else seen for seen in history]


def _with_fields(op: str, phase: str = "", **fields: Any) -> Alteration:
    return lambda history: [replace(seen, **fields) if _is_meant(seen, op, phase) else seen for seen in history]


def _with_value(op: str, **entries: Any) -> Alteration:
    """Sets entries of the mapping that a fact was observed to have."""
    return _with(op, value=lambda value: value | entries)


def _with_last(op: str, outcome: Outcome | None = None, **detail: Any) -> Alteration:
    def altered(history: Sequence[Observation]) -> list[Observation]:
        last = max(position for position, seen in enumerate(history) if seen.op == op)
        return [*history[:last], *_with(op, "", outcome, **detail)(history[last:])]

    return altered


def _in_window(collector: str, **detail: Any) -> Alteration:
    """Sets details of the latencies that were measured while the trace collector was in that state."""
    alter = _with("latencies", **detail)
    return lambda history: [alter([seen])[0] if seen.target == collector else seen for seen in history]


def _without(op: str, phase: str = "") -> Alteration:
    return lambda history: [seen for seen in history if not _is_meant(seen, op, phase)]


def _banned_after_three_failures(history: Sequence[Observation]) -> list[Observation]:
    fourth = [position for position, seen in enumerate(history) if _is_meant(seen, "ingress-request", "failing")][3]
    return [*history[:fourth], *_with("ingress-request", "failing", by="nobody", status=0)(history[fourth:])]


def _slow_silent_windows(*, one_in: int) -> Alteration:
    slow = _in_window("silent", taken_s=lambda taken_s: [3 * latency_s for latency_s in taken_s])
    return lambda history: [slow([seen])[0] if seen.detail.get("pair", 0) % one_in == 1 else seen for seen in history]


def _no_write_after_the_kill(tried_for_s: float) -> Alteration:
    """The last write is tried that long after the others."""

    def altered(history: Sequence[Observation]) -> list[Observation]:
        first_failure_s = min(seen.t_s for seen in history if seen.op == "write" and seen.outcome is Outcome.FAILED)
        kept = [
            replace(seen, outcome=Outcome.INDETERMINATE) if seen.op == "write" and seen.t_s >= first_failure_s else seen
            for seen in history
        ]
        last = next(seen for seen in reversed(kept) if seen.op == "write")
        return [*kept, replace(last, t_s=last.t_s + tried_for_s)]

    return altered


def _without_rule_against_dangerous_commands(users: dict[str, Any]) -> dict[str, Any]:
    return {
        name: user | {"commands": [rule for rule in user["commands"] if rule != "-@dangerous"]}
        for name, user in users.items()
    }


def _udp_replies_are_lost(found: dict[str, list[str]]) -> dict[str, list[str]]:
    connected = found.get("connected", [])
    udp = [port for port in connected if port.startswith("UDP")]
    return found | {"connected": [port for port in connected if port not in udp], SILENT: udp}


_ALTERATIONS: dict[str, list[tuple[Alteration, Status, str]]] = {
    "contract/orders": [
        (_with_value("ping", status=502), FAIL, "/ping answered 502"),
        (_with_value("broker-user", tags=["administrator"]), FAIL, "tagged administrator"),
        (_with_value("poison", ping=503), FAIL, "it answered 503 after them"),
        (_with_value("engine-state", state="exited", exit_code=137, oom_killed=True), FAIL, "137) and was OOMKilled"),
    ],
    "edge/certificate": [
        (_with("tls", "known", valid_for_s=-1), FAIL, "the certificate is for"),
        (_with("tls", "known", names=["other.example.org"]), FAIL, "is for other.example.org"),
        (_with("tls", "outsider", refused_by=""), UNKNOWN, "it checks nothing"),
    ],
    "edge/https-redirect": [
        (
            _with("ingress-request", "plain", location="https://example.org/"),
            FAIL,
            "redirected to https://example.org/",
        ),
        (_with("ingress-request", "secure", by="the redirect"), UNKNOWN, "with TLS the redirect answered"),
    ],
    "edge/gateway-from-traefik-only": [
        (_with("gateway-connection", "under policies", reach="refused"), UNKNOWN, "under policies: refused"),
        (_with("gateway-connection", "after lifting them", reach="dropped"), UNKNOWN, "without policies either"),
    ],
    "edge/unhealthy-gateway": [(_with_last("backends", up=False), FAIL, "healthy again and gets no requests")],
    "edge/traefik-killed": [
        (_with("ingress-request", "during", Outcome.OK), UNKNOWN, "while the ingress controller was dead"),
    ],
    "edge/ban-passwords": [(_banned_after_three_failures, FAIL, "refused after 3 failures")],
    "failover/monitoring-replicas": [
        (_with("watch", "during", alertmanagers=[]), FAIL, "has no Alertmanager"),
        (_with_fields("alert", "during", t_s=60.0), UNKNOWN, "not fired while both replicas were down"),
        (_with("alert", "during", Outcome.INDETERMINATE), UNKNOWN, "the sink could not be asked"),
    ],
    "failover/broker-unroutable": [
        (_with_last("publish", Outcome.FAILED), FAIL, "1 routable messages were refused"),
        (_with_last("publish-nowhere", Outcome.INDETERMINATE), UNKNOWN, "1 unroutable messages got no answer"),
    ],
    "failover/consumer-crash-loop": [(_with_last("dead", id="m-000039"), FAIL, "1 good messages were dead-lettered")],
    "failover/mysql-commits": [
        (_no_write_after_the_kill(tried_for_s=120.0), FAIL, "nothing was acknowledged again within"),
        (_no_write_after_the_kill(tried_for_s=1.0), UNKNOWN, "nothing was acknowledged again, tried for"),
    ],
    "isolation/cache-users": [
        (_with("users", value=_without_rule_against_dangerous_commands), FAIL, "has no rule -@dangerous"),
    ],
    "isolation/policy-first-packet": [
        (_with("first-packets", reach="dropped"), FAIL, "though allowed"),
        (_with("first-packets", attempt=1), UNKNOWN, "no container was started the second time"),
        (_without("enforced"), UNKNOWN, "no policies were applied"),
    ],
    "isolation/policy-established-survives": [(_without("flow"), UNKNOWN, "established connection was not probed")],
    "isolation/policy-udp-evidence": [(_with("edges", found=_udp_replies_are_lost), FAIL, "but its reply did not")],
    "isolation/policy-port-range": [
        (_with(ops.REFUSED_MANIFESTS, message=""), FAIL, "it was accepted"),
        (_without(ops.REFUSED_MANIFESTS), UNKNOWN, "loading it was not tried"),
    ],
    "isolation/restart-under-policies": [
        (_without("started", "after"), UNKNOWN, "not seen both before and after"),
        (_with("started", at="at first"), UNKNOWN, "was not restarted"),
    ],
    "observability/tracing-failure": [
        (_with("trace", lines=0), FAIL, "no log line has the trace's id"),
        (_with("spans", spans=[]), FAIL, "no span of the request"),
        (_without("trace"), UNKNOWN, "its log was not read"),
    ],
    "observability/tracing-silent-collector": [
        (_in_window("silent", refused=1), FAIL, "not answered while the collector was silent"),
        (_in_window("answering", refused=1), UNKNOWN, "although the collector was there"),
        (_slow_silent_windows(one_in=4), UNKNOWN, "the noise hides"),
        (_slow_silent_windows(one_in=2), FAIL, "without an answering collector a request takes"),
    ],
    "observability/state-restart": [
        (_with("pod-state", "during", Outcome.INDETERMINATE, message="timed out"), UNKNOWN, "did not answer during"),
    ],
    "observability/board-mysql": [(_with("panel", "before", red=["redis"]), UNKNOWN, "was red before the fault")],
    "recovery/damaged-backups": [(_with("damage", message="No."), FAIL, "refused without naming the part")],
    "recovery/one-instant": [
        (_with_last("restore", whole=lambda ids: [*ids, "orphan"]), FAIL, "lack their pair in the first: orphan"),
    ],
    "recovery/store-shards-damaged": [
        (_with("shards", "before", intact=19), UNKNOWN, "had only 19 of 20 shards before the damage"),
        (_with("shards", "damaged", intact=1), UNKNOWN, "were not damaged"),
    ],
    "recovery/mysql-read-replica": [
        (_with_fields("primary", target="mysql-cluster-1"), UNKNOWN, "stayed the primary"),
        (_with("direct-write", message="timed out"), UNKNOWN, "failed for another reason"),
    ],
    "throughput/broker": [(_with("stored", messages=1), FAIL, "were confirmed, 1 were in the queue")],
    "throughput/requests": [
        (_with(ops.ASKED, "together", Outcome.FAILED, status=500), FAIL, "requests failed, significantly"),
    ],
    "secrets/own-only": [(_with_last("secrets-read", refused=[]), UNKNOWN, "did not try")],
    "secrets/audit-log": [
        (
            _with("audit", asked=lambda asked: [sent for sent in asked if sent[2]]),
            UNKNOWN,
            "both kinds were to be tried",
        ),
    ],
    "secrets/rotation-without-grace": [
        (_with("shop-request", "restored", Outcome.INDETERMINATE, status=503), FAIL, "still answers 503"),
        (_with("shop-request", "after", status=404), UNKNOWN, "failed for another reason (404)"),
    ],
}


def _environment(name: str) -> str:
    """Only production has a binary log."""
    return "production" if name.startswith("recovery/") else "development"


@functools.cache
def _healthy(name: str) -> Drill:
    return run(SCENARIOS[name], environment=_environment(name))


@pytest.mark.parametrize(
    ("name", "alter", "verdict", "words"),
    [pytest.param(name, *case, id=f"{name}: {case[2]}") for name, cases in _ALTERATIONS.items() for case in cases],
)
def test_altered_history_no_longer_passes_and_the_evidence_says_why(
    name: str, alter: Alteration, verdict: Status, words: str
) -> None:
    healthy = _healthy(name)
    assert healthy.result.verdict is Status.PASS, healthy.result.reason
    result = judged(healthy.scenario, alter(healthy.observations), _environment(name))
    assert result.verdict is verdict, result.reason
    assert any(words in line for line in (result.reason, *result.evidence)), result.evidence

"""Checks that every documented replica of a service answers its share of requests."""

from __future__ import annotations

from collections import Counter

from sim.checks import operations as ops
from sim.documented.checks.sales import verdict_of
from sim.history import Outcome, only
from sim.scenario import Evidence
from sim.topology.names import pod_names
from sim.verdict import Verdict

_LEAST_SHARE = 0.25
"""Of an even share. Round robin reaches an even share, random selection slightly less."""


def judge_replicas(evidence: Evidence) -> Verdict:
    topology = evidence.topology
    replicas = next(e.replicas for name, e in topology.environments.items() if name == evidence.environment)
    answers = only(evidence.observations, ops.SHARE)
    faults: list[str] = []
    doubts: list[str] = []
    smallest = 1.0
    for key, service in topology.services.items():
        own = [o for o in answers if o.target == service.name]
        seen = Counter(str(o.detail.get("pod")) for o in own if o.outcome is Outcome.OK)
        asked = sum(seen.values())
        if not asked:
            doubts.append(f"{key}: no replica answered")
            continue
        unanswered = len(own) - asked
        if unanswered > asked:
            doubts.append(f"{key}: {unanswered} of {len(own)} got no answer")
        if replicas == 1:
            continue
        pods = pod_names(service.name, replicas)
        for pod in pods:
            share = seen[pod] * replicas / asked
            smallest = min(smallest, share)
            if share < _LEAST_SHARE:
                faults.append(f"{pod} answered {seen[pod]} of {asked} requests to {replicas} replicas")
    numbers = {"services": float(len(topology.services)), "replicas": float(replicas), "smallest_share": smallest}
    holds = f"each of the {replicas} documented replicas of {len(topology.services)} services answered its share"
    return verdict_of(faults, doubts, holds, numbers)

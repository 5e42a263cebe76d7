"""Reports of ``sim verify`` with something in every picture, judged from histories that are made here."""

from __future__ import annotations

from dataclasses import replace
from datetime import date
from typing import Any

from sim.checks import operations as ledger
from sim.history import Observation
from sim.result import Step, StepRun
from sim.verify.checks.judge import VerifyEvidence, judge_step
from sim.verify.events import operations as ops
from sim.verify.report.model import Report
from sim.verify.report.pictures.workloads import workload_rows
from sim.verify.saved.model import Saved
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    seen,
    service,
    subject,
)

MARKUP = "<img src=x><b id=injected>\"'&"
_STEPS = (Step.ISOLATED, Step.SURVIVES)
_FAULT_S, _HEALED_S, _END_S = 5.0, 12.0, 20.0


class Shop:
    """A gateway, and programs that each have a database without a volume and share a cache."""

    def __init__(self, programs: int = 2, suffix: str = "") -> None:
        self.cache = deployment("cache", "redis:7")
        self.databases = [deployment(f"db{n}", "mysql:8.0") for n in range(programs)]
        self.programs = [
            deployment(f"api{n}{suffix}", replicas=2, env=env(DB_HOST=f"db{n}", REDIS_HOST="cache"))
            for n in range(programs)
        ]
        gateway = deployment("gateway", env=env(**{f"API{n}_URL": f"http://api{n}" for n in range(programs)}))
        self.services = [service(f"api{n}", 80) for n in range(programs)]
        for each in self.services:
            each["spec"]["selector"]["app"] += suffix
        self.ports = {subject(each): 3306 for each in self.databases} | {subject(self.cache): 6379}
        self.ports |= {subject(each): 80 for each in self.programs}
        behind = [service("cache", 6379), *(service(f"db{n}", 3306) for n in range(programs))]
        self.inventory = inventory_of(gateway, self.cache, *self.databases, *self.programs, *self.services, *behind)

    def report(self, *history: Observation) -> Report:
        evidence = VerifyEvidence(history, self.inventory, None)
        runs = [StepRun(step, tuple(judge_step(step, _STEPS, evidence, finished=True))) for step in _STEPS]
        heading = Report(("k8s",), "today", workload_rows=workload_rows(self.inventory))
        return Saved(heading, (), (), date(2026, 1, 1), None).report(runs, evidence)

    def whole(self) -> Report:
        return self.report(*self.probes(), *self.deletion(), *self.outage())

    def probes(self, *, strangers: bool = True, canary: str = "dropped") -> list[Observation]:
        """Everything is open within the namespace."""
        history = [seen(ops.CANARY, "", before="connected", after=canary), seen(ops.PARTS, "", parts={})]
        for source in (*self.ports, ops.STRANGER):
            allowed = strangers or source != ops.STRANGER
            reach = "connected" if allowed else "dropped"
            history += (
                seen(ops.PROBE, target, source=source, port=port, reach=reach, allowed=allowed)
                for target, port in self.ports.items()
                if target != source
            )
        return [replace(each, scenario=ops.ISOLATED) for each in history]

    def deletion(self, *, loses: bool = True, read: bool = True) -> list[Observation]:
        """Each database acknowledges 5 writes before its pod is deleted, refuses 7, and acknowledges 8."""
        before, history = [], []
        for each in self.databases:
            before += [
                _subject(each, 1),
                seen(ops.LEDGER, each),
                seen(ledger.CONTROL_WRITE, each, id="control"),
                seen(ledger.CONTROL_INVENTORY, each, whole=[], broken=[]),
            ]
            good = [n for n in range(20) if not _FAULT_S <= n < _HEALED_S]
            history += (
                seen(ledger.WRITE, each, ok=n in good, at_s=n + 0.5, id=str(n), intended_s=n + 0.5) for n in range(20)
            )
            history.append(seen(ledger.LOAD, each, at_s=_END_S, of=ledger.WRITE, attempted=20))
            history.append(seen(ops.POD, each, at_s=6, pod="new", change="created"))
            kept = [str(n) for n in good if n > _FAULT_S or not loses]
            history += [seen(ledger.INVENTORY, each, at_s=_END_S, whole=kept, broken=[])] * read
        turn = _turn("pod deleted", self.databases, history, when="its pod was deleted")
        return [*(replace(each, scenario=ops.SURVIVES) for each in before), *turn]

    def outage(self, *, requests: bool = True) -> list[Observation]:
        """Without the cache the first program fails 7 requests and restarts; the others go on."""
        clients: Object = {subject(each): {} for each in self.programs}
        history = [seen(ops.HELD, self.cache, at_s=_HEALED_S, held_s=7, clients=clients)]
        for target in self.services if requests else ():
            for n in range(20):
                ok = target is not self.services[0] or not _FAULT_S <= n < _HEALED_S
                detail: Object = {"port": 80, "path": "/", "probe": False, "latency_s": 0.1, "failure": ""}
                history.append(seen(ops.REQUEST, target, ok=ok, at_s=n + 0.5, status=200 if ok else 503, **detail))
        restart = seen(ops.POD, self.programs[0], at_s=9, pod="a", change="restarted", container="main", exit_code=1)
        return _turn("outage", [self.cache], [*history, *[restart] * requests], when="", stops_all_pods=True)


def _subject(workload: Object, pods: int) -> Observation:
    return seen(ops.SUBJECT, workload, wanted=pods, fidelity="documented", service="", real_server=True)


def _turn(drill: str, hit: list[Object], during: list[Observation], **facts: Any) -> list[Observation]:
    history = list(during)
    for each in hit:
        history += [
            seen(
                ledger.FAULT, each, at_s=_FAULT_S, name=drill, phase="inject", evidence="", by_budget=False, facts=facts
            ),
            seen(ledger.FAULT, each, at_s=_HEALED_S, name=drill, phase="heal"),
        ]
    ended = seen(ops.TURN, "", at_s=_END_S, began_s=0.0, fault_s=_FAULT_S, hit=list(map(subject, hit)), facts=facts)
    return [replace(each, scenario=drill) for each in (*history, ended)]

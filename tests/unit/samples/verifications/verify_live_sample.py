"""Manifests and observations for the tests of the live steps of ``sim verify``."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from sim.checks import operations as ledger
from sim.checks.outages import INJECT
from sim.history import Observation, Outcome
from sim.manifests.discover.inventory import Inventory, discover
from sim.result import Place, Result
from sim.support.object_id import ObjectId
from sim.verify.events import operations as ops

Object = dict[str, Any]


def made(kind: str, name: str, version: str = "v1", namespace: str = "shop", **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


def deployment(
    name: str, image: str = "shop/app:1", replicas: int = 1, pod: Object | None = None, **own: Any
) -> Object:
    spec = {"containers": [{"name": "main", "image": image, **own}], **(pod or {})}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    return made("Deployment", name, "apps/v1", spec={"replicas": replicas, "template": template})


def cron_job(name: str, image: str = "shop/app:1", **own: Any) -> Object:
    template = deployment(name, image, pod={"restartPolicy": "Never"}, **own)["spec"]["template"]
    spec = {"schedule": "0 2 * * *", "jobTemplate": {"spec": {"template": template}}}
    return made("CronJob", name, "batch/v1", spec=spec)


def service(name: str, port: int, target: int = 0, namespace: str = "shop") -> Object:
    spec = {"selector": {"app": name}, "ports": [{"port": port, "targetPort": target or port}]}
    return made("Service", name, namespace=namespace, spec=spec)


def env(**values: str) -> list[Object]:
    return [{"name": name, "value": value} for name, value in values.items()]


def known(found: Object) -> ObjectId:
    group = found["apiVersion"].rpartition("/")[0]
    return ObjectId(found["metadata"]["namespace"], found["kind"], found["metadata"]["name"], group)


def subject(found: Object) -> str:
    return str(known(found))


def inventory_of(*objects: Object) -> Inventory:
    """A place's file is the object's name and the field's path."""
    return discover(
        {known(each): each for each in objects},
        lambda which, path: Place("/".join(map(str, (which.name, *path))), 1),
    )


_ANSWER: Object = {"port": 80, "path": "/", "probe": False, "status": 0, "failure": "", "latency_s": 0.0}
_ALWAYS_RECORDED: dict[str, Object] = {
    ops.CLUSTER: {"command": "sim verify PATH"},
    ops.START: {
        "wanted": 1,
        "after_s": None,
        "restarts": 0,
        "fidelity": "documented",
        "own_program": False,
        "versions": {},
    },
    ops.CANARY: {"closed_as": "dropped"},
    ops.HOST_NAME: {
        "variable": "HOST",
        "resolved": "connected",
        "udp": False,
        "by_operator": False,
        "mesh": "",
        "target_runs": True,
        "target_is_stand_in": False,
    },
    ops.SUBJECT: {
        "wanted": 1,
        "no_drill": False,
        "fidelity": "documented",
        "service": "",
        "real_server": False,
        "mesh": "",
        "node_bound": "",
    },
    ops.TURN: {"began_s": 0.0, "fault_s": 0.0, "facts": {"when": ""}},
    ops.POD: {"pod": "a", "container": "main", "exit_code": 0, "pre_stop": False},
    ops.STUCK: {"pod": "a", "log": ""},
    ops.SAMPLE: {"latency_s": 0.0},
    ops.REQUEST: _ANSWER | {"kept_alive": False, "retried": False},
    ops.FIRST_ANSWER: _ANSWER,
    ops.ANSWERS: _ANSWER | {"log": ""},
    ops.LEDGER: {"kind": "", "message": ""},
    ops.FAILOVER: {"successor": ""},
    ops.WRITTEN_THROUGH: {"primaries": []},
    ledger.FAULT: {"name": ""},
    ledger.WRITE: {"latency_s": 0.0, "intended_s": 0.0},
}
"""By operation, ordinary values for the keys that the real writers record, and that few tests care about."""
_INJECTION: Object = {"evidence": "", "by_budget": False, "stranded": "", "left_out": False, "facts": {"when": ""}}
NOT_READY: Object = {"container": "", "definite": False, "doubt": "", "uncreated": 0, "log": "", "evidence": ""}
_RECORDED_WITH: dict[str, Object] = {
    "reason": NOT_READY,
    "bucket": {"opened_by": []},
    "connections": {"kind": "", "steady": None},
    "exit_code": {"ended_at": ""},
}
"""The same for keys that are recorded together with another."""


def _completed(op: str, detail: Object) -> Object:
    usual = dict(_ALWAYS_RECORDED.get(op, {}))
    if detail.get("phase") == INJECT:
        usual |= _INJECTION
    for key, companions in _RECORDED_WITH.items():
        if key in detail:
            usual |= companions
    return usual | detail


def seen(
    op: str, target: Object | str, *, ok: bool = True, at_s: float = 0.0, part: str = "", **detail: Any
) -> Observation:
    name = target if isinstance(target, str) else subject(target)
    return Observation(at_s, part, "rig", op, name, Outcome.OK if ok else Outcome.FAILED, _completed(op, detail))


def outcomes(results: Iterable[Result], rule: str) -> list[tuple[str, str]]:
    """Status, or a failure's severity, and the subject's name."""
    return [
        (each.severity.value if each.status == "FAIL" else each.status.value, each.subject.rpartition("/")[2])
        for each in results
        if each.rule.name == rule
    ]

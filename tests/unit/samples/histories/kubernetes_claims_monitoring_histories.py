"""For the scenarios on the Prometheus Operator: a history that passes, and the changes that keep it from passing."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from sim.scenarios.kubernetes.checks.monitoring import BAD_EXPRESSION, CLOSED_PORT, MISSING, MISSPELT

from sim.checks import operations as ops
from tests.unit.samples.histories.kubernetes_claims_histories import FAILED, OK, Case, change, seen

_MONITORS = ("alertmanager", "e-commerce-services", "kubelet", "minio", "mysql", "node", "prometheus", "rabbitmq")
_sent = partial(seen, ops.DRY_RUN, environment="production", message="")
_REJECTED = {"rejected in production: unknown": change({"environment": "production"}, FAILED, message="unknown field")}
_NO_WEBHOOK = {"did not answer": change({"environment": "production"}, FAILED, message="failed calling webhook")}


def _objects() -> Case:
    controls = (MISSPELT, BAD_EXPRESSION)
    return Case(
        [
            *(_sent(environment=name) for name in ("development", "staging", "production")),
            *(_sent(outcome=FAILED, control=control, message="no") for control in controls),
        ],
        {**_REJECTED, "with a warning": change({"environment": "staging"}, message="deprecated")},
        [change({"control": control}, OK, message="") for control in controls],
        {**_NO_WEBHOOK, "staging was not tried": change({"environment": "staging"}, environment="production")},
    )


def _monitoring() -> Case:
    target = partial(seen, ops.SCRAPED_TARGET, prometheus="p-0", health="up", error="", waited_s=30.0)
    alert, absent = partial(seen, ops.ROUTED_ALERT, waited_s=60.0), {"running": False}
    return Case(
        [
            _sent(),
            *(target(monitor=name) for name in _MONITORS),
            target(monitor="closed-port", control=CLOSED_PORT, health="down"),
            alert(running=False, states={"p-0": "firing"}, receivers={"a-0": "critical-alerts"}),
            alert(running=True, states={"p-0": ""}, receivers={"a-0": ""}),
        ],
        {
            **_REJECTED,
            "of minio is down in p-0: 403": change({"monitor": "minio"}, health="down", error="403"),
            "of node is missing": change({"monitor": "node"}, health=MISSING),
            "did not fire in p-0": change(absent, states={"p-0": "pending"}),
            "did not reach a-0": change(absent, receivers={"a-0": ""}),
            "to nobody, not to": change(absent, receivers={"a-0": "nobody"}),
            "which is Ready": change({"running": True}, states={"p-0": "pending"}),
        },
        [change({"control": CLOSED_PORT}, health=health) for health in ("up", MISSING)],
        {
            **_NO_WEBHOOK,
            "no target of the job node": change({"monitor": "node"}, monitor="minio"),
            "was not looked at": change(absent, receivers={}),
        },
    )


MONITORING: Mapping[str, Case] = {"prometheus-operator": _objects(), "monitoring": _monitoring()}

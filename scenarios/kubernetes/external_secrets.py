"""Lets the External Secrets Operator make the rendered Secrets, and compares each with what its template says."""

from __future__ import annotations

import copy
from collections.abc import Sequence
from typing import Any

from sim.checks import operations as ops
from sim.cluster.operators.kinds import EXTERNAL_SECRETS
from sim.cluster.resources import Object, name_of, namespace_of
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.waiting import poll

from .checks.external_secrets import BAD_TEMPLATE, CREATED, ROTATED
from .pods import largest_environment
from .scratch import DEADLINE_S, scratch

_POLL_S = 2.0


def sync_secrets(context: ScenarioContext) -> None:
    environment = largest_environment(context.topology)
    with context.cluster.real_controller("external-secrets"), scratch(context, environment) as place:
        externals = place.of_kind(EXTERNAL_SECRETS.kind)
        control = copy.deepcopy(externals[0])
        control["metadata"]["name"] = "bad-template"
        broken = copy.deepcopy(control)
        control["spec"]["target"] = {"name": "bad-template"}
        broken["spec"]["target"] = {"name": "bad-template", "template": {"data": {"value": "{{ no_such_function }}"}}}
        place.open(map(namespace_of, externals))
        place.create([broken, *externals])
        _see(context, externals, CREATED)
        _record(context, control, CREATED, BAD_TEMPLATE)

        rotated = externals[0]["spec"]["data"][0]["remoteRef"]
        context.cluster.store_secret(rotated["key"], rotated["property"], f"{context.rng.getrandbits(128):032x}")
        _see(
            context,
            [each for each in externals if rotated in (one["remoteRef"] for one in each["spec"]["data"])],
            ROTATED,
        )


def _see(context: ScenarioContext, externals: Sequence[Object], phase: str) -> None:
    def behind() -> list[Object]:
        """Each is asked to sync, as its makers advise: the rendered interval is an hour."""
        found = [each for each in externals if context.cluster.keys_out_of_date(each) != []]
        for each in found:
            asking = {"metadata": {"annotations": {"force-sync": f"{context.clock.now_s():.0f}"}}}
            context.cluster.api.patch(EXTERNAL_SECRETS, namespace_of(each), name_of(each), asking)
        return found

    poll(behind, context.clock, deadline_s=DEADLINE_S, satisfied=lambda found: not found, poll_s=_POLL_S)
    for external in externals:
        _record(context, external, phase)


def _record(context: ScenarioContext, external: Object, phase: str, control: str = "") -> None:
    wrong = context.cluster.keys_out_of_date(external)
    live = context.cluster.api.get(EXTERNAL_SECRETS, namespace_of(external), name_of(external)) or {}
    said = "; ".join(each.get("message", "") for each in live.get("status", {}).get("conditions", ()))
    detail: dict[str, Any] = {"phase": phase, "made": wrong is not None, "wrong_keys": wrong or [], "message": said}
    context.record(ops.EXTERNAL_SECRET, name_of(external), Outcome.OK, control=control, **detail)

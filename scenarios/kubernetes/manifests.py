"""Sends every object of every overlay to the API server, as a dry run with strict field validation."""

from __future__ import annotations

import copy
from collections.abc import Callable
from functools import cache, partial

from sim.checks import operations as ops
from sim.cluster.manifests import ManifestsToApply, identity, read_manifests
from sim.cluster.resources import Object, name_of, namespace_of
from sim.errors import Refused
from sim.history import Outcome
from sim.scenario import ScenarioContext

from .checks.manifests import MISSPELT, SHADOWED
from .pods import container_of, largest_environment
from .scratch import Scratch, scratch

_STRICT_DRY_RUN = {"dryRun": "All", "fieldValidation": "Strict"}


def send_all(context: ScenarioContext) -> None:
    for environment in context.topology.environments:
        with scratch(context, environment) as place:
            send = sender(place)
            for namespace in place.of_kind("Namespace"):
                send(namespace)
            place.create(place.of_kind("Namespace"))
            for found in place.objects:
                if found["kind"] != "Namespace":
                    send(found)
            if environment == largest_environment(context.topology):
                gateway = place.named("Deployment", context.topology.gateway.name)
                misspelt, shadowed = copy.deepcopy(gateway), copy.deepcopy(gateway)
                container_of(misspelt)["comand"] = ["true"]
                container_of(shadowed)["env"] += container_of(shadowed)["env"][:1]
                send(misspelt, MISSPELT)
                send(shadowed, SHADOWED)


def sender(place: Scratch) -> Callable[..., bool]:
    """Takes an object and perhaps a control's name, records the server's answer, and returns whether it accepted."""
    overlay = place.context.cluster.overlay(place.environment)
    # Built again only if there is something to locate.
    return partial(_send, place, cache(partial(read_manifests, overlay, overlay.parent.parent)))


def _send(place: Scratch, manifests: Callable[[], ManifestsToApply], found: Object, control: str = "") -> bool:
    try:
        path = place.resource(found).path(namespace_of(found))
        answer = place.context.cluster.api.request("POST", path, found, parameters=_STRICT_DRY_RUN)
        outcome, words = Outcome.OK, answer.headers.get("Warning", "").removeprefix("299 - ").replace('\\"', '"')
    except Refused as error:
        outcome, words = Outcome.FAILED, error.evidence or error.what
    namespace, name = (place.rendered_names.get(each, each) for each in (namespace_of(found), name_of(found)))
    rendered = found | {"metadata": {"namespace": namespace, "name": name}}
    place.context.record(
        ops.DRY_RUN,
        str(identity(rendered)),
        outcome,
        control=control,
        environment=place.environment,
        group=identity(found).group,
        message=manifests().refusal(rendered, words) if words else "",
    )
    return outcome is Outcome.OK

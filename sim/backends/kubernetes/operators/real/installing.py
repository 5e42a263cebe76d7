"""Installs a real operator on sim's own cluster, and removes it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.applying import Applier
from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.operators.kinds import DEFINITIONS, REFRESHED
from sim.backends.kubernetes.operators.real.preparing import Prepared
from sim.backends.kubernetes.operators.start import define_kinds
from sim.backends.kubernetes.resources import DEPLOYMENTS, PODS, Object, name_of, namespace_of
from sim.clock import SystemClock
from sim.errors import Refused
from sim.support.waiting import poll, wait_until

_READY_S = 300.0


def install(api: KubernetesApi, prepared: Prepared) -> None:
    """Returns once it is ready. Raises SimError."""
    operator = prepared.operator
    applier = Applier(api, operator.name)  # not "sim": that tells a stand-in's definition
    for wanted in prepared.objects:
        applier.apply(wanted)
    deployments = [each for each in prepared.objects if each["kind"] == DEPLOYMENTS.kind]
    wait_until(
        lambda: _unready(api, deployments) or _rejection(applier, operator.canary),
        f"{operator.name} is ready",
        SystemClock(),
        deadline_s=_READY_S,
        poll_s=1.0,
        next_step=f"kubectl -n {namespace_of(deployments[0])} get pods",
    )


@contextmanager
def installed(api: KubernetesApi, prepared: Prepared) -> Iterator[None]:
    """Afterwards the cluster has its stand-ins again."""
    objects = prepared.objects
    install(api, prepared)
    try:
        yield
    finally:
        kinds = Applier(api, "sim")
        # Webhooks go before their server, and custom resources while their controller can still release them.
        for found in sorted(objects, key=lambda each: ("webhooks" not in each, each["kind"] != DEFINITIONS.kind)):
            resource, key = (
                kinds.served(found["apiVersion"], found["kind"]).resource,
                (namespace_of(found), name_of(found)),
            )
            api.delete(resource, *key)
            if resource == DEFINITIONS:
                poll(lambda key=key: not api.get(DEFINITIONS, *key), SystemClock(), deadline_s=_READY_S / 10)  # type: ignore[misc]
        define_kinds(api)


def _rejection(applier: Applier, canary: Object | None) -> str | None:
    try:
        if canary:
            applier.apply(canary, dry_run=True)
    except Refused as error:
        return error.evidence
    return None


def _unready(api: KubernetesApi, deployments: Sequence[Object]) -> str | None:
    waiting = [
        each for each in deployments if health_of(api.get(DEPLOYMENTS, namespace_of(each), name_of(each))) != HEALTHY
    ]
    # Gatekeeper writes its certificate into a Secret that it has mounted. The kubelet looks again when the pod changes.
    for namespace in set(map(namespace_of, waiting)):
        for pod in api.items(PODS, namespace):
            with suppress(Refused):
                seen = {REFRESHED: pod["metadata"]["resourceVersion"]}
                api.patch(PODS, namespace, name_of(pod), {"metadata": {"annotations": seen}})
    return f"not available: {', '.join(map(name_of, waiting))}" if waiting else None

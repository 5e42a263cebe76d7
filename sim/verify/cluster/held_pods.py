"""Keeps deleted pods in the API after their containers have ended, so that a StatefulSet cannot replace them yet."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

from sim.cluster.api import NOT_FOUND, STRATEGIC_MERGE_PATCH, KubernetesApi
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.errors import Refused

_FINALIZER = "sim.local/held"


@contextmanager
def held(api: KubernetesApi, pods: Iterable[Object]) -> Iterator[None]:
    """Unlike a cordon of all nodes, this does not keep the pods of other drill groups from starting."""
    with ExitStack() as releasing:
        for pod in pods:
            releasing.callback(_release, api, pod)
            _patch_metadata(api, pod, {"finalizers": [_FINALIZER]})
        yield


def release_all(api: KubernetesApi) -> None:
    """For a kept cluster, on which an earlier run may have been killed."""
    for pod in api.items(PODS):
        if _FINALIZER in pod["metadata"].get("finalizers", ()):
            _release(api, pod)


def _release(api: KubernetesApi, pod: Object) -> None:
    _patch_metadata(api, pod, {"$deleteFromPrimitiveList/finalizers": [_FINALIZER]})


def _patch_metadata(api: KubernetesApi, pod: Object, change: Object) -> None:
    path = PODS.path(namespace_of(pod), name_of(pod))
    try:
        api.request("PATCH", path, {"metadata": change}, headers={"Content-Type": STRATEGIC_MERGE_PATCH})
    except Refused as error:
        if error.code != NOT_FOUND:
            raise

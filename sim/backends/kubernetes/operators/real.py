"""Installs the real Gatekeeper and External Secrets Operator on sim's own cluster, from the images that sim builds."""

from __future__ import annotations

import io
import tarfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

import yaml

from sim.backends.images.layers import exported
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.applying import Applier, in_order
from sim.backends.kubernetes.health import HEALTHY, health_of
from sim.backends.kubernetes.operators.kinds import DEFINITIONS, REFRESHED
from sim.backends.kubernetes.operators.start import define_kinds
from sim.backends.kubernetes.probing.containers import restricted
from sim.backends.kubernetes.resources import DEPLOYMENTS, PODS, Object, name_of, namespace_of
from sim.backends.kubernetes.running import RunningCluster
from sim.clock import SystemClock
from sim.errors import Refused
from sim.support.waiting import poll, wait_until
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

_READY_S = 300.0
_RBAC = "rbac.authorization.k8s.io"


def _gatekeeper(upstream: list[Object], image: str) -> list[Object]:
    """Its makers' manifests, with one replica, and time for a busy machine: a late answer would admit the pod."""
    for found in upstream:
        if found["kind"] == DEPLOYMENTS.kind:
            found["spec"]["replicas"] = 1
            found["spec"]["template"]["spec"]["containers"][0]["image"] = image
            found["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 5
        for webhook in found.get("webhooks", ()):
            webhook["timeoutSeconds"] = 20
    return [found for found in upstream if found["kind"] != "PodDisruptionBudget"]  # it would block every drain


def _external_secrets(definitions: list[Object], image: str) -> list[Object]:
    """Without the webhook, which only validates."""
    name = "external-secrets"
    own, labels = {"name": name, "namespace": name}, {"app.kubernetes.io/name": name}
    container = {"name": name, "image": image, "args": ["--concurrent=4"], "securityContext": restricted()}
    pod = {"metadata": {"labels": labels}, "spec": {"serviceAccountName": name, "containers": [container]}}
    return [
        *definitions,
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}},
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": own},
        {
            "apiVersion": f"{_RBAC}/v1",
            "kind": "ClusterRoleBinding",
            "metadata": {"name": name},
            "roleRef": {"apiGroup": _RBAC, "kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"kind": "ServiceAccount", **own}],
        },
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": own,
            "spec": {"selector": {"matchLabels": labels}, "template": pod},
        },
    ]


_INSTALLATIONS: Mapping[str, tuple[str, Callable[[list[Object], str], list[Object]]]] = {
    "gatekeeper": ("/gatekeeper.yaml", _gatekeeper),
    "external-secrets": ("/bundle.yaml", _external_secrets),
}
"""Component → the file with manifests in its image, and what sim makes of them."""


def install(client: docker.DockerClient, running: RunningCluster, image: ResolvedImage) -> list[Object]:
    """Returns its objects once it is ready. Raises SimError."""
    path, adapt = _INSTALLATIONS[image.component]
    objects = in_order(adapt(_manifests_in(client, running, image.digest, path), image.reference))
    exported(client, image.digest)
    applier = Applier(running.api, image.component)  # not "sim": that tells a stand-in's definition
    for wanted in objects:
        applier.apply(wanted)
    deployments = [each for each in objects if each["kind"] == DEPLOYMENTS.kind]
    what, next_step = f"{image.component} is ready", f"kubectl -n {namespace_of(deployments[0])} get pods"
    unready = partial(_unready, running.api, deployments)
    wait_until(unready, what, SystemClock(), deadline_s=_READY_S, poll_s=2.0, next_step=next_step)
    return objects


@contextmanager
def installed(client: docker.DockerClient, running: RunningCluster, image: ResolvedImage) -> Iterator[None]:
    """Afterwards the cluster has its stand-ins again."""
    api, objects = running.api, install(client, running, image)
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


def _manifests_in(client: docker.DockerClient, running: RunningCluster, image: str, path: str) -> list[Object]:
    container = client.api.create_container(image, labels=running.cluster.labels(), network_disabled=True)
    try:
        chunks, _ = client.api.get_archive(container, path)
        with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as archive:
            file = archive.extractfile(path.removeprefix("/"))
            loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
            return [found for found in yaml.load_all(file.read() if file else b"", loader) if found]
    finally:
        client.api.remove_container(container, force=True)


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

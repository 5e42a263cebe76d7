"""What a scenario may do with a Kubernetes cluster. It gets one as ``context.cluster``."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from subprocess import CompletedProcess
from typing import TYPE_CHECKING, Protocol

from sim.cluster.resources import Object
from sim.servers.endpoint import Endpoint

if TYPE_CHECKING:
    from sim.cluster.api import KubernetesApi
    from sim.manifests.target.model import Placement, Target

OPERATOR_PARTS = {
    **{name: name for name in ("gatekeeper", "external-secrets", "cert-manager", "prometheus-operator")},
    "traefik-provider": "traefik",  # the part "traefik" is the server, which also runs with the stand-in
}
"""Names of ``Scenario.stand_ins`` → what such a scenario passes to ``real_controller``."""


class ClusterUnderTest(Protocol):
    """The scenarios of a run share it, so each removes what it creates."""

    @property
    def api(self) -> KubernetesApi:
        """The API, with the administrator's permissions."""
        ...

    @property
    def nodes(self) -> Mapping[str, str]:
        """Name → zone."""
        ...

    def endpoint(self, address: str, port: int) -> Endpoint:
        """Returns where this machine reaches that port of a pod, whatever the NetworkPolicies say."""
        ...

    @property
    def pause_image(self) -> str:
        """The cheapest image for a pod that only has to run."""
        ...

    def kubectl(self, *arguments: str, stdin: str = "") -> CompletedProcess[str]:
        """Run kubectl with the cluster's own kubeconfig. An exit code other than 0 is no error."""
        ...

    def powered_off(self, *nodes: str) -> AbstractContextManager[None]:
        """Powers these nodes off for the duration of the block: their containers are dead, and they report nothing."""
        ...

    def real_controller(self, name: str) -> AbstractContextManager[bool]:
        """Installs a real operator.

        That operator runs during the block; one that was installed before stays. False if an image is missing.
        """
        ...

    def keys_out_of_date(self, external: Object) -> list[str] | None:
        """Returns where the ExternalSecret's Secret is not what its template makes of the store.

        None without a Secret.
        """
        ...

    def store_secret(self, key: str, property_: str, value: str) -> None:
        """Changes one value of the store that ExternalSecrets read."""
        ...

    def overlay(self, environment: str) -> Path:
        """The environment's folder in the tree that ``sim render kustomize`` writes for the run's topology."""
        ...

    def objects(self, environment: str) -> list[Object]:
        """What kustomize builds from that overlay; the caller may change them."""
        ...

    def place(self, environment: str, target: Target) -> Placement:
        """Places that overlay on the target. A control plane of its own answers, so this cluster is not changed."""
        ...

    def applications(self) -> list[Object]:
        """The tree's Argo CD Applications; the caller may change them."""
        ...

"""What scenarios do to the documented platform on sim's own cluster."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager

from sim.cluster.pods.control import ClusterControl
from sim.documented.containers.pod.pods import PodEngine
from sim.documented.kubernetes.network import probed_network
from sim.policies.objects import Pod
from sim.stacks.network.pod_network import EnginePodNetwork


class PlatformControl(ClusterControl, PodEngine):
    """The pods are the cluster's. Readiness probes and spare containers are the same as in a container stack."""

    def network(self, extra_pods: Sequence[Pod] = ()) -> AbstractContextManager[EnginePodNetwork]:
        return probed_network(self._client, self._running, self._plan, self.pods.all(), extra_pods)

"""The platform on a cluster as a ``StackUnderTest``, and what is saved about it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from pydantic import TypeAdapter, ValidationError

from sim.cluster.cluster import Cluster
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.resources import PODS, name_of
from sim.documented.containers.stack import DocumentedStack
from sim.documented.kubernetes.gateway_queues import for_gateway_pods
from sim.documented.kubernetes.network import with_addresses
from sim.documented.kubernetes.platform_control import PlatformControl
from sim.documented.kubernetes.under_test import ClusterAccess
from sim.documented.servers.clients import LiveServers
from sim.errors import RigError
from sim.stacks.reset_report import Reset
from sim.stacks.saved import freshness
from sim.stacks.saved.state import StackState
from sim.stacks.server_rows import ServerRow
from sim.support.whole_files import replace_file
from sim.topology.plan.pod_labels import APP

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class SavedPlatform:
    """What is saved about the platform on a cluster.

    ``images``: deployment → the user's own. The secrets are not saved: the cluster's store has them.
    """

    state: StackState
    images: Mapping[str, str]


_SAVED = TypeAdapter(SavedPlatform)


def _file(cluster: Cluster) -> Path:
    return cluster.folder / "platform.json"


def save_platform(cluster: Cluster, saved: SavedPlatform) -> None:
    """Write atomically."""
    without_secrets = replace(saved, state=replace(saved.state, secrets={}))
    replace_file(_file(cluster), _SAVED.dump_json(without_secrets))


def load_platform(cluster: Cluster) -> SavedPlatform | None:
    """Reads the saved platform. None unless sim has applied the platform to this cluster."""
    try:
        return _SAVED.validate_json(_file(cluster).read_bytes())
    except FileNotFoundError:
        return None
    except (ValidationError, OSError) as error:
        raise RigError(
            f"The saved state of the platform on cluster {cluster.id} cannot be read.",
            evidence=str(error)[:300],
            next_step=f"sim cluster down --stack {cluster.id}",
        ) from error


class ClusterStack(DocumentedStack):
    """Pods come and go here, so the plan's addresses are those of the last :meth:`follow_pods`."""

    engine: PlatformControl

    def __init__(self, client: docker.DockerClient, cluster: ClusterAccess, saved: StackState) -> None:
        self.cluster = cluster
        self._unready = frozenset[str]()
        super().__init__(saved, PlatformControl(client, cluster.running, saved.plan, saved.secrets))

    def unready_servers(self) -> frozenset[str]:
        return self._unready

    def follow_pods(self) -> None:
        pods = self.engine.pods.all()
        self._unready = frozenset(server for server, pod in pods.items() if not has_condition(pod, "Ready"))
        plan = with_addresses(self.plan, pods)
        if plan != self.plan:
            self.saved = replace(self.saved, plan=plan)
            engine = self.engine
            self._servers = LiveServers(
                plan=plan,
                endpoint=engine.endpoint,
                secrets=self.secrets,
                execute=engine.execute,
                stream=engine.stream,
                local_socket=engine.local_socket,
            )

    def rows(self) -> tuple[ServerRow, ...]:
        """Their ports are those of the pods' addresses."""
        self.follow_pods()
        rows = []
        for row in super().rows():
            server = self.plan.server(row.name)
            rows.append(replace(row, ports={name: server.port(name).number for name in row.ports}))
        return tuple(rows)

    def reset(self) -> Reset:
        """The cluster's network keeps the policies' rules, so they are not compared."""
        self.follow_pods()
        self._follow_gateway_queues()
        return self._resetter(compare_policies=False).run()

    def _follow_gateway_queues(self) -> None:
        fresh = freshness.load(self.id)
        gateways = self.plan.of_kind("gateway")
        if fresh.broker is not None and gateways:
            pods = self.cluster.api.items(PODS, gateways[0].namespace, labelSelector=f"{APP}={gateways[0].app}")
            fresh.broker = for_gateway_pods(fresh.broker, [name_of(pod) for pod in pods])
            freshness.save(self.id, fresh)

"""The workloads of a deployment by the names that commands take, and as the servers of a plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from sim.cluster.cluster import CLUSTER_DOMAIN
from sim.cluster.drilled import Provided
from sim.develop.saved import SavedDeployment
from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import likely_dependencies, main_container
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.workload_names import shortest_name
from sim.topology.plan.model import POD_GRACE_S, Limits, Plan, PortSpec, ServerSpec
from sim.topology.resolved_image import ResolvedImage
from sim.verdict import Fidelity

APPLICATION, JOB = "application", "job"


class Workloads:
    """``by_name`` has those that were applied and want a pod."""

    def __init__(self, saved: SavedDeployment) -> None:
        self.inventory = saved.inventory()
        self.provided = dict(saved.provided)
        applied = [each for each in self.inventory.workloads if each.id in self.provided and each.replicas]
        ids = [workload.id for workload in applied]
        self.by_name = {shortest_name(workload.id, ids).lower(): workload for workload in applied}
        self.names = {workload.id: name for name, workload in self.by_name.items()}
        self._needs = likely_dependencies(self.inventory)

    def servers_in(self, workload: Workload) -> list[Server]:
        """Without those for which the stand-in runs."""
        own = (server for server in self.inventory.servers if server.workload.id == workload.id)
        return [server for server in own if self.provided[workload.id].get(server.container.name)]

    def main_server(self, workload: Workload, container: str = "") -> Server | None:
        """The one in its main container, or in that which is named."""
        main = container or main_container(workload).name
        return next((server for server in self.servers_in(workload) if server.container.name == main), None)

    def needed_by(self, workload: Workload) -> list[Workload]:
        return [other for other in self.by_name.values() if other.id in self._needs.get(workload.id, ())]

    def ports(self, workload: Workload) -> dict[int, int]:
        """Returns its pods' TCP ports, the main one first, each with the port that its clients dial."""
        dialled: dict[int, int] = {}
        for service in self.inventory.services:
            if workload.id in (selected.id for selected in service.workloads):
                for port in service.ports:
                    if port.protocol == "TCP" and (target := port.target_in(workload)):
                        dialled.setdefault(target, target if service.headless else port.number)
        main = self.main_server(workload)
        named = main_container(workload).ports
        first = [main.port] if main else [port for port in dialled if named.get(port) in {"http", "web"}]
        ports = (*first, *dialled, *named, *(server.port for server in self.servers_in(workload)))
        return {} if workload.runs_to_completion else {port: dialled.get(port, port) for port in ports}

    def pod_names(self, workload: Workload) -> list[str]:
        name = self.names[workload.id]
        return [name] if workload.replicas == 1 else [f"{name}-{number}" for number in range(workload.replicas)]

    def plan(self, subnet: str) -> Plan:
        """Has a server for each pod, without its address."""
        servers = [spec for workload in self.by_name.values() for spec in self._specs(workload)]
        return Plan(
            platform="manifests",
            environment="your manifests",
            namespace=", ".join(sorted({server.namespace for server in servers})),
            cluster_domain=CLUSTER_DOMAIN,
            subnet=subnet,
            servers=tuple(servers),
            secret_names=(),
            departures=(),
            pause_image=_image("pause", Provided()),
        )

    def _specs(self, workload: Workload) -> Iterator[ServerSpec]:
        container, server = main_container(workload), self.main_server(workload)
        kind = server.kind if server else APPLICATION
        names = {number: name for each in workload.containers for number, name in each.ports.items()}
        grace_s = workload.spec.get("terminationGracePeriodSeconds")
        for name in self.pod_names(workload):
            yield ServerSpec(
                name=name,
                kind=JOB if workload.runs_to_completion else kind,
                namespace=workload.namespace,
                app=self.names[workload.id],
                hostname=name,
                address="",
                aliases=(),
                image=_image(container.image, self.provided[workload.id].get(container.name)),
                command=(),
                environment={},
                files=(),
                ports=tuple(PortSpec(names.get(port) or str(port), port) for port in self.ports(workload)),
                requests=Limits(),
                limits=Limits(),
                section="",
                data_path=server.data_path if server else None,
                stop_grace_s=grace_s if isinstance(grace_s, int) else POD_GRACE_S,
                after=tuple(pod for needed in self.needed_by(workload) for pod in self.pod_names(needed)),
                facts={"container": container.name, "schema": name},
                labels=workload.labels,
            )


def no_such_container(owner: str, container: str, names: Iterable[str]) -> BadInput:
    return BadInput(f"{owner} has no container {container!r}.", next_step=f"one of {', '.join(dict.fromkeys(names))}")


def _image(reference: str, provided: Provided | None) -> ResolvedImage:
    running = provided or Provided(Fidelity.STAND_IN)
    return ResolvedImage(reference, reference, reference, "", running.software, running.version, running.fidelity)

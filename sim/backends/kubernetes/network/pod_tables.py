"""Keeps each pod's two nftables tables, its policies and the Service addresses, equal to what they should be."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.backends.kubernetes.network.nft_program import GONE, Write
from sim.backends.kubernetes.network.policies import render_policies
from sim.backends.kubernetes.network.service_table import Affinity, choose_endpoints, render_services
from sim.backends.kubernetes.network.services import ServicePort
from sim.topology.plan.cluster import node_address
from sim.topology.policy.matching import resolve
from sim.topology.policy.objects import Cluster, Namespace, NetworkPolicy, Pod

Writer = Callable[[Sequence[Write]], Sequence[str]]


@dataclass(slots=True, eq=False)
class Sandbox:
    """A pod's network namespace, owned by ``container``. ``wanted`` and ``written``: table → its text."""

    pod: Pod
    container: str
    pid: int
    node: str = ""
    affinity: Affinity = field(default_factory=dict)
    wanted: dict[str, str] = field(default_factory=dict)
    written: dict[str, str] = field(default_factory=dict)

    def pending(self) -> str:
        return "".join(text for table, text in self.wanted.items() if text != self.written.get(table))


class PodTables:
    """Renders a table only when its inputs have changed, and writes it only where its text has. Not thread-safe."""

    def __init__(self, subnet: str, write: Writer) -> None:
        self._subnet = subnet
        self._write = write
        self._cluster = Cluster()
        self._ports: Sequence[ServicePort] = ()

    def update(
        self,
        sandboxes: Sequence[Sandbox],
        namespaces: tuple[Namespace, ...],
        policies: tuple[NetworkPolicy, ...],
        ports: Sequence[ServicePort],
    ) -> Mapping[Sandbox, str]:
        """Returns the error, or ``GONE``, of each write that failed. The next call tries those again."""
        pods = tuple(sandbox.pod for sandbox in sandboxes)
        self._render_policies(sandboxes, Cluster(namespaces, pods, policies, (node_address(self._subnet),)))
        self._render_services(sandboxes, ports)
        texts = {sandbox: text for sandbox in sandboxes if (text := sandbox.pending())}
        for sandbox in texts:
            # Should the writer break off, it is unknown which text the pod has.
            sandbox.written = {table: text for table, text in sandbox.written.items() if text == sandbox.wanted[table]}
        batch = [(sandbox.container, sandbox.pid, text) for sandbox, text in texts.items()]
        answers = dict(zip(texts, self._write(batch) if batch else (), strict=True))
        for sandbox, error in answers.items():
            if error in {"", GONE}:
                sandbox.written = dict(sandbox.wanted)
        return {sandbox: error for sandbox, error in answers.items() if error}

    def _render_policies(self, sandboxes: Sequence[Sandbox], cluster: Cluster) -> None:
        if cluster != self._cluster or not all("policies" in sandbox.wanted for sandbox in sandboxes):
            resolved = resolve(cluster)
            for sandbox in sandboxes:
                sandbox.wanted["policies"] = render_policies(resolved, sandbox.pod)
            self._cluster = cluster

    def _render_services(self, sandboxes: Sequence[Sandbox], ports: Sequence[ServicePort]) -> None:
        changed = ports != self._ports
        for sandbox in sandboxes:
            if changed or "services" not in sandbox.wanted:
                sandbox.affinity = choose_endpoints(ports, sandbox.pod.addresses[0], sandbox.node, sandbox.affinity)
                sandbox.wanted["services"] = render_services(ports, self._subnet, sandbox.node, sandbox.affinity)
        self._ports = ports

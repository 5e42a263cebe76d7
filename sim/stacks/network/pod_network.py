"""Applies policies to pods in a container engine and probes them; see ``sim.stacks.probing.network.PodNetwork``."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace

from sim.errors import RigError
from sim.policies.counters import Counters
from sim.policies.nftables import Established
from sim.policies.objects import Direction, PolicyCluster, Protocol
from sim.stacks.network.network_namespaces import NetworkNamespaces
from sim.stacks.network.policy_enforcement import PolicyEnforcer
from sim.stacks.network.prober import PROGRAM, Prober
from sim.stacks.probing.calls import Called, CallTarget, Series, command, read
from sim.stacks.probing.model import NODE, Edge, Listener, ProbeAnswer, ProbeQuestion, Reach

_Raw = Sequence[tuple[str, float, str]]


class EnginePodNetwork:
    """The prober starts with the first probe.

    ``pods``: ``namespace/name`` → the pod's key in ``networks``. ``enforced``: whether policies apply here outside of
    temporary changes. ``before_change`` is called before any policy in force is changed.
    """

    def __init__(
        self,
        networks: NetworkNamespaces,
        enforcer: PolicyEnforcer,
        pods: Mapping[str, str],
        *,
        enforced: bool = True,
        before_change: Callable[[], None] = lambda: None,
    ) -> None:
        self._networks, self._enforcer, self._pods = networks, enforcer, pods
        self._prober: Prober | None = None
        self._before_change = before_change
        self.enforced = enforced

    @property
    def cluster(self) -> PolicyCluster:
        return self._enforcer.cluster

    def enforce(self, cluster: PolicyCluster, established: Established = Established.SURVIVES) -> None:
        self._before_change()
        # Policies under test are enforced, even where the stack's own are only audited.
        self._enforcer.enforce(replace(cluster, audited=False), established)

    def leave_open(self, direction: Direction) -> None:
        self._before_change()
        self._enforcer.leave_open(direction)

    def remove_policies(self) -> None:
        self._before_change()
        self._enforcer.remove_policies()

    def counters(self) -> Mapping[str, Counters]:
        return self._enforcer.counters()

    def probe(self, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        edges = self._raw_edges(questions)
        return self._asked("probe", len(edges), edges=edges, timeout_s=timeout_s)

    @contextmanager
    def listening(self, listeners: Sequence[Listener]) -> Iterator[None]:
        places = [(listener.pod, listener.protocol.value, listener.port) for listener in listeners]
        errors = self._ready().ask("listen", at=places)["errors"]
        try:
            for listener, error in zip(listeners, errors, strict=True):
                if error:
                    raise RigError(
                        f"No listener in {listener.pod} on {listener.protocol} {listener.port}.", evidence=error
                    )
            yield
        finally:
            if self._prober is not None:
                self._prober.ask("listen", at=[])

    def resolve(self, pod: str, name: str, protocol: Protocol, timeout_s: float, server: str = "") -> ProbeAnswer:
        """``server``: the address of a DNS server other than the engine's."""
        return self._asked("resolve", 1, names=[(pod, name, protocol.value)], timeout_s=timeout_s, server=server)[0]

    def open_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        flow = (str(edge), edge.source, self._address(edge.target), edge.port)
        return self._asked("open", 1, flows=[flow], timeout_s=timeout_s)[0]

    def ask_flow(self, edge: Edge, timeout_s: float) -> ProbeAnswer:
        return self._asked("ask", 1, flows=[str(edge)], timeout_s=timeout_s)[0]

    def call(self, pod: str, target: CallTarget, series: Sequence[Series]) -> tuple[tuple[Called, ...], ...]:
        """Runs a separate program in the pod's network: the requests may take long, and the prober serves all pods."""
        code, output = self._networks.run(self._pods[pod], command(target, series))
        try:
            return read(output)
        except ValueError as error:
            raise RigError(f"{pod} could not send requests.", evidence=f"exit code {code}: {output[-200:]}") from error

    def first_packets(self, pod: str, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        """Runs the same prober in a new container that shares only the pod's network."""
        edges = [(NODE, *edge[1:]) for edge in self._raw_edges(questions)]
        asked = {"op": "probe", "edges": edges, "timeout_s": timeout_s}
        code, output = self._networks.start_container(self._pods[pod], ("python3", *PROGRAM), json.dumps(asked))
        try:
            return _answers(json.loads(output)["answers"])
        except (ValueError, KeyError, TypeError):
            said = f"exit code {code}: {output[-200:]}"
            return (ProbeAnswer(Reach.PROBER_FAILED, 0.0, said),) * len(questions)

    def close(self) -> None:
        if self._prober is not None:
            self._prober.close()
            self._prober = None

    def _ready(self) -> Prober:
        if self._prober is None:
            self._prober = self._networks.prober(self._pods)
        return self._prober

    def _asked(self, operation: str, count: int, **request: object) -> tuple[ProbeAnswer, ...]:
        """Send a request to the prober; if it dies, return a PROBER_FAILED answer for each question."""
        prober = self._ready()
        try:
            raw: _Raw = prober.ask(operation, **request)["answers"]
        except RigError as error:
            self.close()
            return (ProbeAnswer(Reach.PROBER_FAILED, 0.0, str(error)),) * count
        return _answers(raw)

    def _raw_edges(self, questions: Sequence[ProbeQuestion]) -> list[tuple[str, str, str, int, str | None]]:
        return [
            (q.edge.source, self._address(q.edge.target), q.edge.protocol.value, q.edge.port, q.hello)
            for q in questions
        ]

    def _address(self, target: str) -> str:
        return self.cluster.pod(target).addresses[0] if "/" in target else target


def _answers(raw: _Raw) -> tuple[ProbeAnswer, ...]:
    return tuple(ProbeAnswer(Reach(reach), elapsed_ms, evidence) for reach, elapsed_ms, evidence in raw)

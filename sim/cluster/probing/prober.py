"""Sends packets from inside pods, so that they meet the cluster's own Services, DNS and policies."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from sim.cluster.api import KubernetesApi
from sim.cluster.probing.containers import ExecSession, run_in_pod
from sim.cluster.resources import Object, name_of, namespace_of
from sim.errors import RigError, SimError
from sim.stacks.network.prober import Prober
from sim.stacks.probing.model import NODE, ProbeAnswer, ProbeQuestion, Reach

_PARTS = ("outcomes", "namespaces", "source_ports", "listeners", "neighbours", "names", "flows", "edges", "__main__")
_MODULES = tuple(f"sim.services.prober.{part}" for part in _PARTS)
_AT_ONCE = 16


def full_name(pod: Object) -> str:
    return f"{namespace_of(pod)}/{name_of(pod)}"


class PodProber:
    """Pods are named ``namespace/name``. A prober that is dead, or never started, is a result and not an error."""

    def __init__(self, sessions: Mapping[str, ExecSession | SimError], addresses: Mapping[str, str]) -> None:
        self._sessions = sessions
        self._addresses = addresses

    def probe(self, questions: Sequence[ProbeQuestion], timeout_s: float) -> tuple[ProbeAnswer, ...]:
        """The answers are in order. A target is one of the pods, or an address."""
        by_source: dict[str, list[ProbeQuestion]] = {}
        for question in questions:
            by_source.setdefault(question.edge.source, []).append(question)

        def from_pod(source: str) -> dict[ProbeQuestion, ProbeAnswer]:
            asked = by_source[source]
            edges = []
            for question in asked:
                edge = question.edge
                address = self._addresses.get(edge.target, edge.target)
                edges.append((NODE, address, edge.protocol.value, edge.port, question.hello))
            return dict(
                zip(asked, self._ask(source, "probe", len(asked), edges=edges, timeout_s=timeout_s), strict=True)
            )

        with ThreadPoolExecutor(_AT_ONCE) as pool:
            answers = {
                question: answer for found in pool.map(from_pod, by_source) for question, answer in found.items()
            }
        return tuple(answers[question] for question in questions)

    def resolve(self, pod: str, name: str, timeout_s: float) -> ProbeAnswer:
        """Ask the pod's DNS server for a fully qualified name; the addresses are the evidence."""
        session = self._sessions[pod]
        named = (
            re.search(r"^nameserver\s+(\S+)", session.resolv_conf, re.MULTILINE)
            if isinstance(session, ExecSession)
            else None
        )
        server = named[1] if named else "127.0.0.1"
        return self._ask(pod, "resolve", 1, names=[(NODE, name, "UDP")], timeout_s=timeout_s, server=server)[0]

    def search_domains(self, pod: str) -> list[str]:
        """Returns the search domains of the pod's ``resolv.conf``; none if its prober did not start."""
        session = self._sessions[pod]
        lines = (
            re.findall(r"^search\s+(.*)", session.resolv_conf, re.MULTILINE) if isinstance(session, ExecSession) else []
        )
        return [domain.removesuffix(".") for line in lines[-1:] for domain in line.split()]

    def _ask(self, pod: str, operation: str, count: int, **request: object) -> list[ProbeAnswer]:
        session = self._sessions[pod]
        if isinstance(session, SimError):
            return [ProbeAnswer(Reach.PROBER_FAILED, 0.0, str(session))] * count
        try:
            return [
                ProbeAnswer(Reach(reach), *rest)
                for reach, *rest in Prober(session).ask(operation, **request)["answers"]
            ]
        except RigError as error:
            return [ProbeAnswer(Reach.PROBER_FAILED, 0.0, str(error))] * count


@contextmanager
def probing_from(
    api: KubernetesApi, pods: Sequence[Object], image: str, *, also_to: Sequence[Object] = ()
) -> Iterator[PodProber]:
    """Starts a prober in each pod. Raises the error of the first pod if no prober starts at all."""
    sessions: dict[str, ExecSession | SimError] = {}

    def start(pod: Object) -> None:
        try:
            sessions[full_name(pod)] = run_in_pod(api, pod, image, _MODULES)
        except SimError as error:
            sessions[full_name(pod)] = error

    pool = ThreadPoolExecutor(_AT_ONCE)
    try:
        list(pool.map(start, pods))
        failures = [session for session in sessions.values() if isinstance(session, SimError)]
        if failures and len(failures) == len(sessions):
            raise failures[0]
        yield PodProber(sessions, {full_name(pod): pod["status"]["podIP"] for pod in (*pods, *also_to)})
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for session in list(sessions.values()):
            if isinstance(session, ExecSession):
                session.close()

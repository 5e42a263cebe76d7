"""Asks a workload's Service for a connection several times a second, and records each answer."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from sim.actions.load.pacing import Progress
from sim.backends.kubernetes.resources import name_of, uid_of
from sim.errors import SimError
from sim.history import Outcome, only
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.view import is_ending, is_ready
from sim.verify.events import operations as ops

_EVERY_S = 0.25


def answering_port(platform: Deployed, workload: Workload) -> tuple[Service, ServicePort] | None:
    """The first port of its Services that answered after the start."""
    tried = only(platform.recorder.observations(ops.STARTS), ops.SERVICE_PORT)
    answered = {(each.target, each.detail["port"]) for each in tried if each.outcome is Outcome.OK}
    of_all_pods = (each for each in platform.inventory.services if not each.selects_one_pod)
    own = (each for each in of_all_pods if workload.id in {one.id for one in each.workloads})
    return next(((each, port) for each in own for port in each.ports if (str(each.id), port.number) in answered), None)


@contextmanager
def sampling(
    platform: Deployed, recorder: Recorder, workload: Workload, port: tuple[Service, ServicePort] | None
) -> Iterator[Progress]:
    """Without a ``port``, a ready pod counts as an answer.

    Each sample also counts the pods that are ``left``: they have been ready, and are not ending.
    """
    progress, were_ready = Progress(recorder.clock.now_s()), set[str]()

    def refusal(turn: int) -> str:
        if port is None:
            return "" if platform.view.ready_pods(workload) else "no pod is ready"
        own = set(map(name_of, platform.view.pods(workload)))
        every = platform.view.backends(*port)
        backends = [each for each in every if each.pod in own]
        if not backends:
            return "the Service has no endpoint"
        # A stand-in has no hook that delays its end until kube-proxy has noticed, which the real program may have.
        if backends == every and not platform.has_stand_in(workload) and (address := platform.view.address_of(port[0])):
            return platform.relay.refusal(address, port[1].number)
        backend = backends[turn % len(backends)]
        return platform.relay.refusal(backend.address, backend.port)

    def sample() -> None:
        for turn in itertools.count():
            began_s, pods = recorder.clock.now_s(), platform.view.pods(workload)
            were_ready.update(uid_of(pod) for pod in pods if is_ready(pod))
            left = sum(uid_of(pod) in were_ready and not is_ending(pod) for pod in pods)
            try:
                refused = refusal(turn)
            except SimError as error:
                progress.failure = error.what
                return
            detail = {"latency_s": round(recorder.clock.now_s() - began_s, 6), "left": left}
            recorder.record(ops.SAMPLE, str(workload.id), outcome_of(not refused), actor="client", **detail)
            if not refused:
                progress.confirmed_sent_s.append(began_s)
            if progress.stop.wait(_EVERY_S):
                return

    thread = threading.Thread(target=sample, name=f"sampling {workload.name}", daemon=True)
    thread.start()
    try:
        yield progress
    finally:
        progress.stop.set()
        thread.join()

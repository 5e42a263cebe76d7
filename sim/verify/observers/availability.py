"""Asks a workload's Service for a connection several times a second, and records each answer."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from sim.cluster.inspection.pod_status import is_ending, is_ready
from sim.cluster.resources import name_of, uid_of
from sim.errors import SimError
from sim.load.pacing import Progress
from sim.manifests.discover.model import Service, ServicePort, Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.events import operations as ops
from sim.verify.events.clients import AvailabilitySample
from sim.verify.events.start import ServicePortCheck

_SAMPLE_INTERVAL_S = 0.25


def open_ports(platform: Deployed) -> set[tuple[str, int]]:
    """The Service and the number of each port that answered after the start."""
    attempts = ServicePortCheck.all_in(platform.recorder.observations(ops.STARTS))
    return {(attempt.target, attempt.port) for attempt in attempts if attempt.is_ok}


def answering_port(platform: Deployed, workload: Workload) -> tuple[Service, ServicePort] | None:
    """The first port of the workload's Services that answered after the start."""
    answered = open_ports(platform)
    for service in platform.inventory.services:
        if service.selects_one_pod or workload.id not in {selected.id for selected in service.workloads}:
            continue
        for port in service.ports:
            if (str(service.id), port.number) in answered:
                return service, port
    return None


@contextmanager
def sampling(
    platform: Deployed, recorder: Recorder, workload: Workload, port: tuple[Service, ServicePort] | None
) -> Iterator[Progress]:
    """Records in the background whether the workload answers. Without a ``port``, a ready pod counts as an answer.

    Each sample also counts the pods that are ``left``: they have been ready, and are not ending.
    """
    progress = Progress(recorder.clock.now_s())
    were_ready: set[str] = set()

    def sample() -> None:
        for turn in itertools.count():
            began_s = recorder.clock.now_s()
            pods = platform.view.pods(workload)
            were_ready.update(uid_of(pod) for pod in pods if is_ready(pod))
            left = sum(uid_of(pod) in were_ready and not is_ending(pod) for pod in pods)
            try:
                refusal = _why_no_answer(platform, workload, port, turn)
            except SimError as error:
                progress.failure = error.what
                return
            latency_s = round(recorder.clock.now_s() - began_s, 6)
            answer = AvailabilitySample(
                target=str(workload.id), outcome=outcome_of(not refusal), latency_s=latency_s, left=left
            )
            recorder.record(answer, actor="client")
            if not refusal:
                progress.confirmed_sent_s.append(began_s)
            if progress.stop.wait(_SAMPLE_INTERVAL_S):
                return

    thread = threading.Thread(target=sample, name=f"sampling {workload.name}", daemon=True)
    thread.start()
    try:
        yield progress
    finally:
        progress.stop.set()
        thread.join()


def _why_no_answer(platform: Deployed, workload: Workload, port: tuple[Service, ServicePort] | None, turn: int) -> str:
    """Tries one connection, and returns why it has failed; empty if it has not."""
    if port is None:
        return "" if platform.view.ready_pods(workload) else "no pod is ready"
    service, service_port = port
    pod_names = set(map(name_of, platform.view.pods(workload)))
    all_backends = platform.view.backends(service, service_port)
    backends = [backend for backend in all_backends if backend.pod in pod_names]
    if not backends:
        return "the Service has no endpoint"
    # A stand-in has no hook that delays its end until kube-proxy has noticed, which the real program may have.
    may_use_service = backends == all_backends and not platform.has_stand_in(workload)
    if may_use_service and (address := platform.view.address_of(service)):
        return platform.relay.refusal(address, service_port.number)
    backend = backends[turn % len(backends)]
    return platform.relay.refusal(backend.address, backend.port)

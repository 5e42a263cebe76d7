"""Step 3: tries each port of each Service."""

from __future__ import annotations

from functools import partial

from sim.manifests.discover.model import Service, ServicePort
from sim.support.waiting import poll
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.mesh import accepts_everything
from sim.verify.cluster.recorder import outcome_of
from sim.verify.events import operations as ops

_STAND_IN_LISTENS_S, _PROGRAM_LISTENS_S = 3.0, 45.0


def try_services(platform: Deployed) -> None:
    """A program without a readiness probe may listen a little after its pod is Ready."""
    running = {each.id for each in platform.running()}
    asked = [
        (service, port)
        for service in platform.inventory.services
        if not service.headless and any(each.id in running for each in service.workloads)
        if not _is_behind_a_proxy(platform, service)
        for port in service.ports
        if port.protocol == "TCP"
    ]
    stand_ins = [any(platform.has_stand_in(w) for w in service.workloads if w.id in running) for service, _ in asked]
    refusals = dict.fromkeys(range(len(asked)), "not tried")

    def still_refusing() -> list[int]:
        refusals.update({n: _refusal(platform, *asked[n]) for n, refusal in refusals.items() if refusal})
        return [n for n, refusal in refusals.items() if refusal]

    platform.say("connecting to each Service")
    wait = partial(poll, still_refusing, platform.recorder.clock, poll_s=0.5)
    wait(deadline_s=_STAND_IN_LISTENS_S, satisfied=lambda left: not left)
    wait(deadline_s=_PROGRAM_LISTENS_S, satisfied=lambda left: all(stand_ins[n] for n in left))
    platform.cluster.raise_if_stopped()
    for (service, port), refusal, stand_in in zip(asked, refusals.values(), stand_ins, strict=True):
        outcome = outcome_of(not refusal)
        platform.recorder.record(
            ops.SERVICE_PORT, str(service.id), outcome, port=port.number, message=refusal, stand_in=stand_in
        )


def _is_behind_a_proxy(platform: Deployed, service: Service) -> bool:
    """Then its ports are not tried, here or during the drills."""
    mesh = next(filter(None, map(platform.mesh, service.workloads)), "")
    if mesh:
        platform.recorder.leave_out(f"the ports of {service.id}", accepts_everything(mesh))
    return bool(mesh)


def _refusal(platform: Deployed, service: Service, port: ServicePort) -> str:
    backends = platform.view.backends(service, port)
    refusals = (
        f"port {each.port} of its pod: {refusal}"
        for each in backends
        if (refusal := platform.relay.refusal(each.address, each.port))
    )
    return next(refusals, "") if backends else "it has no endpoint for that port"

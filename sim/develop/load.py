"""The project's journeys and the working paths, at a fixed rate on a stack of manifests."""

from __future__ import annotations

import random
import threading
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext
from dataclasses import replace

from sim.clock import SystemClock
from sim.develop.attaching import attached
from sim.develop.stack import ManifestStack
from sim.errors import BadInput, RigError
from sim.history import Outcome
from sim.load.direct import DirectLoad
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.load.stages import MAX_IN_FLIGHT
from sim.support.settings.project import Project
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.http.http_requests import ask_services, outcome_of_answer
from sim.verify.observers.http.request_paths import host_in_cluster, routes_of
from sim.verify.observers.journeys.observer import tried_journeys
from sim.verify.observers.load.flows import Balancer, Flow, JourneyFlow, path_flows
from sim.verify.options import LiveOptions

_MAX_WRITES = 90_000
_WARM_UP_S = 3.0


@contextmanager
def flows_of(stack: ManifestStack, project: Project) -> Iterator[dict[str, Flow]]:
    """Yields those that work, by the name of their journey or their Service. Raises SimError."""
    with attached(stack.running, stack.deployment) as platform:
        recorder, journeys = platform.recorder, stack.deployment.left_out.remaining_journeys(project.journeys)
        balancer = Balancer(platform)
        with closing(balancer.pool), tried_journeys(platform, recorder, journeys, None) as tried:
            for journey in JourneyTried.all_in(recorder.history):
                if not journey.is_ok:
                    raise RigError(f"{journey.target} does not work: {journey.message}.", next_step=journey.fix)
            flows: dict[str, Flow] = {
                each.path.journey.name: JourneyFlow(platform, balancer, each) for each in tried.working
            }
            routes = routes_of(platform.inventory, platform.programs(), LiveOptions(urls=project.urls))
            answers = ask_services(platform, [route for route in routes if platform.view.address_of(route.service)])
            working = [route for route, answer in answers if route.is_named or outcome_of_answer(answer) is Outcome.OK]
            for paths in path_flows(platform, balancer, working):
                name = paths.service.id.name
                flows[host_in_cluster(paths.service) if name in flows else name] = paths
            yield flows


def send_mix(
    flows: Mapping[str, Flow], shares: Mapping[str, float], segment: Segment, rng: random.Random, users: int | None
) -> LoadReport:
    """Ctrl-C cuts it short. Raises SimError."""
    warm_up = replace(segment, duration_s=min(_WARM_UP_S, segment.duration_s))
    names = rng.choices(list(shares), list(shares.values()), k=segment.count)
    for name, count in Counter([*names[: warm_up.count], *names]).items():
        if flows[name].arrivals and count > _MAX_WRITES:
            what = f"{count:,} writes of journey {name} are more than {_MAX_WRITES:,}."
            raise BadInput(what, next_step="a lower --rate or a shorter --duration")
    turns = {name: threading.Lock() if flow.is_serial else nullcontext() for name, flow in flows.items()}

    def send(number: int) -> str:
        name = names[number]
        with turns[name]:
            flows[name].send(number)
        return name

    load = DirectLoad(
        [send] * min(users or MAX_IN_FLIGHT, segment.count),
        SystemClock(),
        rng,
        operation_timeout_s=3 * max(flow.timeout_s for flow in flows.values()),
        failed_kind=names.__getitem__,
    )
    load.play(warm_up)
    report = replace(load, reports_on_interrupt=True).play(segment)
    return replace(report, kinds=tuple(replace(kind, service=flows[kind.name].entry.name) for kind in report.kinds))

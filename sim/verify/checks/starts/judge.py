"""All results of step 3, in the order in which a deployment meets them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verify.checks.starts.objects import judge_images, judge_not_operated, judge_rejections
from sim.verify.checks.starts.releases import judge_installations
from sim.verify.checks.starts.service_ports import judge_service_ports
from sim.verify.checks.starts.workloads import NOT_STARTED, judge_workloads
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events.start import Start


def judge_starts(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    starts = Start.all_in(observations)
    yield from judge_installations(observations, subjects)
    yield from judge_rejections(observations, subjects)
    yield from judge_not_operated(observations, subjects)
    yield from judge_images(observations, subjects)
    yield from judge_workloads(starts, subjects, shared=is_shared(observations))
    yield from judge_service_ports(observations, subjects)
    if not starts:
        yield NOT_STARTED.unknown("", "No workload was started.")

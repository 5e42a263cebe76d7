"""``sim verify --context``: what it needs in a cluster of the user's, and what it would do there."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Work
from sim.manifests.discover.inventory import Inventory
from sim.result import Step
from sim.verify.drills.table import permissions_of

_ACTIVITIES: Mapping[Step, Sequence[Work]] = {
    Step.STARTS: (),
    Step.ISOLATED: (Activity.PROBE, Activity.LEDGERS),
    Step.SURVIVES: (Activity.LEDGERS, Activity.SETTINGS),
    Step.FAST: (Activity.LOAD,),
}


def activities_of(steps: Sequence[Step], drills: Sequence[str] = ()) -> tuple[Work, ...]:
    """What these steps and drills do in a cluster; empty if none of them uses one."""
    live = [step for step in steps if step in _ACTIVITIES]
    needs = {**_ACTIVITIES, Step.SURVIVES: (*_ACTIVITIES[Step.SURVIVES], *permissions_of(drills))}
    return tuple(dict.fromkeys(work for step in live for work in (Activity.OBSERVE, *needs[step])))


def namespaces_of(inventory: Inventory) -> Iterator[str]:
    """The namespaces that have workloads, the one with the most first."""
    return (name for name, _ in Counter(workload.namespace for workload in inventory.workloads).most_common())

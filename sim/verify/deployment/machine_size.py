"""Says before anything starts whether the deployment is too large for this machine.

sim's nodes claim more than any machine has, so no scheduler would. Requests are not use, and few cores only make a
start slow. So requests lead to a warning, and only what is certain to fail ends the run.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field

from sim.cluster.cluster import FIRST_POD_HOST
from sim.engine import host
from sim.engine.connection import connect
from sim.errors import RigError
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount
from sim.servers.discovered.container import Container, text_of
from sim.support.marked_yaml import Plain
from sim.support.wording import Notice, counted
from sim.verify.context import Verification
from sim.verify.deployment.image_supply import expected_stand_ins
from sim.verify.events.copies import FIRST_COPY
from sim.verify.images import wanted_image

_NODES, _OWN_PODS = 3, 3
_MAX_PODS = 255 - FIRST_POD_HOST - _OWN_PODS
"""All nodes share one /24 subnet."""
_CLUSTER_BYTES = 2**29
_POD_BYTES = 4 * 2**20
"""The least that an empty cluster takes, and that a pod takes beside its containers."""
_INITIAL_HEAP = re.compile(r"-Xms(\d{1,12})([kmg])\b", re.IGNORECASE)
_TOUCHES_ITS_HEAP = re.compile(r"-XX:\+AlwaysPreTouch|\b(?:ES|OPENSEARCH)_JAVA_OPTS=")
"""Elasticsearch and OpenSearch have that option by default."""
_NAMED_WORKLOADS = 3
_START_A_PART = "start a part with sim up --only NAME,…, or lower the replicas in an overlay"


@dataclass(slots=True)
class Demand:
    """By the name of a workload, for all its pods.

    ``pods`` are those that need an address. ``heap_bytes`` is what its JVMs fill as they start.
    """

    pods: Counter[str] = field(default_factory=Counter)
    requested_bytes: Counter[str] = field(default_factory=Counter)
    heap_bytes: Counter[str] = field(default_factory=Counter)

    @property
    def own_bytes(self) -> int:
        return _CLUSTER_BYTES + self.pods.total() * _POD_BYTES


def size_warning(context: Verification) -> AbstractContextManager[str]:
    """For ``context.once``: says and yields why memory may run out; empty if it fits. Raises RigError if it cannot."""
    client, chosen = connect(), context.options.images
    total_bytes = host.describe(client).memory_bytes
    # The pods of a cluster that stays have taken their memory already.
    free_bytes = total_bytes if context.options.reuse else host.available_memory_bytes(client)[0]
    started = [each for each in context.inventory.workloads if not context.scope or each.id in context.scope.started]
    demand = demand_of(started)
    if demand.own_bytes + demand.requested_bytes.total() > free_bytes:  # only now is it worth a look at each image
        stand_ins = expected_stand_ins(context)
        demand = demand_of(started, lambda workload, container: wanted_image(workload, container, chosen) in stand_ins)
    require_room(demand, total_bytes)
    warning = shortage_of(demand, free_bytes)
    if warning and context.state.copy == FIRST_COPY:
        context.say(Notice(f"warning: {warning}"))
        context.note(warning)
    return nullcontext(warning)


def demand_of(
    workloads: Iterable[Workload], is_stand_in: Callable[[Workload, Container], bool] = lambda *_: False
) -> Demand:
    """Jobs and init containers do not count: they end."""
    demand = Demand()
    for workload in (workload for workload in workloads if not workload.runs_to_completion):
        pods = _NODES if workload.id.kind == "DaemonSet" else max(workload.replicas, 0)
        real = [each for each in workload.containers if not each.init and not is_stand_in(workload, each)]
        of_containers = sum(max(_requested_bytes(each.spec), _heap_bytes(each)) for each in real)
        of_pod = _requested_bytes(workload.spec) if real else 0
        demand.pods[workload.name] += 0 if workload.spec.get("hostNetwork") else pods
        demand.requested_bytes[workload.name] += pods * max(of_containers, of_pod)
        demand.heap_bytes[workload.name] += pods * sum(map(_heap_bytes, real))
    return demand


def require_room(demand: Demand, total_bytes: int) -> None:
    """Raises RigError if it could not start even on the idle machine."""
    if demand.pods.total() > _MAX_PODS:
        raise RigError(
            f"The deployment has {demand.pods.total()} pods, and sim's cluster has addresses for {_MAX_PODS}.",
            evidence=_largest(demand.pods, lambda count: counted(count, "pod")),
            next_step=_START_A_PART,
        )
    if (least_bytes := demand.own_bytes + demand.heap_bytes.total()) > total_bytes:
        raise RigError(
            f"The deployment is too large for this machine, which has {_gib(total_bytes)}: with the heaps that its JVMs"
            f" fill as they start, it takes at least {_gib(least_bytes)}.",
            evidence=_largest(demand.heap_bytes, _gib),
            next_step=_START_A_PART,
        )


def shortage_of(demand: Demand, free_bytes: int) -> str:
    """Empty if the requests fit."""
    requested_bytes, left_bytes = demand.requested_bytes.total(), max(free_bytes - demand.own_bytes, 0)
    if requested_bytes <= left_bytes:
        return ""
    return (
        f"the pods request {_gib(requested_bytes)} of memory, and this machine has {_gib(left_bytes)} for them"
        f" ({_largest(demand.requested_bytes, _gib)}). If they use that much, it runs out."
        f" To avoid that, {_START_A_PART}"
    )


def _requested_bytes(spec: Mapping[str, Plain]) -> int:
    """Kubernetes takes the limit where there is no request."""
    request, limit = (amount(at(spec, "resources", kind, "memory")) for kind in ("requests", "limits"))
    return int((limit or 0) if request is None else request)


def _heap_bytes(container: Container) -> int:
    """0 unless it writes to all of its initial heap: the kernel gives no memory for pages that are only reserved."""
    variables = (f"{name}={text_of(value)}" for name, value in container.variables.items())
    options = " ".join([*variables, container.command_line])
    if not _TOUCHES_ITS_HEAP.search(options) or "-XX:-AlwaysPreTouch" in options:
        return 0
    sizes = (int(number) << 10 * ("kmg".index(unit.lower()) + 1) for number, unit in _INITIAL_HEAP.findall(options))
    return min(sizes, default=0)


def _largest(by_workload: Counter[str], shown: Callable[[int], str]) -> str:
    return ", ".join(f"{name}: {shown(size)}" for name, size in by_workload.most_common(_NAMED_WORKLOADS) if size)


def _gib(size_bytes: int) -> str:
    return f"{size_bytes / 2**30:.1f} GiB"

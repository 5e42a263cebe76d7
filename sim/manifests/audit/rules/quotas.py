"""Finds ResourceQuotas that refuse pods, or that the manifests alone exceed."""

from __future__ import annotations

import math
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.limit_ranges import LimitRanges
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.rules.availability import may_be_unavailable
from sim.manifests.discover.containers import at, requested_bytes
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount, mapping
from sim.support.object_id import ObjectId

_COMPUTED = re.compile(r"(?:(requests|limits)\.)?(cpu|memory)")
_COUNTED = {"Service": "services", "Secret": "secrets", "ConfigMap": "configmaps"}
_CLAIMS = "persistentvolumeclaims"
_ROUNDING = 1 + 1e-9  # sums of millicores are not exact


def _quota(audited: Audited) -> Iterator[Remark]:
    by_namespace: dict[str, list[Workload]] = defaultdict(list)
    for workload in audited.templates:
        by_namespace[workload.namespace].append(workload)
    ranges = LimitRanges(audited)
    counted = _count_objects(audited)
    for known, data in audited.of("ResourceQuota"):
        spec = mapping(data.get("spec"))
        if spec.get("scopes") or spec.get("scopeSelector"):  # for some pods only, which depends on more than they say
            continue
        workloads = by_namespace[known.created_in]
        for key, limit in mapping(spec.get("hard")).items():
            most = amount(limit)
            path = ("spec", "hard", key)
            name = key.removeprefix("count/")
            if most is None:
                continue
            yield from _unstated_resources(known, key, workloads, ranges)
            lasting = [
                workload
                for workload in workloads
                if not workload.runs_to_completion and (name == "pods" or _COMPUTED.fullmatch(key))
            ]
            of_pod = [(workload, 1.0 if name == "pods" else _of_pod(workload, key, ranges)) for workload in lasting]
            total = counted[known.created_in][name] + sum(used * workload.replicas for workload, used in of_pod)
            if total > most * _ROUNDING:
                share = f"{total / most:.1f} times as much" if most else "some"
                facts = Facts.about(key, limit, round(total / most, 1) if most else None)
                yield Remark(known, f"{key}: {limit} for workloads that take {share}", path, facts=facts)
                continue
            for rolled, used in of_pod:
                if total + used > most * _ROUNDING and may_be_unavailable(audited, rolled) == 0:
                    message = f"{key}: {limit} leaves no room for the extra pod with which {rolled.id} is updated"
                    facts = Facts.about(key, limit, rolled.id, replicas_of=[rolled.id])
                    yield Remark(known, message, path, doubtful=True, facts=facts)


def _unstated_resources(
    known: ObjectId, key: str, workloads: Sequence[Workload], ranges: LimitRanges
) -> Iterator[Remark]:
    computed = _COMPUTED.fullmatch(key)
    for workload in workloads:
        if computed is None or at(workload.spec, "resources"):  # resources of the whole pod replace those of its parts
            continue
        for container in workload.containers:
            if ranges.resources(workload, container)[computed[1] or "requests"].get(computed[2]) is None:
                which = f"{'init ' if container.init else ''}container {container.name}"
                facts = Facts.about(key, workload.id, container.name)
                yield Remark(
                    known,
                    f"{key}: rejects the pods of {workload.id}, {which} sets none",
                    ("spec", "hard", key),
                    facts=facts,
                )


def _of_pod(workload: Workload, key: str, ranges: LimitRanges) -> float:
    """The containers that run together, or the largest init container."""
    side, _, resource = key.rpartition(".")
    own = amount(at(workload.spec, "resources", side or "requests", resource))
    used = [
        (container.init, amount(ranges.resources(workload, container)[side or "requests"].get(resource)) or 0.0)
        for container in workload.containers
    ]
    return own or max([math.fsum(size for init, size in used if not init), *(size for _, size in used)])


def _count_objects(audited: Audited) -> Mapping[str, Counter[str]]:
    """Counts, by namespace, what the objects other than pods take of each key of a quota."""
    found: dict[str, Counter[str]] = defaultdict(Counter)
    for known, data in audited.of(*_COUNTED):
        found[known.created_in][_COUNTED[known.kind]] += 1
        found[known.created_in]["services.loadbalancers"] += at(data, "spec", "type") == "LoadBalancer"
    claims = [(known.created_in, data, 1) for known, data in audited.of("PersistentVolumeClaim")]
    for workload in audited.templates:
        templates = members(audited.objects[workload.id], (), "spec", "volumeClaimTemplates")
        claims += [(workload.namespace, template, workload.replicas) for _, template in templates]
    for namespace, claim, number in claims:
        found[namespace].update({_CLAIMS: number, "requests.storage": number * (requested_bytes(dict(claim)) or 0)})
    return found


QUOTA_EXCEEDED = AuditRule(
    "quota-exceeded",
    Severity.ERROR,
    "A ResourceQuota is too small for the workloads",
    finds="The workloads need more than a ResourceQuota allows, or a container (init containers included) sets no "
    "request or limit for a resource that the quota covers and no LimitRange has a default. It is a warning if only "
    "the extra pod of a rolling update does not fit.",
    reason="The API server rejects the pods and PVCs that exceed the quota, so workloads run with too few replicas "
    "and rollouts stall.",
    fix="Raise spec.hard of the ResourceQuota, lower or set the containers' resources, or add a LimitRange with "
    "defaults.",
    check=_quota,
)
RULES = (QUOTA_EXCEEDED,)

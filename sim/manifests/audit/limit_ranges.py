"""A container's resources once its namespace's LimitRanges have filled in their defaults, and what they refuse."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, Data, members
from sim.manifests.audit.remark import Remark
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import amount, mapping
from sim.servers.discovered.container import Container
from sim.support.marked_yaml import Plain


class LimitRanges:
    def __init__(self, audited: Audited) -> None:
        self._ranges: dict[str, list[tuple[str, Data]]] = defaultdict(list)
        for known, data in audited.of("LimitRange"):
            for _, entry in members(data, (), "spec", "limits"):
                if entry.get("type") == "Container":
                    self._ranges[known.created_in].append((known.name, entry))

    def resources(self, workload: Workload, container: Container) -> Mapping[str, Mapping[str, Plain]]:
        """Returns ``limits`` and ``requests``. A missing request is first taken from the container's own limit."""
        limits = dict(mapping(at(container.spec, "resources", "limits")))
        requests = limits | dict(mapping(at(container.spec, "resources", "requests")))
        for _, entry in self._ranges.get(workload.namespace, ()):
            default = {**mapping(entry.get("max")), **mapping(entry.get("default"))}
            limits = default | limits
            requests = {**mapping(entry.get("min")), **default, **mapping(entry.get("defaultRequest")), **requests}
        return {"limits": limits, "requests": requests}

    def refusals(self, workload: Workload) -> Iterator[Remark]:
        for name, entry in self._ranges.get(workload.namespace, ()):
            for container in workload.containers:
                for why, path, values in _outside(entry, container, self.resources(workload, container)):
                    message = f"LimitRange {name}: container {container.name} {why}"
                    facts = Facts.about(name, container.name, *path, *values)
                    yield Remark(workload.id, message, (*container.path, "resources", *path), facts=facts)


def _outside(
    entry: Data, container: Container, resources: Mapping[str, Mapping[str, Plain]]
) -> Iterator[tuple[str, tuple[str, str], tuple[Plain, ...]]]:
    """Yields each value outside the range.

    Why, its field below ``resources``, and the value with the bound that it passes.
    """
    for resource, request in resources["requests"].items():
        limit = resources["limits"].get(resource)
        most = at(entry, "max", resource)
        least = at(entry, "min", resource)
        if at(container.spec, "resources", "limits", resource) is None and _above(request, limit):
            why = f"requests {request} {resource}, more than the default limit of {limit}"
            yield why, ("requests", resource), (request, "default", limit)
        if _above(limit, most):
            why = f"has a limit of {limit} {resource}, above the maximum of {most}"
            yield why, ("limits", resource), (limit, "max", most)
        if _above(least, request):
            why = f"requests {request} {resource}, below the minimum of {least}"
            yield why, ("requests", resource), (request, "min", least)


def _above(first: Plain, second: Plain) -> bool:
    one = amount(first)
    other = amount(second)
    return one is not None and other is not None and one > other

"""All differences between manifests and the topology, and what is the same."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.result import Result
from sim.servers.container import parse_image
from sim.topology.names import deployment_names
from sim.topology.policy.objects import NetworkPolicy
from sim.verdict import Status
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.connections import connection_differences
from sim.verify.checks.documented.pairs import pair_workloads
from sim.verify.checks.documented.platform import (
    AROUND_IMAGES,
    availability_differences,
    bucket_differences,
    namespace_differences,
    surroundings,
)
from sim.verify.checks.documented.rules import Sides, compared
from sim.verify.checks.documented.workloads import workload_differences


def differences(
    sides: Sides, policies: tuple[Sequence[NetworkPolicy], Sequence[NetworkPolicy]], *, whole: bool = True
) -> Iterator[Result]:
    """``policies`` are the documented ones and those found. Unless read ``whole``, absence is no proof."""
    for each in _differences(sides, policies):
        absent = each.found in {"none", "nothing"} or each.rule in {rules.OPEN, rules.BLOCKED}
        if each.status is Status.FAIL and absent and not whole:
            message = "it may be in the manifests that could not be read"
            yield each.rule.unknown(each.subject, message, aspect=each.aspect)
        else:
            yield each


def _differences(sides: Sides, policies: tuple[Sequence[NetworkPolicy], Sequence[NetworkPolicy]]) -> Iterator[Result]:
    pairing = pair_workloads(sides.documented, sides.found)
    programs = set(deployment_names(sides.topology))
    planned = {service.name for service in sides.topology.services.values() if service.planned}
    # The others are exporters and their like: sim's way to provide what the topology asks for, not the only one.
    pairs = [pair for pair in pairing.pairs if pair.documented.server or pair.documented.workload.name in programs]
    for part in pairing.missing:
        if part.server or part.workload.name in programs - planned:
            subject = f"{part.kind or 'service'} {part.workload.name}"
            message = "no workload has its image, or a similar name or label"
            yield rules.MISSING.failed(subject, message, aspect="deployed", documented="present", found="none")
    for part in pairing.extra:
        if parse_image(part.container.image).name not in AROUND_IMAGES:
            place = sides.found.locate(part.workload.id)
            yield compared(
                rules.EXTRA, part.workload.id, "deployed", ("none", str(part.kind or "present")), place=place
            )
    for pair in pairs:
        yield rules.MISSING.passed(pair.found.workload.id, f"is the topology's {pair.documented.workload.name}")
        yield from workload_differences(pair, sides)
        yield from availability_differences(pair, sides)
    yield from namespace_differences(pairs, sides)
    yield from bucket_differences(sides)
    yield from surroundings(sides)
    yield from connection_differences(pairing.pairs, sides, *policies)

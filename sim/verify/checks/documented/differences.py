"""All differences between manifests and the topology, and what is the same."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.policies.objects import NetworkPolicy
from sim.result import Result
from sim.servers.discovered.container import parse_image
from sim.topology.names import deployment_names
from sim.verdict import Status
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.connections import connection_differences
from sim.verify.checks.documented.pairs import RunningWorkload, pair_workloads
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
    """Compares the manifests with the topology. ``policies`` are the documented ones and those found.

    Unless the manifests were read ``whole``, absence is no proof.
    """
    for result in _differences(sides, policies):
        rests_on_absence = result.found in {"none", "nothing"} or result.rule in {rules.OPEN, rules.BLOCKED}
        if result.status is Status.FAIL and rests_on_absence and not whole:
            message = "it may be in the manifests that could not be read"
            yield result.rule.unknown(result.subject, message, aspect=result.aspect)
        else:
            yield result


def _differences(sides: Sides, policies: tuple[Sequence[NetworkPolicy], Sequence[NetworkPolicy]]) -> Iterator[Result]:
    pairing = pair_workloads(sides.documented, sides.found)
    programs = set(deployment_names(sides.topology))
    # The others are exporters and their like: sim's way to provide what the topology asks for, not the only one.
    pairs = [pair for pair in pairing.pairs if pair.documented.server or pair.documented.workload.name in programs]
    yield from _missing(pairing.missing, programs, sides)
    yield from _extra(pairing.extra, sides)
    for pair in pairs:
        yield rules.MISSING.passed(pair.found.workload.id, f"is the topology's {pair.documented.workload.name}")
        yield from workload_differences(pair, sides)
        yield from availability_differences(pair, sides)
    yield from namespace_differences(pairs, sides)
    yield from bucket_differences(sides)
    yield from surroundings(sides)
    yield from connection_differences(pairing.pairs, sides, *policies)


def _missing(parts: Sequence[RunningWorkload], programs: set[str], sides: Sides) -> Iterator[Result]:
    required = programs - {service.name for service in sides.topology.services.values() if service.planned}
    for part in parts:
        if part.server or part.workload.name in required:
            subject = f"{part.kind or 'service'} {part.workload.name}"
            message = "no workload has its image, or a similar name or label"
            yield rules.MISSING.failed(subject, message, aspect="deployed", documented="present", found="none")


def _extra(parts: Sequence[RunningWorkload], sides: Sides) -> Iterator[Result]:
    for part in parts:
        if parse_image(part.container.image).name not in AROUND_IMAGES:
            subject = part.workload.id
            both = "none", str(part.kind or "present")
            yield compared(rules.EXTRA, subject, "deployed", both, place=sides.found.locate(subject))

"""Step 4's probes, each beside what was expected of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache

from sim.backends.probing.model import Reach
from sim.history import Observation, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Step
from sim.verdict import Status
from sim.verify.checks.isolated.connections import ARRIVES, canary_doubt, connection_key
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.events import operations as ops


@dataclass(frozen=True, slots=True)
class Connection:
    """``is_open``: None if the probe proves nothing. ``why``: where the expectation comes from, or the doubt."""

    source: str
    target: str
    port: int
    expected_open: bool
    is_open: bool | None
    why: str


def connections_in(
    observations: Sequence[Observation], inventory: Inventory, results: Sequence[Result]
) -> tuple[Connection, ...]:
    """Expected is what the policies say, unless a rule forbids the connection or a variable asks for it."""
    seen = [each for each in observations if each.scenario == ops.ISOLATED]
    if canary_doubt(seen):
        return ()
    failures = (each for each in results if each.rule.step is Step.ISOLATED and each.status is Status.FAIL)
    forbidden = {key: each.rule.name for each in failures for key in each.extent}
    needed, subjects, shared = dict(_blocked_hosts(seen, inventory)), Subjects(inventory), is_shared(observations)
    ignored = cache(lambda end: "" if shared else subjects.foreign_policy([end]))
    return tuple(_connection(each, forbidden, needed, ignored) for each in only(seen, ops.PROBE))


def _blocked_hosts(seen: Sequence[Observation], inventory: Inventory) -> Iterator[tuple[tuple[str, str, int], str]]:
    for each in only(seen, ops.HOST_NAME):
        host = inventory.hosts[each.detail["number"]]
        if each.detail["reach"] != Reach.DROPPED.value or host.service is None:
            continue
        named = [port for port in host.service.ports if host.port in (None, port.number)]
        for target in host.targets:
            for port in filter(None, [one.target_in(target) for one in named] or [host.port]):
                yield (each.target, str(target.id), port), host.variable


def _connection(
    probe: Observation,
    forbidden: Mapping[str, str],
    needed: Mapping[tuple[str, str, int], str],
    ignored: Callable[[str], str],
) -> Connection:
    detail = probe.detail
    ends = (detail["source"], probe.target, detail["port"])
    is_open = True if detail["reach"] in ARRIVES else False if detail["reach"] == Reach.DROPPED.value else None
    if policy := ignored(detail["source"]) or ignored(probe.target):
        return Connection(
            *ends, detail["allowed"], None, f"{policy} also applies, and this cluster does not enforce it"
        )
    if rule := forbidden.get(connection_key(probe)):
        return Connection(*ends, expected_open=False, is_open=is_open, why=f"the rule {rule} forbids it")
    if variable := needed.get(ends):
        return Connection(*ends, expected_open=True, is_open=is_open, why=f"the variable {variable} refers to it")
    admitted = ", ".join(detail.get("admitted_by", ()))
    why = (
        f"admitted by {admitted}"
        if admitted
        else "no NetworkPolicy blocks it"
        if detail["allowed"]
        else "no NetworkPolicy allows it"
    )
    return Connection(*ends, detail["allowed"], is_open, why)

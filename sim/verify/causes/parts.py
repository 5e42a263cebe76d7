"""Divides the failures of one cause key among applications that have nothing to do with each other."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence

from sim.result import Result
from sim.verify.causes.edits import Edit, namespace_of
from sim.verify.causes.tracer import Tracer

_OF_ONE_APPLICATION = frozenset(
    {"does-not-start", "does-not-recover", "does-not-reconnect", "server-crashed-at-start", "server-restarted"}
    | {"container-crashes", "probe-fails", "pod-fails", "warning-persists", "requests-fail", "not-applied"}
    | {"url-fails", "route-fails", "route-not-served", "files-lost", "login-rejected", "server-not-set-up"}
    | {"journey-fails", "journey-loses-writes", "journey-repeats-writes", "journey-writes-stuck"}
    | {"journey-half-done", "cannot-start-without", "retries-multiply-calls", "outage-outlasts-its-cause"}
    | {"upgrade-does-not-finish", "upgrade-breaks-requests", "upgrade-loses-data"}
    | {"upgrade-repeats-writes", "upgrade-leaves-writes-stuck", "upgrade-leaves-pods-failing"}
    | {"rollback-fails", "rollback-loses-data", "rollback-repeats-writes", "rollback-leaves-writes-stuck"}
)
"""Rules that report a symptom. That two workloads have it says nothing about what either needs."""


def parts_of(failures: Sequence[Result], tracer: Tracer) -> list[list[Result]]:
    """Splits the failures of one key into those that need the same change. A workload is in only one part."""
    by_workload: dict[str, list[Result]] = defaultdict(list)
    for failure in failures:
        root = tracer.root(failure)
        by_workload[root.same_as or root.subject].append(failure)
    edit = tracer.edit(failures[0])
    parts: dict[Hashable, list[Result]] = defaultdict(list)
    for workload, own in by_workload.items():
        roots = map(tracer.root, own)
        diagnoses = frozenset(filter(None, (_diagnosis(workload, root, edit) for root in roots)))
        parts[diagnoses] += own
    return list(parts.values()) if len(parts) > 1 else [list(failures)]


def _diagnosis(workload: str, root: Result, edit: Edit) -> Hashable:
    """What another workload must have too, to be in the same part; None if the key says it all."""
    if root.rule.name in _OF_ONE_APPLICATION:
        if len(root.facts.quotes) > 1:  # an event alone, such as an exit code, is the same for any two
            return namespace_of(workload), root.message, root.facts.quotes, root.fix
        return workload
    if root.was_measured and root.severity.is_error and not edit.target:
        return root.fix
    return None

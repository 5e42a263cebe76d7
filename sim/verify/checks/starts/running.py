"""What the workloads' starts say about a later failure: what it may follow from, and whether it is the user's."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.dependencies import reachable
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.supplied import is_supplied
from sim.verify.checks.starts.doubts import NO_SCHEMA, FailedStart
from sim.verify.checks.subjects import Subjects, is_shared
from sim.verify.checks.telling_lines import error_lines
from sim.verify.events.common import NotReady
from sim.verify.events.connections import Connected
from sim.verify.events.start import Start

TO_SETTLE = (
    "Give sim the real thing: images with --pull, --build or --image, and values and data under [supply] in sim.toml."
)


class Running:
    def __init__(self, observations: Sequence[Observation], inventory: Inventory) -> None:
        self.subjects = Subjects(inventory)
        self.starts = {start.target: start for start in Start.all_in(observations)}
        self._is_shared = is_shared(observations)
        direct = {subject: set(start.needs) for subject, start in self.starts.items()}
        for session in Connected.all_in(observations):
            direct.setdefault(session.target, set()).add(session.server)
        self._needs = {subject: reachable(subject, direct) - {subject} for subject in direct}

    def needs_of(self, subject: str) -> set[str]:
        """Returns the other workloads that it needs, itself or through others."""
        return self._needs.get(subject, set())

    def not_started_for(self, subject: str) -> list[str]:
        """Lists those among it and what it needs that did not start."""
        concerned = sorted({subject, *self.needs_of(subject)})
        return [workload for workload in concerned if workload in self.starts and not self.starts[workload].is_ok]

    def doubt_about_answer(self, subject: str, log: str, *, is_client_error: bool) -> str:
        """Says why a wrong answer, or none, may be right in the user's cluster. It may have been passed on."""
        is_specific = is_client_error or bool(error_lines(log))
        callees = (needed for needed in sorted(self.needs_of(subject)) if needed in self.starts)
        applications = [needed for needed in callees if self.starts[needed].is_application]
        for workload in (subject, *applications):
            if doubt := self.doubt_about_program(workload, log, is_specific=is_specific):
                return doubt if workload == subject else f"it needs {self.subjects.name(workload)}, and {doubt}"
        return ""

    def doubt_about_program(self, subject: str, log: str, *, is_specific: bool, container: str = "") -> str:
        """Says why its program may not fail in the user's cluster. ``is_specific``: the log has what it missed."""
        if self._is_shared or subject not in self.starts:
            return ""
        cause = _cause("CrashLoopBackOff" if is_specific else "Unhealthy", log=log, container=container)
        may_lack_tables = not is_specific or bool(NO_SCHEMA.search(log))
        return self._doubt_of(subject, cause) or next(self._supplies(subject, may_lack_tables=may_lack_tables), "")

    def doubt_about_pod(self, subject: str, reason: str, message: str) -> str:
        """Says why what Kubernetes reports may be different in the user's cluster."""
        if self._is_shared or subject not in self.starts:
            return ""
        return self._doubt_of(subject, _cause(reason, message=message))

    def _doubt_of(self, subject: str, cause: NotReady) -> str:
        stand_ins = {start.target for start in self.starts.values() if start.stand_ins}
        workload = self.subjects.workloads[subject]
        return FailedStart(self.starts[subject], cause, workload, self.subjects.inventory, stand_ins).doubt()

    def _supplies(self, subject: str, *, may_lack_tables: bool) -> Iterator[str]:
        start = self.starts[subject]
        if start.guesses:
            yield "it ran with values or servers that sim has guessed"
        if start.may_miss_api_server:
            yield "the egress block keeps it from reaching the API server"
        if may_lack_tables and any(map(is_supplied, start.needs)):
            yield "sim has supplied its server, without your tables and data"
        if may_lack_tables and start.skipped_jobs:
            yield "a stand-in ran for a Job that may set its database up"
        for needed in start.needs:
            is_stand_in = needed in self.starts and not self.starts[needed].own_program
            if is_stand_in and not self.subjects.workloads[needed].runs_to_completion:
                yield f"a stand-in runs for {self.subjects.name(needed)}"


def _cause(reason: str, *, message: str = "", log: str = "", container: str = "") -> NotReady:
    return NotReady(
        reason=reason, message=message, container=container, definite=True, doubt="", uncreated=0, log=log, evidence=""
    )

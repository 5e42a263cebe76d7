"""Judges what the upgrade drill has seen of a candidate: what worked still works, or its cost says otherwise. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from sim.manifests.discover.connections.dependencies import dependencies, reachable
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Step, unfinished
from sim.verdict import Fidelity, Status
from sim.verify.checks.predicted.upgrade import BREAKS_LOGIN, LOSES_DATA, PREFIX, REJECTED, STALLS
from sim.verify.checks.survives.upgrade.judge import NOT_TRIED
from sim.verify.checks.survives.upgrade.services import DOWNTIME
from sim.verify.fixes.candidates import Candidate
from sim.verify.fixes.change import Change
from sim.verify.fixes.costs import restarted_servers, restarted_workloads

_MOST_SIGNIFICANT_FIRST = (LOSES_DATA.name, STALLS.name, REJECTED.name)


class UpgradeOutcome:
    """The results of one upgrade, as they concern one candidate. ``inventory`` is that of the old version."""

    def __init__(self, candidate: Candidate, inventory: Inventory, results: Sequence[Result]) -> None:
        self._candidate = candidate
        self._results = results
        changes = [change for _, change in candidate.changes]
        self._restarted = {str(item.id) for change in changes for item in restarted_workloads(change, inventory)}
        self._servers = _server_names(changes, inventory)
        self._emptied = _server_names([change for change in changes if change.loses_data], inventory)
        self._may_be_rejected = any(change.needs_manual_step for change in changes)
        needs = {str(client): list(map(str, needed)) for client, needed in dependencies(inventory).items()}
        self._clients_of_emptied = {client for client in needs if self._emptied & reachable(client, needs)}

    def is_declared(self, failure: Result) -> bool:
        """Whether the candidate's cost says so already."""
        if failure.rule.name == REJECTED.name:
            return self._may_be_rejected and failure.subject in self._candidate.subjects
        return failure.rule.name == LOSES_DATA.name and failure.subject in self._emptied

    def follows_from_declared_loss(self, failure: Result) -> bool:
        """Whether it is a login to an emptied server, or a client of one that waits for its data to be restored."""
        if failure.rule.name == BREAKS_LOGIN.name:
            return failure.subject in self._emptied
        is_about_running = failure.rule.name not in {LOSES_DATA.name, REJECTED.name}
        return failure.rule.name.startswith(PREFIX) and is_about_running and failure.subject in self._clients_of_emptied

    def own_results(self) -> list[Result]:
        """The decided results on what it edits or restarts, the most telling first."""
        own = [result for result in self._on_own_subjects() if result.status is not Status.UNKNOWN]
        return [result for name in _MOST_SIGNIFICANT_FIRST for result in own if result.rule.name == name]

    def measured_costs(self) -> Iterator[str]:
        """A sentence for each failure that does not withdraw it, and that its cost does not have yet."""
        own = self._on_own_subjects()
        for result in self._results:
            if result.status is not Status.FAIL or self.is_declared(result):
                continue
            if self.follows_from_declared_loss(result):
                yield f"Until the data is restored, {result.subject} is affected: {result.message}"
            elif result in own:
                yield f"Measured on {result.subject}: {result.message}"

    def doubt(self, revived: Collection[str]) -> str:
        """Why the upgrade does not prove the candidate; empty if it does.

        ``revived``: the workloads that start only with the patch. They had no old version to upgrade.
        """
        if why := self._why_not_run():
            return why
        own = [result for result in self._on_own_subjects() if result.subject not in revived]
        for result in own:
            is_open = result.status is not Status.PASS and not self.is_declared(result)
            is_known_loss = result.rule.name == LOSES_DATA.name and result.subject in self._emptied
            if is_open and not is_known_loss and result.rule.name != DOWNTIME.name:
                return f"{result.subject}: {result.message}"
            if self._candidate.risk and result.fidelity is Fidelity.STAND_IN:
                return f"a stand-in ran in place of {result.subject}"
        if self._candidate.risk and not any(result.status is Status.PASS for result in self._on_own_subjects()):
            return "nothing that it changes was observed" if self._restarted.isdisjoint(revived) else ""
        judged = {(result.rule.name, result.subject) for result in own}
        required = {(STALLS.name, subject) for subject in self._restarted}
        required |= {(LOSES_DATA.name, subject) for subject in self._servers - self._emptied}
        for _, subject in sorted(required - judged):
            if subject not in revived:
                return f"the upgrade of {subject} was not observed"
        return ""

    def _why_not_run(self) -> str:
        for result in self._results:
            if result.rule.name == NOT_TRIED.name or result.rule == unfinished(Step.SURVIVES):
                return result.message
        has_results = any(result.rule.name.startswith(PREFIX) for result in self._results)
        return "" if has_results else "the upgrade drill did not run"

    def _on_own_subjects(self) -> list[Result]:
        subjects = self._candidate.subjects | self._restarted
        return [
            result for result in self._results if result.rule.name.startswith(PREFIX) and result.subject in subjects
        ]


def _server_names(changes: Sequence[Change], inventory: Inventory) -> set[str]:
    return {str(server.workload.id) for change in changes for server in restarted_servers(change, inventory)}

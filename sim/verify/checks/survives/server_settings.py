"""The settings that step 5 has recorded of each server."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.history import Observation, Outcome, only
from sim.manifests.discover.model import Server
from sim.result import Details
from sim.servers.tuning import SettingValues
from sim.verdict import Fidelity
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.events import operations as ops


@dataclass(frozen=True, slots=True)
class Tuned:
    """Unless they ``were_read`` from the running server, the ``settings`` are those of its manifest."""

    server: Server
    seen: Sequence[Observation]
    settings: SettingValues
    were_read: bool
    fidelity: Fidelity

    @property
    def details(self) -> Details:
        return {"fidelity": self.fidelity}

    @property
    def evidence(self) -> list[str]:
        listed = ", ".join(f"{name}={value}" for name, value in self.settings.items())
        return [f"the running server has {listed}"] * self.were_read


def tuned_servers(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Tuned]:
    for subject, seen in by_workload(observations).items():
        for before in only(seen, ops.SUBJECT)[:1] if subject in subjects.servers else ():
            read = next(iter(only(seen, ops.SETTINGS)), None)
            settings, were_read = (read.detail["settings"], read.outcome is Outcome.OK) if read else ({}, False)
            yield Tuned(subjects.servers[subject], seen, settings, were_read, Fidelity(before.detail["fidelity"]))

"""The settings that step 5 has recorded of each server."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.history import Observation
from sim.manifests.discover.model import Server
from sim.result import Details
from sim.servers.discovered.tuning import SettingValues
from sim.verdict import Fidelity
from sim.verify.checks.subjects import Subjects
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.events.drills import DrillSubject
from sim.verify.events.servers import Settings


@dataclass(frozen=True, slots=True)
class TunedServer:
    """A server with its ``settings``. Unless they ``were_read`` from the running server, they are its manifest's."""

    server: Server
    history: Sequence[Observation]
    settings: SettingValues
    were_read: bool
    fidelity: Fidelity

    @property
    def details(self) -> Details:
        return {"fidelity": self.fidelity}

    @property
    def evidence(self) -> list[str]:
        if not self.were_read:
            return []
        settings = ", ".join(f"{name}={value}" for name, value in self.settings.items())
        return [f"the running server has {settings}"]


def tuned_servers(observations: Sequence[Observation], subjects: Subjects) -> Iterator[TunedServer]:
    for subject, history in by_workload(observations).items():
        if subject in subjects.servers and (workload := DrillSubject.first_in(history)):
            recorded = Settings.first_in(history)
            yield TunedServer(
                server=subjects.servers[subject],
                history=history,
                settings=recorded.settings if recorded else {},
                were_read=recorded is not None and recorded.is_ok,
                fidelity=workload.fidelity,
            )

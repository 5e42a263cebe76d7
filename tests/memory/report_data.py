"""What a report contains about a stack that is modelled in memory."""

from __future__ import annotations

from sim.engine.host import describe_without_engine
from sim.engine.host_facts import Host
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.topology.plan.model import Plan, ServerSpec
from tests.memory.servers.processes import FakeProcesses


class FakeReportData:
    """``id`` is shown as the stack's name."""

    id: str = "fake"
    plan: Plan
    processes: FakeProcesses

    def rows(self) -> tuple[ServerRow, ...]:
        return tuple(self._row(spec) for spec in self.plan.servers)

    def _row(self, spec: ServerSpec) -> ServerRow:
        """Without ports, because nothing listens."""
        state = self.processes[spec.name].state
        if state == "running":
            state = "ready" if self.processes.answers(spec.name) else "starting"
        return ServerRow(
            name=spec.name,
            kind=spec.kind,
            namespace=spec.namespace,
            app=spec.app,
            state=state,
            address=spec.address,
            ports={},
            fidelity=spec.image.fidelity,
            section=spec.section,
        )

    def timeline(self) -> tuple[StartupSpan, ...]:
        """Empty, because nothing was started."""
        return ()

    def logs(self, server: str) -> str:
        return f"{server} was modelled in memory (runtime fake): it has no log.\n"

    def machine(self) -> Host:
        return describe_without_engine()

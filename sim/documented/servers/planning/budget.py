"""Checks before the start whether the plan fits into this host's memory, and prints the figures as a table."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sim.documented.servers.kinds import KINDS
from sim.support.quantities import format_memory
from sim.topology.plan.model import Plan, ServerKind, ServerSpec

_MIB = 2**20
# Memory left free for the container engine, sim itself and the page cache.
_RESERVED_BYTES = 512 * _MIB


@dataclass(frozen=True, slots=True)
class BudgetRow:
    """All servers of one kind: their number and their total memory and CPU request."""

    kind: ServerKind
    count: int
    memory_bytes: int
    requested_cpu_cores: float


@dataclass(frozen=True, slots=True)
class Budget:
    """``memory_bytes`` is the expected use of all stacks; ``fits`` compares it with the host's available memory."""

    rows: tuple[BudgetRow, ...]
    memory_bytes: int
    requested_cpu_cores: float
    available_bytes: int
    host_cpus: int
    stacks: int = 1

    @property
    def fits(self) -> bool:
        return self.memory_bytes + _RESERVED_BYTES <= self.available_bytes

    def table(self) -> str:
        lines = [f"{'servers':<16}{'count':>6}{'memory':>10}{'CPU requested':>15}"]
        lines += [
            f"{row.kind:<16}{row.count:>6}{_mib(row.memory_bytes):>10}{row.requested_cpu_cores:>15.2f}"
            for row in self.rows
        ]
        lines.append(f"{'together':<16}{'':>6}{_mib(self.memory_bytes):>10}{self.requested_cpu_cores:>15.2f}")
        lines.append(f"{'this host':<16}{'':>6}{_mib(self.available_bytes):>10}{self.host_cpus:>15.2f}")
        return "\n".join(lines)


def _mib(size_bytes: int) -> str:
    return f"{size_bytes // _MIB} MiB"


def expected_memory_bytes(server: ServerSpec) -> int:
    """The memory the server is expected to use, at most its limit."""
    seen = KINDS[server.kind].memory_bytes
    limit = server.limits.memory_bytes
    return seen if limit is None else min(seen, limit)


def budget(plan: Plan, available_bytes: int, host_cpus: int, beside: Sequence[Plan] = ()) -> Budget:
    """Add up the resources of the plan and of the stacks ``beside`` it, for a host with ``available_bytes`` free."""
    kinds: dict[ServerKind, list[ServerSpec]] = {}
    for server in (server for stack in (plan, *beside) for server in stack.servers):
        kinds.setdefault(server.kind, []).append(server)
    rows = tuple(
        BudgetRow(
            kind,
            len(servers),
            sum(expected_memory_bytes(s) for s in servers),
            sum(s.requests.cpu_cores or 0.0 for s in servers),
        )
        for kind, servers in kinds.items()
    )
    return Budget(
        rows,
        sum(row.memory_bytes for row in rows),
        sum(row.requested_cpu_cores for row in rows),
        available_bytes,
        host_cpus,
        1 + len(beside),
    )


def does_not_fit(found: Budget) -> str:
    """One sentence for the error message."""
    short_bytes = found.memory_bytes + _RESERVED_BYTES - found.available_bytes
    who = "The stack needs" if found.stacks == 1 else f"{found.stacks} stacks need"
    return (
        f"{who} about {_mib(found.memory_bytes)} and {format_memory(_RESERVED_BYTES)} must stay free, "
        f"but this host can give {_mib(found.available_bytes)}: {_mib(short_bytes)} short."
    )

"""A server that keeps its data in memory, and whose own bound is not below its container's limit."""

from __future__ import annotations

from collections.abc import Iterator

from sim.facts import Facts, Problem
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.read.values import amount
from sim.result import Details, Result, Rule, Severity, Step
from sim.servers.discovered.tuning import MemoryBound
from sim.support.wording import mebibytes

OUTGROWS_LIMIT = Rule(
    "cache-outgrows-limit",
    Step.ACCEPTED,
    Severity.WARNING,
    "A cache is OOMKilled instead of evicting keys",
    promise="A full cache stays within its memory limit",
    finds="Step 1 warns if Redis' `maxmemory` is unset, or above 90 % of its memory limit. The `memory` drill fills "
    "it; being OOMKilled is an error if it has an eviction policy.",
    reason="Redis does not know its container's limit. It grows until the kernel kills it, and all of the cache's "
    "traffic hits the database at once.",
    fix="Set maxmemory well below resources.limits.memory. Unless any key may be lost, keep maxmemory-policy "
    "noeviction: eviction drops jobs and sessions too.",
)
_LIMIT = ("resources", "limits", "memory")
_ADVISED_SHARE = 0.6
_TIGHT_SHARE = 0.9
"""Above it, the process itself, its buffers and fragmentation rarely fit in the rest."""
_MIB = 2**20


def predict_outgrown_limit(inventory: Inventory) -> Iterator[Result]:
    for server in inventory.servers:
        tuning = server.store.tuning
        if tuning is None or not server.known_image or not server.workload.replicas:  # its image may set a bound
            continue
        bound = tuning.memory_bound(tuning.configured(server.container))
        limit_bytes = memory_limit_bytes(server)
        if bound and (fate := fate_when_full(bound, limit_bytes)):
            message = f"{server.store.title} has {compared(bound, limit_bytes)}: {fate}."
            details = fix_details(server, bound, limit_bytes, inventory)
            details["facts"] = _facts(server, bound, limit_bytes)
            yield OUTGROWS_LIMIT.failed(server.workload.id, message, **details)


def _facts(server: Server, bound: MemoryBound, limit_bytes: int) -> Facts:
    sizes = [mebibytes(size_bytes) for size_bytes in (limit_bytes, bound.size_bytes) if size_bytes]
    problem = Problem.MEMORY_OVER_LIMIT if outgrows(bound, limit_bytes) else None
    return Facts(problem=problem, server=server.store.title, values=tuple(sizes))


def memory_limit_bytes(server: Server) -> int:
    """The memory limit of its container; 0 without one."""
    return int(amount(at(server.container.spec, *_LIMIT)) or 0)


def outgrows(bound: MemoryBound, limit_bytes: int) -> bool:
    """Whether there is a limit, and the server has no bound below it."""
    return limit_bytes > 0 and not 0 < bound.size_bytes < limit_bytes


def fate_when_full(bound: MemoryBound, limit_bytes: int) -> str:
    """What happens to the server once it is full. Empty if its bound leaves room."""
    if outgrows(bound, limit_bytes):
        return "it is OOMKilled once it is full"
    if 0 < _TIGHT_SHARE * limit_bytes < bound.size_bytes:
        return "with its overhead it is likely to be OOMKilled once it is full"
    return ""


def compared(bound: MemoryBound, limit_bytes: int) -> str:
    """The limit and the bound, in words."""
    setting = f"{bound.setting} {mebibytes(bound.size_bytes)}" if bound.size_bytes else f"no {bound.setting}"
    return f"a memory limit of {mebibytes(limit_bytes)} and {setting}"


def fix_details(server: Server, bound: MemoryBound, limit_bytes: int, inventory: Inventory) -> Details:
    """The place and the advice of a failure."""
    advised_bytes = _ADVISED_SHARE * min(limit_bytes, bound.size_bytes or limit_bytes)
    place = inventory.locate(server.workload.id, *server.container.path, *_LIMIT)
    return {"place": place, "fix": bound.fix.format(max(1, int(advised_bytes / _MIB)))}

"""Resets a modelled platform to its initial state: compares every part with it, and restores the differences."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from sim.stacks.reset_report import Reset, Restored
from sim.topology.plan.model import Plan
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker
from tests.memory.servers.service.fake.shop import FakeShop

_BROKER = ("vhosts", "users", "permissions", "exchanges", "alternates", "policies", "bindings")
_SERVICE_DATA = ("rows", "outbox", "waiting", "handled_ids", "answered")
_DOORMAN = ("users", "passwords", "refreshes", "sessions", "failures", "revoked")
_STATES = {
    "database": ("schemas", "accounts", "rows", "held"),
    "objects": ("buckets",),
    "cache": ("values", "streams", "users"),
}


class ModelledState(Protocol):
    """The parts of a modelled platform that a reset compares."""

    plan: Plan
    processes: FakeProcesses
    broker: FakeBroker
    shop: FakeShop

    @property
    def databases(self) -> Mapping[str, Any]: ...
    @property
    def objects(self) -> Mapping[str, Any]: ...
    @property
    def caches(self) -> Mapping[str, Any]: ...


@dataclass(slots=True)
class FakeResets:
    """Created when the platform is complete. ``not_resettable`` lists parts that keep their state despite a reset."""

    platform: ModelledState
    not_resettable: set[str] = field(default_factory=set)
    fresh: dict[str, Any] = field(init=False)

    def __post_init__(self) -> None:
        self.fresh = {part: copy.deepcopy(self._held(owner, names)) for part, _, owner, names in self._parts()}
        self.fresh["queues"] = {q.name: dict(q.arguments) for q in self.platform.broker.queues.values()}

    def run(self) -> Reset:
        clock, processes = self.platform.processes.clock, self.platform.processes
        began_s = clock.now_s()
        for spec in self.platform.plan.servers:
            processes.freeze(spec.name, frozen=False)
            processes.start(spec.name)
        ends_s = began_s + 4 * processes.boot_s
        while clock.now_s() < ends_s and not all(processes.answers(s.name) for s in self.platform.plan.servers):
            clock.sleep_s(processes.boot_s / 4)
        with processes.lock:
            restored = tuple(self._restore(*part) for part in self._parts())
            restored = (*restored, self._empty_queues(), *self._clear_ledgers())
        return Reset(restored, clock.now_s() - began_s)

    def differences(self) -> tuple[str, ...]:
        """Parts that differ from their initial state."""
        wrong = [part for part, _, owner, names in self._parts() if self._held(owner, names) != self.fresh[part]]
        ledgers = [name for name, entries in self._ledgers().items() if any(entries.ledgers.values())]
        queues = self.platform.broker.queues
        known = self.fresh["queues"]
        changed = [name for name in {*queues, *known} if name not in known or name not in queues]
        filled = [name for name, queue in queues.items() if queue.messages or queue.pending]
        return (*wrong, *ledgers, *(f"queue {name}" for name in sorted({*changed, *filled})))

    def _parts(self) -> tuple[tuple[str, str, Any, tuple[str, ...]], ...]:
        platform = self.platform
        kept: Mapping[str, Mapping[str, Any]] = {
            "database": platform.databases,
            "objects": platform.objects,
            "cache": platform.caches,
        }
        stores = [(name, kind, one, _STATES[kind]) for kind, held in kept.items() for name, one in held.items()]
        books = [(f"books of {key}", "database", one, _SERVICE_DATA) for key, one in platform.shop.data.books.items()]
        return (
            *stores,
            *books,
            ("accounts", "database", platform.shop.doorman, _DOORMAN),
            ("the broker", "broker", platform.broker, _BROKER),
        )

    def _ledgers(self) -> dict[str, Any]:
        platform = self.platform
        return {
            f"ledgers of {name}": state.entries
            for held in (platform.databases, platform.objects, platform.caches)
            for name, state in held.items()
        }

    def _held(self, owner: Any, names: tuple[str, ...]) -> dict[str, Any]:
        return {name: getattr(owner, name) for name in names}

    def _restore(self, part: str, kind: str, owner: Any, names: tuple[str, ...]) -> Restored:
        held = self._held(owner, names)
        found = tuple(name for name in names if held[name] != self.fresh[part][name])
        if part in self.not_resettable:
            return Restored(part, kind, found, found)
        for name in found:
            setattr(owner, name, copy.deepcopy(self.fresh[part][name]))
        return Restored(part, kind, found, removed=len(found))

    def _empty_queues(self) -> Restored:
        broker, known = self.platform.broker, self.fresh["queues"]
        found = [f"{name} holds {len(queue.messages)}" for name, queue in broker.queues.items() if queue.messages]
        found += [f"queues {name}" for name in broker.queues if name not in known]
        if "queues" in self.not_resettable:
            return Restored("queues", "broker", tuple(found), tuple(found))
        for name in [name for name in broker.queues if name not in known]:
            del broker.queues[name]
        for name, arguments in known.items():
            queue = broker.declare(name, arguments, None)
            queue.messages.clear()
            queue.pending.clear()
        return Restored("queues", "broker", tuple(found), removed=len(found))

    def _clear_ledgers(self) -> list[Restored]:
        cleared = []
        for name, entries in self._ledgers().items():
            found = tuple(ledger_store for ledger_store, held in entries.ledgers.items() if held)
            entries.ledgers.clear()
            cleared.append(Restored(name, "database", found, removed=len(found)))
        return cleared

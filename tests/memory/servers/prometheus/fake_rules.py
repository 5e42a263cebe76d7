"""Alert rules of the modelled Prometheus: their conditions, their states, and the notifications they cause."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from sim.servers.protocols.monitoring_protocol import Delivery
from sim.topology.plan.model import Plan
from tests.memory.servers.alertmanager.fake import FakeAlertmanagerState, FakeOutbox
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.prometheus.fake import MOST_RESTARTS
from tests.memory.servers.rabbitmq.fake.queues import FakeBroker

_BACKLOG = 1000
_SLOW_S = 1.0
_MEMORY_SHARE = 0.8
_RESTARTS_RANGE_S = 900.0
_RATE_RANGE_S = 120.0


class FakeRules:
    """Evaluated on each query. ``holds``: metric → whether the condition about it holds.

    ``deaf``: no event makes a rule fire.
    """

    def __init__(
        self,
        plan: Plan,
        processes: FakeProcesses,
        broker: FakeBroker,
        alertmanagers: Mapping[str, FakeAlertmanagerState],
        outbox: FakeOutbox,
    ) -> None:
        self.deaf = False
        self._plan = plan
        self._processes = processes
        self._broker = broker
        self._alertmanagers = alertmanagers
        self._outbox = outbox
        self._since_s: dict[str, float] = {}
        self._reported: dict[str, str] = {}
        self.holds: dict[str, Callable[[], bool]] = {
            "mysql_up": partial(self._is_away, "mysql"),
            "rabbitmq_queue_messages_ready": self._messages_wait,
            "gateway_http_request_duration_seconds": self._answers_are_slow,
            "process_start_time_seconds": self._somebody_keeps_starting,
            "container_memory_working_set_bytes": self._memory_is_short,
            "rabbitmq_unreachable_cluster_peers_count": partial(self._is_away, "rabbitmq", "object-store", "service"),
            "rabbitmq_alarms_": lambda: any(processes[spec.name].disk_full for spec in plan.of_kind("rabbitmq")),
            "dead_lettered_rejected": lambda: processes.clock.now_s() - broker.dead_lettered_s < _RATE_RANGE_S,
            "service_dependency_up": partial(self._is_away, "mysql", "redis", "object-store"),
            "gateway_http_requests_total": partial(self._is_away, "service"),
        }

    def _is_away(self, *kinds: str) -> bool:
        return not all(self._processes.answers(spec.name) for spec in self._plan.servers if spec.kind in kinds)

    def _messages_wait(self) -> bool:
        return sum(len(queue.messages) for queue in tuple(self._broker.queues.values())) > _BACKLOG

    def _answers_are_slow(self) -> bool:
        return any(self._processes.filters.delay_s(spec.name) > _SLOW_S for spec in self._plan.of_kind("rabbitmq"))

    def _somebody_keeps_starting(self) -> bool:
        since_s = self._processes.clock.now_s() - _RESTARTS_RANGE_S
        restarts = (self._processes[spec.name].restarted_at_s for spec in self._plan.servers)
        return any(sum(at_s > since_s for at_s in times_s) > MOST_RESTARTS for times_s in restarts)

    def _memory_is_short(self) -> bool:
        processes = (self._processes[spec.name] for spec in self._plan.servers)
        return any(0 < p.memory_limit_bytes * _MEMORY_SHARE < p.used_bytes for p in processes)

    def state(self, name: str, rule: Mapping[str, Any]) -> str:
        holds = next((holds for metric, holds in self.holds.items() if metric in rule["expr"]), None)
        if self.deaf or holds is None:
            return str(rule["state"])
        if not holds():
            self._since_s.pop(name, None)
            self._tell(name, rule, "resolved")
            return "inactive"
        now_s = self._processes.clock.now_s()
        if now_s - self._since_s.setdefault(name, now_s) < rule["for_s"]:
            return "pending"
        self._tell(name, rule, "firing")
        return "firing"

    def _tell(self, name: str, rule: Mapping[str, Any], status: str) -> None:
        """Notify once per change; a rule that never fired sends no resolved notification."""
        before = self._reported.get(name, "resolved")
        if before == status or not self._alertmanagers:
            return
        self._reported[name] = status
        state = next(iter(self._alertmanagers.values()))
        receiver = state.routes.get(rule["severity"], state.default_receiver)
        due_s = self._processes.clock.now_s() + state.group_wait_s
        with self._processes.lock:
            for channel in state.channels.get(receiver, ()):
                self._outbox.sent.append((due_s, Delivery(channel, receiver, name, status, f"[{status}] {name}")))

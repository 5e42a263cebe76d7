"""A client for the RabbitMQ cluster: AMQP for application operations, the management API for operators' reads."""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, TypeVar

from sim.clock import Clock
from sim.documented.servers.rabbitmq.settings import RabbitSettings
from sim.errors import Refused, RigError, Unreachable
from sim.servers.answers import AccessAnswer
from sim.servers.endpoint import EndpointLookup, Exec
from sim.servers.protocols.messaging_protocol import ConsumerMode, RaftLog, Tuning
from sim.servers.rabbitmq import contents
from sim.servers.rabbitmq.administration import holders
from sim.servers.rabbitmq.administration.management import Management
from sim.servers.rabbitmq.administration.net_tick import set_net_tick
from sim.servers.rabbitmq.administration.quorum_queues import QuorumQueues
from sim.servers.rabbitmq.administration.raft import read_raft_log
from sim.servers.rabbitmq.contents import Definitions
from sim.servers.rabbitmq.messaging.amqp import AmqpLink, AmqpLogin, dial
from sim.servers.rabbitmq.messaging.consumer import Drain, get_one, take_marked
from sim.servers.rabbitmq.messaging.counting import count_each, count_ready
from sim.servers.rabbitmq.messaging.pipeline import PipelinedPublisher
from sim.servers.rabbitmq.messaging.publisher import ConfirmedPublisher
from sim.servers.rabbitmq.messaging.reader import ReconnectingConsumer
from sim.servers.rabbitmq.names import rabbit_environment, server_name
from sim.servers.web import http_get
from sim.support.waiting import poll

_DIAL_TIMEOUT_S = 3.0
_CALL_TIMEOUT_S = 10.0
_REPORT_TIMEOUT_S = 12.0
_REPORT_PERIOD_S = 0.25
_UNAUTHORIZED = "401"
_LEADERS_S = 15.0
"""The longest an election may take before a queue counts as leaderless."""
_T = TypeVar("_T")


class RabbitCluster:
    """``application`` publishes and consumes; ``administrator`` (user, password) uses the management API."""

    def __init__(
        self,
        nodes: tuple[str, ...],
        endpoint: EndpointLookup,
        *,
        application: AmqpLogin,
        administrator: tuple[str, str],
        execute: Exec,
        clock: Clock,
    ) -> None:
        self.nodes = nodes
        self._endpoint = endpoint
        self._application = application
        self._execute = execute
        self._clock = clock
        self._management = Management(nodes, lambda node: endpoint(node, "management"), *administrator)
        self._quorum_queues = QuorumQueues(nodes, self._management, execute)
        self._environments: dict[str, Mapping[str, Any]] = {}

    def handshake(self, node: str, user: str, password: str, vhost: str) -> AccessAnswer:
        """Log in and open ``vhost``; code ``403`` means that the login was refused, ``530`` the virtual host."""
        try:
            self._dial(node, _DIAL_TIMEOUT_S, AmqpLogin(user, password, vhost)).close()
        except Refused as refusal:
            return AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence)
        return AccessAnswer(accepted=True, code="0")

    def tuning(self, node: str) -> Tuning:
        link = self._dial(node, _DIAL_TIMEOUT_S)
        link.close()
        if link.tuning is None:
            raise RigError(f"{node} opened a connection without proposing any tuning.")
        return link.tuning

    def version(self, node: str) -> str:
        link = self._dial(node, _DIAL_TIMEOUT_S)
        try:
            return link.server_version
        finally:
            link.close()

    def running_nodes(self, node: str) -> tuple[str, ...]:
        return tuple(sorted(server_name(n["name"]) for n in self._management.ask(node, "nodes") if n.get("running")))

    def partitions(self, node: str) -> tuple[str, ...]:
        """Nodes that ``node`` itself sees on the other side of a partition."""
        return tuple(sorted(server_name(name) for name in self._reported(node, "partitions")))

    def set_net_tick(self, tick_s: int) -> None:
        set_net_tick(self.nodes, self._execute, self._clock, tick_s)

    def feature_flags(self, node: str) -> Mapping[str, str]:
        return {flag["name"]: str(flag["state"]) for flag in self._management.ask(node, "feature-flags")}

    def quorum_critical(self, node: str) -> bool:
        """Raises Unreachable when the node does not know."""
        answer = self._management.look(node, "health", "checks", "node-is-quorum-critical")
        if answer.status not in {200, 503}:
            raise Unreachable(f"{node} does not report whether it is quorum critical.", evidence=answer.text[:200])
        return answer.status == 503

    def replicas(self, queue: str) -> Mapping[str, int]:
        found = self._quorum_queues.members(self._application.vhost, queue)
        return {server_name(member.node): member.last_entry for member in found if member.last_entry is not None}

    def grow_quorum_queues(self) -> tuple[str, ...]:
        return self._quorum_queues.grow()

    def plugins(self, node: str) -> tuple[str, ...]:
        """The explicitly enabled plugins, without their dependencies."""
        return tuple(sorted(self._reported(node, "enabled_plugins")))

    def environment(self, node: str) -> Mapping[str, Any]:
        """The output of ``rabbitmqctl environment``, which no API provides; cached per node, as it is slow."""
        if node not in self._environments:
            code, output = self._execute(node, ("rabbitmqctl", "environment", "--formatter", "json"), {})
            if code != 0:
                raise Unreachable(f"{node} gave no answer to rabbitmqctl (exit code {code}).", evidence=output[-300:])
            self._environments[node] = rabbit_environment(output)
        return self._environments[node]

    def thresholds(self) -> Mapping[str, Mapping[str, float]]:
        return RabbitSettings(self.nodes, self._execute, self.set_net_tick).thresholds()

    def users(self) -> Mapping[str, tuple[str, ...]]:
        return {u["name"]: tuple(_tags(u["tags"])) for u in self._management.ask_any("users")}

    def permissions(self, vhost: str) -> Mapping[str, tuple[str, str, str]]:
        found = self._management.find("vhosts", vhost, "permissions") or ()
        return {p["user"]: (p["configure"], p["write"], p["read"]) for p in found}

    def vhosts(self) -> Mapping[str, str]:
        return {v["name"]: str(v.get("default_queue_type", "")) for v in self._management.ask_any("vhosts")}

    def exchanges(self, vhost: str) -> Mapping[str, str]:
        """Includes the predeclared ``amq.*`` exchanges, but not the nameless default exchange."""
        return {e["name"]: e["type"] for e in self._management.find("exchanges", vhost) or () if e["name"]}

    def policies(self, vhost: str) -> Mapping[str, Mapping[str, Any]]:
        """Name → ``{"pattern", "apply-to", "priority", "definition"}``."""
        found = self._management.find("policies", vhost) or ()
        return {p["name"]: {k: p[k] for k in ("pattern", "apply-to", "priority", "definition")} for p in found}

    def declare_queue(self, name: str, arguments: Mapping[str, Any] | None = None, *, node: str | None = None) -> None:
        if node is None:
            self._on_any(lambda link: link.declare_queue(name, arguments, timeout_s=_CALL_TIMEOUT_S))
            return
        # The documented locator is min-masters, which would balance leaders instead of placing this one on ``node``.
        # Before 4.0, a classic queue refuses the newer name of the argument.
        classic = (arguments or {}).get("x-queue-type") == "classic"
        pinned = {f"x-queue-{'master' if classic else 'leader'}-locator": "client-local", **(arguments or {})}
        link = self._dial(node, _DIAL_TIMEOUT_S)
        try:
            link.declare_queue(name, pinned, timeout_s=_CALL_TIMEOUT_S)
        finally:
            link.close()

    def bind_queue(
        self, name: str, exchange: str, routing_key: str, arguments: Mapping[str, Any] | None = None
    ) -> None:
        self._on_any(lambda link: link.bind_queue(name, exchange, routing_key, arguments, timeout_s=_CALL_TIMEOUT_S))

    def delete_queue(self, name: str) -> None:
        self._on_any(lambda link: link.delete_queue(name, timeout_s=_CALL_TIMEOUT_S))

    def queue(self, name: str) -> Mapping[str, Any] | None:
        """``messages`` comes from a passive declare, the rest from the management API."""
        found = self._management.find("queues", self._application.vhost, name)
        if found is None:
            return None
        ready, _ = self._on_any(lambda link: link.queue_counts(name, timeout_s=_CALL_TIMEOUT_S))
        leader = found.get("leader") or found.get("node") or ""
        members = found.get("members") or [leader]
        return {
            "type": found.get("type", "classic"),
            "leader": server_name(leader),
            "members": tuple(sorted(server_name(m) for m in members)),
            "online": tuple(sorted(server_name(m) for m in found.get("online") or members)),
            "messages": ready,
            "arguments": dict(found.get("arguments") or {}),
        }

    def consumers(self, vhost: str) -> Mapping[str, tuple[str, ...]]:
        users: dict[str, list[str]] = {}
        for consumer in self._management.ask_any("consumers", vhost):
            user = str((consumer.get("channel_details") or {}).get("user", ""))
            users.setdefault(str(consumer["queue"]["name"]), []).append(user)
        return {queue: tuple(sorted(found)) for queue, found in users.items()}

    def publisher(self, seed: int) -> ConfirmedPublisher:
        # The seed determines the first node and the backoff, not a secret.
        return ConfirmedPublisher(self.nodes, self._dial, self._clock, random.Random(seed))  # noqa: S311

    def pipeline(self, seed: int) -> PipelinedPublisher:
        return PipelinedPublisher(self.nodes, self._dial, self._clock, random.Random(seed))  # noqa: S311 - as above

    def consumer(self, queue: str, mode: ConsumerMode, *, prefetch: int, seed: int) -> ReconnectingConsumer:
        rng = random.Random(seed)  # noqa: S311 - as above
        return ReconnectingConsumer(self.nodes, self._dial, self._clock, rng, queue=queue, mode=mode, prefetch=prefetch)

    def depths(self) -> Mapping[str, int]:
        """Count all queues over one connection, skip those deleted meanwhile, and wait for elections to finish."""
        known = self._management.ask_any("queues", self._application.vhost)
        kinds = {str(queue["name"]): str(queue.get("type", "")) for queue in known if not queue.get("exclusive")}
        return poll(
            lambda: self._on_any(lambda link: count_each(link, dict(sorted(kinds.items())))),
            self._clock,
            deadline_s=_LEADERS_S,
            satisfied=lambda _: True,
            retry=Unreachable,
            poll_s=_REPORT_PERIOD_S,
        )

    def consumer_counts(self) -> Mapping[str, int]:
        """By queue, as of the management API's last sample; a queue that it has not sampled yet is missing."""
        known = self._management.ask_any("queues", self._application.vhost)
        return {str(queue["name"]): int(queue["consumers"]) for queue in known if "consumers" in queue}

    def waiting(self, queue: str) -> int:
        found = self._management.find("queues", self._application.vhost, queue) or {}
        return self._on_any(lambda link: count_ready(link, queue, str(found.get("type", ""))))

    def purge(self, queue: str) -> None:
        self._on_any(lambda link: link.purge_queue(queue, timeout_s=_CALL_TIMEOUT_S))

    def definitions(self) -> Definitions:
        """Users, virtual hosts, permissions, policies, durable queues and exchanges, bindings."""
        return contents.read(self._management)

    def differences(self, fresh: Definitions) -> tuple[str, ...]:
        """Definitions that differ from ``fresh``, and queues that are not empty."""
        filled = [f"{name} holds {n}" for name, n in self.depths().items() if n]
        transient = contents.transient_queues(self._management, self._application.vhost, fresh)
        return (*contents.differences(fresh, self.definitions()), *transient, *filled)

    def restore(self, fresh: Definitions) -> tuple[int, int]:
        """Restore the definitions and empty the queues: (messages removed, definitions restored)."""
        held = {name: n for name, n in self.depths().items() if n}
        changed = contents.restore(self._management, fresh)
        for queue in contents.transient_queues(self._management, self._application.vhost, fresh):
            self.delete_queue(queue)
        kept = {queue["name"] for queue in fresh["queues"]}
        for name in held:
            if name in kept:
                self.purge(name)
        return sum(held.values()), changed

    def release(self, spared: Collection[str]) -> list[str]:
        """Close the connections that hold something, except those from ``spared``; returns what was held."""
        return holders.release(self._execute, self.nodes[0], spared)

    def restore_access(self, fresh: Definitions) -> None:
        """Restore users, virtual hosts, permissions and limits, also when the administrator's own were changed."""
        try:
            contents.restore_access(self._management, fresh)
        except Refused as refusal:
            if refusal.code != _UNAUTHORIZED:
                raise
            holders.import_users(self._execute, self.nodes[0], fresh)
            contents.restore_access(self._management, fresh)

    def ready(self, queue: str, node: str) -> int:
        link = self._dial(node, _DIAL_TIMEOUT_S)
        try:
            return count_ready(link, queue)
        finally:
            link.close()

    def term(self, queue: str) -> int:
        return self._quorum_queues.term(self._application.vhost, queue)

    def raft_log(self, queue: str, node: str) -> RaftLog:
        where = self._endpoint(node, "metrics")
        answer = http_get(
            where, "/metrics/detailed", parameters={"family": "ra_metrics", "vhost": self._application.vhost}
        )
        found = read_raft_log(answer.text, queue)
        if found is None:
            raise Refused(f"{node} reports no Raft log of {queue}.", str(answer.status), evidence=answer.text[-200:])
        return found

    def get(self, queue: str, *, acknowledge: bool = True, requeue: bool = False) -> bytes | None:
        return self._on_any(lambda link: get_one(link, queue, acknowledge=acknowledge, requeue=requeue))

    def drain(self, queue: str, idle_s: float, deadline_s: float) -> Sequence[bytes]:
        return Drain(self.nodes, self._dial, self._clock).run(queue, idle_s, deadline_s)

    def take_marked(self, queue: str, header: str, value: str) -> int:
        return self._on_any(lambda link: take_marked(link, queue, header, value))

    def metrics(self, node: str) -> str:
        answer = http_get(self._endpoint(node, "metrics"), "/metrics")
        if answer.status != 200:
            raise Refused(
                f"{node} answered {answer.status} to /metrics.", str(answer.status), evidence=answer.text[:200]
            )
        return answer.text

    def _reported(self, node: str, key: str) -> Any:
        """What ``node`` reports about itself. Nodes report every few seconds, so a newly booted one has not yet."""
        reports = poll(
            lambda: [
                n[key] for n in self._management.ask(node, "nodes") if server_name(n["name"]) == node and key in n
            ],
            self._clock,
            deadline_s=_REPORT_TIMEOUT_S,
            poll_s=_REPORT_PERIOD_S,
        )
        if not reports:
            raise Unreachable(f"{node} did not report its {key} within {_REPORT_TIMEOUT_S:g} s.")
        return reports[0]

    def _dial(self, node: str, timeout_s: float, login: AmqpLogin | None = None) -> AmqpLink:
        return dial(node, self._endpoint(node, "amqp"), login or self._application, timeout_s)

    def _on_any(self, work: Callable[[AmqpLink], _T]) -> _T:
        """Run ``work`` on the first node that accepts a connection. Never retried, as it may have taken effect."""
        unreachable = Unreachable("This stack has no broker node.")
        for node in self.nodes:
            try:
                link = self._dial(node, _DIAL_TIMEOUT_S)
            except Unreachable as error:
                unreachable = error
                continue
            try:
                return work(link)
            finally:
                link.close()
        raise unreachable


def _tags(tags: Any) -> Sequence[str]:
    return tags.split(",") if isinstance(tags, str) else tags

"""A running stack of the documented platform as the site of an exercise."""

from __future__ import annotations

import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from sim.documented.containers.data import alert_waits, lending
from sim.documented.containers.data.checkpoints import queues_of_absent_services
from sim.documented.containers.stack import open_and_heal_stack
from sim.documented.journeys.site import open_session, pods_of, stores_of
from sim.documented.servers.kinds import KINDS
from sim.documented.servers.prometheus.alerts import about_platform, alert_sources, any_prometheus
from sim.engine.connection import connect
from sim.errors import BadInput, SimError
from sim.exercises.setting_edits import SettingEdits
from sim.exercises.site import Customer, Page, Target
from sim.faults.by_hand import context_on
from sim.history import Outcome
from sim.load.journeys.trial import try_journey
from sim.load.journeys.writes import JourneyWrites
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.wording import listed
from sim.topology.load import parse_topology
from sim.topology.programs import GATEWAY_KEY, programs

_JOURNEY_FILE = Path(__file__).with_name("order.toml")
_ON_THE_PATH = ("addresses", "baskets", "products", "orders", "deliveries")
_NEEDED = (GATEWAY_KEY, "auth", *_ON_THE_PATH)
_BASKET_CLEARED_S = 0.3
"""The basket is emptied a moment after its order, and would take the next item with it."""
_NOT_PAGED = "info"


class DocumentedSite:
    """Implements :class:`sim.exercises.site.Site`. Raises BadInput for a stack on which nobody can order."""

    tools = (
        "kubectl get pods      is  sim status",
        "kubectl logs POD      is  sim logs POD",
        "kubectl exec POD --   is  sim shell POD --",
        "kubectl delete pod    is  sim restart POD",
        "mysql, redis-cli      is  sim shell POD, or sim shell --administrator POD",
    )

    def __init__(self, stack_id: str) -> None:
        self._stack = stack = open_and_heal_stack(connect(), stack_id)
        self._topology = parse_topology(stack.saved.topology, "the stack's topology")
        self._context = context_on(stack, self._topology, stack.clock)
        self._depths: Mapping[str, int] = {}
        self._settings = SettingEdits()
        self.stack_id, self.environment = stack.id, str(stack.plan.environment)
        self.has_alerts = bool(stack.plan.of_kind("prometheus"))
        self.differences = [alert_waits.DECLARED if self.has_alerts else "This stack has no Prometheus, so no alerts."]
        running = {server.app for server in stack.plan.servers}
        known = {key for key, one in programs(self._topology).items() if one.keeps_contract and one.name in running}
        if absent := [key for key in _NEEDED if key not in known]:
            what = f"Nobody can order on stack {stack.id}: it has no {listed(absent)} that keeps the contract."
            raise BadInput(what, next_step="sim up, without --only")

    def targets(self) -> Sequence[Target]:
        context, nodes = self._context, [node.name for node in self._stack.plan.of_kind("rabbitmq")]
        broker = {"BROKER": nodes[0], "VHOST": self._topology.broker.vhost}
        targets, shared = [Target("rabbitmq", nodes, broker)], {}
        for key in _ON_THE_PATH:
            pods = pods_of(context, key)
            own = broker | {"SERVICE": pods[0].app}
            targets.append(Target("service", [pod.name for pod in pods], own, key))
            for store in stores_of(context, key):
                if store.kind == "mysql":
                    login = {"DATABASE": store.facts["schema"], "DB_USER": store.facts["user"], "BACKUP": ""}
                    targets.append(Target(store.kind, [store.name], own | login, key))
                else:
                    shared[store.name] = Target(store.kind, [store.name], broker)
        return [*targets, *shared.values()]

    @contextmanager
    def lent(self) -> Iterator[Sequence[Customer]]:
        with lending.lent(self.stack_id):
            alert_waits.shorten(self._stack)
            customer = self._try_ordering()
            self._depths = self._stack.servers.broker().depths()
            yield [customer]

    def _try_ordering(self) -> Customer:
        (journey,) = parse_journeys(tomllib.loads(_JOURNEY_FILE.read_text("utf-8"))["journeys"], _JOURNEY_FILE)
        writes = JourneyWrites(open_session(self._context, journey, also_at=["deliveries"]))

        def write() -> bool:
            order_id = writes.new_id()
            if is_acknowledged := writes.session.write(order_id).outcome is Outcome.OK:
                writes.acknowledged.append(order_id)
                self._stack.clock.sleep_s(_BASKET_CLEARED_S)
            return is_acknowledged

        caches = [cache.name for cache in self._stack.plan.of_kind("redis")]
        return Customer(writes, try_journey(writes, write, has_workers=False, caches=caches))

    def pages(self) -> Sequence[Page]:
        if not self.has_alerts:
            return ()
        active = about_platform(self._topology, any_prometheus(self._stack, lambda server: server.active_alerts()))
        firing = [labels for labels in active if labels["alertstate"] == "firing"]
        names, sources = {labels["alertname"] for labels in firing}, alert_sources(firing)
        pages = []
        for rule in self._topology.monitoring.prometheus.rules:
            if rule.name in names and rule.severity != _NOT_PAGED:
                about = f" ({listed(sources[rule.name])})" if rule.name in sources else ""
                is_in_manual = rule.runbook.startswith("docs/runbooks/alerts.md")
                runbook = "sim docs alerts" if is_in_manual else rule.runbook
                pages.append(Page(rule.name, f"{rule.summary}{about}", f"Runbook: {runbook}" if runbook else ""))
        return pages

    def pods_down(self) -> set[str]:
        return {name for name, state in self._stack.engine.states().items() if state != "running"}

    def queued(self) -> int:
        depths = self._stack.servers.broker().depths()
        unread = queues_of_absent_services(self._stack, depths)
        return sum(max(0, depth - self._depths.get(queue, 0)) for queue, depth in depths.items() if queue not in unread)

    def configuration(self, pod: str) -> Mapping[str, str]:
        stack, server = self._stack, self._stack.plan.server(pod)
        watched = {one for target in self.targets() for one in target.pods}
        found = {f"{name} was started": stack.engine.state(name).started_at for name in sorted(watched)}
        if settings := stack.servers.settings(pod):
            with suppress(SimError):  # it may be down
                self._settings.see(settings.read() or {})
        owner = server.app if KINDS[server.kind].cluster_name else pod
        return found | {f"{name} of {owner} was changed": value for name, value in self._settings.edited.items()}

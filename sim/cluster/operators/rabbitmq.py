"""A stand-in for the RabbitMQ Cluster Operator. It also does two things that the real one leaves to an administrator.

Once all nodes are up for the first time, it gives every quorum queue a replica on each. And it replaces a node that
hangs at its first start, as ``sim up`` does.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from sim.cluster.agent_context import AgentContext
from sim.cluster.controller import Controller
from sim.cluster.inspection.pod_status import statuses_after_init
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.operators.kinds import RABBITMQ_CLUSTERS
from sim.cluster.operators.objects import secret_values
from sim.cluster.operators.rabbitmq_objects import (
    CONTAINER,
    COOKIE,
    GROWN,
    cookie_name,
    default_user_name,
    node_name,
    pod_names,
    rabbitmq_objects,
)
from sim.cluster.operators.reconciling import Reconciled, Reconciler
from sim.cluster.resources import CONFIG_MAPS, PODS, SECRETS, SERVICES, STATEFUL_SETS, Object, name_of, namespace_of
from sim.cluster.streams import execute
from sim.errors import Refused
from sim.servers.rabbitmq.cluster_operator import LEGACY_PROBE, fails_startup_probe
from sim.servers.rabbitmq.start_logs import HUNG_IMPORT
from sim.stacks.saved.secrets import generate

_NEVER_READY = (
    f", and none will be: the operator's startup probe needs RabbitMQ 4.2.4, or the annotation {LEGACY_PROBE}"
)
_HUNG_AFTER = timedelta(seconds=30)
_RESYNC_S = 10.0


def rabbitmq_controller(context: AgentContext) -> Controller:
    reconciler = Reconciler(context.api, context.cache)
    operator = _Operator(context)
    watched = (RABBITMQ_CLUSTERS, STATEFUL_SETS, SERVICES, CONFIG_MAPS, SECRETS)
    context.cache.store(PODS)  # read only; a change that matters also changes the StatefulSet's status
    return Controller(
        "RabbitMQ clusters",
        lambda: reconciler.reconcile(RABBITMQ_CLUSTERS, operator.outcome_of),
        [context.cache.store(resource) for resource in watched],
        gather_s=0.3,
        resync_s=_RESYNC_S,
    )


class _Operator:
    def __init__(self, context: AgentContext) -> None:
        self._context = context
        self._grown: set[tuple[str, int]] = set()
        """The status says the same, but reaches the cache later."""

    def outcome_of(self, cluster: Object) -> Reconciled:
        replicas = cluster["spec"]["replicas"]
        store = self._context.cache.store(PODS)
        (cookie,) = self._generated(cluster, cookie_name(cluster), COOKIE)
        user, password = self._generated(cluster, default_user_name(cluster), "username", "password")
        objects = rabbitmq_objects(cluster, cookie, (user, password))
        pods = [pod for name in pod_names(cluster) if (pod := store.get(namespace_of(cluster), name))]
        waiting = [pod for pod in pods if not has_condition(pod, "Ready")]
        key = cluster["metadata"]["uid"], replicas
        grown = key in self._grown or cluster.get("status", {}).get(GROWN) == replicas
        message = f"{len(pods) - len(waiting)} of {replicas} nodes are ready"
        if waiting or len(pods) < replicas:
            if not grown:
                self._replace_hung(waiting)
                message += _NEVER_READY if fails_startup_probe(cluster) else ""
            return Reconciled(objects, ready=False, message=message)
        if not grown and replicas > 1:
            self._grow(cluster, pods)
            self._grown.add(key)
        return Reconciled(objects, ready=True, message=message, status={GROWN: replicas})

    def _generated(self, cluster: Object, secret: str, *names: str) -> list[str]:
        """These values of one of the cluster's Secrets, or new ones."""
        key = namespace_of(cluster), secret
        # The cache may not have the Secret yet that was written a moment ago.
        present = self._context.cache.store(SECRETS).get(*key) or self._context.api.get(SECRETS, *key)
        values = {**generate(names), **secret_values(present)}
        return [values[name] for name in names]

    def _grow(self, cluster: Object, pods: Sequence[Object]) -> None:
        """A queue that was declared before all nodes had joined has no replica on the later ones."""
        for pod in pods:
            command = ["rabbitmq-queues", "grow", node_name(cluster, name_of(pod)), "all", "--errors-only", "--silent"]
            code, output = execute(self._context.api, pods[0], CONTAINER, command)
            if code or "error" in output:
                evidence = f"{' '.join(command)}: {output.strip()[-300:]}"
                raise Refused(f"Not every queue got a replica on {name_of(pod)}.", "grow", evidence=evidence)

    def _replace_hung(self, waiting: Sequence[Object]) -> None:
        """Replaces the pods that hang, but not while a peer is still starting.

        A node that joins a cluster exits when the node it joins goes away.
        """
        if all(map(self._is_hung, waiting)):
            for pod in waiting:
                self._context.api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": 1})

    def _is_hung(self, pod: Object) -> bool:
        states = (status["state"].get("running") for status in statuses_after_init(pod))
        running = next(states, None)
        if not running or datetime.now(UTC) - datetime.fromisoformat(running["startedAt"]) < _HUNG_AFTER:
            return False
        path = PODS.path(namespace_of(pod), name_of(pod), "log")
        log = self._context.api.request("GET", path, parameters={"container": CONTAINER, "tailLines": "300"}).text
        return HUNG_IMPORT.search(log) is not None

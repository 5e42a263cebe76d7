"""The platform in a shared cluster as a :class:`sim.documented.backends.stack_under_test.StackUnderTest`."""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime
from typing import NoReturn

from sim.clock import SystemClock
from sim.cluster.api import Context, KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.pods.server_pods import ServerPods
from sim.cluster.pods.view import PodView, main_container
from sim.cluster.probing.relay import Relay, admit_clients, relay_in
from sim.cluster.resources import Object
from sim.cluster.shared.cluster import Authorization, SharedCluster, shared_cluster
from sim.cluster.shared.consent import Consent
from sim.documented.backends.interface import FoundStack
from sim.documented.kubernetes.network import with_addresses
from sim.documented.kubernetes.shared.capabilities import LACKS
from sim.documented.kubernetes.shared.credentials import PodSecrets, find_secrets
from sim.documented.kubernetes.shared.safeguard import ContextSafeguard
from sim.documented.servers.clients import LiveServers
from sim.engine.container.state import Usage
from sim.engine.host import describe_without_engine
from sim.engine.host_facts import Host, HostLoad
from sim.errors import BadInput, RigError, Unreachable
from sim.servers.endpoint import Endpoint
from sim.stacks.capabilities import Capability
from sim.stacks.control import without
from sim.stacks.effects import Effect
from sim.stacks.rows import PROBED_AT_ONCE, server_row
from sim.stacks.server_rows import ServerRow, StartupSpan
from sim.support.redaction import GATE
from sim.support.waiting import poll
from sim.support.wording import Say
from sim.topology.plan.model import Plan, ServerSpec
from sim.verdict import Fidelity

_ADMITTED_S = 10.0
ACTIVITIES = (Activity.OBSERVE, Activity.COMMANDS, Activity.LEDGERS)


def namespaces_of(plan: Plan) -> list[str]:
    """The application's comes first."""
    return list(dict.fromkeys((plan.namespace, *(server.namespace for server in plan.servers))))


def as_it_runs(plan: Plan, consent: Consent) -> Plan:
    """Returns only the servers that have a pod where sim may look. Raises BadInput if there is none."""
    for activity, why in consent.left_out.items():
        raise BadInput(f"Scenarios have to {activity}, and {why}.", next_step="sim run --print-role")
    pods = ServerPods(KubernetesApi(Context(consent.context)), plan, tuple(consent.namespaces)).all()
    if not pods:
        raise BadInput(
            f"No server of the environment {plan.environment} runs in {', '.join(consent.namespaces)}.",
            next_step="another --env or --topology; for any other platform, sim verify --context",
        )
    servers = tuple(_with_image(server, pods[server.name]) for server in plan.servers if server.name in pods)
    return with_addresses(replace(plan, servers=servers), pods)


def _with_image(server: ServerSpec, pod: Object) -> ServerSpec:
    """Returns the server with its pod's image. Only the name is known of what the nodes have pulled."""
    reference = main_container(pod, server)["image"]
    image = server.image
    if reference == image.reference:
        return server
    fidelity = Fidelity.STAND_IN if reference.startswith("sim/") else Fidelity.SAME_SOFTWARE
    return replace(
        server, image=replace(image, reference=reference, fidelity=fidelity, reason="the cluster runs another image")
    )


class _Inspection(PodView):
    def __init__(self, cluster: SharedCluster, relay: Relay, plan: Plan) -> None:
        super().__init__(cluster.api, plan, cluster.namespaces)
        self._cluster = cluster
        self._relay = relay
        self.secrets = PodSecrets(cluster.api, plan)

    def endpoints(self, server: str) -> Mapping[int, Endpoint]:
        self._cluster.gate.permit_declared(self._plan.server(server).namespace)
        address = self.pods.of(server)["status"].get("podIP")
        if not address:
            raise Unreachable(f"The pod of {server} has no address yet.")
        return {port.number: self._relay.endpoint(address, port.number) for port in self._plan.server(server).ports}

    def endpoint(self, server: str, port: str) -> Endpoint:
        return self.endpoints(server)[self._plan.server(server).port(port).number]

    def _stamped(self, server: str, *, since: datetime | None = None, tail: int | None = None) -> list[str]:
        """Reads a log. No log is read before the report can redact what the pod may have written of its Secrets."""
        if unread := self.secrets.read(self.pods.of(server)):
            raise Unreachable(f"The log of {server} is not read, since its Secrets could not be.", evidence=unread)
        return super()._stamped(server, since=since, tail=tail)

    def ready(self, server: str) -> bool:
        with suppress(Unreachable):
            return has_condition(self.pods.of(server), "Ready")
        return False

    def usage(self, server: str) -> Usage:
        raise RigError(f"The usage of {server} cannot be read: {LACKS[Capability.USAGE]}.")

    def host(self) -> HostLoad | None:
        return None

    def release(self) -> None:
        """Nothing is kept between scenarios."""


class SharedStack:
    def __init__(self, cluster: SharedCluster, relay: Relay, found: FoundStack, consent: Consent) -> None:
        self.id, self.plan, self._consent = found.name, found.plan, consent
        view = self._view = _Inspection(cluster, relay, found.plan)
        planned = find_secrets(view, found.plan, found.file.topology)
        GATE.learn(planned.values())
        self.secrets = ChainMap(view.secrets.values, dict(planned))
        self.safeguard = ContextSafeguard(cluster.gate, cluster.hold, planned)
        self.control = without(view, LACKS)
        self.servers = LiveServers(
            plan=self.plan, endpoint=view.endpoint, secrets=planned, execute=view.execute, stream=view.stream
        )

    def rows(self) -> tuple[ServerRow, ...]:
        def row(server: ServerSpec) -> ServerRow:
            state = self._view.state(server.name).state
            ready = self._view.ready(server.name)
            return server_row(server, state, dict, lambda: None if ready else "its pod is not Ready")

        with ThreadPoolExecutor(PROBED_AT_ONCE) as pool:
            return tuple(pool.map(row, self.plan.servers))

    def timeline(self) -> tuple[StartupSpan, ...]:
        return ()

    def logs(self, server: str) -> str:
        return self._view.logs(server)

    def machine(self) -> Host:
        return replace(describe_without_engine(), engine=str(self._consent))

    def reset(self) -> NoReturn:
        raise RigError("sim does not reset your cluster.")


@contextmanager
def shared_stack(authorization: Authorization, found: FoundStack, say: Say) -> Iterator[SharedStack]:
    with (
        shared_cluster(KubernetesApi(Context(found.name)), authorization, say) as cluster,
        relay_in(cluster) as relay,
        cluster.gate.declaring(Effect.READS),  # between scenarios
    ):
        for namespace in cluster.namespaces:
            admit_clients(cluster, namespace)
        stack = SharedStack(cluster, relay, found, authorization.consent)
        served = [server for server in found.plan.servers if server.ports and stack.control.ready(server.name)]
        poll(
            lambda: not any(relay.refusal(server.address, server.ports[0].number) for server in served),
            SystemClock(),
            deadline_s=_ADMITTED_S,  # for the policies that admit the relay
        )
        stack.safeguard.heal(stack.servers, say)
        try:
            yield stack
        finally:
            stack.safeguard.heal(stack.servers, say)

"""The user's manifests on sim's own cluster, as the stack that commands, faults and tests work on."""

from __future__ import annotations

import ipaddress
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from typing import TYPE_CHECKING, NoReturn, cast

from sim.cluster.inspection.readiness import has_condition
from sim.cluster.lifecycle import open_cluster
from sim.cluster.pods.view import PodView
from sim.cluster.resources import Object, name_of, namespace_of
from sim.develop.addresses import Addresses, Ports, publish_addresses, read_addresses, read_public_hosts
from sim.develop.control import WorkloadControl
from sim.develop.data import ServerData
from sim.develop.routes import PublicHost
from sim.develop.saved import load_deployment, save_deployment
from sim.develop.variables import LocalVariables
from sim.develop.workloads import JOB, Workloads, no_such_container
from sim.engine.connection import connect
from sim.errors import BadInput, NeedsDocumentedPlatform, Unreachable
from sim.manifests.discover.model import Workload
from sim.servers.data_parts import Part, RecordedContents
from sim.servers.endpoint import Endpoint, Probe
from sim.servers.listening import why_not_listening
from sim.servers.protocol import Servers
from sim.servers.settings import ServerSettings
from sim.stacks.capabilities import Capability
from sim.stacks.control import PARTS, Control, without
from sim.stacks.live_stack import LiveStack
from sim.stacks.log_streams import LogSource
from sim.stacks.reset_report import Reset
from sim.stacks.saved import checkpoints, cluster_state, freshness
from sim.stacks.saved.state import StackState
from sim.stacks.server_rows import ServerRow
from sim.support.waiting import poll
from sim.support.wording import some
from sim.topology.plan.model import LOOPBACK, Limits, Plan, ServerSpec
from sim.topology.plan.resolver import server_called
from sim.verify.cluster.rollout import has_old_pods, is_steady
from sim.verify.cluster.view import CONTROLLERS, controller_of

if TYPE_CHECKING:
    from sim.develop.checkpoints.checkpoints import Checkpoints

OUTDATED = "outdated"
_FORWARDING_TIMEOUT_S = 10.0
_LACKS = dict.fromkeys(
    PARTS.keys() - {Capability.FAULTS, Capability.PACKET_FAULTS}, "it needs a stack of the documented platform"
)


class _NoClients:
    """Only the documented platform's servers have the clients that scenarios use."""

    def __getattr__(self, name: str) -> NoReturn:
        raise NeedsDocumentedPlatform(f"A stack of your own manifests has no client {name}.")


class ManifestStack(LiveStack):
    """Its plan has the pods as of the last :meth:`follow_pods`. ``only_started`` leaves out those that never ran."""

    engine: WorkloadControl
    is_documented = False

    def __init__(self, stack_id: str, *, only_started: bool = False) -> None:
        self.running, self.deployment = open_cluster(stack_id), load_deployment(stack_id)
        self.workloads = Workloads(self.deployment)
        self._whole_plan = self.workloads.plan(self.running.cluster.subnet)
        control = WorkloadControl(connect(), self.running, self._whole_plan, self.workloads)
        if only_started:
            failures = self.deployment.failures
            control.lasting = [pod for pod in control.lasting if str(self.workload_called(pod).id) not in failures]
        created_at = datetime.fromtimestamp(cluster_state.saved_file(stack_id).stat().st_mtime, UTC)
        secrets = sorted(self.deployment.secrets | self.workloads.inventory.secrets)
        saved = StackState(
            id=stack_id,
            created_at=created_at.isoformat(timespec="seconds"),
            kept=True,
            ready=True,
            configuration="",
            topology=self.running.cluster.topology,
            plan=self._whole_plan,
            secrets={str(number): secret for number, secret in enumerate(secrets)},
        )
        super().__init__(saved, control)
        self.data = ServerData(self.workloads, control, checkpoints.folder(stack_id))
        self.follow_pods()

    @cached_property
    def checkpoints(self) -> Checkpoints:
        from sim.develop.checkpoints.checkpoints import Checkpoints  # noqa: PLC0415 - loads the drills; not for sim status

        return Checkpoints(self.running, self.deployment, self.workloads, self.engine, self.data)

    @property
    def control(self) -> Control:
        return without(self.engine, _LACKS)

    @property
    def servers(self) -> Servers:
        return cast("Servers", _NoClients())

    @property
    def plan_with_jobs(self) -> Plan:
        return self._whole_plan

    def workload_called(self, name: str) -> Workload:
        """Raises BadInput."""
        if name in self.deployment.left_out.names:
            what = f"Stack {self.id} has only a part of its deployment, without {name}."
            raise BadInput(what, next_step=f"add --only {name} to sim up")
        return self.workloads.by_name[server_called(name, self._whole_plan).app]

    def engine_for(self, server: str, container: str) -> WorkloadControl:
        return self.engine.in_container(server, container) if container else self.engine

    def log_sources(self, servers: Sequence[str], container: str = "") -> list[LogSource]:
        """Those of all containers; or of that one, in the pods that have it."""
        sources, known = [], []
        for server in servers:
            names, main = self.engine.container_names(server), self.engine.spec(server).facts["container"]
            known += names
            for name in (name for name in names if container in {"", name}):
                mark = "" if container or name == main else name
                sources.append(LogSource(self.engine.in_container(server, name), server, mark, is_main=name == main))
        if not sources:
            raise no_such_container(some(servers), container, known)
        return sources

    def follow_pods(self) -> None:
        pods = self.engine.pods.all()
        specs = map(self._whole_plan.server, self.engine.lasting)
        servers = tuple(self._placed(spec, pods[spec.name]) if spec.name in pods else spec for spec in specs)
        self.saved = replace(self.saved, plan=replace(self._whole_plan, servers=servers))

    def _placed(self, spec: ServerSpec, pod: Object) -> ServerSpec:
        zone = self.running.cluster.nodes.get(pod["spec"].get("nodeName", ""))
        reported = PodView.state(self.engine, spec.name)
        return replace(
            spec,
            address=pod["status"].get("podIP", ""),
            limits=Limits(reported.memory_limit_bytes, reported.cpu_limit_cores),
            facts={**spec.facts, "zone": f"zone-{zone}" if zone else ""},
        )

    def pod_addresses(self) -> frozenset[str]:
        """With those of sidecars, Jobs and operators."""
        subnet = map(str, ipaddress.ip_network(self.plan.subnet))
        return frozenset({LOOPBACK, "::1", "", *subnet}.difference(self.running.cluster.machine_addresses))

    @cached_property
    def addresses(self) -> Addresses:
        if not any((addresses := read_addresses(self.running.api, self.workloads)).values()):
            return self.publish_addresses({})  # sim verify has kept it
        return addresses

    def publish_addresses(self, wanted: Ports, warn: Callable[[str], None] = lambda _text: None) -> Addresses:
        primaries = {}
        for name, workload in self.workloads.by_name.items():
            server = self.workloads.main_server(workload)
            if server and workload.replicas > 1 and server.store.ledger and server.store.ledger.access.is_replica:
                with suppress(Unreachable):
                    primaries[name] = name_of(self.engine.pods.of(self.data.primary(server)))
        for failure in publish_addresses(self.running.api, self.workloads, primaries, wanted):
            warn(failure)
        self.addresses = read_addresses(self.running.api, self.workloads)
        return self.addresses

    def public_hosts(self) -> list[PublicHost]:
        """Those of its Ingresses and HTTPRoutes, which get their addresses with the workloads."""
        return read_public_hosts(self.running.api, self.workloads) if self.addresses else []

    def variables(self) -> LocalVariables:
        return LocalVariables(self.workloads, self.addresses)

    def probe(self, server: ServerSpec) -> Probe:
        def why_unready() -> str | None:
            if not (reason := self.engine.why_unready(server.name)):
                self.await_address(server.app)
            return reason

        return why_unready

    def await_address(self, name: str) -> None:
        """The agent hears of a ready pod a moment later. Whether an application listens at all is its own affair."""
        if address := next(iter(self.addresses[name].values()), None):
            endpoint = Endpoint(LOOPBACK, address.port)
            poll(lambda: not why_not_listening(endpoint), self.clock, deadline_s=_FORWARDING_TIMEOUT_S)

    def rows(self) -> tuple[ServerRow, ...]:
        """A Job that is done is ``completed``. The ready pods of a rollout that is not over are ``outdated``."""
        rows = (self.row(server, self.engine.state(server.name).state) for server in self._whole_plan.servers)
        outdated = self.outdated()
        return tuple(
            replace(row, state=OUTDATED) if row.state == "ready" and row.app in outdated else row for row in rows
        )

    def outdated(self) -> set[str]:
        """The names of the workloads that still have pods of an old version."""
        live = ((kind, each) for kind, resource in CONTROLLERS.items() for each in self.running.api.items(resource))
        old = {(namespace_of(each), kind, name_of(each)) for kind, each in live if has_old_pods(each)}
        return {name for name, each in self.workloads.by_name.items() if (each.namespace, *controller_of(each)) in old}

    def row(self, server: ServerSpec, state: str) -> ServerRow:
        pod: Object = {"status": {}}
        with suppress(Unreachable):
            pod = self.engine.pods.of(server.name)
        has_failed = str(self.workloads.by_name[server.app].id) in self.deployment.failures
        has_deleted_itself = not pod["status"] and not has_failed
        if server.kind == JOB and (pod["status"].get("phase") == "Succeeded" or has_deleted_itself):
            state = "completed"
        elif state == "running":
            is_up = has_condition(pod, "Ready") and (not has_failed or is_steady(pod, time.time()))
            state = "ready" if is_up else "starting"
        local = self.addresses[server.app]
        return ServerRow(
            name=server.name,
            kind=server.kind,
            namespace=server.namespace,
            app=server.app,
            state=state,
            address=pod["status"].get("podIP", ""),
            ports={port.name: local[port.number].port for port in server.ports if port.number in local},
            fidelity=server.image.fidelity,
            section="",
        )

    def wait_for_cluster(self) -> None:
        """The manifests' own probes decide."""

    def data_parts(self, fresh: RecordedContents) -> Sequence[Part]:
        return self.data.parts(fresh)

    def settings(self) -> Mapping[str, ServerSettings]:
        return {}

    def reset(self) -> Reset:
        """A return to the first start may change the logins: to a snapshot's, or to the manifests' present ones."""
        from sim.develop.checkpoints.resetting import reset  # noqa: PLC0415 - not for sim status
        from sim.develop.secret_values import adopt_secrets  # noqa: PLC0415

        first = checkpoints.load(self.id, checkpoints.FIRST_START)
        if first is None or freshness.is_set_aside(self.id):
            return reset(self.checkpoints)
        adopt_secrets(self.running, first)
        renewed = self.checkpoints.outdated_servers(first)
        save_deployment(self.id, load_deployment(self.id).with_written_logins(renewed))
        return reset(replace(ManifestStack(self.id, only_started=True).checkpoints, notes=self.checkpoints.notes))

"""Applies the manifests or finds their workloads, waits for each, and tries each port of each Service."""

from __future__ import annotations

import os
import threading
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from functools import partial

from sim.backends.containers.contention.meter import metering
from sim.backends.kubernetes.api import NOT_FOUND, KubernetesApi
from sim.backends.kubernetes.applying import Applier, in_order
from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.drilled import Activity, Provided
from sim.backends.kubernetes.ephemeral.cluster import EphemeralCluster
from sim.backends.kubernetes.own_cluster import OwnCluster
from sim.backends.kubernetes.probing.relay import admit_clients, relay_in
from sim.backends.kubernetes.resources import JOBS, NAMESPACES, NETWORK_POLICIES, Object, name_of, namespace_of
from sim.clock import SystemClock
from sim.errors import Refused
from sim.history import History, Outcome
from sim.manifests.discover.dependencies import awaited_servers
from sim.manifests.discover.model import Workload
from sim.manifests.read.kinds import is_cluster_wide, is_custom
from sim.record import HISTORY_FILE
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.checks.judge import Evidence
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.existing_workloads import find_workloads, secrets_of
from sim.verify.cluster.not_ready import ENDED_BY_PROBE, Cause
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.view import View
from sim.verify.context import Verification
from sim.verify.deployment import egress_block
from sim.verify.deployment.adaptations import adapt
from sim.verify.deployment.allow_list import Confinement, confine, why_not_applied
from sim.verify.deployment.cluster_source import drilled_cluster
from sim.verify.deployment.image_supply import supply_for
from sim.verify.deployment.operators import made_by_operators
from sim.verify.deployment.placement import crowd_one_node
from sim.verify.deployment.readiness_delays import shorten_delays
from sim.verify.deployment.reuse import Earlier, mark_inputs
from sim.verify.deployment.service_ports import try_services
from sim.verify.events import operations as ops
from sim.verify.saved.inventory import Places, reduced

_ESTABLISHED_S = 10.0
_JOB_GONE_S = 120.0
_APPLIED_FILE = "applied.json"


@contextmanager
def deployed(context: Verification) -> Iterator[Deployed]:
    """For ``context.once``: everything is there, and each workload is ready or has its cause in the history."""
    cluster, clock = context.once(drilled_cluster), SystemClock()
    context.kept_cluster = cluster.id if isinstance(cluster, OwnCluster) and cluster.stays else ""
    with ExitStack() as undo:
        history, stopping = undo.enter_context(closing(History(context.folder / HISTORY_FILE))), threading.Event()
        undo.callback(stopping.set)
        view = View(Cache(cluster.api, stopping, cluster.namespaces))
        view.wait_until_synced()
        cluster.image_for(cluster.probe_image)  # now, or the kubelet's pull may give up on a busy machine
        recorder = Recorder(history, clock, clock.now_s(), context.secrets, ops.STARTS, [context.inventory])
        relay = undo.enter_context(relay_in(cluster))
        platform = Deployed(cluster, relay, view, recorder, context.inventory, {}, context.say, context.notes.append)
        if isinstance(cluster, OwnCluster):
            platform.meter = undo.enter_context(metering(cluster.id, os.getpid(), origin_s=0.0))
        places = Places(context.inventory.locator)
        context.evidence = lambda: Evidence(tuple(history), reduced(platform.inventory, places), context.topology)
        (_find if cluster.shared else _deploy)(context, platform)
        try_services(platform)
        yield platform


def _deploy(context: Verification, platform: Deployed) -> None:
    supply = supply_for(context, platform.cluster, context.inventory, platform.recorder)
    context.supplied(supply.chosen)
    adapted = adapt(context.inventory, supply)
    start, cluster = _Start(context, platform, adapted.objects), platform.cluster
    platform.provided, platform.applied = adapted.provided, adapted.objects
    confinement = egress_block.start_listener(cluster) if isinstance(cluster, EphemeralCluster) else None
    if confinement:
        confine(adapted, context.inventory, confinement)
    if context.options.shortens_delays:
        platform.delays = shorten_delays(adapted, context.inventory)
    context.replacements += adapted.replacements
    context.notes += adapted.notes()
    if confinement:
        start.block_egress(confinement)
    else:
        crowd_one_node(cluster)
    if isinstance(cluster, OwnCluster) and cluster.stays:
        mark_inputs(adapted, list(context.inventory.workloads))
        start.earlier = Earlier.read(platform, cluster.folder / _APPLIED_FILE)
        context.resources.callback(start.earlier.save)
        start.earlier.prune(adapted.objects)
    if context.scope:
        start.unstarted = {k: adapted.provided.pop(k) for k in adapted.provided.keys() - context.scope.started}
    start.run()


def _find(context: Verification, platform: Deployed) -> None:
    cluster = platform.cluster
    found = find_workloads(context.inventory, platform.view, cluster.namespaces, context.notes.append)
    platform.inventory = found.inventory
    for name, why in context.options.shared.consent.refused.items() if context.options.shared else ():
        platform.recorder.leave_out(f"the namespace {name}", why)
    for known in found.absent:
        platform.recorder.leave_out(str(known), "it is not deployed in this cluster", on_purpose=False)
    platform.provided = {
        each.id: {container.name: cluster.image_for(container.image) for container in each.containers}
        for each in found.inventory.workloads
        if each.id in found.present
    }
    _Start(context, platform, {}).see()


def create_namespaces(api: KubernetesApi, objects: Collection[ObjectId]) -> None:
    """As ``helm --create-namespace`` does; the first step reports those that the manifests lack."""
    used = {known.created_in for known in objects if not is_cluster_wide(known.kind)}
    own = {known.name for known in objects if known.kind == "Namespace"}
    for name in sorted(used - own - set(map(name_of, api.items(NAMESPACES)))):
        try:
            api.create(NAMESPACES, {"metadata": {"name": name}})
        except Refused:
            continue  # no valid name: each object in it is refused with a reason


def closed_port(platform: Deployed, workload: Workload) -> str:
    """A server without a readiness probe is Ready long before it listens."""
    servers = (each for each in platform.real_servers() if each.workload.id == workload.id)
    ports = [each.port for each in servers if not each.port_is_guess]
    for pod in platform.view.ready_pods(workload):
        for port in ports:
            if refusal := platform.relay.refusal(pod["status"]["podIP"], port):
                return f"the pod is Ready, but port {port} does not accept connections: {refusal}"
    return ""


@dataclass(slots=True)
class _Start:
    """Programs start once the servers are there. Otherwise their back-off, or a Job's luck, decides the result."""

    context: Verification
    platform: Deployed
    objects: Mapping[ObjectId, Object]
    refused: set[ObjectId] = field(default_factory=set)
    built_in: set[str] = field(default_factory=set)
    applied_s: dict[ObjectId, float] = field(default_factory=dict)
    ready_s: dict[ObjectId, float] = field(default_factory=dict)
    admitted: set[str] = field(default_factory=set)
    earlier: Earlier | None = None
    unstarted: dict[ObjectId, dict[str, Provided | None]] = field(default_factory=dict)
    """With ``--since``, the workloads that nothing seems to need, and what would run in them."""

    def block_egress(self, confinement: Confinement) -> None:
        platform = self.platform
        for each in platform.inventory.workloads:
            if each.id.kind != "CronJob" and (why := why_not_applied(each.id, confinement.checks)):
                platform.recorder.leave_out(str(each.id), why)
        platform.say("proving that egress is blocked")
        self._apply(known for known in self.objects if known.kind == NETWORK_POLICIES.kind)
        canaries = egress_block.block_egress(platform.cluster, confinement, platform.workloads, self.objects.values())
        platform.note(
            f"egress was blocked except for DNS: {canaries} of {canaries} canaries proved it before any workload was"
            " applied, and each pod waited for it in an init container, which adds to its start"
        )

    def run(self) -> None:
        platform = self.platform
        servers = {each.workload.id: each.workload for each in platform.real_servers()}
        later = {each.id for each in platform.workloads if each.id not in servers and any(self._images(each))}
        self.context.say(f"applying {len(self.objects) - len(self.unstarted)} objects")
        self.built_in = {each["name"] for each in platform.cluster.api.request("GET", "/apis").json()["groups"]}
        create_namespaces(platform.cluster.api, self.objects)
        self._apply(self.objects.keys() - later - self.applied_s.keys() - self.unstarted.keys())
        self._admit_relay()
        if later:
            self._apply_after(self._accepted(servers.values()), later)
        self._settle()

    def _apply_after(self, servers: Sequence[Workload], later: Collection[ObjectId]) -> None:
        """Each as soon as the servers that it may need are there; the rest when waiting for those is of no use."""
        awaited = awaited_servers(self.platform.inventory, {each.id for each in servers})

        def apply_due() -> None:
            waiting = (known for known in later if known not in self.applied_s)
            if due := [known for known in waiting if awaited[known] <= self.ready_s.keys()]:
                self._apply(due)

        self.platform.wait_for(servers, self._is_up, "starting the servers", apply_due)
        self._apply(known for known in later if known not in self.applied_s)

    def see(self) -> None:
        """What somebody else has applied."""
        self._admit_relay()
        self._settle()

    def _admit_relay(self) -> None:
        for namespace in sorted({each.namespace for each in self.platform.workloads} - self.admitted):
            admit_clients(self.platform.cluster, namespace)
            self.admitted.add(namespace)

    def _settle(self) -> None:
        platform = self.platform
        detail: Object = {"shared": platform.cluster.shared, "command": self.context.local_command}
        platform.recorder.record(ops.CLUSTER, "", Outcome.OK, **detail)
        causes = platform.wait_for(self._accepted(platform.workloads), self._is_up, "starting")
        if self.unstarted and any(each.id in causes for each in platform.programs()):
            self._start_the_others([each for each in platform.programs() if each.id in causes])
            return
        for known, cause in causes.items():
            self._require_admission(known, cause.message)
        self._read_secrets()
        for workload in self._accepted(platform.workloads):
            self._record(workload, causes.get(workload.id))
        platform.provided = {known: each for known, each in platform.provided.items() if known not in self.refused}

    def _start_the_others(self, failed: Iterable[Workload]) -> None:
        """An image may name a host that the manifests do not. A Job that has given up without it is applied again."""
        platform = self.platform
        platform.note("an application did not start, so all other workloads were started too: it may need one of them")
        jobs = [each for each in failed if each.id.kind == "Job"]
        for job in jobs:
            platform.cluster.api.delete(JOBS, job.namespace, job.name, {"propagationPolicy": "Foreground"})
            del self.applied_s[job.id]
            if self.earlier:
                del self.earlier.objects[str(job.id)]
        poll(lambda: not any(map(platform.view.controller, jobs)), platform.recorder.clock, deadline_s=_JOB_GONE_S)
        platform.provided, self.unstarted = {**platform.provided, **self.unstarted}, {}
        self.run()

    def _require_admission(self, known: ObjectId, refusal: str) -> None:
        if isinstance(self.platform.cluster, EphemeralCluster):
            egress_block.require_admission(self.platform.inventory, known, refusal)

    def _images(self, workload: Workload) -> Iterable[Provided | None]:
        return self.platform.provided[workload.id].values()

    def _accepted(self, workloads: Iterable[Workload]) -> list[Workload]:
        return [each for each in workloads if each.id not in self.refused]

    def _apply(self, chosen: Iterable[ObjectId]) -> None:
        applier, recorder = Applier(self.platform.cluster.api, "sim"), self.platform.recorder
        known_as = {id(self.objects[known]): known for known in sorted(chosen, key=str)}
        defined = {
            (each["spec"].get("names") or {}).get("kind")
            for each in self.objects.values()
            if each["kind"] == "CustomResourceDefinition" and isinstance(each.get("spec"), dict)
        }
        for wanted in in_order(self.objects[known] for known in known_as.values()):
            known = known_as[id(wanted)]
            self.applied_s[known] = recorder.clock.now_s()
            try:
                # A new kind is served, and a new namespace has the ServiceAccount for a bare pod, a moment later.
                deadline_s = _ESTABLISHED_S if known.kind in {*defined, "Pod"} else 0.0
                create = partial(
                    poll, partial(applier.create, wanted), recorder.clock, deadline_s=deadline_s, retry=Refused
                )
                if self.earlier:
                    self.earlier.apply(known, wanted, create)
                else:
                    create()
            except Refused as error:
                self._require_admission(known, error.evidence)
                self.refused.add(known)
                no_kind = error.code == NOT_FOUND and error.evidence.startswith("no matches for kind")
                is_built_in = "." not in known.group or (known.group in self.built_in and not is_custom(known))
                detail: Object = {"message": error.evidence, "no_operator": no_kind and not is_built_in}
                recorder.record(ops.APPLY, str(known), Outcome.FAILED, **detail)

    def _is_up(self, workload: Workload) -> bool:
        platform = self.platform
        is_current = self.earlier is None or self.earlier.has_rolled_out(workload)
        if is_current and platform.view.is_complete(workload) and not closed_port(platform, workload):
            self.ready_s.setdefault(workload.id, platform.recorder.clock.now_s())
            return True
        return False

    def _read_secrets(self) -> None:
        """Operators have made some since."""
        platform, remit = self.platform, self.context.options.shared
        if remit and (Activity.LEDGERS not in remit.activities or Activity.LEDGERS in platform.cluster.left_out):
            return
        found = secrets_of(
            platform.cluster.api, [pod for each in platform.workloads for pod in platform.view.pods(each)]
        )
        self.platform.inventory = self.platform.inventory.with_objects(found)
        self.platform.read_secrets = {(namespace_of(each), name_of(each)) for each in found}
        self.context.secrets |= self.platform.inventory.secrets
        self.platform.recorder = self.platform.recorder.of(ops.STARTS)

    def _record(self, workload: Workload, cause: Cause | None) -> None:
        platform, provided = self.platform, self.platform.provided[workload.id]
        pods = platform.view.pods(workload)
        if cause is not None and platform.view.is_complete(workload) and (closed := closed_port(platform, workload)):
            cause = Cause("NotListening", closed, pod=name_of(pods[0]), container=workload.containers[0].name)
        states = [each for pod in pods for each in pod["status"].get("containerStatuses", ())]
        ready_s = self.ready_s.get(workload.id, platform.recorder.clock.now_s())
        ready_s = max(ready_s, platform.end_of_delay_s(workload) or ready_s)
        applied_s = self.applied_s.get(workload.id)
        if cause is not None:
            detail = platform.described(workload, cause)
            if not platform.cluster.shared:
                detail |= made_by_operators(platform.inventory, workload, cause.message)
        elif workload.runs_to_completion and pods:  # a script may succeed although its commands have failed
            detail = {"log": platform.log(workload, name_of(pods[-1]), workload.containers[0].name)}
        else:
            detail = self._crash(workload, pods)
        platform.recorder.record(
            ops.START,
            str(workload.id),
            outcome_of(cause is None),
            wanted=platform.view.wanted(workload),
            # Nobody looks at a stand-in while the servers start.
            after_s=round(ready_s - applied_s, 1) if applied_s and any(provided.values()) else None,
            restarts=sum(each["restartCount"] for each in states),
            fidelity=platform.fidelity(workload).value,
            own_program=platform.runs_own_program(workload),
            stand_ins=[name for name, each in provided.items() if each is None],
            versions={name: each.version for name, each in provided.items() if each and each.version},
            **detail,
        )

    def _crash(self, workload: Workload, pods: Iterable[Object]) -> Object:
        """How a server's earlier run has failed. One that a probe ended may only have been slow on this machine."""
        containers = {each.container.name for each in self.platform.real_servers() if each.workload.id == workload.id}
        for pod in pods:
            for state in (each for each in pod["status"].get("containerStatuses", ()) if each["name"] in containers):
                ended = state.get("lastState", {}).get("terminated", {})
                code = ended.get("exitCode", 0)
                if code not in ENDED_BY_PROBE or ended.get("reason") == "OOMKilled":
                    log = self.platform.log(workload, name_of(pod), state["name"], previous=True)
                    return {"exit_code": code, "ended_at": ended.get("finishedAt", ""), "log": log}
        return {}

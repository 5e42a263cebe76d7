"""Starts the workloads, the servers before the programs that need them, and waits until they are up."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Provided
from sim.cluster.inspection.pod_status import is_ending
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.probing.relay import admit_clients, readmit_clients
from sim.cluster.resources import NETWORK_POLICIES, name_of, namespace_of
from sim.history import Outcome
from sim.manifests.discover.connections.dependencies import awaited_servers, likely_dependencies
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.updates import is_helm_hook
from sim.support.object_id import ObjectId
from sim.verify.cluster import rollout
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.existing_workloads import secrets_of
from sim.verify.cluster.missing import hosts_missed_by, record_missing
from sim.verify.cluster.not_ready import NotReadyCause
from sim.verify.cluster.wait_timer import WaitTimer
from sim.verify.context import Verification
from sim.verify.deployment.applying import AdaptedManifests, defined_kinds, delete_jobs
from sim.verify.deployment.helm.installer import Installer
from sim.verify.deployment.inspection import PortFinder
from sim.verify.deployment.install_order import stages_of
from sim.verify.deployment.operators.starting import Operators
from sim.verify.deployment.renewal import renew
from sim.verify.deployment.service_ports import may_listen_soon
from sim.verify.deployment.start_record import start_of, with_surroundings
from sim.verify.events.start import ClusterUsed

_SETTLING_S, _CONFIRMATION_S = 3.0, 15.0
"""How long after another workload's arrival a definite cause counts, and a failing probe."""


@dataclass(slots=True)
class Startup:
    """The start of all workloads.

    Programs start once the servers are there. Otherwise their back-off, or a Job's luck, decides the result.
    """

    context: Verification
    platform: Deployed
    manifests: AdaptedManifests
    operators: Operators | None = None
    """None except on sim's own cluster."""
    helm: Installer | None = None
    """None except on sim's own cluster."""
    unstarted: dict[ObjectId, dict[str, Provided | None]] = field(default_factory=dict)
    """With ``--since``, the workloads that nothing seems to need, and what would run in them."""
    _ready_s: dict[ObjectId, float] = field(default_factory=dict)
    _relay_admitted_to: set[str] = field(default_factory=set)
    _ports: PortFinder = field(default_factory=PortFinder)

    def apply_and_wait(self) -> None:
        platform, manifests = self.platform, self.manifests
        platform.say(f"applying {len(manifests.objects) - len(self.unstarted)} objects")
        manifests.prepare_cluster()
        operators, helm = self.operators, self.helm
        self.operators = self.helm = None  # they start once
        if helm:
            helm.plan(self.unstarted)
        operated = operators.resources if operators else ()
        self._apply_all_but_programs(later={*operated, *self._after_releases()})
        if operators:
            self._ready_s |= operators.start()
        self._admit_relay()
        if helm and manifests.left_to_helm:
            self._install_releases(helm)
        self._apply_all_but_programs(later=operated)
        servers, programs = self._servers_and_programs()
        if directly_applied := self._not_left_to_helm(programs.values()):
            self._apply_in_order(self._accepted(servers.values()), directly_applied)
        self._wait_and_record()
        manifests.release_jobs()

    def _apply_all_but_programs(self, later: Collection[ObjectId]) -> None:
        manifests = self.manifests
        _, programs = self._servers_and_programs()
        manifests.apply(manifests.objects.keys() - {*programs, *later, *manifests.applied_s, *self.unstarted})

    def _after_releases(self) -> set[ObjectId]:
        """The objects that Helm applies, and those of a kind that it brings."""
        manifests = self.manifests
        kinds = defined_kinds(
            manifests.objects[object_id] for object_id in manifests.left_to_helm & manifests.objects.keys()
        )
        return manifests.left_to_helm | {object_id for object_id in manifests.objects if object_id.kind in kinds}

    def _not_left_to_helm(self, workloads: Iterable[Workload]) -> list[Workload]:
        return [workload for workload in workloads if workload.id not in self.manifests.left_to_helm]

    def _install_releases(self, helm: Installer) -> None:
        """Installs each release once the servers outside it are up. Within it, the order is Helm's."""
        platform, manifests = self.platform, self.manifests
        servers, programs = self._servers_and_programs()
        awaited = awaited_servers(platform.inventory, servers.keys())
        others = stages_of(self._not_left_to_helm(programs.values()), platform.inventory)[:1]
        apply_due = self._applier_after(servers.keys(), [program.id for stage in others for program in stage.programs])
        created_before = 0

        def follow() -> None:
            nonlocal created_before
            created = [each for each in self._accepted(platform.workloads) if each.id in manifests.applied_s]
            if len(created) > created_before:  # Helm creates a release's NetworkPolicies before its workloads
                created_before = len(created)
                self._readmit_relay()
            for workload in created:
                if workload.id not in self._ready_s and not (manifests.earlier and manifests.earlier.had(workload)):
                    self._is_up(workload)
            apply_due()

        for wave in helm.waves(awaited):
            needed = {server for release in wave for each in release.manifests for server in awaited.get(each, ())}
            outside = [servers[server] for server in needed if server in manifests.applied_s]
            doing = "starting the servers"
            platform.wait_for(self._accepted(outside), self._is_up, doing, apply_due, has_failed=self._has_failed)
            helm.install(wave, follow)
            self._apply_all_but_programs(later=self._after_releases())
            self._readmit_relay()

    def apply_again(self) -> Mapping[ObjectId, NotReadyCause]:
        """Applies workloads that were removed, in the same order. Returns why some are not up, and records nothing."""
        servers, programs = self._servers_and_programs()
        self.manifests.apply(self.manifests.objects.keys() - programs.keys())
        if programs:
            self._apply_in_order(list(servers.values()), list(programs.values()))
        return self.platform.wait_for(self.platform.workloads, self._is_up, "starting again")

    def _servers_and_programs(self) -> tuple[dict[ObjectId, Workload], dict[ObjectId, Workload]]:
        platform = self.platform
        servers = {server.workload.id: server.workload for server in platform.real_servers()}
        servers |= {workload.id: workload for workload in platform.workloads if is_supplied(workload.id)}
        programs = {
            workload.id: workload
            for workload in platform.workloads
            if workload.id not in servers and any(platform.provided[workload.id].values())
        }
        return servers, programs

    def only_wait(self) -> None:
        """Waits for workloads that somebody else has applied."""
        self._admit_relay()
        self._wait_and_record()

    def _apply_in_order(self, servers: Sequence[Workload], programs: Sequence[Workload]) -> None:
        """Applies the programs after their servers, and as their hooks and sync waves say.

        One that fails holds nothing back, so that a run finds all failures. It is waited for only once.
        """
        first, *later = stages_of(programs, self.platform.inventory)
        self._apply_after(servers, [program.id for program in first.programs])
        waited_for: set[ObjectId] = set()
        doing = "starting in the order of hooks and sync waves"
        for stage in later:
            awaited = [program for program in self._accepted(stage.awaited) if program.id not in waited_for]
            self.platform.wait_for(awaited, self._is_up, doing, has_failed=self._has_failed)
            waited_for |= {program.id for program in awaited}
            self.manifests.apply({program.id for program in stage.programs} - self.manifests.applied_s.keys())

    def _apply_after(self, servers: Sequence[Workload], programs: Collection[ObjectId]) -> None:
        """Applies each program once the servers that it may need are up; the rest when waiting is of no use."""
        apply_due = self._applier_after({server.id for server in servers}, programs)
        self.platform.wait_for(servers, self._is_up, "starting the servers", apply_due, has_failed=self._has_failed)
        self.manifests.apply(set(programs) - self.manifests.applied_s.keys())

    def _applier_after(self, servers: Collection[ObjectId], programs: Collection[ObjectId]) -> Callable[[], None]:
        """Returns a function that applies the programs whose servers are up by then."""
        awaited = awaited_servers(self.platform.inventory, servers)

        def apply_due() -> None:
            unapplied = (program for program in programs if program not in self.manifests.applied_s)
            if due := [program for program in unapplied if awaited[program] <= self._ready_s.keys()]:
                self.manifests.apply(due)

        return apply_due

    def _readmit_relay(self) -> None:
        policies = (object_id for object_id in self.manifests.objects if object_id.kind == NETWORK_POLICIES.kind)
        for namespace in sorted({policy.created_in for policy in policies}):
            readmit_clients(self.platform.cluster, namespace)

    def _admit_relay(self) -> None:
        for namespace in sorted({workload.namespace for workload in self.platform.workloads} - self._relay_admitted_to):
            admit_clients(self.platform.cluster, namespace)
            self._relay_admitted_to.add(namespace)

    def _wait_and_record(self) -> None:
        platform, manifests = self.platform, self.manifests
        is_shared = not platform.cluster.capabilities.deploys_workloads
        platform.recorder.record(
            ClusterUsed(target="", outcome=Outcome.OK, shared=is_shared, command=self.context.local_command)
        )
        causes = platform.wait_for(
            self._accepted(platform.workloads), self._is_up, "starting", has_failed=self._has_failed
        )
        if early := self._jobs_before_their_servers(causes):
            self._forget_jobs(early)
            manifests.apply(job.id for job in early)
            causes = platform.wait_for(
                self._accepted(platform.workloads), self._is_up, "starting", has_failed=self._has_failed
            )
        if self.unstarted and (failed := [program for program in platform.programs() if program.id in causes]):
            self._start_the_others(failed)
            return
        for workload_id, cause in causes.items():
            manifests.require_admission(workload_id, cause.message)
        platform.not_updated = {
            workload.id
            for workload in platform.workloads
            if workload.id in causes and manifests.earlier and rollout.has_old_pods(platform.view.controller(workload))
        }
        if self.context.options.allows(Activity.LEDGERS):
            self._read_secrets()
        platform.started_s = max(self._ready_s.values(), default=0.0)
        needs = likely_dependencies(platform.inventory)
        missing = record_missing(platform) if causes else []
        left_out_hosts = tuple(service.name for service in self.context.options.left_out.services)
        for workload in self._accepted(platform.workloads):
            applied_s = manifests.applied_s.get(workload.id)
            ready_s = self._ready_s.get(workload.id)
            start = start_of(platform, workload, causes.get(workload.id), applied_s=applied_s, ready_s=ready_s)
            start = replace(start, missed_hosts=hosts_missed_by(start.target, missing), left_out_hosts=left_out_hosts)
            platform.recorder.record(with_surroundings(start, platform, workload, needs))
        platform.provided = {
            workload_id: images
            for workload_id, images in platform.provided.items()
            if workload_id not in manifests.rejected
        }

    def _start_the_others(self, failed: Iterable[Workload]) -> None:
        """Starts what ``--since`` has left out, since an image may name a host that the manifests do not.

        A Job that has given up without that host is applied again.
        """
        platform = self.platform
        platform.note("an application did not start, so all other workloads were started too: it may need one of them")
        self._forget_jobs([workload for workload in failed if workload.id.kind == "Job"])
        platform.provided = {**platform.provided, **self.unstarted}
        self.unstarted = {}
        self.apply_and_wait()

    def _jobs_before_their_servers(self, causes: Collection[ObjectId]) -> list[Workload]:
        """The failed Jobs that Helm has created before a server was up. The drill ``cold-start`` judges that."""
        platform, manifests = self.platform, self.manifests
        servers, programs = self._servers_and_programs()
        jobs = [job for job in programs.values() if job.id in causes and job.id in manifests.left_to_helm]
        jobs = [job for job in jobs if not is_helm_hook(manifests.objects[job.id])]
        awaited = awaited_servers(platform.inventory, servers.keys()) if jobs else {}
        early = []
        for job in jobs:
            ready_s = max((self._ready_s.get(server, 0.0) for server in awaited[job.id]), default=0.0)
            if has_condition(platform.view.controller(job), "Failed") and ready_s > manifests.applied_s[job.id]:
                early.append(job)
        return early

    def _forget_jobs(self, jobs: Collection[Workload]) -> None:
        """Deletes them, so that sim can apply them again."""
        manifests = self.manifests
        delete_jobs(self.platform, jobs)
        for job in jobs:
            manifests.left_to_helm.discard(job.id)
            del manifests.applied_s[job.id]
            if manifests.earlier:
                manifests.earlier.objects.pop(str(job.id), None)

    def _accepted(self, workloads: Iterable[Workload]) -> list[Workload]:
        return [workload for workload in workloads if workload.id not in self.manifests.rejected]

    def _is_up(self, workload: Workload) -> bool:
        """Whether its current pods are Ready and listen. The first time that they do is noted. Raises RigError."""
        platform = self.platform
        self.manifests.require_one_interface(workload)
        if self._runs_present_version(workload) and self._ports.is_listening(platform, workload):
            earlier = self.manifests.earlier
            if workload.id not in self._ready_s and earlier and earlier.had(workload):
                renew(platform, workload)
            self._ready_s.setdefault(workload.id, platform.recorder.clock.now_s())
            return self._has_outlasted_its_start(workload)
        return False

    def _has_outlasted_its_start(self, workload: Workload) -> bool:
        """A program without a probe is Ready in the moment before it crashes."""
        platform = self.platform
        if workload.runs_to_completion or platform.servers_in(workload) or is_supplied(workload.id):
            return True
        if not (platform.cluster.capabilities.deploys_workloads and platform.runs_own_program(workload)):
            return True
        return all(rollout.is_steady(pod, time.time()) for pod in platform.view.ready_pods(workload))

    def _runs_present_version(self, workload: Workload) -> bool:
        view, earlier = self.platform.view, self.manifests.earlier
        if not self.platform.cluster.kept:  # it has had no other
            return view.is_complete(workload)
        if (earlier and not earlier.is_seen(workload)) or not rollout.is_rolled_out(view, workload):
            return False
        if not self.context.hooks.is_for_developer:  # a drill must not count a pod that is ending
            return not any(map(is_ending, view.pods(workload)))
        if workload.runs_to_completion or self.platform.servers_in(workload):
            return True
        return not may_listen_soon(self.platform, workload)

    def _has_failed(self, workload: Workload, cause: NotReadyCause, timer: WaitTimer) -> bool:
        """Whether ``sim up`` need not wait. A first start gets more time: its servers may still be setting up."""
        platform, earlier = self.platform, self.manifests.earlier
        if not (self.context.hooks.is_for_developer and earlier and earlier.is_seen(workload)):
            return False
        if not earlier.had(workload):  # without a probe, it is Ready between its crashes
            return (
                timer.arrival_epoch_s + _CONFIRMATION_S < cause.seen_at_s < math.inf and not workload.runs_to_completion
            )
        if cause.seen_at_s == math.inf:
            return timer.time_since_arrival_s > _SETTLING_S
        if workload.runs_to_completion:  # its backoffLimit decides
            return False
        # After a reboot, what has not changed may crash until the Service of its database has an endpoint.
        since_s = timer.arrival_epoch_s + (0.0 if workload.id in earlier.changed else _SETTLING_S)
        for pod in (pod for pod in platform.view.pods(workload) if name_of(pod) == cause.pod):
            if crashed_at_s := rollout.crashed_at_s(pod):
                rollout.prompt_kubelet(platform.cluster.api, pod, time.monotonic())
                return crashed_at_s >= since_s
        is_alone = timer.time_since_arrival_s > _CONFIRMATION_S
        return is_alone and rollout.overdue(platform.view, workload, time.time()) > platform.patience()

    def _read_secrets(self) -> None:
        """Adds the Secrets that the pods use to the inventory, and so to the gate: operators have made some."""
        platform = self.platform
        pods = [pod for workload in platform.workloads for pod in platform.view.pods(workload)]
        secrets = secrets_of(platform.cluster.api, pods)
        platform.inventory = platform.inventory.with_objects(secrets)
        platform.read_secrets = {(namespace_of(secret), name_of(secret)) for secret in secrets}

"""A stack of the user's manifests as the site of an exercise."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from sim.cluster.inspection.pod_status import is_ready
from sim.cluster.resources import CONFIG_MAPS, SECRETS, name_of, namespace_of, uid_of
from sim.develop.attaching import attached
from sim.develop.checkpoints import lending
from sim.develop.opening import open_manifests
from sim.errors import BadInput, RigError
from sim.exercises.site import Customer, Page, Target
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.stacks.saved.checkpoints import BY_EXERCISE
from sim.support.settings.project import Project
from sim.support.wording import listed
from sim.verify.cluster.view import CONTROLLERS
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.journeys.observer import WorkingJourney, tried_journeys
from sim.verify.observers.journeys.path import paths_of


class ManifestSite:
    """Implements :class:`sim.exercises.site.Site`. Raises BadInput for a project without a journey."""

    environment = ""
    has_alerts = False
    tools = (
        'kubectl               after  eval "$(sim env --format shell)"',
        "a server's client     is  sim shell NAME",
    )
    differences = (
        "sim evaluates no alert rules on a stack of your manifests. It pages when a pod is not Ready, or orders fail.",
    )

    def __init__(self, stack_id: str, project: Project) -> None:
        self.stack_id = stack_id
        self._stack = open_manifests(stack_id, only_started=True)
        self._journeys = self._stack.deployment.left_out.remaining_journeys(project.journeys)
        self._paths = list(paths_of(self._journeys, self._stack.workloads.inventory))
        self._pod_uids: dict[str, str] = {}
        self._working: Sequence[WorkingJourney] = ()
        if not self._paths:
            what = f"Stack {stack_id} has no journey, so nobody would order during an exercise."
            raise BadInput(what, next_step="sim docs journeys")

    def targets(self) -> Sequence[Target]:
        workloads, targets = self._stack.workloads, []
        on_a_path = {workload for path in self._paths for workload in path.workloads}
        for workload in workloads.by_name.values():
            if workload.id in on_a_path and not workload.runs_to_completion:
                server = workloads.main_server(workload)
                kind, variables = (server.kind, self._login_of(server)) if server else ("service", {})
                targets.append(
                    Target(
                        kind, workloads.pod_names(workload), {**variables, **_scaling_of(workload, workloads.inventory)}
                    )
                )
        return targets

    def _login_of(self, server: Server) -> Mapping[str, str]:
        """That of its first client."""
        workloads = self._stack.workloads
        clients: list[Workload] = [
            one for one in workloads.by_name.values() if server.workload in workloads.needed_by(one)
        ]
        lasting = next((client for client in clients if not client.runs_to_completion), server.workload)
        variables = self._stack.variables().of_server(server, lasting)
        login = {"DATABASE": variables.get("DB_DATABASE", ""), "DB_USER": variables.get("DB_USERNAME", "")}
        return {name: value for name, value in login.items() if value not in {"", "root"}}

    @contextmanager
    def lent(self) -> Iterator[Sequence[Customer]]:
        with (
            lending.lent(self.stack_id, BY_EXERCISE) as stack,
            attached(stack.running, stack.deployment) as platform,
            tried_journeys(platform, platform.recorder, self._journeys, None) as tried,
        ):
            for journey in JourneyTried.all_in(platform.recorder.history):
                if not journey.is_ok:
                    raise RigError(f"{journey.target} does not work: {journey.message}.", next_step=journey.fix)
            self._working = tried.working
            yield [Customer(each.writer, each.settler.baseline) for each in tried.working]

    def pages(self) -> Sequence[Page]:
        down = self.pods_down()
        return [Page("PodNotReady", listed(down))] if down else []

    def pods_down(self) -> set[str]:
        engine = self._stack.engine
        pods = engine.pods.all()
        return {name for name in engine.lasting if name not in pods or not is_ready(pods[name])}

    def queued(self) -> int:
        total = 0.0
        for journey in self._working:
            site, baseline = journey.site, journey.settler.baseline
            for place, counts in site.search_everywhere(journey.writer.prefix).items():
                if place.location.role.is_of_a_job or place in baseline.queues:
                    total += max(0, counts.total() - baseline.other_jobs.get(place, 0))
            for key, backlog in site.backlogs().items():
                before = baseline.backlogs.get(key)
                if before is None or before.consumers or not before.waiting:  # or it grows whatever happens
                    total += max(0, backlog.waiting + backlog.in_flight - (before.waiting if before else 0))
            if site.unsearched:
                raise RigError(f"{listed(site.unsearched)} could not be searched.")
        return int(total)

    def configuration(self, pod: str) -> Mapping[str, str]:  # noqa: ARG002 - sim has no client for its settings
        api, found = self._stack.running.api, {}
        own = {(known.namespace, known.kind, known.name) for known in self._stack.workloads.inventory.objects}
        for resource in (*CONTROLLERS.values(), CONFIG_MAPS, SECRETS):
            for each in api.items(resource):
                if (namespace_of(each), resource.kind, name_of(each)) in own:
                    version = each["metadata"].get("generation") or each["metadata"]["resourceVersion"]
                    found[f"{resource.kind} {name_of(each)} was changed"] = str(version)
        # One that only goes keeps its entry: the incident may still be scaling down.
        pods = self._stack.engine.pods.all()
        self._pod_uids |= {f"the pod of {name} was replaced": uid_of(each) for name, each in pods.items()}
        return found | self._pod_uids


def _scaling_of(workload: Workload, inventory: Inventory) -> Mapping[str, str]:
    """Empty for one that an operator would scale back, or that would lose its PVCs."""
    policy = at(inventory.objects.get(workload.id), "spec", "persistentVolumeClaimRetentionPolicy", "whenScaled")
    if workload.id.kind not in {"Deployment", "StatefulSet"} or workload.created_for or policy == "Delete":
        return {}
    name = f"{workload.id.kind.lower()}/{workload.name}"
    return {"WORKLOAD": name, "NAMESPACE": workload.namespace, "REPLICAS": str(workload.replicas)}

"""``--dry-run``: every pod that sim would touch in a shared cluster, every write, and how each is undone."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.cluster.api import Context, KubernetesApi
from sim.cluster.cache import Cache
from sim.cluster.capabilities import Activity
from sim.cluster.drilled import is_stand_in
from sim.cluster.probing.prober import full_name
from sim.cluster.shared.cluster import Authorization
from sim.cluster.shared.preview import own_objects
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.result import Step
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.verify.cluster.existing_workloads import find_workloads, secrets_of
from sim.verify.cluster.pod_sources import config_maps_of
from sim.verify.cluster.view import WorkloadView
from sim.verify.drills.drill import DrillTarget
from sim.verify.drills.exemptions import effect_on, needs_evidence
from sim.verify.drills.plan import Planned, allowed_drills, plan, servers_hit
from sim.verify.drills.survey import Survey, read_pdbs
from sim.verify.drills.table import chosen_drills
from sim.verify.events.drill_facts import Reason
from sim.verify.observers import safeguards
from sim.verify.observers.http.http_requests import MAX_REQUESTS_PER_S
from sim.verify.observers.http.request_paths import routes_of
from sim.verify.observers.journeys.path import JourneyPath, paths_of
from sim.verify.observers.journeys.reach import Reach, refusal_of
from sim.verify.observers.journeys.surroundings import read_surroundings
from sim.verify.observers.servers.buckets import object_stores, own_name
from sim.verify.observers.servers.ledgers import tells_persistence
from sim.verify.observers.servers.own_names import own_suffix
from sim.verify.options import LiveOptions
from sim.verify.steps.isolated import probed_pod, why_not_probed_from

_WATCHES = (
    "Lists each server's sessions around a drill, and reads its log and its clients' for failed logins; with"
    " --disposable, counts what it holds"
)
_ASKS = (
    "Asks each server first, and skips a drill unless its data would survive it; reads its mounts from ephemeral"
    " containers, whose entries stay until the pod is replaced"
)


def preview(
    inventory: Inventory, authorization: Authorization, steps: Sequence[Step], options: LiveOptions
) -> list[str]:
    """The lines that ``--dry-run`` prints. It only reads from the cluster, and ``options`` authorize the same."""
    api = KubernetesApi(Context(authorization.consent.context))
    stopping = threading.Event()
    try:
        view = WorkloadView(Cache(api, stopping, tuple(authorization.consent.namespaces)))
        view.wait_until_synced()
        lines = list(own_objects(api, authorization))
        cluster = _look_at(api, view, inventory, authorization)
        lines += _state_lines(cluster, authorization)
        if Step.ISOLATED in steps:
            lines += _probe_lines(cluster, authorization)
        if Step.SURVIVES in steps:
            lines += _drill_lines(api, cluster, authorization, options)
        return lines + _load_lines(authorization, options)
    finally:
        stopping.set()


@dataclass(frozen=True, slots=True, kw_only=True)
class _Cluster:
    """What the user's cluster has of the manifests."""

    view: WorkloadView
    inventory: Inventory
    present: Sequence[Workload]
    servers: Sequence[Server]
    absent: Sequence[ObjectId]
    differences: Sequence[str]


def _look_at(api: KubernetesApi, view: WorkloadView, inventory: Inventory, authorization: Authorization) -> _Cluster:
    differences: list[str] = []
    existing = find_workloads(inventory, view, authorization.consent.namespaces, differences.append)
    inventory = existing.inventory
    if authorization.does(Activity.LEDGERS):  # a server's settings may be in a Secret
        pods = [
            pod for workload in inventory.workloads if workload.id in existing.present for pod in view.pods(workload)
        ]
        inventory = inventory.with_objects(secrets_of(api, pods))
    present = [workload for workload in inventory.workloads if workload.id in existing.present and workload.replicas]
    servers = [
        server for server in inventory.servers if server.workload in present and not is_stand_in(server.container.image)
    ]
    return _Cluster(
        view=view,
        inventory=inventory,
        present=present,
        servers=servers,
        absent=existing.absent,
        differences=differences,
    )


def _state_lines(cluster: _Cluster, authorization: Authorization) -> Iterator[str]:
    yield from _section("Not deployed there", list(map(str, cluster.absent)))
    unhealthy = safeguards.unhealthy(cluster.view, cluster.present)
    yield from _section("Not healthy, so no drill would start", [workload.name for workload in unhealthy])
    yield from _section("Differences from the manifests", cluster.differences)
    if authorization.does(Activity.LEDGERS):
        yield from _heading("Reads the Secrets that the pods use")


def _probe_lines(cluster: _Cluster, authorization: Authorization) -> Iterator[str]:
    view = cluster.view
    if authorization.does(Activity.LEDGERS):
        stores = [store for store in object_stores(cluster.servers) if not safeguards.why_skipped(view, store.workload)]
        buckets = [f"{store.workload.name}: {own_name(authorization.consent, store)}" for store in stores]
        yield from _section("Creates a bucket, and an object of the same name in each bucket; undo: deleted", buckets)
    if authorization.does(Activity.PROBE):
        sources = (workload for workload in cluster.present if not why_not_probed_from(view, workload))
        pods = [full_name(pod) for workload in sources if (pod := probed_pod(view, workload))]
        yield from _heading("Creates the pods sim-stranger and sim-canary, and the NetworkPolicy sim-to-canary")
        yield from _section("Probes from an ephemeral container, whose entry stays until the pod is replaced", pods)


def _drill_lines(
    api: KubernetesApi, cluster: _Cluster, authorization: Authorization, options: LiveOptions
) -> Iterator[str]:
    drills = allowed_drills(chosen_drills(options.drills), authorization.consent)
    pdbs = read_pdbs(api, authorization.consent.namespaces if drills else ())
    paths, journey_lines = _journeys(api, cluster.inventory, authorization, options)
    processors = {processor for path in paths for processor in path.job_processors}
    survey = Survey(
        cluster.view,
        cluster.inventory,
        cluster.servers,
        pdbs,
        authorization.consent,
        job_processors=processors,
        journey_stores={store for path in paths for store in path.stores_without_client},
        config_maps=config_maps_of(api, cluster.present),
    )
    yield from journey_lines
    yield from _section("Does not run these CronJobs", [str(each.id) for each in cluster.inventory.scheduled])
    planned = plan(drills, survey, cluster.present, options.workloads)
    yield from plan_lines(planned, survey, authorization)
    if any(entry.targets for entry in planned):
        yield from request_lines(cluster.inventory, cluster.present, options)


def _journeys(
    api: KubernetesApi, inventory: Inventory, authorization: Authorization, options: LiveOptions
) -> tuple[list[JourneyPath], list[str]]:
    """The journeys that may be sent, and the lines about all journeys."""
    if not options.journeys:
        return [], []
    reach = Reach(read_surroundings(api, inventory, authorization.consent))
    allowed = []
    sent = []
    skipped = []
    for path in paths_of(options.journeys, inventory):
        destinations = reach.destinations(path)
        if refusal := refusal_of(destinations, authorization.consent):
            skipped.append(f"{path.journey.name}: {refusal.why}")
            skipped += [f"  {line}" for line in (*refusal.evidence, refusal.fix)]
        else:
            allowed.append(path)
            titles = dict.fromkeys(destination.title for destination in destinations)
            sent += [_journey_line(path), f"  may write to {', '.join(titles)}"]
    return allowed, _section("Sends these journeys; THEIR WRITES STAY", sent) + _section(
        "Skips these journeys", skipped
    )


def _journey_line(path: JourneyPath) -> str:
    return f"{path.journey.name}: {', '.join(map(str, path.journey.steps))}"


def plan_lines(planned: Sequence[Planned], survey: Survey, authorization: Authorization) -> Iterator[str]:
    """The test data that step 5 writes, and the pods that each drill hits or skips."""
    yield from _section(_ASKS, _asked_lines(planned, survey))
    if authorization.does(Activity.LEDGERS):
        yield from _section(
            "Writes test data; undo: deleted", _ledger_lines(servers_hit(planned, survey), authorization)
        )
        yield from _section(_WATCHES, [server.workload.name for server in servers_hit(planned, survey)])
    for entry in planned:
        drill = entry.drill
        lines = [_hit_line(target, effect_on(drill, survey, target.workload)) for target in entry.targets]
        lines += (_skip_line(workload, reason) for workload, reason in entry.skipped)
        yield from _section(f"Drill {drill.name!r}: {drill.does}; undo: {drill.undo}", lines)
    if any(entry.targets for entry in planned):
        yield from ("", "A pod that a drill has replaced is represented by its successor in the later ones.")
        yield "The run does less if a server does not show that its data survives, if a workload fails a drill,"
        yield "or if its labels, volumes or PDB change; never more."


def _asked_lines(planned: Sequence[Planned], survey: Survey) -> list[str]:
    hit = [target.workload for entry in planned for target in entry.targets]
    skipped = [workload for entry in planned for workload, _ in entry.skipped]
    asked = {workload.id: workload for workload in (*hit, *skipped) if needs_evidence(survey, workload)}
    return [f"{workload.id}: {', '.join(survey.ready_pod_names(workload))}" for workload in asked.values()]


def request_lines(inventory: Inventory, present: Sequence[Workload], options: LiveOptions) -> list[str]:
    """The paths that are requested during the drills."""
    programs = [
        workload
        for workload in present
        if is_program(workload, inventory) and not is_stand_in(workload.containers[0].image)
    ]
    routes = routes_of(inventory, programs, options)
    heading = (
        f"Sends GET requests during the drills, only to probe paths and --url: up to {MAX_REQUESTS_PER_S:g} a second"
    )
    return _section(heading, [f"{route.service.id}, port {route.port.number}: {route.path}" for route in routes])


def _ledger_lines(servers: Sequence[Server], authorization: Authorization) -> list[str]:
    lines = []
    for server in servers:
        is_disposable = authorization.consent.allows(Effect.CHANGES_USER_DATA, server.workload.namespace)
        if (ledger := server.store.ledger) and not server.obstacle and (is_disposable or tells_persistence(server)):
            suffix = own_suffix(authorization.consent, server.workload.namespace)
            lines.append(f"{server.workload.name}: {ledger.entries} in {ledger.place}, marked {suffix}")
    return lines


def _hit_line(target: DrillTarget, effect: Effect) -> str:
    pods = ", ".join(target.pods)
    if target.only_primary:
        pods = f"the primary among {pods}"
    line = f"hits {target.workload.id}: {pods}"
    if target.node:
        line += f" on {target.node}"
    if effect is Effect.CHANGES_USER_DATA:
        line += "; ITS DATA MAY BE LOST"
    return line


def _skip_line(workload: Workload, reason: Reason) -> str:
    line = f"skips {workload.id}: {reason.why}"
    if reason.unless_disposable:
        line += f" (unless --disposable {workload.namespace})"
    return line


def _load_lines(authorization: Authorization, options: LiveOptions) -> list[str]:
    if not (authorization.does(Activity.LOAD) and options.url):
        return []
    pods = ["sim-load-leader", *(f"sim-load-{number}" for number in range(1, (options.workers or 1) + 1))]
    return _section(f"Sends requests to {options.url} from pods that end by themselves", pods)


def _heading(text: str) -> list[str]:
    return ["", text]


def _section(heading: str, items: Sequence[str]) -> list[str]:
    """A heading with its items; nothing if there are none."""
    if not items:
        return []
    return [*_heading(heading), *(f"  {item}" for item in items)]

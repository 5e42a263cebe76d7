"""``--dry-run``: every pod that sim would touch in a shared cluster, every write, and how each is undone."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from sim.backends.effects import Effect
from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.drilled import Activity, is_stand_in
from sim.backends.kubernetes.probing.prober import full_name
from sim.backends.kubernetes.shared.cluster import Remit
from sim.backends.kubernetes.shared.preview import own_objects
from sim.manifests.discover.dependencies import is_program
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.result import Step
from sim.verify.cluster.existing_workloads import find_workloads, secrets_of
from sim.verify.cluster.view import View
from sim.verify.context import LiveOptions
from sim.verify.drills.drill import Target
from sim.verify.drills.exemptions import effect_on
from sim.verify.drills.plan import Planned, allowed_drills, plan, servers_hit
from sim.verify.drills.survey import Survey, read_pdbs
from sim.verify.drills.table import chosen_drills
from sim.verify.events.drill_facts import Reason
from sim.verify.observers import safeguards
from sim.verify.observers.buckets import object_stores, own_name
from sim.verify.observers.http_requests import MOST_PER_S
from sim.verify.observers.own_names import own_suffix
from sim.verify.observers.request_paths import routes_of
from sim.verify.steps.isolated import probed_pod, why_not_probed_from


def preview(inventory: Inventory, remit: Remit, steps: Sequence[Step], options: LiveOptions) -> list[str]:
    """Only reads."""
    api, stopping = KubernetesApi(Context(remit.consent.context)), threading.Event()
    try:
        view = View(Cache(api, stopping, tuple(remit.consent.namespaces)))
        view.wait_until_synced()
        return [
            *own_objects(api, remit),
            *_lines(api, view, inventory, remit, steps, options=replace(options, shared=remit)),
            *_load(remit, options),
        ]
    finally:
        stopping.set()


def _lines(
    api: KubernetesApi, view: View, inventory: Inventory, remit: Remit, steps: Sequence[Step], *, options: LiveOptions
) -> Iterator[str]:
    notes: list[str] = []
    found = find_workloads(inventory, view, remit.consent.namespaces, notes.append)
    inventory = found.inventory
    if remit.does(Activity.LEDGERS):  # a server's settings may be in one
        pods = [pod for each in inventory.workloads if each.id in found.present for pod in view.pods(each)]
        inventory = inventory.with_objects(secrets_of(api, pods))
    present = [each for each in inventory.workloads if each.id in found.present and each.replicas]
    servers = [each for each in inventory.servers if each.workload in present and not is_stand_in(each.container.image)]
    yield from _part("Not deployed there", [str(each) for each in found.absent])
    yield from _part(
        "Not healthy, so no drill would start", [each.name for each in safeguards.unhealthy(view, present)]
    )
    yield from _part("Differences from the manifests", notes)
    yield from _part("Reads the Secrets that the pods use", [""] * remit.does(Activity.LEDGERS))
    if Step.ISOLATED in steps:
        yield from _probes(view, remit, present, servers)
    if Step.SURVIVES in steps:
        drills = allowed_drills(chosen_drills(options.drills), remit.consent)
        pdbs = read_pdbs(api, remit.consent.namespaces if drills else ())
        survey = Survey(view, inventory, servers, pdbs, remit.consent)
        planned = plan(drills, survey, present, options.workloads)
        yield from plan_lines(planned, survey, remit)
        if any(each.targets for each in planned):
            yield from request_lines(inventory, present, options)


def request_lines(inventory: Inventory, present: Sequence[Workload], options: LiveOptions) -> list[str]:
    programs = [each for each in present if is_program(each, inventory) and not is_stand_in(each.containers[0].image)]
    routes = routes_of(inventory, programs, options)
    heading = f"Sends GET requests during the drills, only to probe paths and --url: up to {MOST_PER_S:g} a second"
    return _part(heading, [f"{each.service.id}, port {each.port.number}: {each.path}" for each in routes])


def _probes(view: View, remit: Remit, present: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    if remit.does(Activity.LEDGERS):
        stores = [each for each in object_stores(servers) if not safeguards.why_spared(view, each.workload)]
        written = [f"{each.workload.name}: {own_name(remit.consent, each)}" for each in stores]
        yield from _part("Creates a bucket, and an object of the same name in each bucket; undo: deleted", written)
    if remit.does(Activity.PROBE):
        sources = (each for each in present if not why_not_probed_from(view, each))
        probed = [full_name(pod) for each in sources if (pod := probed_pod(view, each))]
        yield from _part("Creates the pods sim-stranger and sim-canary, and the NetworkPolicy sim-to-canary", [""])
        yield from _part("Probes from an ephemeral container, whose entry stays until the pod is replaced", probed)


def plan_lines(planned: Sequence[Planned], survey: Survey, remit: Remit) -> Iterator[str]:
    servers = servers_hit(planned, survey) if remit.does(Activity.LEDGERS) else []
    suffix = partial(own_suffix, remit.consent)
    written = [
        f"{each.workload.name}: {own.entries} in {own.place}, marked {suffix(each.workload.namespace)}"
        for each in servers
        if (own := each.store.ledger) and not each.obstacle
    ]
    yield from _part("Writes test data; undo: deleted", written)
    for each in planned:
        drill = each.drill
        lines = [_target(target, effect_on(drill, survey, target.workload)) for target in each.targets]
        lines += (f"skips {one.id}: {why.why}{_lifted(one, why)}" for one, why in each.spared)
        yield from _part(f"Drill {drill.name!r}: {drill.does}; undo: {drill.undo}", lines)
    if any(each.targets for each in planned):
        yield from ("", "A pod that a drill has replaced is represented by its successor in the later ones.")
        yield "The run does less if a workload fails a drill, or its labels, volumes or PDB change; never more."


def _target(target: Target, effect: Effect) -> str:
    where = f" on {target.node}" * bool(target.node)
    risk = "; ITS DATA MAY BE LOST" * (effect is Effect.CHANGES_USER_DATA)
    return (
        f"hits {target.workload.id}: {'the primary among ' * target.only_primary}{', '.join(target.pods)}{where}{risk}"
    )


def _lifted(workload: Workload, reason: Reason) -> str:
    return f" (unless --disposable {workload.namespace})" * reason.unless_disposable


def _load(remit: Remit, options: LiveOptions) -> Iterator[str]:
    if remit.does(Activity.LOAD) and options.url:
        pods = ["sim-load-leader", *(f"sim-load-{n}" for n in range(1, (options.workers or 1) + 1))]
        yield from _part(f"Sends requests to {options.url} from pods that end by themselves", pods)


def _part(heading: str, items: Sequence[str]) -> list[str]:
    return ["", heading, *(f"  {item}" for item in items if item)] if items else []

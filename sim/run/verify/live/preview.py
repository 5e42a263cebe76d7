"""``--dry-run``: every pod that sim would touch in a shared cluster, every write, and how each is undone."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.drilled import Activity, is_stand_in
from sim.backends.kubernetes.probing.prober import full_name
from sim.backends.kubernetes.shared.cluster import Remit
from sim.backends.kubernetes.shared.preview import own_objects
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.run.verify.context import LiveOptions
from sim.run.verify.live import caution, disruptions
from sim.run.verify.live.finding import find_workloads
from sim.run.verify.live.isolating import probed_pod
from sim.run.verify.live.view import View


def preview(inventory: Inventory, remit: Remit, options: LiveOptions) -> list[str]:
    """Only reads."""
    api, stopping = KubernetesApi(Context(remit.consent.context)), threading.Event()
    try:
        view = View(Cache(api, stopping, tuple(remit.consent.namespaces)))
        view.wait_until_synced()
        return [*own_objects(api, remit), *_lines(inventory, remit, options, view)]
    finally:
        stopping.set()


def _lines(inventory: Inventory, remit: Remit, options: LiveOptions, view: View) -> Iterator[str]:
    notes: list[str] = []
    found = find_workloads(inventory, view, remit.consent.namespaces, notes.append)
    present = [each for each in found.inventory.workloads if each.id in found.present and each.replicas]
    drilled = [each for each in present if not caution.is_spared(view, each)]
    servers = [
        each for each in found.inventory.servers if each.workload in present and not is_stand_in(each.container.image)
    ]
    yield from _part("Not deployed there", [str(each) for each in found.absent])
    yield from _part("Not healthy, so no drill would start", [each.name for each in caution.unhealthy(view, present)])
    yield from _part("Spared", [each.name for each in present if each not in drilled])
    yield from _part("Differences from the manifests", notes)
    if remit.does(Activity.PROBE):
        probed = [full_name(pod) for each in present if (pod := probed_pod(view, each))]
        yield from _part("Creates the pods sim-stranger and sim-canary, and the NetworkPolicy sim-to-canary", [""])
        yield from _part("Probes from an ephemeral container, whose entry stays until the pod is replaced", probed)
    if remit.does(Activity.LEDGERS):
        written = [
            f"{each.workload.name}: {own.entries} in {own.place}" for each in servers if (own := each.store.ledger)
        ]
        yield from _part("Reads the pods' Secrets, and writes; undo: deleted", written)
    yield from _faults(remit, view, drilled, servers)
    if remit.does(Activity.LOAD) and options.url:
        pods = ["sim-load-leader", *(f"sim-load-{n}" for n in range(1, (options.workers or 1) + 1))]
        yield from _part(f"Sends requests to {options.url} from pods that end by themselves", pods)


def _faults(remit: Remit, view: View, drilled: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    def first_pods(workloads: Sequence[Workload]) -> list[str]:
        return [full_name(pod) for each in workloads for pod in view.ready_pods(each)[:1]]

    if remit.does(Activity.KILL):
        killed = first_pods([each for each in drilled if any(server.workload is each for server in servers)])
        yield from _part("Kills the server, from an ephemeral container; undo: the kubelet restarts it", killed)
    if remit.does(Activity.DRAIN):
        evictable = [each for each in drilled if each.id.kind != "DaemonSet"]
        node, on_node = disruptions.busiest_node(view, evictable, remit.consent.nodes.__contains__)
        evicted = [full_name(pod) for each in on_node for pod in view.pods(each) if pod["spec"].get("nodeName") == node]
        yield from _part(f"Cordons {node} and evicts; undo, stored first: {node} is uncordoned", evicted)
    if remit.does(Activity.DELETE):
        yield from _part("Deletes the pod, or its successor; undo: its controller replaces it", first_pods(drilled))
    if remit.does(Activity.ROLL_OUT):
        restarted = [each for each in drilled if disruptions.can_roll_out(view, each)]
        undos = [disruptions.rollout_undo(view.controller(each), "").what for each in restarted]
        yield from _part(f"Sets {disruptions.RESTARTED}; undo, stored first, if the rollout does not finish", undos)


def _part(heading: str, items: Sequence[str]) -> list[str]:
    return ["", heading, *(f"  {item}" for item in items if item)] if items else []

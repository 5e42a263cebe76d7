"""Why a drill leaves a workload in the user's cluster alone: its label, its data, a pending update or its PDB. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from sim.backends.effects import Effect
from sim.backends.kubernetes.resources import Object
from sim.manifests.discover.containers import read_containers
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.servers import servers_of
from sim.manifests.read.values import entries, mapping
from sim.servers.container import Mount
from sim.verify.cluster.mesh import PROXIES
from sim.verify.cluster.view import has_ended
from sim.verify.drills.drill import Drill
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import Loss, Reason
from sim.verify.observers.safeguards import why_spared

_TEMPORARY = ("emptyDir", "ephemeral")
_OF_ONE_NODE_OR_POD = frozenset({"hostPath", "csi"})
"""Volumes that outlast a container, but that a new pod may not get again."""


def effect_on(drill: Drill, survey: Survey, workload: Workload) -> Effect:
    """The drill's own, unless it puts the workload's data at risk."""
    return Effect.CHANGES_USER_DATA if any(_risks(drill, survey, workload)) else drill.effect


def reason_to_spare(drill: Drill, survey: Survey, workload: Workload) -> Reason | None:
    if drill.needs_own_nodes and not survey.own_nodes:
        return Reason("that needs sim's own nodes")
    if (own := drill.spares(survey, workload)) and not own.unless_disposable:
        return own
    if survey.consent:
        return _lacks_consent(drill, survey, workload)
    return None if survey.own_nodes else _has_a_replaced_volume(survey, workload)


def _has_a_replaced_volume(survey: Survey, workload: Workload) -> Reason | None:
    """``--deploy`` puts an emptyDir in the place of an inline volume, so a loss there would be sim's doing."""
    server = survey.server_of(workload)
    for volume in map(mapping, entries(workload.spec.get("volumes"))):
        if server and server.data and volume.get("name") == server.data.volume:
            for kind in volume.keys() - {"name", "persistentVolumeClaim", *_TEMPORARY}:
                return Reason(f"an emptyDir stands in for the {kind} volume that has its data")
    return None


def _lacks_consent(drill: Drill, survey: Survey, workload: Workload) -> Reason | None:
    if why := why_spared(survey.view, workload):
        return Reason(why)
    if not survey.allows(effect_on(drill, survey, workload), workload):
        undeclared = Reason("the drill may change its data or settings", unless_disposable=True)
        return max(_risks(drill, survey, workload), key=lambda each: each.loss is not None, default=undeclared)
    for pdb in survey.pdbs_of(workload):
        if not pdb.disruptions_allowed:
            blocks = pdb.never_allows and workload.id.kind != "DaemonSet"
            return Reason(f"its PodDisruptionBudget {pdb.name} allows no disruption", blocks_drains=blocks)
    return None


def _risks(drill: Drill, survey: Survey, workload: Workload) -> Iterator[Reason]:
    replaced = drill.facts.replaces_pod
    for pod in (each for each in survey.view.pods(workload) if not has_ended(each)):
        servers = _servers_in(pod, survey, workload)
        for server in servers:
            yield from _risks_of_server(server, replaced=replaced)
        if replaced:
            yield from _risks_of_others(pod, {each.container.name for each in servers} | PROXIES.keys())
    if replaced and _has_pending_update(survey.view.controller(workload)):
        yield Reason("a new pod would get the update that its strategy OnDelete holds back", unless_disposable=True)
    if (own := drill.spares(survey, workload)) and own.unless_disposable:
        yield own


def _servers_in(pod: Object, survey: Survey, workload: Workload) -> list[Server]:
    """As that pod runs them: an operator's pods, and those of an update that is held back, differ from the template."""
    containers = read_containers(workload.namespace, pod["spec"], workload.path, None, survey.sources)
    running = replace(
        workload, containers=tuple(each for each in containers if each.name not in PROXIES), spec=pod["spec"]
    )
    in_template = (each for each in survey.inventory.servers if each.workload.id == workload.id)
    return list({each.container.name: each for each in (*in_template, *servers_of(running, ()))}.values())


def _risks_of_server(server: Server, *, replaced: bool) -> Iterator[Reason]:
    store, data, settings = server.store, server.data, server.durability
    is_cache = settings.is_cache or (store.often_a_cache and settings.lost_in_crash is not None)

    def risk(why: str, fix: str = "", *path: str) -> Reason:
        """Only one with a ``fix`` is certain."""
        loss = Loss(server.container.name, fix, is_cache, path) if fix else None
        return Reason(why, unless_disposable=True, loss=loss)

    directory = f"the data directory of {store.title}, {server.data_path},"
    is_certain = server.has_no_persistent_volume and not server.data_path_is_guess
    pvc = f"Keep {server.data_path} on a PersistentVolumeClaim." if is_certain else ""
    if data is None:
        yield risk(f"{directory} is on no volume", pvc, "volumeMounts")
    elif replaced and (not data.persistent or data.kind in _OF_ONE_NODE_OR_POD):
        yield risk(f"{directory} is on the {data.kind} volume {data.volume}", pvc, "volumeMounts")
    elif replaced and (temporary := _temporary_mount(server)):
        yield risk(
            f"{store.title} may keep data in {temporary.path}, on the {temporary.kind} volume {temporary.volume}"
        )
    if setting := settings.lost_with_pod if replaced else settings.lost_in_crash:
        yield risk(setting.why, setting.fix if setting.is_certain else "")
    if not replaced and store.ledger is None:
        yield risk(f"sim does not know what {store.title} keeps only in memory")


def _temporary_mount(server: Server) -> Mount | None:
    """One in its data directory; anywhere, if that is a guess. The others are for sockets, logs and the like."""
    inside = "/" if server.data_path_is_guess else f"{server.data_path}/"
    mounts = (each for each in server.container.mounts if each.path.startswith(inside))
    return next((each for each in mounts if each.kind in _TEMPORARY), None)


def _risks_of_others(pod: Object, known: set[str]) -> Iterator[Reason]:
    """``kubectl drain`` refuses such a pod, too. What only an init container writes, it writes again."""
    spec = pod["spec"]
    local = {
        each["name"]: kind
        for each in spec.get("volumes", ())
        for kind in _TEMPORARY
        if kind in each and (each[kind] or {}).get("medium", "") == ""
    }
    sidecars = (each for each in spec.get("initContainers", ()) if each.get("restartPolicy") == "Always")
    for container in (each for each in (*spec["containers"], *sidecars) if each["name"] not in known):
        for mount in container.get("volumeMounts", ()):
            if mount["name"] in local and not mount.get("readOnly"):
                volume = f"the {local[mount['name']]} volume {mount['name']}"
                yield Reason(f"it may keep data in {mount['mountPath']}, on {volume}", unless_disposable=True)


def _has_pending_update(controller: Object) -> bool:
    status = controller.get("status") or {}
    outdated = status.get("replicas", 0) > status.get("updatedReplicas", 0)
    outdated |= status.get("currentNumberScheduled", 0) > status.get("updatedNumberScheduled", 0)
    return bool(outdated) and controller["spec"].get("updateStrategy", {}).get("type") == "OnDelete"

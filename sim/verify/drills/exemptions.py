"""Why a drill leaves a workload in the user's cluster alone: its label, its data, a pending update or its PDB. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from sim.cluster.resources import Object
from sim.manifests.discover.connections.dependencies import main_container
from sim.manifests.discover.containers import read_containers
from sim.manifests.discover.data_signs import sign_of_unkept_data
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries, mapping
from sim.stacks.effects import Effect
from sim.verify.cluster.mesh import PROXIES
from sim.verify.drills.data_risks import TEMPORARY, observed_risks, predicted_risks, settled_risks, unasked_risk
from sim.verify.drills.drill import Drill
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import Reason
from sim.verify.observers.safeguards import why_skipped
from sim.verify.observers.servers.persistence import ServerPod, as_in_template, running_pods, why_not_asked


def effect_on(drill: Drill, survey: Survey, workload: Workload) -> Effect:
    """The effect that needs consent: the drill's own, unless it puts the workload's data at risk."""
    return Effect.CHANGES_USER_DATA if any(_risks(drill, survey, workload)) else drill.effect


def reason_to_skip(drill: Drill, survey: Survey, workload: Workload) -> Reason | None:
    if drill.needs_own_nodes and not survey.own_nodes:
        return Reason("that needs sim's own nodes")
    if workload.id in survey.operators:
        return Reason("it has to fail its servers over during their drills")
    if (reason := drill.skip_reason(survey, workload)) and not reason.unless_disposable:
        return reason
    if survey.consent:
        return _lacks_consent(drill, survey, workload)
    return None if survey.own_nodes else _has_a_replaced_volume(survey, workload)


def _has_a_replaced_volume(survey: Survey, workload: Workload) -> Reason | None:
    """Skips a server whose inline data volume ``--deploy`` has made an emptyDir: a loss would be sim's doing."""
    server = survey.server_of(workload)
    for volume in map(mapping, entries(workload.spec.get("volumes"))):
        if server and server.data and volume.get("name") == server.data.volume:
            inline_kinds = volume.keys() - {"name", "persistentVolumeClaim", *TEMPORARY}
            if inline_kinds:
                return Reason(f"an emptyDir stands in for the {next(iter(inline_kinds))} volume that has its data")
    return None


def _lacks_consent(drill: Drill, survey: Survey, workload: Workload) -> Reason | None:
    if why := why_skipped(survey.view, workload):
        return Reason(why)
    if not survey.allows(effect_on(drill, survey, workload), workload):
        undeclared = Reason("the drill may change its data or settings", unless_disposable=True)
        return max(_risks(drill, survey, workload), key=lambda risk: risk.loss is not None, default=undeclared)
    for pdb in survey.pdbs_of(workload):
        if not pdb.disruptions_allowed:
            blocks = pdb.never_allows and workload.id.kind != "DaemonSet"
            return Reason(f"its PodDisruptionBudget {pdb.name} allows no disruption", blocks_drains=blocks)
    return None


def _risks(drill: Drill, survey: Survey, workload: Workload) -> Iterator[Reason]:
    """The ways in which the drill could cost the workload data, or change it."""
    replaced = drill.facts.replaces_pod
    for pod in running_pods(survey.view, workload):
        server_pods = survey.servers_in(pod, workload)
        for server_pod in server_pods:
            yield from _risks_of_server(survey, server_pod, replaced=replaced)
        if replaced:
            servers = {server_pod.container.name for server_pod in server_pods}
            yield from _risks_of_other_containers(pod, servers | PROXIES.keys())
            yield from _signs_of_data(survey, workload, pod, servers)
    if replaced and _has_pending_update(survey.view.controller(workload)):
        yield Reason("a new pod would get the update that its strategy OnDelete holds back", unless_disposable=True)
    if (reason := drill.skip_reason(survey, workload)) and reason.unless_disposable:
        yield reason


def _risks_of_server(survey: Survey, server_pod: ServerPod, *, replaced: bool) -> list[Reason]:
    """What its answer shows. Until it is asked, only the risks that no answer is expected to remove."""
    server = server_pod.server
    if why := why_not_asked(as_in_template(server, survey.inventory), survey.left_out):
        return [unasked_risk(server, why), *predicted_risks(server, replaced=replaced)]
    if survey.allows(Effect.CHANGES_USER_DATA, server.workload):
        return list(predicted_risks(server, replaced=replaced))
    if survey.answers is None:
        return list(settled_risks(server, replaced=replaced))
    return observed_risks(server_pod, survey.answers.get(server_pod.key), replaced=replaced)


def needs_evidence(survey: Survey, workload: Workload) -> bool:
    """Whether it has servers that sim asks before a drill."""
    if survey.allows(Effect.CHANGES_USER_DATA, workload) or why_skipped(survey.view, workload):
        return False
    pods = running_pods(survey.view, workload)
    servers = (server_pod.server for pod in pods for server_pod in survey.servers_in(pod, workload))
    return any(not why_not_asked(as_in_template(server, survey.inventory), survey.left_out) for server in servers)


def _risks_of_other_containers(pod: Object, exempt: set[str]) -> Iterator[Reason]:
    """The temporary volumes that the pod's containers can write to, apart from the ``exempt`` containers.

    ``kubectl drain`` refuses such a pod, too. What only an init container writes, it writes again.
    """
    spec = pod["spec"]
    kinds = _temporary_volumes_on_disk(spec)
    sidecars = [container for container in spec.get("initContainers", ()) if container.get("restartPolicy") == "Always"]
    for container in (*spec["containers"], *sidecars):
        if container["name"] in exempt:
            continue
        for mount in container.get("volumeMounts", ()):
            if mount["name"] in kinds and not mount.get("readOnly"):
                volume = f"the {kinds[mount['name']]} volume {mount['name']}"
                yield Reason(f"it may keep data in {mount['mountPath']}, on {volume}", unless_disposable=True)


def _signs_of_data(survey: Survey, workload: Workload, pod: Object, servers: set[str]) -> Iterator[Reason]:
    """The signs that a container other than the recognised ``servers`` has data which would go with the pod."""
    containers = read_containers(workload.namespace, pod["spec"], workload.path, None, survey.live_sources)
    for container in containers:
        if container.init or container.name in servers or container.name in PROXIES:
            continue
        # A recognised server explains what the pod looks like from outside.
        is_main = not servers and container.name == main_container(workload).name
        if sign := sign_of_unkept_data(container, survey.store_signs.get(workload.id, ()) if is_main else ()):
            why = f"its container {container.name} may hold data without a persistent volume: {sign}"
            yield Reason(why, unless_disposable=True)


def _temporary_volumes_on_disk(pod_spec: Object) -> dict[str, str]:
    """The name of each → its kind."""
    return {
        volume["name"]: kind
        for volume in pod_spec.get("volumes", ())
        for kind in TEMPORARY
        if kind in volume and (volume[kind] or {}).get("medium", "") == ""
    }


def _has_pending_update(controller: Object) -> bool:
    status = controller.get("status") or {}
    outdated = status.get("replicas", 0) > status.get("updatedReplicas", 0)
    outdated |= status.get("currentNumberScheduled", 0) > status.get("updatedNumberScheduled", 0)
    return bool(outdated) and controller["spec"].get("updateStrategy", {}).get("type") == "OnDelete"

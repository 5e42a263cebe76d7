"""What a release does, or fails to do, that its author may not have meant. The upgrade drill sees the same live."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from sim.facts import Facts
from sim.manifests.discover.connections.ingress_routes import route_rules
from sim.manifests.discover.connections.route_rules import PathMatch, RouteRule, Visit
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.left_volumes import application_successions
from sim.manifests.discover.model import Service, Workload
from sim.manifests.discover.successors import successions
from sim.manifests.discover.supplied import is_supplied
from sim.manifests.read.manifest_set import in_cluster
from sim.manifests.read.updates import is_helm_hook, is_made_anew
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, Value, parse_image
from sim.support.object_id import ObjectId
from sim.support.plain import at, mapping
from sim.support.wording import some
from sim.verify.checks.predicted.upgrade import PREFIX

REMOVES = Rule(
    f"{PREFIX}removes-what-served",
    Step.ACCEPTED,
    Severity.WARNING,
    "The release removes something that served",
    finds="With `--against`: a Service, a route or a workload of the old version is gone or has no pods, or a path "
    "that answered gives 404.",
    reason="Nothing fails in the release itself. Its clients, also those outside these manifests, notice first.",
    fix="Put it back, or accept this finding if nothing uses it any more.",
)
OLD_SETTINGS = Rule(
    f"{PREFIX}leaves-old-settings",
    Step.ACCEPTED,
    Severity.WARNING,
    "A changed setting reaches no running pod",
    promise="Changed settings reach the pods",
    finds="With `--against`: a variable, a `subPath` file or a server's configuration changes in a ConfigMap or a "
    "Secret, and no pod is replaced.",
    reason="The change has no effect until some later restart, and then on one pod at a time.",
    fix="Change the pod template with it: a checksum annotation, or a name with a hash.",
)
RECREATES = Rule(
    f"{PREFIX}recreates-object",
    Step.ACCEPTED,
    Severity.WARNING,
    "The release deletes an object and creates it again",
    finds="With `--against`: a workload, a Service or a PVC is deleted on the way, as a hook or by a forced sync.",
    reason="All its pods stop at once, or its address or its data is lost.",
    fix="Remove its hook or force annotation, so that it is updated in place.",
)
LASTING_KINDS = frozenset({"Deployment", "StatefulSet", "DaemonSet", "Service", "PersistentVolumeClaim"})
"""Those whose deletion users notice."""
_RELOADER = "reloader.stakater.com/"


@dataclass(frozen=True, slots=True)
class Removed:
    """``workloads``: those that served through it."""

    subject: ObjectId
    message: str
    workloads: tuple[ObjectId, ...]


def side_effect_results(old: Inventory, new: Inventory, elsewhere: Collection[ObjectId] | None) -> Iterator[Result]:
    """``elsewhere``: what the new side's other units have. None if not all of it could be read."""
    for removed in removed_by(old, new) if elsewhere is not None else ():
        if in_cluster(removed.subject) not in (elsewhere or ()):
            holder = new if removed.subject in new.objects else old
            yield REMOVES.failed(removed.subject, removed.message, place=holder.locate(removed.subject))
    old_workloads = {workload.id: workload for workload in old.workloads}
    for workload in new.workloads:
        earlier = old_workloads.get(workload.id)
        if earlier and _keeps_its_pods(workload, old, new) and (names := unread_changes(earlier, workload, new)):
            message = f"its pods keep the old {some(names)}: nothing replaces them"
            yield OLD_SETTINGS.failed(workload.id, message, place=new.locate(workload.id), facts=Facts.about(*names))
    for object_id, body in new.of(*LASTING_KINDS):
        is_changed = old.objects.get(object_id, body) != body
        if is_changed and is_made_anew(body) and not is_helm_hook(body) and _is_always_forced(body):
            yield RECREATES.failed(object_id, "its annotations have it deleted first", place=new.locate(object_id))


def _is_always_forced(body: Mapping[str, object]) -> bool:
    """Flux forces an update only if it is rejected."""
    return any(name.startswith("argocd.argoproj.io/") for name in _annotations(body))


def _annotations(body: Mapping[str, object]) -> Mapping[str, object]:
    return mapping(at(body, "metadata", "annotations"))  # type: ignore[arg-type]


def has_reloader(body: Mapping[str, object]) -> bool:
    return any(_RELOADER in key and str(value).lower() != "false" for key, value in _annotations(body).items())


def removed_by(old: Inventory, new: Inventory) -> Iterator[Removed]:
    """The Services, routes and workloads that serve in ``old``, and have no successor that does in ``new``."""
    services = {in_cluster(service.id): service for service in new.services}
    behind_a_service: set[ObjectId] = set()
    for service in old.services:
        serving = _serving(service)
        successor = services.get(in_cluster(service.id))
        behind_a_service.update(serving)
        if not serving or is_supplied(service.id) or service.id not in old.objects:
            continue
        names = some([workload.name for workload in serving])
        if successor is None:
            yield Removed(service.id, f"it led to {names}, and the new version does not have it", serving)
        elif not _serving(successor) and not successor.external_name:
            yield Removed(service.id, f"it led to {names}, and the new version has no pod for it", serving)
    yield from _removed_workloads(old, new, behind_a_service)
    yield from _removed_routes(old, new)


def _serving(service: Service) -> tuple[ObjectId, ...]:
    return tuple(workload.id for workload in service.workloads if _runs_for_good(workload))


def _runs_for_good(workload: Workload) -> bool:
    return bool(workload.replicas) and not workload.runs_to_completion and workload.id.kind != "CronJob"


def _removed_workloads(old: Inventory, new: Inventory, reported: Collection[ObjectId]) -> Iterator[Removed]:
    remaining = {in_cluster(workload.id) for workload in new.workloads if _runs_for_good(workload)}
    renamed = {earlier.id for earlier, _ in application_successions(old, new)}
    renamed |= {succession.old.workload.id for succession in successions(old, new) if succession.new.workload.replicas}
    added = [_programs_in(workload) for workload in new.workloads if workload.id not in old.objects]
    renamed |= {workload.id for workload in old.workloads if _programs_in(workload) in added}
    for workload in filter(_runs_for_good, old.workloads):
        is_known = workload.id in reported or workload.id in renamed or in_cluster(workload.id) in remaining
        if not (is_known or is_supplied(workload.id) or workload.created_for):
            what = "gives it no pod" if workload.id in new.objects else "does not have it"
            yield Removed(workload.id, f"it ran in the old version, and the new one {what}", (workload.id,))


def _programs_in(workload: Workload) -> list[tuple[str, str]]:
    return [(parse_image(container.image).repository, container.command_line) for container in workload.containers]


def _removed_routes(old: Inventory, new: Inventory) -> Iterator[Removed]:
    """A route to a Service that is gone as well has that Service's finding."""
    rules = route_rules(new)
    remaining = {(service.id.created_in, service.id.name) for service in new.services}
    by_source: dict[ObjectId, list[str]] = {}
    for rule in route_rules(old):
        has_backend = any((backend.namespace, backend.service) in remaining for backend in rule.backends)
        if has_backend and not any(_takes_over(other, rule) for other in rules):
            by_source.setdefault(rule.source, []).append(rule.host + rule.path)
    for source, routes in by_source.items():
        yield Removed(source, f"no route of the new version takes {some(list(dict.fromkeys(routes)))}", ())


def _takes_over(new: RouteRule, old: RouteRule) -> bool:
    if (new.host, new.path) == (old.host, old.path):
        return True
    is_plain = old.match in {PathMatch.EXACT, PathMatch.PREFIX}
    return new.takes(Visit(host=old.host, path=old.path or "/")) if is_plain else new.serves(old.host)


def _keeps_its_pods(workload: Workload, old: Inventory, new: Inventory) -> bool:
    before, after = old.objects[workload.id], new.objects[workload.id]
    is_the_same = at(before, "spec", "template") == at(after, "spec", "template")
    return _runs_for_good(workload) and is_the_same and not (has_reloader(after) or is_made_anew(after))


def unread_changes(old: Workload, new: Workload, inventory: Inventory) -> list[str]:
    """Names the settings that differ, and that a pod reads only when it starts. Other files are updated in place."""
    earlier = {container.name: container for container in old.containers}
    servers = {server.container.name for server in inventory.servers if server.workload.id == new.id}
    names = []
    for container in new.containers:
        if container.init or container.name not in earlier:
            continue
        before = _read_at_start(earlier[container.name], is_server=container.name in servers)
        after = _read_at_start(container, is_server=container.name in servers)
        names += [name for name in {**before, **after} if _differs(before.get(name), after.get(name))]
    return list(dict.fromkeys(names))


def _read_at_start(container: Container, *, is_server: bool) -> dict[str, Value]:
    fixed_paths = {mount.path for mount in container.mounts if mount.sub_path}
    files = {path: file for path, file in container.files.items() if path in fixed_paths}
    if is_server:
        files |= {path: file for path, file in container.files_in_use.items() if path.endswith((".conf", ".cnf"))}
    return {name: value for name, value in {**container.variables, **files}.items() if value.source}


def _differs(before: Value | None, after: Value | None) -> bool:
    """A value that only a cluster knows is not known to differ."""
    texts = [value.text for value in (before, after) if value]
    return None not in texts and (len(texts) == 1 or texts[0] != texts[1])

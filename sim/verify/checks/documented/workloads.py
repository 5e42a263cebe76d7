"""Compares two paired workloads, field by field."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial

from sim.facts import Facts, Problem
from sim.manifests.audit.storage_advice import persistence_fix
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.scaling import ScalingLimit, is_declared_cache, replica_obstacle
from sim.manifests.read.values import amount, entries
from sim.result import Place, Result, Severity
from sim.servers.discovered.container import Container, FieldPath, Value, parse_image, text_of
from sim.servers.discovered.store import TopologySection
from sim.servers.stores import OPERANDS
from sim.support.quantities import format_cpu, format_memory
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair, RunningWorkload
from sim.verify.checks.documented.rules import Sides, compared

_NO_BINARY_LOG = ("--skip-log-bin", "--disable-log-bin")


def workload_differences(pair: Pair, sides: Sides) -> Iterator[Result]:
    documented, found = pair.documented, pair.found
    subject = found.workload.id
    names = documented.workload.name, found.workload.name
    yield compared(rules.NAME, subject, "name", names, place=_place(found, sides, "metadata", "name"))
    yield from _image(pair, sides)
    yield _replicas(pair, sides)
    yield _limits(pair, sides)
    if documented.port is not None and found.port is not None:
        same = documented.port == found.port or (found.server is None and documented.port in found.container.ports)
        ports = str(documented.port), str(documented.port if same else found.port)
        yield compared(rules.PORTS, subject, "port", ports, place=_place_in_container(found, sides, "ports", 0))
    if subject.kind not in OPERANDS:  # its operator sets these
        yield from _probes(pair, sides)
        yield from _user_and_account(pair, sides)
    if documented.server and found.server:
        yield _storage(documented.server, found.server, found, sides)
        yield _credentials(found.server, found, sides)
        if found.section is TopologySection.DATABASE:
            yield from _schema_and_user(pair, found.server, sides)
            yield from _binary_log(pair, sides)


def _place(part: RunningWorkload, sides: Sides, *path: str | int) -> Place:
    return sides.found.locate(part.workload.id, *path)


def _place_in_container(part: RunningWorkload, sides: Sides, *path: str | int) -> Place:
    operated = part.workload.id.kind in OPERANDS  # which has image and resources directly in its spec
    return _place(part, sides, *(part.workload.path if operated else part.container.path), *path)


def _variable_path(container: Container, value: Value | None) -> FieldPath:
    """The path of the entry in ``env`` that gives this very value; empty if there is none."""
    names = {name for name, candidate in container.variables.items() if candidate is value}
    variables = enumerate(entries(container.spec.get("env")))
    return next((("env", index) for index, variable in variables if str(at(variable, "name")) in names), ())


def _image(pair: Pair, sides: Sides) -> Iterator[Result]:
    """Compares the software and its major or minor version, but not the patch release or the registry."""
    references = pair.documented.container.image, pair.found.container.image
    documented, found = map(parse_image, references)
    if documented.repository.startswith("sim/"):  # the topology need not name a service's image
        return
    same_version = not documented.line or f"{found.line}.".startswith(f"{documented.line}.")
    same = documented.name == found.name and same_version
    place = _place_in_container(pair.found, sides, "image")
    yield compared(rules.IMAGE, pair.found.workload.id, "image", references, same=same, place=place)


def _replicas(pair: Pair, sides: Sides) -> Result:
    """Compares the replicas. Fewer of a program are less capacity; fewer of a server are not the documented cluster."""
    documented, found = pair.documented.workload.replicas, pair.found.workload.replicas
    is_server = pair.found.server is not None
    is_broken = found < documented and (is_server or found == 0)
    return compared(
        rules.REPLICAS,
        pair.found.workload.id,
        "replicas",
        (str(documented), str(found)),
        same=found == documented if is_server else found >= documented,
        place=_place(pair.found, sides, "spec", "replicas"),
        severity=Severity.ERROR if is_broken else Severity.WARNING,
        extent={"replicas": abs(documented - found)},
        facts=Facts.about(replicas_of=[pair.found.workload.id]),
        fix=_replicas_fix(pair.found.workload, documented, sides),
    )


def _replicas_fix(workload: Workload, documented: int, sides: Sides) -> str:
    obstacle = replica_obstacle(sides.found, workload)
    needs_a_second_pod = workload.replicas < documented and documented > 1
    if obstacle and needs_a_second_pod and workload.id.kind not in OPERANDS:
        if obstacle.limit is ScalingLimit.SERVER:
            return f"Set up a replicated cluster of {documented}, as an operator does, or update the topology."
        return f"Move the data on {obstacle.what} to shared storage before you add pods, or update the topology."
    if workload.traits.is_autoscaled:
        return "Set its HPA's minReplicas to the documented number, or update the topology."
    return rules.REPLICAS.fix


def _limits(pair: Pair, sides: Sides) -> Result:
    documented, found = _limits_of(pair.documented), _limits_of(pair.found)
    # Only a limit that shrinks or goes makes things worse.
    extent = {
        resource: max(0.0, 1 - found[resource] / limit)
        for resource, limit in documented.items()
        if limit and limit != found[resource]
    }
    place = _place_in_container(pair.found, sides, "resources", "limits")
    both = _limits_text(documented), _limits_text(found)
    return compared(rules.LIMITS, pair.found.workload.id, "limits", both, same=not extent, place=place, extent=extent)


def _limits_of(part: RunningWorkload) -> dict[str, float]:
    """Its limits for memory and CPU; 0 for one that it lacks."""
    limits = at(part.container.spec, "resources", "limits")
    return {resource: amount(at(limits, resource)) or 0 for resource in ("memory", "cpu")}


def _limits_text(limits: Mapping[str, float]) -> str:
    texts = []
    if limits["memory"]:
        texts.append(format_memory(int(limits["memory"])))
    if limits["cpu"]:
        texts.append(f"{format_cpu(limits['cpu'])} CPU")
    return ", ".join(texts) or "none"


def _probes(pair: Pair, sides: Sides) -> Iterator[Result]:
    for kind in ("liveness", "readiness"):
        if pair.documented.container.spec.get(f"{kind}Probe"):
            presence = "present" if pair.found.container.spec.get(f"{kind}Probe") else "none"
            place = _place_in_container(pair.found, sides)
            subject, facts = pair.found.workload.id, Facts(probe=f"{kind}Probe")
            yield compared(rules.PROBES, subject, f"{kind} probe", ("present", presence), place=place, facts=facts)


def _user_and_account(pair: Pair, sides: Sides) -> Iterator[Result]:
    row = partial(compared, rules.POD_SECURITY, pair.found.workload.id)
    found = pair.found
    if _user(pair.documented) == "not root":
        place = _place(found, sides, *found.workload.path, "securityContext")
        fix = "Set securityContext.runAsNonRoot, with a runAsUser that the image supports."
        extent = {"root": float(_user(found) == "root")}
        yield row("user", ("not root", _user(found)), place=place, fix=fix, extent=extent)
    if pair.documented.workload.spec.get("serviceAccountName"):
        account = "default" if found.workload.spec.get("serviceAccountName") in (None, "default") else "named"
        fix = "Give each service a ServiceAccount, and name it in serviceAccountName."
        yield row("service account", ("named", account), place=_place(found, sides, *found.workload.path), fix=fix)


def _user(part: RunningWorkload) -> str:
    def setting(name: str) -> object:
        of_container = at(part.container.spec, "securityContext", name)
        return at(part.workload.spec, "securityContext", name) if of_container is None else of_container

    user = setting("runAsUser")
    if user == 0:
        return "root"
    return "not root" if user or setting("runAsNonRoot") is True else "the image's"


def _storage(documented: Server, found: Server, part: RunningWorkload, sides: Sides) -> Result:
    promised, volume = documented.data, found.data
    row = partial(
        compared, rules.STORAGE, found.workload.id, "storage", place=_place(part, sides, *_storage_path(found))
    )
    kind = volume.kind if volume else "no volume"
    if not (promised and promised.persistent):
        return row(("emptyDir", kind), same=True)
    if not (volume and volume.persistent):
        facts = Facts(problem=Problem.NO_PVC, data_directory=found.data_path, volume_type=volume.kind if volume else "")
        return row(
            ("persistent volume", kind), f"its data is in {found.data_path}", facts=facts, fix=_storage_fix(found)
        )
    # The topology gives a size for these two only.
    if (
        found.store.section in {TopologySection.BROKER, TopologySection.OBJECT_STORE}
        and promised.size_bytes
        and volume.size_bytes
    ):
        sizes = format_memory(promised.size_bytes), format_memory(volume.size_bytes)
        lacking = promised.size_bytes - volume.size_bytes
        fix = "Expand the PVC to the documented size, if its StorageClass allows that. A new one would start empty."
        return row(sizes, same=lacking <= 0, severity=Severity.WARNING, extent={"bytes": max(0, lacking)}, fix=fix)
    return row(("persistent volume", "persistent volume"))


def _storage_fix(server: Server) -> str:
    if is_declared_cache(server):
        return "It is set up as a cache that may evict any key: update the topology, or turn its persistence on first."
    return persistence_fix(server)


def _storage_path(server: Server) -> FieldPath:
    """The field that gives the server its data volume; its container, if there is none."""
    if operand := OPERANDS.get(server.workload.id.kind):
        return "spec", operand.storage_field
    for index, volume in enumerate(entries(server.workload.spec.get("volumes"))):
        if server.data and at(volume, "name") == server.data.volume:
            return (*server.workload.path, "volumes", index)
    return server.container.path


def _credentials(server: Server, part: RunningWorkload, sides: Sides) -> Result:
    """Checks that the server's passwords come from a Secret."""
    credentials = server.credentials
    passwords = [password for password in (credentials.root_password, credentials.password) if password is not None]
    exposed = next((password for password in passwords if not password.from_secret and password.text is not None), None)
    if exposed is not None:
        source = _source_of(exposed, server.container)
    elif passwords:
        source = "a Secret"
    else:
        source = "none"
    place = _place_in_container(part, sides, *_variable_path(server.container, exposed))
    return compared(rules.CREDENTIALS, server.workload.id, "password", ("a Secret", source), place=place)


def _source_of(exposed: Value, container: Container) -> str:
    if exposed.source is not None:
        return "a ConfigMap"
    is_in_command = any(exposed.text and exposed.text in text_of(word) for word in container.words)
    return "in the manifest" if is_in_command or _variable_path(container, exposed) else "the image's default"


def _schema_and_user(pair: Pair, server: Server, sides: Sides) -> Iterator[Result]:
    databases = sides.topology.databases.values()
    database = next((database for database in databases if database.deployment == pair.documented.workload.name), None)
    if database is None:
        return
    for what, documented, value in (
        ("schema", database.schema_name, server.credentials.database),
        ("database user", database.user, server.credentials.user),
    ):
        if value is not None and value.text is not None:
            place = _place_in_container(pair.found, sides, *_variable_path(server.container, value))
            yield compared(rules.DATABASE, server.workload.id, what, (documented, value.text), place=place)


def _binary_log(pair: Pair, sides: Sides) -> Iterator[Result]:
    backups = sides.topology.backups
    if backups and backups.point_in_time_recovery and _has_binary_log(pair.documented):
        both = "on", "on" if _has_binary_log(pair.found) else "off"
        place = _place_in_container(pair.found, sides, "args")
        yield compared(rules.BINARY_LOG, pair.found.workload.id, "binary log", both, place=place)


def _has_binary_log(part: RunningWorkload) -> bool:
    return all(word.text not in _NO_BINARY_LOG for word in part.container.words)

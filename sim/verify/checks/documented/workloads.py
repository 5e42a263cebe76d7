"""Compares two paired workloads, field by field."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from sim.facts import Facts, Problem
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Server
from sim.manifests.read.values import amount, entries
from sim.result import Place, Result, Severity
from sim.servers.container import Container, FieldPath, Value, parse_image
from sim.servers.kinds import OPERANDS
from sim.servers.store import Section
from sim.topology.quantities import format_cpu, format_memory
from sim.verify.checks.documented import rules
from sim.verify.checks.documented.pairs import Pair, Part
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
        yield compared(rules.PORTS, subject, "port", ports, place=_in_container(found, sides, "ports", 0))
    if subject.kind not in OPERANDS:  # its operator sets these
        yield from _probes(pair, sides)
        yield from _confinement(pair, sides)
    if documented.server and found.server:
        yield _storage(documented.server, found.server, found, sides)
        yield _credentials(found.server, found, sides)
        if found.section is Section.DATABASE:
            yield from _mysql(pair, found.server, sides)


def _place(part: Part, sides: Sides, *path: str | int) -> Place:
    return sides.found.locate(part.workload.id, *path)


def _in_container(part: Part, sides: Sides, *path: str | int) -> Place:
    operated = part.workload.id.kind in OPERANDS  # which has image and resources directly in its spec
    return _place(part, sides, *(part.workload.path if operated else part.container.path), *path)


def _variable_path(container: Container, value: Value | None) -> FieldPath:
    names = {name for name, each in container.variables.items() if each is value}
    written = enumerate(entries(container.spec.get("env")))
    return next((("env", index) for index, each in written if str(at(each, "name")) in names), ())


def _image(pair: Pair, sides: Sides) -> Iterator[Result]:
    """A patch release or another registry is the same line. The topology need not name a service's image."""
    wanted, given = pair.documented.container.image, pair.found.container.image
    one, other = parse_image(wanted), parse_image(given)
    if not one.repository.startswith("sim/"):
        same = one.name == other.name and (not one.line or f"{other.line}.".startswith(f"{one.line}."))
        place = _in_container(pair.found, sides, "image")
        yield compared(rules.IMAGE, pair.found.workload.id, "image", (wanted, given), same=same, place=place)


def _replicas(pair: Pair, sides: Sides) -> Result:
    """Fewer replicas of a program are less capacity; fewer of a server are no longer the documented cluster."""
    wanted, given = pair.documented.workload.replicas, pair.found.workload.replicas
    return compared(
        rules.REPLICAS,
        pair.found.workload.id,
        "replicas",
        (str(wanted), str(given)),
        same=given == wanted or (given > wanted and pair.found.server is None),
        place=_place(pair.found, sides, "spec", "replicas"),
        severity=Severity.ERROR if given < wanted and (pair.found.server or not given) else Severity.WARNING,
        extent={"replicas": abs(wanted - given)},
    )


def _limits(pair: Pair, sides: Sides) -> Result:
    texts, extent = [], {}
    limits = [
        {name: amount(at(part.container.spec, "resources", "limits", name)) for name in ("memory", "cpu")}
        for part in (pair.documented, pair.found)
    ]
    for own in limits:
        memory, cpu = own["memory"], own["cpu"]
        parts = [format_memory(int(memory)) if memory else "", f"{format_cpu(cpu)} CPU" if cpu else ""]
        texts.append(", ".join(filter(None, parts)) or "none")
    for name, wanted in limits[0].items():
        if wanted and wanted != (given := limits[1][name]):
            # Only a limit that shrinks or goes makes things worse.
            extent[name] = max(0.0, 1 - (given or 0) / wanted)
    place = _in_container(pair.found, sides, "resources", "limits")
    both = texts[0], texts[1]
    return compared(rules.LIMITS, pair.found.workload.id, "limits", both, same=not extent, place=place, extent=extent)


def _probes(pair: Pair, sides: Sides) -> Iterator[Result]:
    for kind in ("liveness", "readiness"):
        if pair.documented.container.spec.get(f"{kind}Probe"):
            given = "present" if pair.found.container.spec.get(f"{kind}Probe") else "none"
            place = _in_container(pair.found, sides)
            subject, facts = pair.found.workload.id, Facts(probe=f"{kind}Probe")
            yield compared(rules.PROBES, subject, f"{kind} probe", ("present", given), place=place, facts=facts)


def _confinement(pair: Pair, sides: Sides) -> Iterator[Result]:
    row = partial(compared, rules.POD_SECURITY, pair.found.workload.id)
    found = pair.found
    if _user(pair.documented) == "not root":
        place = _place(found, sides, *found.workload.path, "securityContext")
        mend = "Set securityContext.runAsNonRoot, with a runAsUser that the image supports."
        extent = {"root": float(_user(found) == "root")}
        yield row("user", ("not root", _user(found)), place=place, mend=mend, extent=extent)
    if pair.documented.workload.spec.get("serviceAccountName"):
        given = "default" if found.workload.spec.get("serviceAccountName") in (None, "default") else "named"
        mend = "Give each service a ServiceAccount, and name it in serviceAccountName."
        yield row("service account", ("named", given), place=_place(found, sides, *found.workload.path), mend=mend)


def _user(part: Part) -> str:
    def setting(name: str) -> object:
        own = at(part.container.spec, "securityContext", name)
        return at(part.workload.spec, "securityContext", name) if own is None else own

    user = setting("runAsUser")
    return "root" if user == 0 else "not root" if user or setting("runAsNonRoot") is True else "the image's"


def _storage(documented: Server, found: Server, part: Part, sides: Sides) -> Result:
    wanted, given = documented.data, found.data
    volumes = enumerate(entries(found.workload.spec.get("volumes")))
    index = next((index for index, each in volumes if given and at(each, "name") == given.volume), None)
    path: FieldPath = found.container.path if index is None else (*found.workload.path, "volumes", index)
    operand = OPERANDS.get(found.workload.id.kind)
    place = _place(part, sides, *(("spec", operand.storage_field) if operand else path))
    row = partial(compared, rules.STORAGE, found.workload.id, "storage", place=place)
    kind = given.kind if given else "no volume"
    if not (wanted and wanted.persistent):
        return row(("emptyDir", kind), same=True)
    if not (given and given.persistent):
        facts = Facts(problem=Problem.NO_PVC, data_directory=found.data_path, volume_type=given.kind if given else "")
        return row(("persistent volume", kind), f"its data is in {found.data_path}", facts=facts)
    # The topology gives a size for these two only.
    if found.store.section in {Section.BROKER, Section.OBJECT_STORE} and wanted.size_bytes and given.size_bytes:
        sizes, lacking = (
            (format_memory(wanted.size_bytes), format_memory(given.size_bytes)),
            wanted.size_bytes - given.size_bytes,
        )
        return row(sizes, same=lacking <= 0, severity=Severity.WARNING, extent={"bytes": max(0, lacking)})
    return row(("persistent volume", "persistent volume"))


def _credentials(server: Server, part: Part, sides: Sides) -> Result:
    given = [each for each in (server.credentials.root_password, server.credentials.password) if each is not None]
    exposed = next((each for each in given if not each.from_secret and each.text is not None), None)
    path = _variable_path(server.container, exposed)
    if exposed is None:
        source = "a Secret" if given else "none"
    elif exposed.source is not None:
        source = "a ConfigMap"
    else:
        written = path or any(exposed.text and exposed.text in (word.text or "") for word in server.container.words)
        source = "in the manifest" if written else "the image's default"
    place = _in_container(part, sides, *path)
    return compared(rules.CREDENTIALS, server.workload.id, "password", ("a Secret", source), place=place)


def _mysql(pair: Pair, server: Server, sides: Sides) -> Iterator[Result]:
    subject, container = server.workload.id, server.container
    database = next(
        (each for each in sides.topology.databases.values() if each.deployment == pair.documented.workload.name), None
    )
    if database is not None:
        given = server.credentials
        for what, wanted, value in (
            ("schema", database.schema_name, given.database),
            ("database user", database.user, given.user),
        ):
            if value is not None and value.text is not None:
                place = _in_container(pair.found, sides, *_variable_path(container, value))
                yield compared(rules.DATABASE, subject, what, (wanted, value.text), place=place)
    logs = [
        "off" if any(word.text in _NO_BINARY_LOG for word in part.container.words) else "on"
        for part in (pair.documented, pair.found)
    ]
    if logs[0] == "on" and sides.topology.backups and sides.topology.backups.point_in_time_recovery:
        yield compared(
            rules.BINARY_LOG, subject, "binary log", ("on", logs[1]), place=_in_container(pair.found, sides, "args")
        )

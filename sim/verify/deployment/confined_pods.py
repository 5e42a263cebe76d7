"""The changes of ``--deploy`` to a pod that the allow-list cannot make by dropping a field. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from contextlib import suppress

from sim.cluster.ephemeral import egress
from sim.cluster.probing.containers import NOBODY, PYTHON, source_of
from sim.cluster.resources import Object
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import Container, parse_image
from sim.support.plain import texts
from sim.verify.deployment.adaptations import mapping_at, mappings_in
from sim.verify.deployment.allow_list import DOWNWARD_PREFIX, POD_METADATA, VOLUME_SOURCES
from sim.verify.deployment.pruning import Pruner
from sim.verify.deployment.selected_labels import nested_fields

_ONE_METADATA_KEY = re.compile(r"metadata\.(?P<map>labels|annotations)\['(?P<key>.+)'\]")
_REQUIRED, _PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")


def keep_downward_values(template: Object, pruner: Pruner) -> None:
    """Copies each label and annotation that the pod reads, and that will be dropped, to an annotation of sim's.

    The pod then reads the same value from there, where no controller looks.
    """
    metadata = mapping_at(template, "metadata")
    copies: dict[str, str] = {}
    for field, reference in nested_fields(template.get("spec")):
        read = _ONE_METADATA_KEY.fullmatch(str(at(reference, "fieldPath")))
        if field != "fieldRef" or read is None:
            continue
        value = mapping_at(metadata, read["map"]).get(read["key"])
        if value is not None and pruner.allowed_below(read["key"], POD_METADATA[read["map"]]) is None:
            key = f"{DOWNWARD_PREFIX}value-{len(copies) + 1}"
            copies[key] = value
            reference["fieldPath"] = f"metadata.annotations['{key}']"
    if copies:
        metadata["annotations"] = mapping_at(metadata, "annotations") | copies


def replace_outside_volumes(pod: Object) -> Iterator[str]:
    """Makes an emptyDir of each volume whose source is not allowed. Yields each change."""
    for volume in mappings_in(pod.get("volumes")):
        sources = [key for key, value in volume.items() if key != "name" and value is not None]
        if sources and VOLUME_SOURCES.keys().isdisjoint(sources):
            del volume[sources[0]]
            volume["emptyDir"] = {}
            yield f"a {sources[0]} volume became an emptyDir: it could hold your data"


def pull_only_if_absent(pod: Object) -> bool:
    """Sets IfNotPresent where the pull policy is Always, also by default. Returns whether there was such a one."""
    containers = (*mappings_in(pod.get("initContainers")), *mappings_in(pod.get("containers")))
    pulling = [container for container in containers if _always_pulls(container)]
    for container in pulling:
        container["imagePullPolicy"] = "IfNotPresent"
    return bool(pulling)


def _always_pulls(container: Object) -> bool:
    if policy := container.get("imagePullPolicy"):
        return bool(policy == "Always")
    image = parse_image(str(container.get("image") or ""))
    return bool(image.name) and not image.digest and image.tag in {"", "latest"}


def narrow_pod_affinity(affinity: Object, run: str, namespaces: Collection[str]) -> None:
    """Limits its terms to the run's namespaces. Anti-affinity to others would keep your pods off a node."""
    for kind in ("podAffinity", "podAntiAffinity"):
        rules = mapping_at(affinity, kind)
        for strength in rules.keys() & {_REQUIRED, _PREFERRED}:
            remaining = []
            for entry in mappings_in(rules[strength]):
                term = entry if strength == _REQUIRED else mapping_at(entry, "podAffinityTerm")
                if _is_about(term, namespaces):
                    _narrow_term(term, run, namespaces)
                    remaining.append(entry)
            rules[strength] = remaining


def _is_about(term: Object, namespaces: Collection[str]) -> bool:
    """Whether the term can match pods in these namespaces. One that names none is about its own."""
    named = texts(term.get("namespaces"))
    return not named or term.get("namespaceSelector") is not None or any(name in namespaces for name in named)


def _narrow_term(term: Object, run: str, namespaces: Collection[str]) -> None:
    if named := texts(term.get("namespaces")):
        term["namespaces"] = [name for name in named if name in namespaces]
    if term.get("namespaceSelector") is not None:
        term["namespaceSelector"] = egress.within_run(term["namespaceSelector"], run)


def turn_into_stand_in(spec: Object, container: Container, workload: Workload, image: str) -> None:
    """Makes the container run the stand-in.

    On sim's own nodes admission does that; see :mod:`sim.cluster.nodes.admission`.
    """
    ports = [port.get("containerPort") for port in mappings_in(spec.get("ports")) if port.get("protocol") != "UDP"]
    ports += _turn_probes_into_tcp(spec)
    must_exit = not spec.get("restartPolicy") if container.init else workload.runs_to_completion
    program = source_of("sim.cluster.probing.in_pod.stand_in")
    numbers = sorted({str(port) for port in ports if isinstance(port, int)})
    spec["image"] = image
    spec["command"] = [*PYTHON, "pass"] if must_exit else [*PYTHON, program, *numbers]
    for key in ("args", "lifecycle", "imagePullPolicy"):
        spec.pop(key, None)
    if at(spec, "securityContext", "runAsNonRoot") or at(workload.spec, "securityContext", "runAsNonRoot"):
        user = at(workload.spec, "securityContext", "runAsUser") or NOBODY  # the image's own is root
        spec["securityContext"] = {"runAsUser": user} | mapping_at(spec, "securityContext")


def _turn_probes_into_tcp(spec: Object) -> list[object]:
    """Makes each probe with a port a TCP probe, and removes the others. Returns their ports."""
    ports = []
    for kind in _PROBES:
        probe = mapping_at(spec, kind)
        actions = [probe.pop(action) for action in ("httpGet", "grpc", "tcpSocket") if action in probe]
        with suppress(LookupError, TypeError):
            probe["tcpSocket"] = {"port": actions[0]["port"]}
            ports.append(actions[0]["port"])
        if "tcpSocket" not in probe:
            spec.pop(kind, None)
    return ports

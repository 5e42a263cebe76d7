"""Step 1's rule about charts that restart a workload each time they are rendered."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from sim.facts import Facts
from sim.manifests.read.manifest_set import FieldPath, Manifest, ManifestSet
from sim.manifests.read.renderings import in_pod_template
from sim.manifests.read.updates import hooks_of
from sim.result import Details, Place, Result, Rule, Severity, Step
from sim.support.marked_yaml import Plain
from sim.support.plain import at, entries, mapping, texts
from sim.support.wording import listed

RENDERS_DIFFERENTLY = Rule(
    "rendering-restarts-pods",
    Step.ACCEPTED,
    Severity.WARNING,
    "Each rendering of a chart restarts a workload",
    finds="Two renderings of a chart with the same values differ in a pod template, for example in the checksum of a "
    "generated password. Values that the chart keeps with `lookup` do not count, except under Argo CD, which has no "
    "`lookup`. There it is an error, or a warning if `ignoreDifferences` hides the field and a sync still applies it.",
    reason="Every upgrade or sync replaces the pods although nothing has changed. Argo CD finds the Application out of "
    "sync whenever it renders the chart again.",
    fix="Give the generated value in the chart's values or in an existing Secret, or keep it with lookup.",
)
_UNDER_ARGO_CD = "Give the generated value in the Application's values or in an existing Secret: Argo CD has no lookup."
_RESPECTED = "RespectIgnoreDifferences=true"
_ROLLED_OUT = frozenset({"Deployment", "StatefulSet", "DaemonSet"})
_JQ_NAME = re.compile(r'\.([A-Za-z_]\w*)|\.?\[?"([^"]*)"\]?')


def rendering_results(manifests: ManifestSet, base: Path) -> Iterator[Result]:
    """Finds the workloads whose pod template differs between two renderings."""
    for manifest in filter(_is_rolled_out, manifests.manifests.values()):
        fields = in_pod_template(manifest.changing_fields())
        application = manifest.application
        compared = [path for path in fields if not _is_ignored(path, manifest)]
        if application and _RESPECTED in texts(at(application.data, "spec", "syncPolicy", "syncOptions")):
            fields = compared
        if not fields:
            continue
        location = manifest.locate(*fields[0])
        names = listed(map(_name_of, fields))
        details: Details = {"place": Place(location.relative_to(base), location.line), "facts": Facts.about(names)}
        when = "each upgrade"
        if application:
            when = f"each sync of Application {application.id.name}"
            details |= {"fix": _UNDER_ARGO_CD, "severity": Severity.ERROR if compared else Severity.WARNING}
        message = f"each rendering gives its pod template another {names}, so {when} restarts it"
        yield RENDERS_DIFFERENTLY.failed(manifest.id, message, *_generated_keys(manifest, manifests), **details)


def _is_rolled_out(manifest: Manifest) -> bool:
    """Whether a change of its pod template replaces pods that are meant to stay."""
    spec = mapping(manifest.data.get("spec"))
    has_pods = spec.get("replicas") != 0 and at(spec, "updateStrategy", "type") != "OnDelete"
    return manifest.id.kind in _ROLLED_OUT and has_pods and not hooks_of(manifest.data)


def _name_of(path: FieldPath) -> str:
    """The key of an annotation or a label, and otherwise the path in the pod template."""
    if path[2:3] == ("metadata",) and path[4:]:
        return f"{str(path[3]).removesuffix('s')} {path[4]}"
    return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in path[2:]).removeprefix(".") or "content"


def _generated_keys(workload: Manifest, manifests: ManifestSet) -> Iterator[str]:
    """The keys in its chart's Secrets and ConfigMaps that differ too. One of them is usually the cause."""
    for holder in manifests.manifests.values():
        if holder.part == workload.part and holder.id.kind in {"Secret", "ConfigMap"}:
            keys = [str(path[1]) for path in holder.changing_fields() if path[1:] and path[0] != "metadata"]
            if keys:
                yield f"{holder.id.kind} {holder.id.name} gets another {listed(keys)} each time"


def _is_ignored(path: FieldPath, manifest: Manifest) -> bool:
    """Whether the ``ignoreDifferences`` of its Application cover that field."""
    rules = entries(at(manifest.application.data, "spec", "ignoreDifferences")) if manifest.application else []
    keys = tuple(map(str, path))
    prefixes = (prefix for rule in map(mapping, rules) if _selects(rule, manifest) for prefix in _ignored_paths(rule))
    return any(keys[: len(prefix)] == tuple(prefix) for prefix in prefixes)


def _selects(rule: Mapping[str, Plain], manifest: Manifest) -> bool:
    object_id = manifest.id
    is_of_kind = fnmatchcase(object_id.group, str(rule.get("group") or "")) and fnmatchcase(
        object_id.kind, str(rule.get("kind"))
    )
    names = {"name": object_id.name, "namespace": object_id.created_in}
    return is_of_kind and all(rule.get(key) in (None, "", name) for key, name in names.items())


def _ignored_paths(rule: Mapping[str, Plain]) -> Iterator[Sequence[str]]:
    """A jq expression counts for all below its leading keys, since sim does not evaluate its filters."""
    for pointer in texts(rule.get("jsonPointers")):
        yield [key.replace("~1", "/").replace("~0", "~") for key in pointer.split("/")[1:]]
    for expression in texts(rule.get("jqPathExpressions")):
        keys, position = [], 0
        while name := _JQ_NAME.match(expression.strip(), position):
            keys.append(name[1] or name[2])
            position = name.end()
        yield keys

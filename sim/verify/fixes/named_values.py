"""Names the values of a chart with which the user can follow a finding's advice."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from sim.errors import BadInput
from sim.manifests.discover.model import Workload
from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.files import document_texts
from sim.manifests.read.manifest_set import FieldPath, Location, Manifest, Release
from sim.manifests.read.value_trials import Rendering, ValueTrials
from sim.manifests.read.values import selector
from sim.manifests.units.finding import Unit
from sim.manifests.workloads import WORKLOADS
from sim.result import ChartValue, Result, StepRun, all_results, has_live_step
from sim.support.plain import labels, walk
from sim.support.redaction import GATE
from sim.verify.fixes.change import value_at
from sim.verify.fixes.value_search import Field, Subject, ValueSearch
from sim.verify.saved.model import NamedValues

_RENDERINGS_IN_STEP_1, _RENDERINGS_AFTER_LIVE_STEPS = 4, 30
"""For one release. A number, and no time limit, so that the advice is the same on a busy machine."""
_MOST_RELEASES = 12


@dataclass(frozen=True, slots=True)
class _Addition:
    """Something that charts commonly have a switch for. ``amount`` counts how many of it a workload has."""

    what: str
    called: re.Pattern[str]
    amount: Callable[[Subject, Rendering], int]


def _pdbs(subject: Subject, rendering: Rendering) -> int:
    template = WORKLOADS[subject.rendered.id.kind].template
    pod_labels = labels(value_at(subject.data_in(rendering), (*template, "metadata", "labels")))
    selectors = (value_at(pdb.data, ("spec", "selector")) for pdb in rendering.of_kind("PodDisruptionBudget"))
    return sum(selector(each).matches(pod_labels) for each in selectors if each)


def _pvcs(subject: Subject, rendering: Rendering) -> int:
    paths = (path for path, _ in walk(subject.data_in(rendering)))
    return sum(path[-1:] == ("claimName",) or path[-2:-1] == ("volumeClaimTemplates",) for path in paths)


_PDB = _Addition("a PodDisruptionBudget", re.compile(r"pdb|disruptionbudget", re.IGNORECASE), _pdbs)
_PVC = _Addition("a PVC", re.compile(r"persist|storage|pvc", re.IGNORECASE), _pvcs)
_ADDITIONS: Mapping[str, _Addition] = {
    "single-point-of-failure": _PDB,
    "service-interrupted": _PDB,
    "data-not-persistent": _PVC,
    "files-lost": _PVC,
}
"""By the rule whose advice is to add it."""
_CONTAINER_FIELDS: Mapping[str, str] = {
    "readiness-probe-missing": "readinessProbe",
    "traffic-before-ready": "readinessProbe",
    "liveness-before-start": "startupProbe",
    "requests-dropped": "lifecycle",
}
"""By the rule whose advice is about that field, although its place is another."""


@dataclass(frozen=True, slots=True)
class _Use:
    """A ``ChartValue`` before it is spelt."""

    path: FieldPath
    purpose: str
    set_to: bool | None = None


@dataclass(frozen=True, slots=True, eq=False)
class _Finding:
    """``manifest`` has the field at the result's place."""

    result: Result
    unit: Unit
    manifest: Manifest
    release: Release

    @property
    def workload(self) -> Workload | None:
        return next((each for each in self.unit.inventory.workloads if each.id == self.manifest.id), None)

    @property
    def fields(self) -> list[FieldPath]:
        """Those that it is about. A whole object, pod or container is set by too many values to name one."""
        path, workload = self.result.place.path, self.workload
        containers = [container.path for container in workload.containers] if workload else []
        if key := _CONTAINER_FIELDS.get(self.result.rule.name):
            at_place = [container for container in containers if path[: len(container)] == container]
            meant = at_place or [container for container in containers if "containers" in container]
            return [(*meant[0], key)] if len(meant) == 1 else []
        is_whole = path in {(), ("metadata", "name"), *containers} or path[-1] == "spec"
        return [] if is_whole else [path]

    @property
    def addition(self) -> _Addition | None:
        addition = _ADDITIONS.get(self.result.rule.name) if self.manifest.id.kind in WORKLOADS else None
        is_server = any(server.workload.id == self.manifest.id for server in self.unit.inventory.servers)
        needs_replication = is_server and self.result.rule.name == "single-point-of-failure"
        return None if needs_replication else addition


def named_values(units: Sequence[Unit], runs: Sequence[StepRun]) -> tuple[NamedValues, ...]:
    """The values for the errors and warnings on objects of charts. The worst come first, since renderings are few."""
    by_release: dict[int, list[_Finding]] = defaultdict(list)
    for finding in sorted(_findings(units, all_results(runs)), key=lambda finding: finding.result.severity.rank):
        by_release[id(finding.release)].append(finding)
    is_live = has_live_step(run.step for run in runs)
    most_renderings = _RENDERINGS_AFTER_LIVE_STEPS if is_live else _RENDERINGS_IN_STEP_1
    named: list[NamedValues] = []
    for findings in list(by_release.values())[:_MOST_RELEASES]:
        # The advice is right without the names, so a chart that cannot be rendered again is no error.
        with suppress(BadInput, OSError), findings[0].release.trials() as chart:
            if chart and (trials := ValueTrials.of(chart)):
                named += _named_in_release(findings, ValueSearch(trials, most_renderings))
    return tuple(named)


def _findings(units: Sequence[Unit], results: Sequence[Result]) -> Iterator[_Finding]:
    manifests: dict[tuple[str, str], tuple[Unit, Manifest]] = {}
    for unit in units:
        manifests |= {(unit.name, str(known)): (unit, manifest) for known, manifest in unit.manifests.manifests.items()}
    for result in results:
        unit_name = result.units[0] if result.units else units[0].name
        if result.needs_chart_values and (found := manifests.get((unit_name, result.place.rendered))):
            unit, manifest = found
            if manifest.release:
                yield _Finding(result, unit, manifest, manifest.release)


def _named_in_release(findings: Sequence[_Finding], search: ValueSearch) -> Iterator[NamedValues]:
    subjects = {}
    fields: list[Field] = []
    for finding in findings:
        if subject := _subject(finding.manifest, search.trials):
            subjects[finding] = subject
            fields += (Field(subject, path) for path in finding.fields)
    sources = search.sources_of(fields)
    uses = {finding: list(_corrections(finding, subject, search, sources)) for finding, subject in subjects.items()}
    # An object's own switch helps least, so it gets the renderings that are left.
    for finding, subject in subjects.items():
        # A PDB or an Ingress may be unwanted. To switch off a workload is seldom the answer.
        is_last_resort = not (uses[finding] or finding.fields or finding.result.was_measured)
        if (finding.workload is None or is_last_resort) and (switch := search.switch_of_object(subject)):
            uses[finding].append(_Use(switch, f"for the {finding.manifest.id.kind} itself"))
    for finding, own_uses in uses.items():
        values = [
            ChartValue(_dotted(use.path), use.purpose, _file_for(use.path, finding, search.trials), use.set_to)
            for use in own_uses
        ]
        # The key of a mapping may be a secret itself.
        if public := tuple(value for value in values if GATE.redact(str(value)) == str(value)):
            yield NamedValues.of(finding.result, public)


def _corrections(
    finding: _Finding, subject: Subject, search: ValueSearch, sources: Mapping[Field, Sequence[FieldPath]]
) -> Iterator[_Use]:
    """The values that add what the finding's advice asks for, and those that set its fields."""
    addition = finding.addition
    if addition and (switch := search.switch_that_adds(subject, addition.called, addition.amount)):
        yield _Use(switch, f"for {addition.what}", set_to=True)
    for path in finding.fields:
        wanted = Field(subject, path)
        keys = [key for key in path if isinstance(key, str)]
        telling_keys = [key for key in keys if key not in {"name", "value"}] or keys
        purpose = f"for {telling_keys[-1]}"
        if switch := search.switch_of_field(wanted):
            is_missing = value_at(subject.rendered.data, path) is None
            yield _Use(switch, purpose, set_to=True if is_missing else None)
        else:
            yield from (_Use(source, purpose) for source in sources[wanted])


def _subject(manifest: Manifest, trials: ValueTrials) -> Subject | None:
    """None unless exactly one object of the rendering has its name."""
    rendered = [parsed for parsed in trials.unchanged.of_kind(manifest.id.kind) if parsed.id.name == manifest.id.name]
    return Subject(rendered[0], _template_at(manifest.locate())) if len(rendered) == 1 else None


def _template_at(location: Location) -> str:
    """The document with that line, after the actions of earlier ones: its condition may begin there."""
    if "templates" not in location.file.parts:
        return ""
    lines = text_of(location.file).split("\n")
    earlier = (line for line in lines[: location.line - 1] if "{{" in line and not line.startswith("kind:"))
    own = document_texts("\n".join(lines[location.line - 1 :]))[0]
    return "\n".join((*earlier, own))


def _dotted(path: FieldPath) -> str:
    """As ``--set`` takes it."""
    return ".".join(str(key).replace(".", r"\.") for key in path)


def _file_for(path: FieldPath, finding: _Finding, trials: ValueTrials) -> str:
    """The last values file that has the value, or else the last. None if a setting may override it."""
    files = finding.release.values
    if not files or len(finding.result.units) > 1 or str(path[-1]) in trials.chart.settings:
        return ""
    with_value = [file for file in files if value_at(document_of(file).data, path) is not None]
    return Location((with_value or files)[-1]).relative_to(finding.unit.base)

"""Lowers the severity of a finding for what is known of its unit, and says why."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property
from pathlib import Path

from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.read.chart_values import text_of
from sim.manifests.read.manifest_set import Manifest
from sim.manifests.read.ownership import is_published, is_sample_application, why_copied
from sim.manifests.read.pipelines import AccountCreation, ImageTagging
from sim.manifests.read.preconditions import is_api_asked_for
from sim.manifests.read.recognising import environment_named
from sim.manifests.read.repository import CHART_FILE, Repository
from sim.manifests.units.finding import Unit
from sim.manifests.units.part import variant_of
from sim.result import Result, Severity, Step
from sim.support.plain import at, texts
from sim.verdict import Status

_ABOUT_ACCOUNTS = frozenset(
    {"secret-in-manifest", "password-literal", "server-password-weak", "client-is-administrator"}
)
_ABOUT_VALUES = _ABOUT_ACCOUNTS | {"placeholder-value", "image-not-pinned"}
"""The rules about what the installer of a chart replaces."""
_ABOUT_DESIGN = frozenset(
    {"role-too-wide", "binding-without-pods", "container-privileged", "port-undeclared", "selects-job", "shared-pods"}
    | {"server-warning", "affinity-without-pods"}
)
"""The rules about what only the authors of an add-on can decide."""
_OF_ADD_ONS = frozenset({"CustomResourceDefinition", "IngressClass", "APIService", "CSIDriver"})


class Weighing:
    """Weighs the results of step 1 for these units, which are all that are verified."""

    def __init__(self, units: Sequence[Unit]) -> None:
        self._units = {unit.name: _Surroundings(unit, units) for unit in units}

    def weighed(self, result: Result, in_units: Sequence[tuple[Unit, Result]]) -> Result:
        """An error may become a warning, and a warning a note.

        There must be a reason ``in_units``: in each that has the result, perhaps for an object of another namespace.
        """
        if result.status is not Status.FAIL or result.rule.step is not Step.ACCEPTED:
            return result
        if result.severity.is_error:
            severity, why = Severity.WARNING, _Surroundings.why_in_doubt
        elif result.severity is Severity.WARNING:
            severity, why = Severity.NOTE, _Surroundings.why_expected
        else:
            return result
        reasons = [why(self._units[unit.name], own) for unit, own in in_units]
        return replace(result, severity=severity, evidence=(*result.evidence, reasons[0])) if all(reasons) else result


@dataclass(frozen=True)
class _Surroundings:
    """What a repository tells of one of its ``units``."""

    unit: Unit
    units: Sequence[Unit]

    def why_in_doubt(self, error: Result, /) -> str:
        """Why the error may come from rendering without a cluster; empty if there is no such reason."""
        manifest, version = self._manifests.get(error.subject), error.facts.api_version
        is_chosen = manifest and manifest.release and version and is_api_asked_for(manifest.part, version)
        return f"its chart asks the cluster for {version}, which helm assumes offline" if is_chosen else ""

    def why_expected(self, warning: Result, /) -> str:
        """Why the warning is probably meant; empty if there is no such reason."""
        return next(self._reasons_to_expect(warning), "")

    def _reasons_to_expect(self, warning: Result) -> Iterator[str]:
        rule = warning.rule.name
        if self._is_beside_the_real_one:
            yield "expected: the unit is not the one for production"
        manifest = self._manifests.get(warning.subject)
        if manifest is None:
            return
        if rule in _ABOUT_VALUES and _has_sample_values(manifest) and not _is_fixed_by_template(warning, manifest):
            yield "expected: it is a value of the chart's own, which an installation replaces"
        if rule in _ABOUT_ACCOUNTS and self._is_sample:
            yield "expected: the README calls this a sample application"
        if rule in _ABOUT_DESIGN and (manifest.file or manifest.part) in self._add_ons:
            yield "expected: it is part of an operator or another add-on"
        if rule in _ABOUT_DESIGN | _ABOUT_VALUES and (why := self._why_copied(manifest.locate().file)):
            yield f"expected: {why}"
        if rule == "image-not-pinned" and self._tagging.sets_tag(warning.facts.values[0], manifest.id.name):
            yield "expected: a script of the repository sets its tag"
        if rule == "reference-missing" and self._is_account_of_a_script(warning):
            yield "expected: Terraform or a script of the repository creates ServiceAccounts"
        if rule == "namespace-missing" and self._is_created_elsewhere(manifest.id.namespace):
            yield "expected: an add-on or a GitOps object creates that namespace"

    @cached_property
    def _manifests(self) -> Mapping[str, Manifest]:
        return {str(object_id): manifest for object_id, manifest in self.unit.manifests.manifests.items()}

    @cached_property
    def _why_copied(self) -> Callable[[Path], str]:
        """Asks the file system once for each file, however many warnings are about it."""
        return cache(why_copied)

    @cached_property
    def _root(self) -> Path:
        return Repository.around(self.unit.manifests.read[0].part).root

    @cached_property
    def _tagging(self) -> ImageTagging:
        return ImageTagging(self._root)

    @cached_property
    def _is_sample(self) -> bool:
        return is_sample_application(self._root)

    @cached_property
    def _add_ons(self) -> set[Path]:
        """The files and charts that extend the cluster, as the release bundle of an operator does."""
        return {
            manifest.file or manifest.part for manifest in self._manifests.values() if manifest.id.kind in _OF_ADD_ONS
        }

    @cached_property
    def _is_beside_the_real_one(self) -> bool:
        """Whether it is for development, a base, or a chart's bare defaults, and another unit is what users get."""
        unit = self.unit
        others = [other for other in self.units if other is not unit and not other.is_for_development]
        if unit.is_for_development:
            names = _workload_names(unit)
            return any(other.is_production or not names.isdisjoint(_workload_names(other)) for other in others)
        if not unit.is_deployed and any(path.name in {"base", "bases"} for path in unit.paths):
            return any(other.is_production for other in others) and not unit.environment
        is_bare = not unit.values and not unit.is_deployed and all((path / CHART_FILE).is_file() for path in unit.paths)
        return is_bare and any(other.is_production and other.paths == unit.paths for other in others)

    @cached_property
    def _accounts(self) -> AccountCreation:
        return AccountCreation(self._root)

    def _is_account_of_a_script(self, warning: Result) -> bool:
        """Not if the manifests have one that is probably meant."""
        kind, _, name = warning.facts.referenced.partition(" ")
        if kind != "ServiceAccount" or warning.facts.values:
            return False
        written = (manifest.id.name for manifest in self._manifests.values() if manifest.id.kind == kind)
        return not misspelling_of(name, written) and self._accounts.creates(name)

    def _is_created_elsewhere(self, namespace: str) -> bool:
        return namespace.endswith("-system") or namespace in map(_namespace_created_by, self._all_manifests())

    def _all_manifests(self) -> Iterator[Manifest]:
        return (manifest for unit in self.units for manifest in unit.manifests.read)


def _workload_names(unit: Unit) -> set[str]:
    return {workload.name for workload in unit.inventory.workloads}


def _namespace_created_by(manifest: Manifest) -> object:
    """The namespace that an Application or a HelmRelease creates for itself; None for any other object."""
    spec = manifest.data.get("spec")
    if "CreateNamespace=true" in texts(at(spec, "syncPolicy", "syncOptions")):
        return at(spec, "destination", "namespace")
    return at(spec, "targetNamespace") if at(spec, "install", "createNamespace") else None


def _has_sample_values(manifest: Manifest) -> bool:
    """Whether a chart renders it with nothing but the values that it comes with, and others install that chart."""
    release, chart = manifest.release, manifest.part
    if release is None or release.has_settings:
        return False
    are_samples = all(file.is_relative_to(chart) and not environment_named(variant_of(file)) for file in release.values)
    return are_samples and is_published(chart)


def _is_fixed_by_template(warning: Result, manifest: Manifest) -> bool:
    """Whether it is about an image that no value can replace."""
    if warning.rule.name != "image-not-pinned":
        return False
    written = re.compile(rf"""image:\s*["']?{re.escape(warning.facts.values[0])}["']?\s*$""", re.MULTILINE)
    return bool(written.search(text_of(manifest.locate().file)))

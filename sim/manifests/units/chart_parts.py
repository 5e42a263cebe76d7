"""The variants of a chart: with each of its values files, and as the repository's scripts install it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.read.charts import CHART_FILE, DEFAULT_RELEASE, ChartOptions, read_chart
from sim.manifests.read.installers import Installation, installations_of
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.paths import in_namespace
from sim.manifests.read.pipelines import helmfile_of
from sim.manifests.read.recognising import environment_in, environment_named
from sim.manifests.read.repository import Repository
from sim.manifests.units.part import VALUES_FILE, Part, variant_of
from sim.manifests.units.target import Scope

_VALUES_FOLDERS = ("values", "envs", "environments")


def chart_parts(folder: Path, scope: Scope, namespace: str, *, is_named: bool) -> list[Part]:
    """Returns a part for each variant of the chart.

    Its default values are no variant where they only lie under those of its environments.
    """
    charts = scope.charts
    if charts.release == DEFAULT_RELEASE and (helmfile := helmfile_of(folder)):
        charts = replace(charts, release=helmfile.name or charts.release)
        namespace = namespace or helmfile.namespace

    installations = [] if scope.as_released else installations_of(folder, scope.repository)

    def part(values: Path | None) -> Part:
        options = replace(charts, values=[values]) if values else charts
        found = read_chart(folder, options, namespace)
        own = namespace or _implied_namespace(found, installations)
        if own != namespace:
            found = read_chart(folder, options, own)
        is_installed = any(
            values in installation.values and not installation.is_example for installation in installations
        )
        return Part(folder, in_namespace(found, own), values, is_installed=is_installed)

    default = part(None)
    if is_named and (default.manifests.read or scope.charts.values):
        return [default]
    files = sorted(_values_files(folder))
    # A file that a script lays over others is no variant by itself.
    meant = (installation for installation in installations if not (installation.is_example and default.manifests.read))
    installed = {
        installation.values[-1]: installation for installation in meant if _needs_its_own_rendering(installation, files)
    }
    parts = [part(file) for file in files if file not in installed]
    for file, installation in installed.items():
        # Journeys and accepted findings have the names that such a variant's objects have always had.
        own = replace(installation, release="", namespace=_implied_namespace(default.manifests, installations))
        parts.append(_as_installed(folder, own if file in files else installation, charts, namespace))
    alike = [part for part in parts if _has_same_result(part.manifests, default.manifests)]
    variants = [part for part in parts if part not in alike]
    environments = sum(bool(environment_named(variant_of(file))) for file in files)
    is_only_base = len(variants) > 1 and environments > 1
    needs_values = not default.manifests.read and any(variant.manifests.read for variant in variants)
    notes = []
    if alike:
        why = "they render the same" if default.manifests.read else "it fails in the same way with them"
        names = ", ".join(part.values.name for part in alike if part.values)
        notes.append(f"Helm chart {folder.name}: no unit of their own, because {why} as with its defaults: {names}")
    if needs_values and default.manifests.failures:
        failure = default.manifests.failures[0]
        place = f"{failure.location.relative_to(folder)}:{failure.location.line}"
        notes.append(f"Helm chart {folder.name}: not verified with its default values alone, which fail at {place}")
    kept = variants if is_only_base or needs_values else [default, *variants]
    return [replace(part, manifests=replace(part.manifests, notes=[*part.manifests.notes, *notes])) for part in kept]


def _needs_its_own_rendering(installation: Installation, usual_files: Sequence[Path]) -> bool:
    return len(installation.values) > 1 or any(file not in usual_files for file in installation.values)


def _as_installed(folder: Path, installation: Installation, charts: ChartOptions, namespace: str) -> Part:
    namespace = namespace or installation.namespace
    release = installation.release if charts.release == DEFAULT_RELEASE else ""
    options = replace(charts, values=installation.values, release=release or charts.release)
    manifests = in_namespace(read_chart(folder, options, namespace), namespace)
    last = installation.values[-1]
    return Part(
        folder, manifests, last, environment=environment_in(f"{last.stem} {last.parent.name}"), is_installed=True
    )


def _implied_namespace(found: ManifestSet, installations: Sequence[Installation]) -> str:
    """Returns a script's namespace if some of the objects name it: the others must not end up elsewhere."""
    written = {manifest.id.namespace for manifest in found.read}
    return next(
        (
            installation.namespace
            for installation in installations
            if installation.namespace and installation.namespace in written
        ),
        "",
    )


def _has_same_result(first: ManifestSet, second: ManifestSet) -> bool:
    return first.objects == second.objects and first.failures == second.failures


def _values_files(chart: Path) -> Iterator[Path]:
    yield from (file for file in chart.iterdir() if VALUES_FILE.fullmatch(file.name) and file.is_file())
    yield from (file for name in _VALUES_FOLDERS for file in (chart / name).glob("*.y*ml") if file.is_file())
    if len(list(chart.parent.glob(f"*/{CHART_FILE}"))) == 1 and chart != Repository.around(chart).root:
        beside = (file for file in chart.parent.iterdir() if VALUES_FILE.fullmatch(file.name) and file.is_file())
        yield from (file for file in beside if environment_in(variant_of(file)))

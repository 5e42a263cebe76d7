"""The variants of a chart: with each of its values files, and as the repository's scripts install it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from sim.manifests.read.chart_options import DEFAULT_RELEASE, ChartOptions
from sim.manifests.read.charts import read_chart
from sim.manifests.read.installers import Installation, installations_of
from sim.manifests.read.manifest_set import Location, ManifestSet, Unread, UnreadCause
from sim.manifests.read.paths import in_namespace
from sim.manifests.read.recognising import environment_in, environment_named
from sim.manifests.read.repository import CHART_FILE, Repository
from sim.manifests.units.part import VALUES_FILE, Guess, Part, variant_of
from sim.manifests.units.release_names import release_name_for
from sim.manifests.units.scope import Scope
from sim.support.settings.deployments import HelmRelease

_VALUES_FOLDERS = ("values", "envs", "environments")


def chart_parts(folder: Path, scope: Scope, namespace: str, *, is_named: bool) -> list[Part]:
    """Returns a part for each variant of the chart.

    Its default values are no variant where they only lie under those of its environments.
    """
    chart = _Chart(folder, scope, namespace)
    installations = chart.installations
    default = chart.variant(is_named=is_named)
    if is_named and (default.manifests.read or scope.charts.values):
        return [default]
    files = sorted(_values_files(folder))
    # A file that a script lays over others is no variant by itself.
    meant = (installation for installation in installations if not (installation.is_example and default.manifests.read))
    installed = {
        installation.values[-1]: installation for installation in meant if _needs_its_own_rendering(installation, files)
    }
    parts = [chart.variant(file) for file in files if file not in installed]
    for file, installation in installed.items():
        # Journeys and accepted findings have the names that such a variant's objects have always had.
        own = replace(installation, release="", namespace=_implied_namespace(default.manifests, installations))
        parts.append(chart.as_installed(own if file in files else installation))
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


def chart_as_given(folder: Path, scope: Scope, namespace: str, *, is_named: bool) -> Part:
    """Renders it once, with the user's options alone."""
    options = replace(scope.charts, release=release_name_for(folder)) if folder in scope.named_apart else scope.charts
    return _Chart(folder, scope, namespace).rendered(options, namespace, is_named=is_named)


class _Chart:
    """Renders the variants of one chart, and notes what is guessed for each."""

    def __init__(self, folder: Path, scope: Scope, namespace: str) -> None:
        self._folder = folder
        self._given = scope.charts
        self._release = release_name_for(folder) if folder in scope.named_apart else scope.charts.release
        self._namespace = namespace
        self.installations = installations_of(folder, scope.repository)
        self._helmfile = next((installation for installation in self.installations if installation.is_helmfile), None)

    def variant(self, values: Path | None = None, *, is_named: bool = False) -> Part:
        """With one of its values files, or with the user's."""
        options = replace(self._given, values=[values] if values else self._given.values, release=self._release)
        namespace = self._namespace
        if self._given.release == DEFAULT_RELEASE and self._helmfile:
            options = replace(options, release=self._helmfile.release or options.release)
            namespace = namespace or self._helmfile.namespace
        part = self.rendered(options, namespace, is_named=is_named)
        if not namespace and (implied := _implied_namespace(part.manifests, self.installations)):
            part = self.rendered(options, implied, is_named=is_named)
        is_installed = any(values in each.values and not each.is_example for each in self.installations)
        return replace(part, values=values, is_installed=is_installed)

    def as_installed(self, installation: Installation) -> Part:
        release = installation.release if self._given.release == DEFAULT_RELEASE else ""
        options = replace(self._given, values=installation.values, release=release or self._release)
        part = self.rendered(options, self._namespace or installation.namespace)
        last = installation.values[-1]
        environment = environment_in(f"{last.stem} {last.parent.name}")
        return replace(part, values=last, environment=environment, is_installed=True)

    def rendered(self, options: ChartOptions, namespace: str, *, is_named: bool = False) -> Part:
        """A chart that ``is_named`` is meant as it is, unless Helmfile, or a script, has the values that it needs."""
        found = in_namespace(read_chart(self._folder, options, namespace), namespace)
        guess = self._guess(found, options, namespace)
        if guess is None or (is_named and not (guess.lacks_values and (self._helmfile or not found.read))):
            return Part(self._folder, found)
        if guess.lacks_values:
            gives = f"{guess.script.name} gives it" if guess.script else "it requires"
            message = f"the chart {self._folder.name} was rendered without the values that {gives}"
            lacking = Unread(UnreadCause.GUESSED, Location(self._folder / CHART_FILE), message)
            found = replace(found, ignored=[*found.ignored, lacking])
        return Part(self._folder, found, guesses=(guess,))

    def _guess(self, found: ManifestSet, options: ChartOptions, namespace: str) -> Guess | None:
        has_values = bool(self._given.values or self._given.settings)
        has_release = self._given.release != DEFAULT_RELEASE
        guessed = [
            "" if has_values else ", ".join(file.name for file in options.values) or "its default values",
            "" if has_release else f"release {options.release}",
            "" if self._namespace else f"namespace {namespace or 'default'}",
        ]
        if not any(guessed) or not (found.read or found.failures):
            return None
        # The first of those that fit best; a README shows what somebody could do.
        likely = max(
            self.installations,
            key=lambda each: (not each.is_example, set(each.values) == set(options.values)),
            default=None,
        )
        made_up = [remark.lacking_value for remark in found.ignored if remark.lacking_value]
        gets_more = bool(likely and likely.gives_more and not likely.is_example and not has_values)
        release = HelmRelease(
            chart=self._folder,
            name=options.release if has_release else (likely and likely.release) or release_name_for(self._folder),
            namespace=namespace or (likely.namespace if likely else ""),
            values=tuple(options.values or (likely.values if likely and not likely.is_example else ())),
            settings=dict.fromkeys((*made_up, *(likely.settings if likely and gets_more else ())), ""),
        )
        return Guess(
            chart=self._folder,
            rendered_with=", ".join(filter(None, guessed)),
            release=release,
            script=likely.script if likely else None,
            lacks_values=gets_more or bool(made_up),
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

"""From the paths that the user names to the units in them."""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.read.charts import ChartOptions
from sim.manifests.read.encrypted import with_generated_values
from sim.manifests.read.kinds import is_custom
from sim.manifests.read.manifest_set import Beyond, FieldPath, Manifest, ManifestSet, join_sets
from sim.manifests.read.paths import (
    FoundSources,
    deployed_together,
    existing,
    find_sources,
    read_file,
    template_files,
    unread_templates,
)
from sim.manifests.read.placeholders import with_made_up_values
from sim.manifests.read.recognising import (
    environment_named,
    is_never_deployed,
    is_seldom_deployed,
    is_shelved,
    names_development,
)
from sim.manifests.read.repository import Repository
from sim.manifests.units.following import deployers_in
from sim.manifests.units.grouping import PartGroup, defined_words, is_workload
from sim.manifests.units.named import Named, by_cluster, read_named
from sim.manifests.units.part import Guess, Part, Root, variant_of
from sim.manifests.units.parts import read_parts
from sim.manifests.units.roots import grouped_as_deployed
from sim.manifests.units.target import Scope
from sim.nesting import require_shallow_settings
from sim.result import NOWHERE, Place
from sim.support.object_id import ObjectId
from sim.support.problems import suggest
from sim.support.wording import some

_LISTED = 20


@dataclass(frozen=True)
class Unit:
    """What is deployed together. ``paths`` have its own objects; ``added`` are those that go with its alternatives too.

    ``others``: the parts that its name does not cover. Names and places are relative to ``base``.
    ``is_deployed``: a GitOps object of the repository deploys it. ``is_found``: a search has put it together.
    """

    name: str
    manifests: ManifestSet
    base: Path
    paths: tuple[Path, ...] = ()
    values: tuple[Path, ...] = ()
    others: tuple[str, ...] = ()
    added: frozenset[ObjectId] = field(default_factory=frozenset)
    is_deployed: bool = False
    environment: str = ""
    parts: tuple[Part, ...] = ()
    is_found: bool = False

    @property
    def guesses(self) -> list[Guess]:
        return [guess for part in self.parts for guess in part.guesses]

    @cached_property
    def inventory(self) -> Inventory:
        def locate(known: ObjectId, path: FieldPath) -> Place:
            if known not in self.manifests.manifests:  # an operator makes it
                return NOWHERE
            location = self.manifests.locate(known, *path)
            return Place(location.relative_to(self.base), location.line)

        return replace(discover(self.manifests.objects, locate), beyond=self.manifests.beyond)

    @property
    def is_production(self) -> bool:
        return "production" in map(environment_named, re.split(r"[^A-Za-z0-9]+", f"{self.name} {self.environment}"))

    @property
    def is_for_development(self) -> bool:
        """Whether it is for development, by its environment, its values file or its whole folder name.

        ``dev-portal`` is an application.
        """
        folder, _, variant = self.name.rpartition("/")[2].partition(":")
        words = [folder, *re.split(r"[^A-Za-z0-9]+", f"{variant} {self.environment}")]
        return not self.is_production and any(map(names_development, words))

    @property
    def values_files(self) -> set[Path]:
        """Returns ``values``, and the files that its GitOps objects give to their charts."""
        releases = (manifest.release for manifest in self.manifests.read if manifest.release)
        return {*(file.resolve() for file in self.values), *(file for release in releases for file in release.values)}

    @property
    def is_example(self) -> bool:
        """Whether it is a chart with values for no environment, such as ``values-metrics.yaml``."""
        if any(part.is_installed for part in self.parts):
            return False
        return bool(self.values) and not any(environment_named(variant_of(file)) for file in self.values)


def find_units(
    paths: Sequence[Path],
    charts: ChartOptions,
    namespace: str,
    base: Path,
    *,
    named: Named | None = None,
) -> list[Unit]:
    """At least one, which may be empty. Only a single path is searched. Raises BadInput as ``read_paths`` does."""
    roots, base, named = existing(paths, charts), base.resolve(), named or Named()
    for setting in charts.settings:
        require_shallow_settings(setting, "A name of --set")
    if not (roots or named.releases or named.streams):
        return [Unit("", ManifestSet((), ()), base)]
    variables = {**named.variables, **dict(setting.split("=", 1) for setting in charts.settings if "=" in setting)}
    inside = next(iter((*roots, *(release.chart.resolve() for release in named.releases))), base)
    scope = Scope(Repository.around(inside), charts, variables)
    if len(roots) > 1 or named != Named():
        return _named_units(roots, named, scope, namespace, base)
    groups, notes = _groups(roots[0], scope, namespace)
    parts = dict.fromkeys(part for group in groups for part in (*group.parts, *group.added))
    remarks = set(deployed_together(roots, [part.manifests for part in parts], charts).ignored)
    if not groups:
        return [Unit(_shown(roots[0], base), notes, base, tuple(roots))]
    names = _names(groups, base)
    around = _around(groups)
    is_found = len(groups) > 1 or any(
        part.guesses or (part.path != roots[0] and not part.is_deployed) for part in parts
    )
    units = []
    for group in groups:
        common = replace(notes, around=around[group], assembled=len(groups) > 1 or bool(group.root))
        unit = _unit(group, names[group], common, base)
        own = replace(unit.manifests, ignored=[ignored for ignored in unit.manifests.ignored if ignored in remarks])
        units.append(replace(unit, manifests=own, values=(*unit.values, *charts.values), is_found=is_found))
    return sorted(units, key=lambda unit: unit.name)


def _named_units(roots: Sequence[Path], named: Named, scope: Scope, namespace: str, base: Path) -> list[Unit]:
    """Returns one, unless its Applications deploy to several clusters."""
    parts = read_named(roots, named, scope, namespace, base)
    paths = parts[0].manifests.paths
    name = named.name or " ".join(_shown(path, base) for path in paths)
    clusters = by_cluster(parts) if named != Named() else {"": parts}
    return [
        Unit(
            name=f"{name}:{_host_of(cluster)}" if len(clusters) > 1 else name,
            manifests=_fill_in_values(deployed_together(paths, [part.manifests for part in own], scope.charts)),
            base=base,
            paths=tuple(paths),
            values=(*(file for release in named.releases for file in release.values), *scope.charts.values),
            parts=tuple(own),
        )
        for cluster, own in clusters.items()
    ]


def has_manifests(folder: Path) -> bool:
    """Outside of its tests and examples. Nothing is built."""
    try:
        found = find_sources(
            folder.resolve(), ChartOptions(), lambda path: is_never_deployed(path) or is_seldom_deployed(path)
        )
    except BadInput:
        return False
    return bool(found.builds or found.charts) or any(read_file(file, named=folder).read for file in found.files)


def chosen(units: Sequence[Unit], names: Sequence[str]) -> list[Unit]:
    """Returns the units of these names, or all. The first is for the live steps. Raises BadInput."""
    known = {unit.name: unit for unit in units}
    for unit in sorted(units, key=lambda unit: -len(unit.inventory.workloads)):
        known.setdefault(unit.name.partition(":")[0], unit)
    for name in (name for name in map(os.path.normpath, names) if name not in known):
        listed = ", ".join(unit.name for unit in units[:_LISTED])
        raise BadInput(f"There is no unit {name!r}{suggest(name, known)}.", next_step=f"one of these: {listed}")
    if names:
        named = [known[os.path.normpath(name)] for name in names]
        return list({unit.name: unit for unit in named}.values())
    most = max(len(unit.inventory.workloads) for unit in units)

    most_servers = max((len(unit.inventory.servers) for unit in units if not unit.is_example), default=0)

    def rank(unit: Unit) -> tuple[int, ...]:
        """One small service does not stand for a platform, whoever deploys it."""
        workloads = len(unit.inventory.workloads)
        has_more_to_drill = len(unit.inventory.servers) > most_servers
        preferences = (
            any(is_program(workload, unit.inventory) for workload in unit.inventory.workloads),
            unit.is_deployed,
            unit.is_production,
            not unit.is_example or has_more_to_drill,
        )
        is_installed = any(part.is_installed for part in unit.parts)
        is_large = workloads > 0 and 4 * workloads >= most
        return (
            *(is_large and preference for preference in preferences),
            workloads,
            len(unit.inventory.servers),
            is_installed,
        )

    first = max(units, key=rank)
    return [first, *(unit for unit in units if unit is not first)]


def _groups(root: Path, scope: Scope, namespace: str) -> tuple[list[PartGroup], ManifestSet]:
    """Tests and examples are read only where nothing else has a workload."""
    for rules in ((is_never_deployed, is_seldom_deployed, is_shelved), (is_never_deployed,), ()):
        skipped: list[Path] = []

        def skip(folder: Path, rules: Sequence[Callable[[Path], bool]] = rules, skipped: list[Path] = skipped) -> bool:
            is_skipped = _is_skipped(rules, folder)
            if is_skipped:
                skipped.append(folder)
            return is_skipped

        found = find_sources(root, scope.charts, skip)
        parts, notes = _with_templates(found, template_files(found, partial(_is_skipped, rules)), scope, namespace)
        groups = grouped_as_deployed([replace(part, manifests=_fill_in_values(part.manifests)) for part in parts], root)
        read_files = (file for part in parts for file in part.manifests.entries)
        read = {folder for file in read_files for folder in file.parents}
        skipped = [folder for folder in skipped if folder not in read and any(folder.rglob("*.y*ml"))]
        if not skipped or any(part.manifests.failures or any(map(is_workload, part.manifests.read)) for part in parts):
            break
    if not skipped:
        return groups, notes
    names = some([_shown(folder, root) for folder in skipped], 4)
    note = f"skipped as tests, examples, archives or patches, unless you name them: {names}"
    return groups, replace(notes, notes=[*notes.notes, note])


def _is_skipped(rules: Sequence[Callable[[Path], bool]], folder: Path) -> bool:
    return any(rule(folder) for rule in rules)


def _with_templates(
    found: FoundSources, templates: Sequence[Path], scope: Scope, namespace: str
) -> tuple[list[Part], ManifestSet]:
    """Templates are read only where nothing else has a workload, and only those that are YAML as they stand."""
    parts, notes = read_parts(found, scope, namespace)
    has_workloads = any(is_workload(manifest) for part in parts for manifest in part.manifests.read)
    readable = [] if has_workloads else [file for file in templates if not read_file(file).failures]
    if readable:
        parts, notes = read_parts(replace(found, files=[*found.files, *readable]), scope, namespace)
    if left_out := [_shown(file, found.root) for file in templates if file not in readable]:
        notes = replace(notes, notes=[*notes.notes, f"skipped as templates, unless you name them: {some(left_out, 4)}"])
    # Deeper in a repository, a search cannot know whether anybody deploys one.
    in_named_folder = [file for file in templates if file not in readable and file.parent == found.root]
    if parts:
        notes = replace(notes, failures=list(unread_templates(in_named_folder)))
    return parts, notes


def _fill_in_values(found: ManifestSet) -> ManifestSet:
    return with_made_up_values(with_generated_values(found))


def _unit(group: PartGroup, name: str, common: ManifestSet, base: Path) -> Unit:
    parts = sorted((*group.parts, *group.added), key=lambda part: part.path)
    leading = _leading(group)
    manifests = join_sets(common.paths, [*(part.manifests for part in parts), common])
    return Unit(
        name=name,
        manifests=manifests,
        base=base,
        paths=tuple(part.path for part in group.parts),
        values=tuple(part.values for part in group.parts if part.values),
        others=tuple(
            dict.fromkeys(_name_of(part, base) for part in (*group.parts, *group.added) if part not in leading)
        ),
        added=frozenset(known for part in group.added for known in part.manifests.manifests),
        is_deployed=group.is_deployed,
        environment=group.environment,
        parts=tuple(parts),
    )


def _around(groups: Sequence[PartGroup]) -> Mapping[PartGroup, Beyond]:
    """What a unit lacks may be in another that is no alternative to it."""
    defining = defaultdict(list)
    for group in groups:
        for word in {word for _, word in group.defines}:
            defining[word].append(group)

    def supplied(group: PartGroup) -> Iterator[str]:
        wanted = {word for _, word in group.wants}
        for word in wanted:
            if any(other is not group and not group.excludes(other) for other in defining.get(word, ())):
                yield word

    all_parts = (part for group in groups for part in (*group.parts, *group.added))
    manifests = (manifest for part in all_parts for manifest in part.manifests.read)
    of_pods = {word for manifest in manifests if _may_have_pods(manifest) for word in defined_words(manifest)}

    def beyond(group: PartGroup) -> Beyond:
        words = frozenset(supplied(group))
        return Beyond(names=words & of_pods, without_pods=words - of_pods)

    return {group: beyond(group) for group in groups}


def _may_have_pods(manifest: Manifest) -> bool:
    return is_workload(manifest) or is_custom(manifest.id)


def _leading(group: PartGroup) -> list[Part]:
    """The parts that a unit is named after. A chart beside an overlay is named as going with it."""
    deploying = [
        part for part in group.parts if any(map(is_workload, part.manifests.read)) or deployers_in(part.manifests)
    ]
    others = [part for part in deploying if not part.is_chart]
    return others if len(others) == 1 and group.environment else deploying or list(group.parts)


def _name_of(part: Part, base: Path) -> str:
    return _shown(part.path, base) + (f":{variant_of(part.values)}" if part.values else "")


def _names(groups: Sequence[PartGroup], base: Path) -> Mapping[PartGroup, str]:
    """Returns its folder; with a colon and what tells it from the others there."""

    def name(group: PartGroup) -> str:
        if group.root:
            return _name_after_root(group, group.root, groups, base)
        leading = _leading(group)
        folder = Path(os.path.commonpath([part.path for part in leading]))
        if len(leading) == 1:
            return _name_of(leading[0], base)
        is_said = not group.environment or group.environment in {*folder.parts, *map(environment_named, folder.parts)}
        if is_said or len(groups) == 1:
            return _shown(folder, base)
        return f"{_shown(folder, base)}:{group.environment}"

    names = {group: name(group) for group in groups}
    twice = Counter(names.values())
    for group in (group for group in groups if twice[names[group]] > 1):
        first = _leading(group)[0]
        if first.application or len(group.parts) > 1:
            names[group] += f":{first.application or first.path.name}"
    seen = Counter[str]()
    for group, own in names.items():
        seen[own] += 1
        if seen[own] > 1:
            names[group] = f"{own}:{seen[own]}"
    return names


def _name_after_root(group: PartGroup, root: Root, groups: Sequence[PartGroup], base: Path) -> str:
    """Returns its folder, with whatever tells it from the others there."""
    beside = [other for other in groups if other.root and other.root.folder == root.folder]
    words = [_shown(root.folder, base)]
    if any(other.root != root for other in beside):
        words.append(root.name)
    beside = [other for other in beside if other.root == root]
    if any(other.environment != group.environment for other in beside):
        words.append(group.environment)
    if any(other.cluster != group.cluster and other.environment == group.environment for other in beside):
        words.append(_host_of(group.cluster))
    return ":".join(filter(None, words))


def _host_of(cluster: str) -> str:
    return re.sub(r"^\w+://|[:/].*", "", cluster)


def _shown(path: Path, base: Path) -> str:
    return str(path.relative_to(base) if path.is_relative_to(base) else path)

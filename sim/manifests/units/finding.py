"""Finds the units in the paths that the user names: the sets of manifests that are deployed together."""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.inventory import Inventory, discover
from sim.manifests.read.chart_options import ChartOptions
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
from sim.manifests.units.gitops import deployers_in
from sim.manifests.units.grouping import PartGroup, defined_words, is_workload
from sim.manifests.units.named import Named, by_cluster
from sim.manifests.units.part import Guess, Part, Root, variant_of
from sim.manifests.units.parts import read_parts
from sim.manifests.units.roots import grouped_as_deployed
from sim.manifests.units.scope import Scope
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
        guesses: list[Guess] = []
        for part in self.parts:
            guesses += part.guesses
        return guesses

    @cached_property
    def inventory(self) -> Inventory:
        def locate(object_id: ObjectId, path: FieldPath) -> Place:
            if object_id not in self.manifests.manifests:  # an operator makes it
                return NOWHERE
            return self.manifests.manifests[object_id].place(self.base, path)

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
        files = {file.resolve() for file in self.values}
        for manifest in self.manifests.read:
            if manifest.release:
                files.update(manifest.release.values)
        return files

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
    """Returns at least one unit, which may be empty. Raises BadInput as ``read_paths`` does.

    A single path is searched for units. Several paths, and all that is ``named``, are deployed together.
    """
    roots = existing(paths, charts)
    base = base.resolve()
    named = named or Named()
    for setting in charts.settings:
        require_shallow_settings(setting, "A name of --set")
    if not (roots or named.releases or named.streams):
        return [Unit("", ManifestSet((), ()), base)]
    scope = _scope_of(roots, named, charts, base)
    if len(roots) > 1 or named != Named():
        return _named_units(roots, named, scope, namespace, base)
    return _searched_units(roots[0], scope, namespace, base)


def _scope_of(roots: Sequence[Path], named: Named, charts: ChartOptions, base: Path) -> Scope:
    """The repository around the first source, and the variables that fill in placeholders."""
    variables = dict(named.variables)
    for setting in charts.settings:
        name, has_value, value = setting.partition("=")
        if has_value:
            variables[name] = value
    own_charts = [release.chart.resolve() for release in named.releases if not release.remote]
    first_source = (*roots, *own_charts, base)[0]
    return Scope(Repository.around(first_source), charts, variables)


def _searched_units(root: Path, scope: Scope, namespace: str, base: Path) -> list[Unit]:
    """Searches one path for units, such as overlays and charts, and returns them sorted by name."""
    groups, notes = _groups(root, scope, namespace)
    parts = _parts_of(groups)
    # Whether a key of a values file is ignored shows only across all charts that get the file.
    whole = deployed_together([root], [part.manifests for part in parts], scope.charts)
    ignored_by_all = set(whole.ignored)
    if not groups:
        return [Unit(_shown(root, base), notes, base, (root,))]
    names = _names(groups, base)
    around = _around(groups)
    has_guesses = any(part.guesses for part in parts)
    has_unnamed_parts = any(part.path != root and not part.is_deployed for part in parts)
    is_found = len(groups) > 1 or has_guesses or has_unnamed_parts
    units = []
    for group in groups:
        common = replace(notes, around=around[group], assembled=len(groups) > 1 or bool(group.root))
        unit = _unit(group, names[group], common, base)
        ignored = [remark for remark in unit.manifests.ignored if remark in ignored_by_all]
        manifests = replace(unit.manifests, ignored=ignored)
        units.append(replace(unit, manifests=manifests, values=(*unit.values, *scope.charts.values), is_found=is_found))
    return sorted(units, key=lambda unit: unit.name)


def _parts_of(groups: Sequence[PartGroup]) -> list[Part]:
    """The parts of all groups, each once."""
    parts: list[Part] = []
    for group in groups:
        parts += [*group.parts, *group.added]
    return list(dict.fromkeys(parts))


def _named_units(roots: Sequence[Path], named: Named, scope: Scope, namespace: str, base: Path) -> list[Unit]:
    """Returns one unit, or one for each cluster if its Applications deploy to several."""
    from sim.manifests.units.named_parts import read_named  # noqa: PLC0415 - it needs Helm and GitOps

    parts = read_named(roots, named, scope, namespace, base)
    paths = parts[0].manifests.paths
    name = named.name or " ".join(_shown(path, base) for path in paths)
    parts_by_cluster = by_cluster(parts) if named != Named() else {"": parts}
    values_files: list[Path] = []
    for release in named.releases:
        values_files += release.values
    units = []
    for cluster, cluster_parts in parts_by_cluster.items():
        manifests = deployed_together(paths, [part.manifests for part in cluster_parts], scope.charts)
        unit = Unit(
            name=f"{name}:{_host_of(cluster)}" if len(parts_by_cluster) > 1 else name,
            manifests=_fill_in_values(manifests),
            base=base,
            paths=tuple(paths),
            values=(*values_files, *scope.charts.values),
            parts=tuple(cluster_parts),
        )
        units.append(unit)
    return units


def has_manifests(folder: Path) -> bool:
    """Whether the folder has manifests outside of its tests and examples. Builds nothing."""
    try:
        sources = find_sources(
            folder.resolve(), ChartOptions(), partial(_is_skipped, (is_never_deployed, is_seldom_deployed))
        )
    except BadInput:
        return False
    if sources.builds or sources.charts:
        return True
    return any(read_file(file, named=folder).read for file in sources.files)


def chosen(units: Sequence[Unit], names: Sequence[str]) -> list[Unit]:
    """Returns the units of these names, or all. The first is for the live steps. Raises BadInput."""
    by_name = {unit.name: unit for unit in units}
    # A name without its variant stands for the variant that has the most workloads.
    for unit in sorted(units, key=lambda unit: -len(unit.inventory.workloads)):
        by_name.setdefault(unit.name.partition(":")[0], unit)
    if not names:
        first = _best_for_live_steps(units)
        return [first, *(unit for unit in units if unit is not first)]
    selected = {}
    for name in map(os.path.normpath, names):
        if name not in by_name:
            listed = ", ".join(unit.name for unit in units[:_LISTED])
            raise BadInput(f"There is no unit {name!r}{suggest(name, by_name)}.", next_step=f"one of these: {listed}")
        unit = by_name[name]
        selected[unit.name] = unit
    return list(selected.values())


def _best_for_live_steps(units: Sequence[Unit]) -> Unit:
    """The unit that is most like the platform in production."""
    most_workloads = max(len(unit.inventory.workloads) for unit in units)
    most_servers = max((len(unit.inventory.servers) for unit in units if not unit.is_example), default=0)

    def rank(unit: Unit) -> tuple[int, ...]:
        workloads, servers = len(unit.inventory.workloads), len(unit.inventory.servers)
        is_installed = any(part.is_installed for part in unit.parts)
        is_large = workloads > 0 and 4 * workloads >= most_workloads
        if not is_large:  # one small service does not stand for a platform, whoever deploys it
            return False, False, False, False, workloads, servers, is_installed
        has_application = any(is_program(workload, unit.inventory) for workload in unit.inventory.workloads)
        is_worth_drilling = not unit.is_example or servers > most_servers
        return (
            has_application,
            unit.is_deployed,
            unit.is_production,
            is_worth_drilling,
            workloads,
            servers,
            is_installed,
        )

    return max(units, key=rank)


def _groups(root: Path, scope: Scope, namespace: str) -> tuple[list[PartGroup], ManifestSet]:
    """Returns the parts below root, grouped as they are deployed, and a set with the notes on the search.

    Tests and examples are read only if nothing else has a workload: the search is repeated, and skips less each time.
    """
    for rules in ((is_never_deployed, is_seldom_deployed, is_shelved), (is_never_deployed,), ()):
        sources, skipped = _search(root, scope, rules)
        templates = template_files(sources, partial(_is_skipped, rules))
        parts, notes = _with_templates(sources, templates, scope, namespace)
        filled_parts = [replace(part, manifests=_fill_in_values(part.manifests)) for part in parts]
        groups = grouped_as_deployed(filled_parts, root)
        skipped = _with_unread_yaml(skipped, parts)
        if not skipped or any(part.manifests.failures or _has_workload(part) for part in parts):
            break
    if not skipped:
        return groups, notes
    names = some([_shown(folder, root) for folder in skipped], 4)
    note = f"skipped as tests, examples, archives or patches, unless you name them: {names}"
    return groups, replace(notes, notes=[*notes.notes, note])


def _search(root: Path, scope: Scope, rules: Sequence[Callable[[Path], bool]]) -> tuple[FoundSources, list[Path]]:
    """Returns the sources below root, and the folders that were skipped because one of the rules applies."""
    skipped = []

    def skip(folder: Path) -> bool:
        is_skipped = _is_skipped(rules, folder)
        if is_skipped:
            skipped.append(folder)
        return is_skipped

    sources = find_sources(root, scope.charts, skip)
    return sources, skipped


def _with_unread_yaml(skipped: Sequence[Path], parts: Sequence[Part]) -> list[Path]:
    """Those of the skipped folders that have YAML files, and from which no part has read anything."""
    read_folders: set[Path] = set()
    for part in parts:
        for file in part.manifests.entries:
            read_folders.update(file.parents)
    return [folder for folder in skipped if folder not in read_folders and any(folder.rglob("*.y*ml"))]


def _has_workload(part: Part) -> bool:
    return any(map(is_workload, part.manifests.read))


def _is_skipped(rules: Sequence[Callable[[Path], bool]], folder: Path) -> bool:
    return any(rule(folder) for rule in rules)


def _with_templates(
    sources: FoundSources, templates: Sequence[Path], scope: Scope, namespace: str
) -> tuple[list[Part], ManifestSet]:
    """Reads the parts. If none has a workload, it adds the templates that are valid YAML as they stand."""
    parts, notes = read_parts(sources, scope, namespace)
    readable = []
    if not any(map(_has_workload, parts)):
        readable = [file for file in templates if not read_file(file).failures]
    if readable:
        parts, notes = read_parts(replace(sources, files=[*sources.files, *readable]), scope, namespace)
    left_out = [file for file in templates if file not in readable]
    if left_out:
        names = some([_shown(file, sources.root) for file in left_out], 4)
        notes = replace(notes, notes=[*notes.notes, f"skipped as templates, unless you name them: {names}"])
    if parts:
        # Deeper in a repository, a search cannot know whether anybody deploys a template.
        in_named_folder = [file for file in left_out if file.parent == sources.root]
        notes = replace(notes, failures=list(unread_templates(in_named_folder)))
    return parts, notes


def _fill_in_values(manifests: ManifestSet) -> ManifestSet:
    return with_made_up_values(with_generated_values(manifests))


def _unit(group: PartGroup, name: str, common: ManifestSet, base: Path) -> Unit:
    """Joins a group's parts into a unit. ``common`` has the notes that all units of the search get."""
    all_parts = (*group.parts, *group.added)
    sorted_parts = sorted(all_parts, key=lambda part: part.path)
    leading = _leading(group)
    other_names = [_name_of(part, base) for part in all_parts if part not in leading]
    added: set[ObjectId] = set()
    for part in group.added:
        added.update(part.manifests.manifests)
    return Unit(
        name=name,
        manifests=join_sets(common.paths, [*(part.manifests for part in sorted_parts), common]),
        base=base,
        paths=tuple(part.path for part in group.parts),
        values=tuple(part.values for part in group.parts if part.values),
        others=tuple(dict.fromkeys(other_names)),
        added=frozenset(added),
        is_deployed=group.is_deployed,
        environment=group.environment,
        parts=tuple(sorted_parts),
    )


def _around(groups: Sequence[PartGroup]) -> Mapping[PartGroup, Beyond]:
    """For each group, the names that it lacks and that another group defines, which is no alternative to it."""
    groups_defining = defaultdict(list)
    for group in groups:
        for word in {word for _, word in group.defines}:
            groups_defining[word].append(group)
    words_of_pods = _words_of_pods(groups)
    around = {}
    for group in groups:
        supplied = set()
        for word in {word for _, word in group.wants}:
            if any(other is not group and not group.excludes(other) for other in groups_defining.get(word, ())):
                supplied.add(word)
        around[group] = Beyond(
            names=frozenset(supplied & words_of_pods), without_pods=frozenset(supplied - words_of_pods)
        )
    return around


def _words_of_pods(groups: Sequence[PartGroup]) -> set[str]:
    """The names that workloads and custom resources define."""
    words: set[str] = set()
    for part in _parts_of(groups):
        for manifest in part.manifests.read:
            if _may_have_pods(manifest):
                words.update(defined_words(manifest))
    return words


def _may_have_pods(manifest: Manifest) -> bool:
    return is_workload(manifest) or is_custom(manifest.id)


def _leading(group: PartGroup) -> list[Part]:
    """The parts that a unit is named after. A chart beside an environment's overlay is only listed with it."""
    deploying = [part for part in group.parts if _has_workload(part) or deployers_in(part.manifests)]
    without_charts = [part for part in deploying if not part.is_chart]
    if len(without_charts) == 1 and group.environment:
        return without_charts
    return deploying or list(group.parts)


def _name_of(part: Part, base: Path) -> str:
    folder = _shown(part.path, base)
    return f"{folder}:{variant_of(part.values)}" if part.values else folder


def _names(groups: Sequence[PartGroup], base: Path) -> Mapping[PartGroup, str]:
    """Gives each group a unique name. Equal names get an Application's or a folder's name, and then a number."""
    names = {group: _name_of_group(group, groups, base) for group in groups}
    counts = Counter(names.values())
    for group in groups:
        if counts[names[group]] > 1:
            first = _leading(group)[0]
            if first.application or len(group.parts) > 1:
                names[group] += f":{first.application or first.path.name}"
    seen = Counter[str]()
    for group, name in names.items():
        seen[name] += 1
        if seen[name] > 1:
            names[group] = f"{name}:{seen[name]}"
    return names


def _name_of_group(group: PartGroup, groups: Sequence[PartGroup], base: Path) -> str:
    """The group's folder. If that does not tell it from the others, a colon and its environment follow."""
    if group.root:
        return _name_after_root(group, group.root, groups, base)
    leading = _leading(group)
    folder = Path(os.path.commonpath([part.path for part in leading]))
    if len(leading) == 1:
        return _name_of(leading[0], base)
    words_of_folder = {*folder.parts, *map(environment_named, folder.parts)}
    if not group.environment or group.environment in words_of_folder or len(groups) == 1:
        return _shown(folder, base)
    return f"{_shown(folder, base)}:{group.environment}"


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

"""What is deployed together: the objects, the place of each, and what could not be read."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property, reduce
from operator import or_
from pathlib import Path
from typing import Any

from sim.manifests.policies.fields import Field
from sim.manifests.read.files import DEPLOYED_AS_ONE, ManifestErrors
from sim.manifests.read.kinds import is_cluster_wide
from sim.manifests.read.objects import Objects
from sim.not_checked import NotChecked
from sim.result import Place
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.problems import Mark
from sim.support.settings.helm_flags import HelmUse

FieldPath = tuple[str | int, ...]
"""Keys and list indexes from an object's top, such as ``("spec", "ports", 0, "targetPort")``."""


@dataclass(frozen=True, slots=True, order=True)
class Location:
    """A line of a file. ``file`` is absolute; lines count from one, and 0 is an unknown one."""

    file: Path
    line: int = 1

    def __str__(self) -> str:
        return f"{self.file}:{self.line}" if self.line else str(self.file)

    def relative_to(self, base: Path) -> str:
        """The file's name for people: relative to ``base`` if it is below it."""
        return str(self.file.relative_to(base) if self.file.is_relative_to(base) else self.file)


class UnreadCause(StrEnum):
    INVALID = "invalid"
    """Not YAML, not a Kubernetes object, or past a limit of size or aliases."""
    NOT_BUILT = "not-built"
    """kustomize or helm failed."""
    DUPLICATE = "duplicate"
    """Two different objects have one name; the later one counts, as with ``kubectl apply``."""
    NAMESPACE_UNKNOWN = "namespace-unknown"
    """The same, but they are of two Helm releases in a pipe, which does not show the namespaces that they go to."""
    IGNORED = "ignored"
    """A value or a key that has no effect on what helm renders."""
    UNAVAILABLE = "unavailable"
    """An input is not in the repository, or only known when it is deployed. That is no fault of the manifests."""
    GUESSED = "guessed"
    """A search has rendered a chart without the values that it is known to get."""
    OVERLAP = "overlap"
    """Two GitOps objects deploy one object."""
    CONTRADICTION = "contradiction"
    """A GitOps object says otherwise than what it deploys."""


@dataclass(frozen=True, slots=True)
class Unread:
    """Something that was not read, or not whole. ``doubtful``: it may well be deployed without a fault.

    ``names``: the words of which the names and labels of its objects consist; None if they can be any.
    ``path``: the wrong field of a plain file's document. ``is_template``: that file has to be rendered first.
    ``is_syntax_error``: Helm fails with any values. ``lacking_value``: the one that sim has made up.
    ``ignored_by``: the chart that does not read a key of a values file. ``part``: what it is, where its file may
    have several sources. ``not_checked``: why it does not keep a run from passing.
    """

    cause: UnreadCause
    location: Location
    message: str
    next_step: str = ""
    doubtful: bool = False
    names: frozenset[str] | None = field(default=None, compare=False)
    path: FieldPath = field(default=(), compare=False)
    is_template: bool = False
    is_syntax_error: bool = False
    lacking_value: str = ""
    ignored_by: Path | None = None
    part: str = ""
    was_read: bool = False
    """Its objects are there all the same, as the tool that deploys them would read them."""
    not_checked: NotChecked | None = None

    @property
    def hides_objects(self) -> bool:
        """Whether objects or fields are deployed that sim has not seen as they will be."""
        if self.was_read or self.not_checked:
            return False
        return self.cause in {UnreadCause.INVALID, UnreadCause.NOT_BUILT, UnreadCause.UNAVAILABLE, UnreadCause.GUESSED}

    def entry_name(self, base: Path) -> str:
        """Its name in the verdict and in ``sim-accepted.yaml``. It has no line, which the next edit would move."""
        name = f"Source {self.location.relative_to(base)}"
        part = self.part or self.lacking_value
        return f"{name} ({part})" if part else name


@dataclass(frozen=True, slots=True)
class Beyond:
    """What is known of the objects that are deployed with these, but are not among them.

    ``anything``: they may be any. ``names``: their names and label values. ``charts``: parts of those.
    ``followed``: the GitOps objects that deploy nothing but what was read. ``guessed``: the objects in which sim has
    made values up, each with those fields. ``without_pods``: the names of those that make no pods, such as Secrets.
    """

    anything: bool = False
    names: frozenset[str] = frozenset()
    charts: frozenset[str] = frozenset()
    followed: frozenset[ObjectId] = frozenset()
    guessed: Mapping[ObjectId, tuple[FieldPath, ...]] = field(default_factory=dict)
    without_pods: frozenset[str] = frozenset()

    def __or__(self, other: Beyond) -> Beyond:
        return Beyond(
            anything=self.anything or other.anything,
            names=self.names | other.names,
            charts=self.charts | other.charts,
            followed=self.followed | other.followed,
            guessed={**self.guessed, **other.guessed},
            without_pods=self.without_pods | other.without_pods,
        )


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class HelmInstallation:
    """How Helm installs one rendering of a chart. All of its objects have the same instance."""

    name: str
    namespace: str
    chart: Path
    use: HelmUse
    helm: Callable[[], str | Path]
    arguments: Callable[[Path], AbstractContextManager[list[str]]] = field(repr=False)
    """Yields the values, the name and the chart, as helm takes them. It may write files to the given folder."""


@dataclass(frozen=True, slots=True, repr=False)
class ChartOnTrial:
    """A copy of a chart that also prints its values. ``printed`` is with those of its release.

    ``render`` takes all values, and returns what helm prints, or nothing if it fails. ``settings``: the text of all
    that overrides the values files.
    """

    printed: str
    render: Callable[[Mapping[str, Any]], str]
    settings: str


@dataclass(frozen=True, slots=True)
class Release:
    """What a chart was rendered with, besides its defaults. Each of the files ``values`` overrides those before it.

    ``has_settings``: ``--set`` or a GitOps object gives more. ``given``: the text of the user's settings.
    """

    name: str
    values: tuple[Path, ...] = ()
    has_settings: bool = False
    given: str = field(default="", repr=False)
    installation: HelmInstallation | None = field(default=None, repr=False, compare=False)
    """None for Argo CD, which only renders the chart."""
    trials: Callable[[], AbstractContextManager[ChartOnTrial | None]] = field(
        default=nullcontext, repr=False, compare=False
    )
    """Yields what renders its chart with other values. Raises BadInput."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PipedSource:
    """Where an object in Helm's output comes from.

    ``rendering``: the pipe, and which release in it. ``release``: its name, if a label of the object has it.
    """

    rendering: tuple[str, int]
    chart: str
    template: str
    release: str

    def __str__(self) -> str:
        template = f"{self.chart}/{self.template}"
        return f"{template} of release {self.release}" if self.release else template

    def is_of_another_release(self, other: PipedSource) -> bool:
        is_named_otherwise = bool(self.release and other.release) and self.release != other.release
        return is_named_otherwise or self.rendering != other.rendering


@dataclass(frozen=True, slots=True, eq=False)
class Manifest:
    """One object. ``data`` is the JSON that kubectl would send; do not change it.

    ``part`` is the kustomization's or the chart's folder, or the folder of a plain file. ``top`` gives checked access
    to the data. ``number`` counts the documents of a plain file from one. ``file`` has it before any patch.
    """

    id: ObjectId
    data: dict[str, Plain] = field(repr=False)
    part: Path
    top: Field = field(repr=False)
    origin: Callable[[FieldPath], Location] = field(repr=False)
    number: int = 1
    file: Path | None = None
    changing_fields: Callable[[], Sequence[FieldPath]] = field(default=tuple, repr=False)
    """Returns the fields that its chart fills differently each time. The first call may render the chart again."""
    random_fields: Callable[[], Sequence[FieldPath]] = field(default=tuple, repr=False)
    """The same for each installation. It includes those that an upgrade keeps."""
    application: Manifest | None = field(default=None, repr=False)
    """The Argo CD Application that renders its chart."""
    release: Release | None = field(default=None, repr=False)
    is_piped: bool = False
    piped_source: PipedSource | None = field(default=None, repr=False)

    def locate(self, *path: str | int) -> Location:
        """Returns where the field is written: in a file, a patch or a template.

        For a missing one, where its parent is.
        """
        return self.origin(path)

    def place(self, base: Path, path: FieldPath) -> Place:
        """The field's location as a result has it."""
        location = self.origin(path)
        file = location.relative_to(base)
        return Place(file, location.line, str(self.id), path) if self.release else Place(file, location.line)


@dataclass(frozen=True)
class ManifestSet:
    """The objects that are deployed together.

    ``read`` has every object in the order of the paths, also those that a later one of the same name replaces.
    ``notes`` say what was left out on purpose. ``written_namespaces`` are the namespaces that the source files of
    kustomizations name, before kustomize renamed any. ``used`` are the files that they are built from.
    ``entries`` are the kustomizations, ``Chart.yaml`` and plain files that were read. ``ignored`` is remarked on, and
    hides no object. ``assembled``: sim has chosen what belongs together, not the user.
    """

    paths: Sequence[Path]
    read: Sequence[Manifest]
    failures: Sequence[Unread] = ()
    notes: Sequence[str] = ()
    written_namespaces: frozenset[str] = frozenset()
    ignored: Sequence[Unread] = ()
    used: frozenset[Path] = frozenset()
    entries: frozenset[Path] = frozenset()
    around: Beyond = field(default_factory=Beyond)
    assembled: bool = False

    @cached_property
    def beyond(self) -> Beyond:
        """What lies beyond the manifests, with what could not be read."""
        names = [failure.names for failure in self.failures]
        return self.around | Beyond(None in names, frozenset(name for listed in names for name in listed or ()))

    @cached_property
    def manifests(self) -> Mapping[ObjectId, Manifest]:
        """The objects that a cluster would have."""
        last_of_each = {in_cluster(manifest.id): manifest for manifest in self.read}
        return {manifest.id: manifest for manifest in last_of_each.values()}

    @cached_property
    def objects(self) -> Objects:
        return {known: manifest.data for known, manifest in self.manifests.items()}

    @cached_property
    def conflicts(self) -> Sequence[tuple[Manifest, Manifest]]:
        """Each object that differs from an earlier one of its name: the earlier, and the later."""
        alike: dict[ObjectId, Manifest] = {}
        found = []
        for manifest in self.read:
            earlier = alike.get(in_cluster(manifest.id))
            if earlier is not None and earlier.data != manifest.data and not _has_generated_name(manifest):
                found.append((earlier, manifest))
            alike[in_cluster(manifest.id)] = manifest
        return found

    @cached_property
    def of_unknown_namespace(self) -> frozenset[Manifest]:
        """The objects that conflict only if their Helm releases go to one namespace, which a pipe does not show."""
        return frozenset(manifest for pair in self.conflicts if _may_be_in_two_namespaces(*pair) for manifest in pair)

    @cached_property
    def unread(self) -> Sequence[Unread]:
        """Everything that keeps ``manifests`` from being all that the paths hold."""
        # Folders that are applied one by one often each declare their namespace.
        conflicts = (
            conflict for conflict in self.conflicts if not (self.assembled and conflict[0].id.kind == "Namespace")
        )
        twice = (_duplicate(earlier, later, doubtful=self.assembled) for earlier, later in conflicts)
        return [*self.failures, *twice]

    @property
    def is_whole(self) -> bool:
        """But for what is known to have none of the user's workloads, such as a chart from a chart repository."""
        return all(failure.names == frozenset() for failure in self.failures)

    def locate(self, known: ObjectId, *path: str | int) -> Location:
        return self.manifests[known].locate(*path)


def join_sets(paths: Sequence[Path], sets: Sequence[ManifestSet]) -> ManifestSet:
    """Joins the sets as one deployment."""
    around = [part.around for part in sets]
    return ManifestSet(
        paths=paths,
        read=[manifest for part in sets for manifest in part.read],
        failures=list(dict.fromkeys(failure for part in sets for failure in part.failures)),
        notes=list(dict.fromkeys(note for part in sets for note in part.notes)),
        written_namespaces=frozenset(namespace for part in sets for namespace in part.written_namespaces),
        ignored=list(dict.fromkeys(ignored for part in sets for ignored in part.ignored)),
        used=frozenset(path for part in sets for path in part.used),
        entries=frozenset(entry for part in sets for entry in part.entries),
        around=reduce(or_, (outside for outside in around if outside != Beyond()), Beyond()),
        assembled=any(part.assembled for part in sets),
    )


def errors_of(found: ManifestSet, unread: Sequence[Unread]) -> ManifestErrors:
    """Turns the problems into errors, for a caller that cannot do without what was not read."""
    errors = ManifestErrors(found.paths[0])
    for problem in unread:
        errors.add(problem.location.file, Mark(problem.location.line, 1), problem.message)
        errors.next_step = (
            DEPLOYED_AS_ONE if problem.cause is UnreadCause.DUPLICATE else errors.next_step or problem.next_step
        )
    return errors


def in_cluster(known: ObjectId) -> ObjectId:
    return known if known.namespace else ObjectId(known.created_in, known.kind, known.name, known.group)


def _has_generated_name(manifest: Manifest) -> bool:
    return not manifest.top.child("metadata").child("name").given


def _are_of_two_releases(earlier: Manifest, later: Manifest) -> bool:
    if earlier.piped_source and later.piped_source:
        return earlier.piped_source.is_of_another_release(later.piped_source)
    return bool(earlier.release and later.release and earlier.release.name != later.release.name)


def _may_be_in_two_namespaces(earlier: Manifest, later: Manifest) -> bool:
    lacks_a_namespace = not (earlier.id.namespace and later.id.namespace) and not is_cluster_wide(later.id.kind)
    return lacks_a_namespace and later.is_piped and _are_of_two_releases(earlier, later)


def _duplicate(earlier: Manifest, later: Manifest, *, doubtful: bool) -> Unread:
    first = earlier.locate()
    second = later.locate("metadata", "name")
    if _may_be_in_two_namespaces(earlier, later):
        message = (
            f"{later.id} is in {earlier.piped_source} and in {later.piped_source}. The pipe does not show whether they"
            " go to different namespaces, and only the later one was checked"
        )
        next_step = (
            "name each release with its namespace in sim.toml (sim docs deployments), or give --namespace if they"
            " share one"
        )
        return Unread(UnreadCause.NAMESPACE_UNKNOWN, second, message, next_step)
    if earlier.piped_source and not first.line:
        where = f"in {earlier.piped_source}"
    elif first.file == second.file and earlier.part != later.part:
        where = f"that {earlier.part.name}/ builds"
    else:
        where = f"in {'/'.join(first.file.parts[-2:])}:{first.line}"
    next_step = "remove one of them, or name only what is deployed together"
    if _are_of_two_releases(earlier, later):
        next_step = "Helm does not install a release over another's object: rename one, as with fullnameOverride"
        if not is_cluster_wide(later.id.kind):
            next_step += ", or name each release with a namespace of its own in sim.toml"
    message = f"a second {later.id}, unlike the first {where}"
    return Unread(UnreadCause.DUPLICATE, second, message, next_step, doubtful=doubtful)

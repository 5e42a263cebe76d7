"""What a repository's pipelines add when they deploy it: the values of charts, and the tags of images."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.manifest_set import Location
from sim.manifests.read.repository import CHART_FILE, Repository
from sim.servers.discovered.container import parse_image
from sim.topology.marked_yaml import Plain
from sim.topology.plain import at, mapping

_MISSING_PARENT = re.compile(r"at <\$?\.Values\.([\w.]+)>:\s+nil pointer evaluating")
_READ_VALUE = re.compile(r"\.Values\.([\w.]+\w)")
_ASSIGNED = re.compile(r"(?<![\w.])([\w.]+)=")
_OF_AN_IMAGE = frozenset({"image.repository", "image.name", "image.tag"})
_HELMFILES = ("helmfile*", "*/helmfile*", "helmfile*/*", "releases/*")
_INSTALLS_WITH_VALUES = re.compile(r"\bhelm\b.*\b(?:upgrade|install)\b(?:.*\\\n)*.*\s(?:-f|--values)\b|\bvalueFiles:")
_SETS_IMAGE = re.compile(r"\bset\s+image\b(?:.*\\\n)*.*")
_BUILT_IMAGE = re.compile(r"""(?:\bimage:|_build\w*\()\s*["']?([\w./:-]+)""")


def given_by_pipeline(chart: Path, values_files: Sequence[Path], helm_error: str) -> list[str]:
    """The value at which helm has failed, and its siblings, if they are given when the chart is installed.

    Empty unless a script of the repository names it, or it is an image's: a misspelt name fails in the same way.
    """
    failure = _MISSING_PARENT.search(helm_error)
    if failure is None:
        return []
    parent = failure[1].rpartition(".")[0]
    templates = (text_of(file) for file in chart.glob("templates/**/*") if file.is_file())
    read = {name for text in templates for name in _READ_VALUE.findall(text) if name.startswith(f"{parent}.")}
    given = _named_in_scripts(Repository.around(chart).root, read)
    keys = (str(key) for file in (chart / "values.yaml", *values_files) for key in mapping(document_of(file).data))
    if not any(key.lower() in {"image", "images"} for key in keys):
        given |= read & _OF_AN_IMAGE
    return sorted(given) if failure[1] in given else []


def left_empty(chart: Path, values_files: Sequence[Path], failure: Location) -> list[str]:
    """Lists the values that the chart declares as empty, and that the failing line reads or a script sets."""
    values = _values_by_name(chart, values_files)
    empty = {name for name, value in values.items() if value in (None, "")}
    empty -= {name.rpartition(".")[0] for name in values}
    tags = {name.removesuffix("repository") + "tag" for name in values if name.endswith(".repository")}
    read = (empty | (tags - values.keys())).intersection(_READ_VALUE.findall(line_at(failure)))
    if read or not empty:
        return sorted(read)
    scripts = map(text_of, Repository.around(chart).scripts)
    return sorted(empty.intersection(name for text in scripts if "--set" in text for name in _ASSIGNED.findall(text)))


def unset_value_at(place: Location, chart: Path, values_files: Sequence[Path]) -> str:
    """Names a value that this line of a template reads, that nothing sets, and that is no misspelling of another."""
    values = _values_by_name(chart, values_files)
    line = line_at(place)
    for name in _READ_VALUE.findall(line) if "default" not in line else ():
        is_section = any(other.startswith(f"{name}.") for other in values)
        is_misspelt = name not in values and difflib.get_close_matches(name, values, cutoff=0.85)
        if values.get(name) in (None, "") and not is_section and not is_misspelt:
            return str(name)
    return ""


def line_at(place: Location) -> str:
    return "".join(text_of(place.file).split("\n")[place.line - 1 : place.line])


def has_empty_values(chart: Path) -> bool:
    return any(value in (None, "") for _, value in _leaves(document_of(chart / "values.yaml").data))


def _values_by_name(chart: Path, values_files: Sequence[Path]) -> dict[str, Plain]:
    values: dict[str, Plain] = {}
    for file in (chart / "values.yaml", *values_files):
        values.update(_leaves(document_of(file).data))
    return values


def _leaves(values: Plain, parent: str = "") -> Iterator[tuple[str, Plain]]:
    for key, value in mapping(values).items():
        if isinstance(value, dict):
            yield from _leaves(value, f"{parent}{key}.")
        else:
            yield f"{parent}{key}", value


@dataclass(frozen=True, slots=True)
class HelmfileRelease:
    """A chart's release in a Helmfile. ``name`` and ``namespace`` are empty unless they are written out."""

    location: Location
    name: str
    namespace: str


def helmfile_of(chart: Path) -> HelmfileRelease | None:
    """The release of a Helmfile near the chart that installs it."""
    root = Repository.around(chart).root
    release = re.compile(rf"""^[ \t-]*chart:.*[/ "']{re.escape(chart.name)}/?["']?\s*$""", re.MULTILINE)
    folders = (folder for folder in chart.parents if folder.is_relative_to(root))
    for file in chain.from_iterable(map(_helmfiles_in, folders)):
        text = text_of(file) if file.suffix in {".yaml", ".yml", ".gotmpl"} and file.is_file() else ""
        if "releases:" in text and (found := release.search(text)):
            location = Location(file, text.count("\n", 0, found.start()) + 1)
            entry = _list_entry_around(text, found.start())
            return HelmfileRelease(location, _plain_name(entry, "name"), _plain_name(entry, "namespace"))
    return None


def _list_entry_around(text: str, position: int) -> str:
    """The lines of the entry whose key is at that line's start, without their indentation. A template is no YAML."""
    indent = len(re.split("[^ -]", text[position:], maxsplit=1)[0])
    starts = [entry.start() for entry in re.finditer(rf"^ {{{max(indent - 2, 0)}}}- ", text, re.MULTILINE)]
    start = max((start for start in starts if start <= position), default=position)
    end = min((start for start in starts if start > position), default=len(text))
    return "\n".join(line[indent:] for line in text[start:end].splitlines())


def _plain_name(entry: str, key: str) -> str:
    value = re.search(rf"""^{key}: *["']?([a-z0-9][a-z0-9-]{{0,52}})["']?\s*$""", entry, re.MULTILINE)
    return value[1] if value else ""


def is_installed_with_values(chart: Path, helm_error: str) -> bool:
    """Whether helm has missed a section of the values, and a script or an ApplicationSet gives the chart a file."""
    if not _MISSING_PARENT.search(helm_error):
        return False
    scripts = Repository.around(chart).scripts
    texts = (text_of(script) for script in scripts if script.suffix != ".md")
    return any(chart.name in text and _INSTALLS_WITH_VALUES.search(text) for text in texts)


@dataclass(frozen=True)
class ImageTagging:
    """The images that get their tag when the repository at ``root`` is deployed."""

    root: Path

    def sets_tag(self, image: str, workload: str) -> bool:
        """Whether Skaffold or Tilt builds the image, or ``set image`` of kubectl or kustomize replaces it."""
        built, commands = self._built_and_commands
        repository = parse_image(image).repository
        is_named = re.compile(rf"(?:deploy\w*|cronjob|statefulset)/{re.escape(workload)}\s|{re.escape(repository)}[=:]")
        return repository in built or any(map(is_named.search, commands))

    @cached_property
    def _built_and_commands(self) -> tuple[set[str], list[str]]:
        built = set[str]()
        commands = list[str]()
        for script in Repository(self.root).scripts:
            text = "" if script.suffix == ".md" else text_of(script)
            if script.name == "Tiltfile" or "apiVersion: skaffold/" in text:
                built.update(parse_image(image).repository for image in _BUILT_IMAGE.findall(text))
            commands += _SETS_IMAGE.findall(text)
        return built, commands


def _named_in_scripts(root: Path, names: set[str]) -> set[str]:
    """Returns the names that stand before an equals sign, a colon or a closing quote, as in a setting."""
    if not names:
        return set()
    setting = re.compile(rf"""(?<![\w.])({"|".join(map(re.escape, sorted(names)))})["'=:]""")
    return {name for script in Repository(root).scripts for name in setting.findall(text_of(script))}


def is_misspelt_value(chart: Path, helm_error: str) -> bool:
    """Whether helm has missed a section whose name is nearly that of one in ``values.yaml``."""
    failure = _MISSING_PARENT.search(helm_error)
    values = document_of(chart / "values.yaml").data
    for key in failure[1].split(".") if failure else ():
        if key not in mapping(values):
            others = [name.lower() for name, inner in mapping(values).items() if isinstance(inner, dict)]
            is_shuffled = sorted(key.lower()) in map(sorted, others)
            return is_shuffled or bool(difflib.get_close_matches(key.lower(), others, cutoff=0.8))
        values = at(values, key)
    return False


def is_set_in_another_file(chart: Path, helm_error: str) -> bool:
    """Whether a YAML file of the repository has the value at which helm has failed. Something must pass that on."""
    names = _READ_VALUE.findall(helm_error)
    if not names:
        return False
    keys = names[-1].split(".")
    files = (file for file in Repository.around(chart).scripts if file.suffix in {".yaml", ".yml"})
    others = (file for file in files if file.name != "values.yaml" or not (file.parent / CHART_FILE).is_file())
    return any(f"{keys[-1]}:" in text_of(file) and at(document_of(file).data, *keys) is not None for file in others)


def _helmfiles_in(folder: Path) -> Iterator[Path]:
    for pattern in _HELMFILES:
        yield from sorted(folder.glob(pattern))

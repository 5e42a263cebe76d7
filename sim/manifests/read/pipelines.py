"""What a repository's pipelines add when they deploy it: the values of charts, and the tags of images."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from sim.manifests.read.chart_values import document_of, line_at, text_of
from sim.manifests.read.manifest_set import Location
from sim.manifests.read.repository import Repository
from sim.servers.discovered.container import parse_image
from sim.support.marked_yaml import Plain
from sim.support.plain import at, mapping

_MISSING_PARENT = re.compile(r"at <\$?\.Values\.([\w.]+)>:\s+nil pointer evaluating")
_READ_VALUE = re.compile(r"\.Values\.([\w.]+\w)")
_ASSIGNED = re.compile(r"(?<![\w.])([\w.]+)=")
_OF_AN_IMAGE = frozenset({"image.repository", "image.name", "image.tag"})
_SETS_IMAGE = re.compile(r"\bset\s+image\b(?:.*\\\n)*.*")
_IMAGE_FOR_A_NAME = re.compile(r"(?<![\w-])(\w[\w-]*)=[\w.${}-]+/[^\s,]+[:@]")
_ACCOUNTS_IN_TERRAFORM = re.compile(
    r"""resource\s+"(?:kubernetes_service_account\w*|aws_eks_pod_identity_association)"|modules/workload-identity"""
)
_CREATED_ACCOUNT = re.compile(
    r"""\bcreate\s+(?:sa|serviceaccount|iamserviceaccount\b(?:.|\\\n)*?--name)[\s=]+["']?([\w.-]+)"""
)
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


@dataclass(frozen=True)
class ImageTagging:
    """The images that get their tag when the repository at ``root`` is deployed."""

    root: Path

    def sets_tag(self, image: str, workload: str) -> bool:
        """Whether Skaffold or Tilt builds the image, or ``set image`` of kubectl or kustomize replaces it."""
        built, commands = self._built_and_commands
        repository = parse_image(image).repository
        if not commands:  # compiling a pattern for each workload is slow
            return repository in built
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
            if "--images" in text:  # of Cloud Deploy and Skaffold
                built.update(_IMAGE_FOR_A_NAME.findall(text))
            commands += _SETS_IMAGE.findall(text)
        return built, commands


@dataclass(frozen=True)
class AccountCreation:
    """The ServiceAccounts that the repository at ``root`` creates outside of its manifests."""

    root: Path

    def creates(self, name: str) -> bool:
        """Terraform computes most names, so any of its ServiceAccounts may be that one."""
        has_terraform, names = self._terraform_and_names
        return has_terraform or name in names

    @cached_property
    def _terraform_and_names(self) -> tuple[bool, set[str]]:
        names = set[str]()
        for script in Repository(self.root).scripts:
            text = text_of(script)
            if script.suffix == ".tf" and _ACCOUNTS_IN_TERRAFORM.search(text):
                return True, names
            names.update(_CREATED_ACCOUNT.findall(text))
        return False, names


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

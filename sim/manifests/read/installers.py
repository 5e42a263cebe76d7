"""The commands with which a repository's scripts and pipelines deploy it. None is run."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.read.chart_values import document_of, text_of
from sim.manifests.read.repository import Repository

_HELM = re.compile(r"\bhelm3?\b[^\n|;&]*?\s(?:upgrade|install)\s[^\n|;&]*")
_EXPRESSION = re.compile(r"\$\{\{.*?\}\}|\$\([^()]*\)|\$\{[^{}]*\}|\$\w+|\{\{.*?\}\}")
_UNKNOWN = "*"
_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,52}")
_SET_NAME = re.compile(r"(?:^|,)([\w.\[\]-]+)=")
_SETS_IN_BLOCK = re.compile(r"^\s*(?:set\w*|overrides|(?:release_)?values:)\s*[{=:\n]", re.MULTILINE)
_WITH_A_VALUE = re.compile(
    r"-[fno]|--(?:values|namespace|set[\w-]*|version|timeout|kube-?con\w+|history-max|repo|description|post-renderer)"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Installation:
    """A command of ``script`` that installs a chart.

    ``release`` and ``namespace`` are empty unless they are written out. ``values`` has only the files that exist.
    ``settings``: the names that it sets. ``gives_more``: it has settings, or values that sim cannot read.
    """

    script: Path
    release: str
    namespace: str
    values: tuple[Path, ...]
    settings: tuple[str, ...]
    gives_more: bool
    is_example: bool
    """Whether it is in a README, or for a test."""
    is_helmfile: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class _Written:
    release: str
    chart: str
    namespace: str
    values: Sequence[str]
    settings: Sequence[str] = ()
    gives_more: bool = False


def installations_of(chart: Path, repository: Repository) -> list[Installation]:
    """Lists those by ``helm install`` and ``helm upgrade``, and by Helmfile, Ansible, Skaffold and Terraform."""
    commands = [
        (script, _of_command(command))
        for script, line in repository.deploying_lines
        for command in _HELM.findall(_EXPRESSION.sub(_UNKNOWN, line))
    ]
    commands += ((script, _of_block(_EXPRESSION.sub(_UNKNOWN, block))) for script, block in repository.release_blocks)
    found = []
    for script, written in commands:
        if folder := _working_directory(chart, script, written.chart, repository):
            files = [_file(name, (folder, script.parent), repository) for name in written.values]
            paths = [str(file.relative_to(repository.root)) for file in files if file]
            is_helmfile = "\nreleases:" in f"\n{text_of(script)}"
            installation = Installation(
                script=script,
                release=written.release if _NAME.fullmatch(written.release) else "",
                namespace=written.namespace if _NAME.fullmatch(written.namespace) else "",
                values=tuple(file for file in files if file and file != chart / "values.yaml" and not is_helmfile),
                settings=tuple(written.settings),
                gives_more=None in files or written.gives_more or is_helmfile,
                is_example=script.suffix == ".md" or any(map(_is_for_tests, (*written.values, *paths))),
                is_helmfile=is_helmfile,
            )
            found.append(installation)
    return list(dict.fromkeys(found))


def _is_for_tests(file: str) -> bool:
    return not {"ci", "test", "tests", "e2e", "example", "examples"}.isdisjoint(re.split(r"[\W_]+", file))


def _of_command(command: str) -> _Written:
    arguments, values, settings, namespace = [], [], [], ""
    words = iter(re.sub("[\"'`]", "", command).split()[1:])
    for word in words:
        flag, equals, value = word.partition("=")
        if _WITH_A_VALUE.fullmatch(flag) and not equals:
            value = next(words, "")
        if flag in {"-f", "--values"}:
            values += value.split(",")
        elif flag.startswith("--set"):
            settings += _SET_NAME.findall(value)
        elif flag in {"-n", "--namespace"}:
            namespace = value
        elif not word.startswith("-") and word not in {"secrets", "diff", "upgrade", "install"}:
            arguments.append(word)
    release, chart, *_ = (*arguments, "", "")
    return _Written(
        release=release,
        chart=chart,
        namespace=namespace,
        values=values,
        settings=settings,
        gives_more=" --set" in command,
    )


def _of_block(block: str) -> _Written:
    def setting(keys: str) -> str:
        found = re.findall(rf"""^([ -]*)(?:{keys}) *[:=] *["']?([^\s"']+)""", block, re.MULTILINE)
        return str(min(found, key=lambda line: len(line[0]))[1]) if found else ""  # a deeper one is a label or a value

    return _Written(
        release=setting("name|release_name"),
        chart=setting("chart|chart_ref|chartPath"),
        namespace=setting("namespace|release_namespace"),
        values=re.findall(r"[\w./*-]+\.ya?ml\b", block),
        gives_more=bool(_SETS_IN_BLOCK.search(block)),
    )


def _working_directory(chart: Path, script: Path, written: str, repository: Repository) -> Path | None:
    """Returns the folder from which that argument names the chart."""
    relative = written.removeprefix(f"{_UNKNOWN}/")
    is_plausible = written and Path(relative).name in {chart.name, "", ".."}
    folders = (script.parent, *chart.parents) if is_plausible else ()
    return next((folder for folder in folders if repository.inside(folder, relative) == chart), None)


def _file(name: str, folders: Sequence[Path], repository: Repository) -> Path | None:
    """Returns None for one that is missing, is encrypted, or is filled in first."""
    for folder in folders:
        file = repository.inside(folder, name.removeprefix(f"{_UNKNOWN}/"))
        if file and file.is_file():
            values = document_of(file).data
            return file if isinstance(values, dict) and "sops" not in values else None
    return None

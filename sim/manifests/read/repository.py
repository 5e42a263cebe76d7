"""The repository that manifests are in: where it ends, and whether a URL means it. Git itself is not run."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from itertools import islice
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.chart_values import document_in, text_of
from sim.manifests.read.files import found_files
from sim.manifests.read.recognising import is_never_deployed
from sim.support.plain import at

CHART_FILE = "Chart.yaml"
_REMOTE = re.compile(r"^\s*url\s*=\s*(\S+)", re.MULTILINE)
_HEAD = re.compile(r"ref: refs/heads/(\S+)")
_SCRIPT_SUFFIXES = frozenset({"", ".sh", ".bash", ".ps1", ".mk", ".yaml", ".yml", ".tf", ".groovy", ".gotmpl", ".md"})
_SKIPPED_FOLDERS = frozenset({".git", "node_modules", "vendor", "templates", "reports", ".venv"})
_MAX_SCRIPTS = 5_000
_MAX_SCRIPT_BYTES = 2**18
_DEPLOYS = re.compile(r"\b(?:kubectl|oc|helm3?|kustomize)\b.*\s(?:apply|create|upgrade|install|build)\b")
_CHART_KEY = re.compile(r"^([ -]+)(?:chart_ref:|chartPath:|chart +=|chart:)", re.MULTILINE)
_USUAL_BRANCHES = frozenset({"", "HEAD", "main", "master"})


@dataclass(frozen=True)
class Repository:
    """The repository around some manifests. ``git`` is the folder with its configuration; None outside of Git."""

    root: Path
    git: Path | None = None

    @classmethod
    def around(cls, path: Path) -> Repository:
        """Outside of Git it is the current folder if that has ``path``, and else ``path`` itself."""
        folder = path if path.is_dir() else path.parent
        here = Path.cwd().resolve()
        for root in (folder, *folder.parents):
            if (root / ".git").exists():
                return cls(root, _git_folder(root / ".git"))
        return cls(here if folder.is_relative_to(here) else folder)

    def inside(self, folder: Path, relative: str) -> Path | None:
        """Resolves a path.

        None for a path that leaves the repository, also through a symbolic link or a loop of them.
        """
        try:
            path = (folder / relative.lstrip("/")).resolve()
        except (OSError, RuntimeError, ValueError):
            return None
        return path if path.is_relative_to(self.root) else None

    def is_named_by(self, url: str) -> bool | None:
        """Whether the URL names it, by the last part of its name, which a fork and a mirror keep.

        None if the repository has no remote.
        """
        if not self._names:
            return None
        return _last_part(url) in self._names

    def is_checked_out(self, revision: str) -> bool:
        """Whether these files are probably what that revision has or is about to have."""
        head = _HEAD.match(text_of(self.git / "HEAD")) if self.git else None
        return revision in _USUAL_BRANCHES or (head is not None and head[1] == revision)

    @cached_property
    def scripts(self) -> Sequence[Path]:
        """The files that may have commands: shell scripts, pipelines and READMEs."""
        return list(islice(_scripts(self.root), _MAX_SCRIPTS))

    @cached_property
    def deploying_lines(self) -> Sequence[tuple[Path, str]]:
        """Their commands that apply manifests or install a chart, each in one line."""
        found = []
        for script in self.scripts:
            text = text_of(script)
            if any(program in text for program in ("kubectl ", "helm", "kustomize ", "oc apply")):
                lines = re.sub(r"\\\r?\n|\n\s+(?=--?[a-z])", " ", text).splitlines()
                found += [(script, line) for line in lines if _DEPLOYS.search(line) and line.lstrip()[0] != "#"]
        return found

    @cached_property
    def release_blocks(self) -> Sequence[tuple[Path, str]]:
        """The entries with which Helmfile, Ansible, Skaffold and Terraform install a chart."""
        found = []
        for script in (script for script in self.scripts if script.suffix in {".yaml", ".yml", ".gotmpl", ".tf"}):
            text = text_of(script)
            keys = _CHART_KEY.finditer(text) if "chart" in text else ()
            is_helmfile = "\nreleases:" in f"\n{text}"
            keys = (key for key in keys if is_helmfile or not key[0].endswith("chart:"))
            found += [(script, _block_around(text, key.start(), len(key[1]))) for key in keys]
        return found

    @cached_property
    def _names(self) -> frozenset[str]:
        return frozenset(map(_last_part, _REMOTE.findall(text_of(self.git / "config") if self.git else "")))

    @cached_property
    def charts(self) -> Mapping[str, Sequence[Path]]:
        """The folders of its charts, by name; not of those that other charts keep as dependencies."""
        found = defaultdict(list)
        with suppress(BadInput):
            files = found_files(self.root, bounded=False, skip=is_never_deployed)
            folders = {file.parent for file in files if file.name == CHART_FILE}
            for folder in sorted(folder for folder in folders if folders.isdisjoint(folder.parents)):
                found[str(at(document_in(text_of(folder / CHART_FILE)).data, "name"))].append(folder)
        return dict(found)


def _block_around(text: str, position: int, indent: int) -> str:
    """Returns the lines around that position which have at least that indentation, with the one that opens them."""
    outer = [line.start() for line in re.finditer(rf"^ {{0,{indent - 1}}}[^ \n#]", text, re.MULTILINE)]
    start = max((start for start in outer if start <= position), default=0)
    return text[start : min((start for start in outer if start > position), default=len(text))]


def _git_folder(entry: Path) -> Path:
    """Returns the repository's Git folder. In a linked work tree, ``.git`` is a file that leads to it."""
    if entry.is_dir():
        return entry
    linked = entry.parent / text_of(entry).removeprefix("gitdir:").strip()
    return linked / text_of(linked / "commondir").strip()


def _last_part(url: str) -> str:
    return re.split(r"[/:]", url.rstrip("/"))[-1].removesuffix(".git").lower()


def _scripts(root: Path) -> Iterator[Path]:
    """Yields the scripts, also in hidden folders, where most pipelines are."""
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = sorted(set(subfolders) - _SKIPPED_FOLDERS)
        for file in (Path(folder, name) for name in sorted(names)):
            is_script = file.suffix in _SCRIPT_SUFFIXES and file.is_file() and not file.is_symlink()
            if is_script and file.stat().st_size <= _MAX_SCRIPT_BYTES:
                yield file

"""What is verified: the paths that the user names, or the same paths at a Git revision."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import psutil

from sim.errors import BadInput
from sim.manifests.discover.embedded import names_a_secret
from sim.manifests.discover.secrets import secrets_in_text
from sim.manifests.read.charts import CHART_FILE, DEFAULT_RELEASE, ChartOptions
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.paths import read_paths
from sim.manifests.read.repository import Repository
from sim.manifests.units.finding import Unit, chosen, find_units, has_units_named
from sim.support.programs import program_path
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.policy.files import ManifestErrors, read_text

_GIT_TIMEOUT_S = 120
_SCRATCH = "sim-verify-"


@dataclass(frozen=True, slots=True)
class Sources:
    """The paths of the manifests, and how they are read.

    Reports name files relative to ``base``. ``units``: the chosen ones. ``settings`` are those of ``--set``.
    """

    paths: tuple[Path, ...]
    values: tuple[Path, ...] = ()
    release: str = DEFAULT_RELEASE
    namespace: str = ""
    base: Path = field(default_factory=Path.cwd)
    units: tuple[str, ...] = ()
    settings: tuple[str, ...] = field(default=(), repr=False)
    pull: bool = False

    def command(self) -> str:
        """The command line that verifies them."""
        words = list(map(str, self.paths))
        for file in self.values:
            words += ["--values", str(file)]
        if self.release != DEFAULT_RELEASE:
            words += ["--release", self.release]
        if self.namespace:
            words += ["--namespace", self.namespace]
        for unit in self.units:
            words += ["--unit", unit]
        return f"sim verify {shlex.join(words)}"

    def read(self) -> list[Unit]:
        """The chosen units, that for the live steps first.

        Raises BadInput for a wrong argument, not for what does not build.
        """
        return chosen(self.all_units(), self.units)

    def read_like(self, others: Sequence[Unit]) -> list[Unit]:
        """The units for a comparison with ``others``: those of the same names first, in the same order."""
        units = self.all_units()
        own_names = [unit.name for unit in units]
        names = [unit.name for unit in others if unit.name in own_names]
        if names and not self.units:
            names += own_names
        return chosen(units, names)

    def all_units(self) -> list[Unit]:
        charts = ChartOptions(self.values, self.release, lambda: program_path("helm"), self.settings, pull=self.pull)
        units = find_units(self.paths, charts, self.namespace, self.base)
        if has_units_named(self.units, units):
            return units
        # The name may be that of one Application below a root.
        released = find_units(self.paths, charts, self.namespace, self.base, as_released=True)
        return released if has_units_named(self.units, released) else units

    def secrets(self, units: Sequence[Unit]) -> set[str]:
        """The secrets that no inventory has: those of ``--set``, and those in files that could not be read."""
        settings = (setting.partition("=") for setting in self.settings)
        in_settings = {value for name, _, value in settings if value and names_a_secret(name)}
        return in_settings | {secret for unit in units for secret in _unread_secrets(unit)}


def _unread_secrets(unit: Unit) -> Iterator[str]:
    """The secrets that discovery has not seen. The messages of YAML's parser, kustomize and helm may quote them."""
    failures = unit.manifests.failures
    texts = [read_text(file, ManifestErrors(file)) or "" for file in _unread_files(unit)]
    texts += [failure.message for failure in failures if "literal sources" in failure.message]
    for text in texts:
        yield from filter(None, secrets_in_text(text))


def _unread_files(unit: Unit) -> set[Path]:
    """The files that failed, and the values of a chart that one of them is in."""
    files = {failure.location.file for failure in unit.manifests.failures}
    charts = {folder for file in files for folder in file.parents if (folder / CHART_FILE).is_file()}
    if charts:
        files |= {chart / "values.yaml" for chart in charts} | set(unit.values)
    return files


def likely_environment(topology: Topology, unit: Unit) -> EnvironmentName:
    """The environment whose namespace has the most workloads, else the one that a path names, else the usual one."""
    by_namespace = {environment.namespace: name for name, environment in topology.environments.items()}
    for namespace, _ in Counter(workload.namespace for workload in unit.inventory.workloads).most_common():
        if namespace in by_namespace:
            return by_namespace[namespace]
    for path in (*unit.values, *unit.paths):
        words = re.split(r"[^a-z0-9]+", path.resolve().name.lower())
        for name in topology.environments:
            if any(len(word) > 2 and name.startswith(word) for word in words):
                return name
    return chosen_environment(topology)


def read_rendered(files: Mapping[str, str], overlay: str) -> ManifestSet:
    """The overlay of a tree that is given as text by file name. The places of its objects cannot be asked for."""
    with scratch_folder() as folder:
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, encoding="utf-8")
        return read_paths([folder / overlay])


@contextmanager
def sources_at_revision(sources: Sources, revision: str) -> Iterator[Sources]:
    """The same sources as they were committed. The repository's work tree and index stay untouched.

    Paths that the revision lacks are left out; those outside the repository stay as they are. Raises BadInput.
    """
    first = sources.paths[0].resolve()
    inside = first if first.is_dir() else first.parent
    try:
        root = Path(_git(inside, "rev-parse", "--show-toplevel")).resolve()
        commit = _git(root, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")
    except BadInput as error:
        raise BadInput(
            f"--against {revision}: neither a path nor a Git revision of the repository that holds {sources.paths[0]}.",
            evidence=error.evidence,
            next_step="--against origin/main; in a shallow clone, 'git fetch origin main' first",
        ) from error
    with scratch_folder() as folder:
        tree = folder / "tree"
        own_index = {"GIT_INDEX_FILE": str(folder / "index")}
        _git(root, "read-tree", commit, variables=own_index)
        _git(root, "checkout-index", "--all", f"--prefix={tree}/", variables=own_index)

        def moved(path: Path) -> Path:
            return tree / path.resolve().relative_to(root) if path.resolve().is_relative_to(root) else path

        paths = tuple(filter(Path.exists, map(moved, sources.paths)))
        values = tuple(filter(Path.exists, map(moved, sources.values)))
        _link_git_configuration(root, tree)
        base = moved(sources.base) if sources.base.resolve().is_relative_to(root) else tree
        yield replace(sources, paths=paths, values=values, base=base)


def _link_git_configuration(root: Path, tree: Path) -> None:
    """Gives the copy the repository's remotes, by which GitOps objects name it."""
    git_folder = Repository.around(root).git
    if git_folder is None:
        return
    (tree / ".git").mkdir(parents=True, exist_ok=True)
    for name in ("config", "HEAD"):
        if (git_folder / name).is_file():
            (tree / ".git" / name).symlink_to(git_folder / name)


def _git(folder: Path, *arguments: str, variables: Mapping[str, str] | None = None) -> str:
    try:
        ended = subprocess.run(
            [shutil.which("git") or "git", "-C", str(folder), *arguments],
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            env={**os.environ, **(variables or {})},
            timeout=_GIT_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise BadInput("git could not be run.", evidence=f"git: {error}", next_step="give --against a path") from error
    if ended.returncode:
        raise BadInput(f"git {arguments[0]} failed.", evidence=ended.stderr, next_step="give --against a path")
    return ended.stdout.strip()


@contextmanager
def scratch_folder() -> Iterator[Path]:
    """A temporary folder. It is named after this process, so that the next can remove what a killed one has left."""
    prefix = f"{_SCRATCH}{os.getuid()}-"
    for leftover in Path(tempfile.gettempdir()).glob(f"{prefix}*"):
        owner = leftover.name.removeprefix(prefix).partition("-")[0]
        if owner.isdecimal() and not psutil.pid_exists(int(owner)):
            shutil.rmtree(leftover, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix=f"{prefix}{os.getpid()}-") as folder:
        yield Path(folder).resolve()

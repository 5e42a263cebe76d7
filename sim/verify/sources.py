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
from sim.manifests.read.charts import CHART_FILE, ChartOptions
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.read.paths import read_paths
from sim.manifests.read.repository import Repository
from sim.manifests.units.finding import Unit, chosen, find_units
from sim.support.programs import program_path
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import chosen_environment
from sim.topology.policy.files import ManifestErrors, read_text

_GIT_TIMEOUT_S = 120
_SCRATCH = "sim-verify-"


@dataclass(frozen=True, slots=True)
class Sources:
    """Reports name files relative to ``base``. ``units``: the chosen ones. ``settings`` are those of ``--set``."""

    paths: tuple[Path, ...]
    values: tuple[Path, ...] = ()
    release: str = "release-name"
    namespace: str = ""
    base: Path = field(default_factory=Path.cwd)
    units: tuple[str, ...] = ()
    settings: tuple[str, ...] = field(default=(), repr=False)
    pull: bool = False

    def command(self) -> str:
        """The command line that verifies them."""
        words = [*map(str, self.paths), *(word for each in self.values for word in ("--values", str(each)))]
        words += ["--release", self.release] * (self.release != "release-name")
        words += ["--namespace", self.namespace] * bool(self.namespace)
        words += (word for each in self.units for word in ("--unit", each))
        return f"sim verify {shlex.join(words)}"

    def read(self) -> list[Unit]:
        """The one for the live steps first. Raises BadInput for a wrong argument, not for what does not build."""
        return chosen(self.all_units(), self.units)

    def read_like(self, others: Sequence[Unit]) -> list[Unit]:
        """For a comparison: the same units, where these sources have them."""
        units = self.all_units()
        names = [each.name for each in others if any(each.name == own.name for own in units)]
        return chosen(units, names if self.units or not names else [*names, *(each.name for each in units)])

    def all_units(self) -> list[Unit]:
        charts = ChartOptions(self.values, self.release, lambda: program_path("helm"), self.settings, pull=self.pull)
        return find_units(self.paths, charts, self.namespace, self.base)

    def secrets(self, units: Sequence[Unit]) -> set[str]:
        """Those that no inventory has."""
        given = (each.partition("=") for each in self.settings)
        found = {value for name, _, value in given if value and names_a_secret(name)}
        return found | {secret for unit in units for secret in self._unread_secrets(unit)}

    def _unread_secrets(self, unit: Unit) -> Iterator[str]:
        """Discovery has not seen these, and the messages of YAML's parser, kustomize and helm may quote them."""
        found = unit.manifests
        files = {each.location.file for each in found.failures}
        charts = {folder for file in files for folder in file.parents if (folder / CHART_FILE).is_file()}
        files |= {chart / "values.yaml" for chart in charts} | set(unit.values if charts else ())
        texts = (read_text(file, ManifestErrors(file)) or "" for file in files)
        for text in (*texts, *(each.message for each in found.failures if "literal sources" in each.message)):
            yield from filter(None, secrets_in_text(text))


def likely_environment(topology: Topology, unit: Unit) -> EnvironmentName:
    """The environment whose namespace has the most workloads, else the one that a path names, else the usual one."""
    by_namespace = {each.namespace: name for name, each in topology.environments.items()}
    for namespace, _ in Counter(each.namespace for each in unit.inventory.workloads).most_common():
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
def at_revision(sources: Sources, revision: str) -> Iterator[Sources]:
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
        tree, index = folder / "tree", {"GIT_INDEX_FILE": str(folder / "index")}
        _git(root, "read-tree", commit, variables=index)
        _git(root, "checkout-index", "--all", f"--prefix={tree}/", variables=index)

        def moved(path: Path) -> Path:
            return tree / path.resolve().relative_to(root) if path.resolve().is_relative_to(root) else path

        paths, values = (tuple(filter(Path.exists, map(moved, own))) for own in (sources.paths, sources.values))
        if (configuration := Repository.around(root).git) is not None:  # GitOps objects name it by its remotes
            (tree / ".git").mkdir(parents=True, exist_ok=True)
            for name in filter(lambda each: (configuration / each).is_file(), ("config", "HEAD")):
                (tree / ".git" / name).symlink_to(configuration / name)
        base = moved(sources.base) if sources.base.resolve().is_relative_to(root) else tree
        yield replace(sources, paths=paths, values=values, base=base)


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
    """Named after this process, so that the next one can remove what a killed one has left."""
    prefix = f"{_SCRATCH}{os.getuid()}-"
    for left in Path(tempfile.gettempdir()).glob(f"{prefix}*"):
        owner = left.name.removeprefix(prefix).partition("-")[0]
        if owner.isdecimal() and not psutil.pid_exists(int(owner)):
            shutil.rmtree(left, ignore_errors=True)
    with tempfile.TemporaryDirectory(prefix=f"{prefix}{os.getpid()}-") as folder:
        yield Path(folder).resolve()

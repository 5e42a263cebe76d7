"""Runs ``kubectl kustomize`` on a folder, without network access.

Remote bases and files are refused before it runs (see ``kustomizations``). If a reference was missed there, kustomize
finds no git, and its proxy setting points to a port on which nothing can listen.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from sim.errors import RigError
from sim.support.programs import pinned_program, program_path

TIMEOUT_S = 600  # quadratic in the number of objects: seconds for a thousand, minutes for ten thousand
ORIGIN = "config.kubernetes.io/origin"
_ORIGIN_FILE = re.compile(r"^(?:path|configuredIn): ['\"]?(.*?)['\"]?$", re.MULTILINE)
_TOO_LONG = f"not done after {TIMEOUT_S} s"
_CRASH = re.compile(r"^(?:panic: |goroutine \d+ )", re.MULTILINE)
CRASHED = "it crashed"
OUTSIDE_ITS_FOLDER = "is not in or below"
_SHOWN_ERROR = 700
_NO_PROXY_LISTENS = "http://127.0.0.1:0"
_ENVIRONMENT = {
    "PATH": os.devnull,  # neither git, to clone, nor helm is found
    "KUBECONFIG": os.devnull,  # some distributions of kubectl ask the cluster for its version
    "HTTP_PROXY": _NO_PROXY_LISTENS,
    "HTTPS_PROXY": _NO_PROXY_LISTENS,
    "GOGC": "400",  # a build takes about a quarter less CPU time than with Go's default of 100, and more memory
}


@dataclass(frozen=True, slots=True)
class Recipe:
    """A kustomization of sim's around the user's, which is not ours to change.

    ``resources`` are files and folders; ``fields`` are those that a GitOps tool adds. ``unrestricted``: a
    kustomization may list files outside its folder.
    """

    folder: Path
    resources: tuple[Path, ...]
    components: tuple[Path, ...] = ()
    fields: Mapping[str, object] = field(default_factory=dict)
    unrestricted: bool = False


@dataclass(frozen=True, slots=True)
class KustomizeOutput:
    """The YAML output for a folder, or kustomize's error message."""

    folder: Path
    text: str = ""
    error: str = ""

    @property
    def next_step(self) -> str:
        """The command to run by hand, if one helps.

        Many deployments override a rule of ``kubectl apply -k`` that forbids files outside the folder.
        """
        flag = " --load-restrictor LoadRestrictionsNone" if OUTSIDE_ITS_FOLDER in self.error else ""
        return build_yourself(self.folder, flag) if flag or self.error == _TOO_LONG else ""


def build_yourself(folder: Path, flags: str = "") -> str:
    """The command to build the folder elsewhere, for what cannot be built here."""
    return f"kubectl kustomize{flags} {shlex.quote(str(folder))} > built.yaml, then name that file"


def build(recipe: Recipe) -> KustomizeOutput:
    """Each object has the annotation ``ORIGIN``; see ``origin_file``. Raises RigError when kubectl cannot be had."""
    built = _build_with_origins(_command(), recipe)
    if built.error != CRASHED:
        return built
    try:
        return _build_with_origins((str(pinned_program("kustomize")), "build"), recipe)
    except RigError:
        return built


def origin_file(annotation: str) -> Path | None:
    """The file that an object was read from, or the kustomization that generates it."""
    found = _ORIGIN_FILE.search(annotation)
    return Path(os.path.normpath(f"/{found[1]}")) if found else None  # the path climbs to the root first


def _command() -> tuple[str, ...]:
    kustomize = None if shutil.which("kubectl") else shutil.which("kustomize")
    return (str(Path(kustomize).absolute()), "build") if kustomize else (str(program_path("kubectl")), "kustomize")


def _build_with_origins(command: Sequence[str], recipe: Recipe) -> KustomizeOutput:
    if recipe.unrestricted:
        command = (*command, "--load-restrictor=LoadRestrictionsNone")
    with tempfile.TemporaryDirectory(prefix="sim-kustomize-") as name:
        outer = Path(name).resolve()

        def included(paths: Sequence[Path]) -> list[str]:
            return ["../" * (len(outer.parts) - 1) + str(each.relative_to(each.anchor)) for each in paths]

        kustomization = {
            **recipe.fields,
            "resources": included(recipe.resources),
            "components": included(recipe.components),
            "buildMetadata": ["originAnnotations"],
        }
        (outer / "kustomization.yaml").write_text(json.dumps(kustomization, ensure_ascii=False), encoding="utf-8")
        built = _build(command, outer)
    if built.error and built.error not in {_TOO_LONG, CRASHED} and recipe.resources == (recipe.folder,):
        alone = _build(command, recipe.folder)  # for a message that does not speak of the outer kustomization
        if alone.error or not (recipe.fields or recipe.components):
            return alone
    return KustomizeOutput(recipe.folder, built.text, built.error)


def _build(command: Sequence[str], folder: Path) -> KustomizeOutput:
    try:
        ended = subprocess.run(
            [*command, str(folder)],
            env=_ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return KustomizeOutput(folder, error=_TOO_LONG)
    except OSError as error:
        return KustomizeOutput(folder, error=f"{command[0]} cannot be run: {error.strerror}")
    if ended.returncode:
        return KustomizeOutput(folder, error=_reason(ended.stderr.decode(errors="replace")))
    return KustomizeOutput(folder, ended.stdout.decode(errors="replace"))


def _reason(stderr: str) -> str:
    """The last error in ``stderr`` on one line, without the log prefix."""
    if _CRASH.search(stderr):
        return CRASHED
    flat = " ".join(stderr.split())
    reason = flat.rpartition("error: ")[2].rpartition('"command failed" err=')[2].strip("<> ") or "no reason given"
    return reason if len(reason) <= _SHOWN_ERROR else f"{reason[:_SHOWN_ERROR]}…"

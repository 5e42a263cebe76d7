"""Builds Go programs for Linux, once for each pinned version; they are kept in the user's cache."""

from __future__ import annotations

import json
import os
import shutil
import tarfile
import tempfile
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from sim.engine.images.lock import RECIPES, BuildEntry
from sim.engine.images.processor import go_architecture
from sim.engine.images.recipe import short_key
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import run_tool
from sim.errors import RigError
from sim.support import conda_forge
from sim.support.programs import install_package
from sim.support.wording import counted

Say = Callable[[str], None]

_DEADLINE_S = 3600
_VERSION = "1.26.3"
_TOOLCHAINS = {
    "linux-64": (
        "linux-64/go-1.26.3-h1a1113d_0.conda",
        "79ca91d63d14f0eb151a6e3e199b880e277e8485083f7001321b6c3178f877da",
    )
}
_FETCHING = threading.Lock()
_UNOPTIMISED = "-gcflags=all=-dwarf=false -N -l"
# Without debugging data, and with a lazier garbage collector, the compiler needs less time.
_SETTINGS = {
    "CGO_ENABLED": "0",
    "GOOS": "linux",
    "GOWORK": "off",
    "GOGC": "400",
    "GOFLAGS": "-trimpath -buildvcs=false -gcflags=all=-dwarf=false",
}


def module_program(module: str, ldflags: str, name: str, say: Say) -> Path:
    """The program of a package, ``path@version``. Raises ImageUnavailableError."""
    kept = _kept_programs() / module.replace("/", "_")
    if not (kept / name).is_file():
        go = _own_go() or _fetched_go()
        say(f"{name}: building {module} with {go}; minutes, once")
        with _becoming(kept) as folder:
            # As a dependency of an empty module: "go install" refuses one with replace directives, such as Jaeger's.
            _run(go, folder, "mod", "init", "build")
            _run(go, folder, "get", module)
            _run(go, folder, "build", f"-ldflags=-s -w {ldflags}", "-o", name, module.partition("@")[0])
    return kept / name


def recipe_programs(entry: BuildEntry, say: Say, stop: threading.Event) -> dict[str, Path]:
    """The entry's ``go_programs`` and ``go_files``, by name. Raises ImageUnavailableError."""
    own = RECIPES / entry.recipe / "go"
    inputs = [conda_forge.sha256_of(path) for path in sorted(own.rglob("*")) if path.is_file()]
    if entry.go_ldflags:
        inputs.append(entry.go_ldflags)
    key = short_key([*inputs, str(entry.go_source), *entry.go_programs.values(), *entry.go_files])
    kept = _kept_programs() / f"{entry.recipe}-{key}"
    if not kept.is_dir():
        go = _fetched_go()
        flags = [f"-ldflags=-s -w {entry.go_ldflags or ''}"]
        if not entry.go_optimised:
            flags.append(_UNOPTIMISED)
        if stop.is_set():
            raise ImageUnavailableError("interrupted")
        say(f"{entry.recipe}: compiling {' and '.join(entry.go_programs)}; a minute or more, once")
        with _becoming(kept) as folder, tempfile.TemporaryDirectory(dir=folder) as place:
            source = Path(place)
            if entry.go_source:
                _copy(_downloaded(go, entry, source), source)
            _copy(own, source)
            if entry.go_source and _drop_absent_replacements(go, source, entry.go_toolchain):
                flags.append("-mod=mod")  # go.sum lacks them; Go asks its checksum database
            for name, package in entry.go_programs.items():
                build = ("build", "-v", *flags, "-o", str(folder / name), package)
                _run(go, source, *build, toolchain=entry.go_toolchain, on_progress=partial(_tell, say, entry.recipe))
            for file in entry.go_files:
                _copy_as_file(source / file, folder)
    return {path.name: path for path in kept.iterdir()}


def _kept_programs() -> Path:
    return conda_forge.cache_folder() / ("go" if go_architecture() == "amd64" else f"go-{go_architecture()}")


def _tell(say: Say, recipe: str, log: str) -> None:
    """With ``-v``, Go names each package that its cache lacks."""
    lines = log.splitlines()
    modules = sum(line.startswith("go: downloading") for line in lines)
    say(f"{recipe}: {counted(modules, 'module')} fetched, {counted(len(lines) - modules, 'package')} compiled")


def copy_module_files(entry: BuildEntry, folder: Path) -> None:
    """Puts the entry's ``go_files`` into an empty folder, and compiles nothing. Raises ImageUnavailableError."""
    module = _downloaded(_fetched_go(), entry, folder)
    for file in entry.go_files:
        _copy_as_file(module / file, folder)


def _copy_as_file(source: Path, folder: Path) -> None:
    """A folder becomes a gzipped tar of the same name, which is how Helm packages a chart."""
    if source.is_dir():
        with tarfile.open(folder / source.name, "w:gz") as archive:
            archive.add(source, source.name)
    else:
        shutil.copyfile(source, folder / source.name)


def _drop_absent_replacements(go: Path, source: Path, toolchain: str | None) -> bool:
    """A module is served without the modules nested in it, so their releases are used. Returns whether it has any."""
    replacements = json.loads(_run(go, source, "mod", "edit", "-json", toolchain=toolchain)).get("Replace") or ()
    absent = [
        f"-dropreplace={each['Old']['Path']}"
        for each in replacements
        if "Version" not in each["New"] and not (source / each["New"]["Path"]).is_dir()
    ]
    if absent:
        _run(go, source, "mod", "edit", *absent, toolchain=toolchain)
    return bool(absent)


def _downloaded(go: Path, entry: BuildEntry, empty: Path) -> Path:
    """The folder of ``go_source``. Go checks it against its checksum database."""
    module, toolchain = str(entry.go_source), entry.go_toolchain
    _run(go, empty, "mod", "download", module, toolchain=toolchain)
    return Path(_run(go, empty, "list", "-m", "-f", "{{.Dir}}", module, toolchain=toolchain).strip())


def _copy(source: Path, target: Path) -> None:
    """Without the modes: Go's own copies are read-only."""
    for path in (path for path in source.rglob("*") if path.is_file()):
        copy = target / path.relative_to(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, copy)


@contextmanager
def _becoming(kept: Path) -> Iterator[Path]:
    """A folder that gets this name in one step, so that an interrupted or a second build leaves no half of it."""
    kept.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=kept.parent, prefix=".building-") as place:
        folder = Path(place, "result")
        folder.mkdir()
        yield folder
        if not kept.is_dir():
            folder.rename(kept)


def _run(
    go: Path, folder: Path, *arguments: str, toolchain: str | None = None, on_progress: Say = lambda _errors: None
) -> str:
    # A GOROOT of the user's belongs to another toolchain.
    environment = {name: value for name, value in os.environ.items() if name != "GOROOT"} | _SETTINGS
    environment["GOARCH"] = go_architecture()
    if toolchain:
        environment["GOTOOLCHAIN"] = toolchain  # Go fetches and verifies it like a module
    command = [str(go), "-C", str(folder), *arguments]
    return run_tool(
        command, _DEADLINE_S, f"go {arguments[0]} failed for {arguments[-1]}", environment, on_progress=on_progress
    )


def _own_go() -> Path | None:
    found = shutil.which("go") or shutil.which("go", path="/usr/local/go/bin")
    return Path(found) if found else None


def _fetched_go() -> Path:
    """The locked toolchain of conda-forge. On a platform without one the user's, or else that version unlocked."""
    file, sha256 = _TOOLCHAINS.get(conda_forge.this_platform(), ("", ""))
    if not file and (go := _own_go()):
        return go
    kept = conda_forge.cache_folder() / "programs" / (Path(file).stem or f"go-{_VERSION}")
    with _FETCHING:
        if not kept.is_dir():
            try:
                with _becoming(kept) as folder:
                    if file:
                        conda_forge.download_unpacked(file, sha256, folder)
                    else:
                        folder.rmdir()  # micromamba creates it
                        install_package("go", _VERSION, folder)
            except RigError as error:
                raise ImageUnavailableError(error.what.rstrip("."), error.evidence) from error
    return kept / "go" / "bin" / "go"

"""Reads the lock file: each component's image, digest and mirrors, and how to build it when it cannot be pulled."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Literal, TypeVar

from pydantic import BaseModel, ConfigDict, StringConstraints, ValidationError, model_validator

from sim.engine.images.reference import REFERENCE, repository_of, tag_of
from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.support.marked_yaml import MarkedDocument, read_marked
from sim.support.problems import Problem, refuse, suggest
from sim.verdict import Fidelity

LOCK_FILE = Path(__file__).with_name("lock.yaml")
RECIPES = Path(__file__).with_name("recipes")
_SERVERS = Path(__file__).parents[2] / "servers"
_LARGEST_BYTES = 1_000_000

Digest = Annotated[str, StringConstraints(pattern=r"^sha256:[0-9a-f]{64}$")]
Sha256 = Annotated[str, StringConstraints(pattern=r"^[0-9a-f]{64}$")]
Reference = Annotated[str, StringConstraints(pattern=REFERENCE)]
Name = Annotated[str, StringConstraints(pattern=r"^[a-z][a-z0-9-]*$")]
CondaPackage = Annotated[str, StringConstraints(pattern=r"^[a-z0-9][a-z0-9._-]*=[0-9][a-z0-9.]*=[a-z0-9_]+$")]
CondaFile = Annotated[str, StringConstraints(pattern=r"^[a-z0-9-]+/[a-z0-9][a-z0-9._-]*\.(conda|tar\.bz2)$")]
GoModule = Annotated[str, StringConstraints(pattern=r"^[a-z0-9.-]+(/[A-Za-z0-9._-]+)+@v[0-9A-Za-z.+-]+$")]
# Only paths inside the project.
InnerPath = Annotated[str, StringConstraints(pattern=r"^[a-z0-9_]+(/[A-Za-z0-9_.-]*[A-Za-z0-9_-])+$")]
FileName = Annotated[str, StringConstraints(pattern=r"^[a-z0-9_][A-Za-z0-9_.-]*$")]


def recipe_folder(recipe: str) -> Path:
    """A kind of server can keep its own, as ``image`` in its folder."""
    own = _SERVERS / recipe / "image"
    return own if own.is_dir() else RECIPES / recipe


class _Strict(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid")


class BuildEntry(_Strict):
    """One local recipe.

    ``from`` describes in words what the image is made of. ``on_request`` is the name that ``--from-source`` must give
    for this build to be made. ``files`` (paths below the package) are added to the recipe's own files; the file from
    ``wheel``, ``conda`` or ``go_module`` is added under the name in ``put``. ``conda`` is a package of conda-forge,
    and ``conda_sha256`` the hash of its program by processor; for several programs, ``conda_programs`` has such hashes
    by package and program. ``sources`` (files and folders of the package) are added under their own paths, ``sim/…``.
    ``requirements`` is a file of the recipe that pins Python libraries by hash; their wheels for ``python`` are added
    under ``wheels/``. ``conda_packages`` are whole packages by processor, each file with its hash; what
    ``conda_files`` matches of them is added as ``prefix.tar``, to be unpacked in ``/opt/<software>``, unless ``put``
    names one program. ``series`` is the start of the version that the build gives, and ``newer`` marks the build of
    ``--server-versions newer``. ``go_programs`` (name → package) are built in the recipe's folder ``go``, which is laid
    over a copy of the module ``go_source`` if there is one; ``go_files`` of that module are added, too; without
    ``go_optimised`` they compile sooner and run slower; ``go_toolchain`` is for a module that needs a later Go than
    sim's. On the processors in ``superseded_on``, the build is made only to open saved data.
    ``released_as`` are images of earlier releases that do the same job. ``kind_image`` has the ``conda_programs`` for a
    processor without hashes. ``jars`` is a file of the recipe with the hash and the path of each jar to take from Maven
    Central; they are added under ``jars/``.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True)

    recipe: Name
    software: str
    fidelity: Fidelity
    made_from: str
    version: tuple[str, ...] = ()
    on_request: Name | None = None
    files: tuple[InnerPath, ...] = ()
    sources: tuple[Annotated[str, StringConstraints(pattern=r"^[a-z_]+(/[a-z_]+)*(\.py)?$")], ...] = ()
    requirements: Annotated[str, StringConstraints(pattern=r"^[a-z-]+\.txt$")] | None = None
    python: Annotated[str, StringConstraints(pattern=r"^3\.[0-9]+$")] | None = None
    jars: FileName | None = None
    wheel: Annotated[str, StringConstraints(pattern=r"^[A-Za-z0-9._-]+==[0-9][A-Za-z0-9.]*$")] | None = None
    wheel_sha256: Mapping[str, Sha256] = {}
    conda: CondaPackage | None = None
    conda_sha256: Mapping[str, Sha256] = {}
    conda_programs: Mapping[CondaPackage, Mapping[Name, Mapping[str, Sha256]]] = {}
    kind_image: Annotated[str, StringConstraints(pattern=r"^\S+@sha256:[0-9a-f]{64}$")] | None = None
    conda_packages: Mapping[str, Mapping[CondaFile, Sha256]] = {}
    conda_files: tuple[
        Annotated[str, StringConstraints(pattern=r"^[a-z]+(/[A-Za-z0-9_*-][A-Za-z0-9_.*-]*)*$")], ...
    ] = ()
    series: tuple[int, ...] = ()
    newer: bool = False
    superseded_on: tuple[str, ...] = ()
    released_as: tuple[Reference, ...] = ()
    go_module: GoModule | None = None
    go_source: GoModule | None = None
    go_programs: Mapping[Name, Annotated[str, StringConstraints(pattern=r"^[a-z.][A-Za-z0-9./_-]*$")]] = {}
    go_files: tuple[InnerPath | FileName, ...] = ()
    go_optimised: bool = True
    go_toolchain: Annotated[str, StringConstraints(pattern=r"^go1\.[0-9]+\.[0-9]+$")] | None = None
    go_ldflags: Annotated[str, StringConstraints(pattern=r"^-X [A-Za-z0-9./_-]+=[A-Za-z0-9.:_-]+$")] | None = None
    put: Annotated[str, StringConstraints(pattern=r"^[a-z][a-z0-9_-]*$")] | None = None

    @model_validator(mode="before")
    @classmethod
    def _from(cls, data: object) -> object:
        if isinstance(data, dict) and "from" in data:
            return {("made_from" if key == "from" else key): value for key, value in data.items()}
        return data

    @model_validator(mode="after")
    def _fetched_is_put(self) -> BuildEntry:
        one_program = self.wheel or self.conda or self.go_module or (self.conda_packages and not self.conda_files)
        if (self.put is None) == bool(one_program):
            raise ValueError("'put' names the file that 'wheel', 'conda' or 'go_module' gives: give both or neither")
        if (self.python is None) != (self.requirements is None):
            raise ValueError("'python' is the version whose wheels 'requirements' asks for: give both or neither")
        return self


class Component(_Strict):
    """One component.

    ``image`` is None when it is always built locally. ``version`` is the command that prints the version; it is
    empty where the makers' image has none, and the tag then tells the version.
    ``newer_image`` is the image of ``--server-versions newer``. ``tested`` are the versions that sim's tests ran on.
    ``repository`` is for an image that manifests name: its path on any registry.
    """

    image: Reference | None = None
    repository: Reference | None = None
    section: str | None = None
    software: str
    digest: Digest | None = None
    mirrors: tuple[Reference, ...] = ()
    newer_image: Reference | None = None
    tested: tuple[str, ...] = ()
    note: str = ""
    version: tuple[str, ...]
    optional: bool = False
    build: tuple[BuildEntry, ...] = ()

    @property
    def documented(self) -> str:
        """The documented image, empty where the documentation names none."""
        return self.image if self.image and self.section else ""

    def is_repository_of(self, reference: str) -> bool:
        """A build from a Go module stands only for that version: an operator must match its CRDs."""
        if self.repository is None or not f"/{repository_of(reference)}".endswith(f"/{self.repository}"):
            return False
        versions = [build.go_source.partition("@v")[2] for build in self.build if build.go_source]
        return not versions or tag_of(reference).removeprefix("v") in versions

    @model_validator(mode="after")
    def _obtainable(self) -> Component:
        if self.image is None and (self.mirrors or self.digest or self.newer_image):
            raise ValueError("'mirrors', 'digest' and 'newer_image' are an image's: give 'image', too")
        if self.image is None and not self.build:
            raise ValueError("expected an 'image' or a 'build'")
        return self


class _Components(_Strict):
    components: Mapping[Name, Component]


_Parsed = TypeVar("_Parsed", bound=_Components)


class Lock(_Components):
    """``schema`` is the version of the file's format; it changes when the meaning of a key changes."""

    schema_: Literal[1]
    base: Component

    @model_validator(mode="before")
    @classmethod
    def _schema(cls, data: object) -> object:
        if isinstance(data, dict) and "schema" in data:
            return {("schema_" if key == "schema" else key): value for key, value in data.items()}
        return data

    @property
    def servers(self) -> tuple[str, ...]:
        """The components that a stack needs."""
        return tuple(name for name, entry in self.components.items() if not entry.optional)

    def component(self, name: str) -> Component:
        """Raises BadInput for a name that the lock does not have."""
        if name not in self.components:
            raise BadInput(f"No component {name!r} in the image lock{suggest(name, self.components)}")
        return self.components[name]


def _continuations(path: Path) -> list[Path]:
    """Sim's own lock is continued by the ``lock.yaml`` of each server's folder, which has further components."""
    return sorted(_SERVERS.glob("*/lock.yaml")) if path == LOCK_FILE else []


def load_lock(path: Path = LOCK_FILE) -> Lock:
    """Read and validate the lock. Raises BadInput that names file, line and path."""
    lock = parse_lock(_text_of(path), str(path))
    components = dict(lock.components)
    for part in _continuations(path):
        components |= _components_in(part)
    return lock.model_copy(update={"components": components})


def _components_in(part: Path) -> Mapping[str, Component]:
    return _parse(_Components, _text_of(part), str(part)).components


def _text_of(path: Path) -> str:
    try:
        if path.stat().st_size > _LARGEST_BYTES:
            raise BadInput(f"{path} is too large for an image lock ({path.stat().st_size} bytes).")
        return decode_text(path.read_bytes())
    except OSError as error:
        raise BadInput(f"The image lock {path} cannot be read.", evidence=str(error)) from error
    except UndecodableError as error:
        raise BadInput(f"{path}:{error.line}:{error.column}: {error.message}.", next_step=error.next_step) from error


def parse_lock(text: str, source: str) -> Lock:
    """``source`` names the text in messages. Raises BadInput with every problem's line, column and path."""
    return _parse(Lock, text, source)


def _parse(model: type[_Parsed], text: str, source: str) -> _Parsed:
    document = read_marked(text)
    if document.problems:
        refuse(source, text, document.problems)
    try:
        lock = model.model_validate(document.data, strict=False)
    except ValidationError as error:
        refuse(source, text, list(_problems(error, document)))
    unknown = list(_cross_checks(lock, document))
    if unknown:
        refuse(source, text, unknown)
    return lock


def _problems(error: ValidationError, document: MarkedDocument) -> Iterator[Problem]:
    for detail in error.errors():
        path = tuple({"schema_": "schema", "made_from": "from"}.get(str(p), p) for p in detail["loc"] if p != "[key]")
        position = document.position(path)
        unknown = detail["type"] == "extra_forbidden"
        message = "unknown key" if unknown else detail["msg"].removeprefix("Value error, ")
        if not unknown and detail["type"] not in {"missing", "value_error"}:
            message += f"; found {position.written}"
        yield Problem(position.key if unknown else position.value, path, message)


def _cross_checks(lock: _Components, document: MarkedDocument) -> Iterator[Problem]:
    entries: dict[tuple[str, ...], Component] = {("components", name): entry for name, entry in lock.components.items()}
    if isinstance(lock, Lock):
        entries = {("base",): lock.base, **entries}
        if len(lock.base.build) != 1:
            yield Problem(document.position(("base",)).value, ("base", "build"), "expected one recipe for the base")
    for place, component in entries.items():
        for index, entry in enumerate(component.build):
            path: tuple[str | int, ...] = (*place, "build", index, "recipe")
            if not (recipe_folder(entry.recipe) / "Dockerfile").is_file():
                known = [folder.name for folder in RECIPES.iterdir() if folder.is_dir()]
                message = f"no recipe '{entry.recipe}'{suggest(entry.recipe, known)}"
                yield Problem(document.position(path).value, path, message)


def digests_by_file(path: Path, digests: Mapping[str, str]) -> dict[Path, dict[str, str]]:
    """Sorts the components' digests by the file of that lock in which each belongs."""
    homes = {name: part for part in _continuations(path) for name in _components_in(part)}
    by_file: dict[Path, dict[str, str]] = {}
    for name, digest in digests.items():
        by_file.setdefault(homes.get(name, path), {})[name] = digest
    return by_file


def with_digests(text: str, digests: Mapping[str, str]) -> str:
    """The lock file's text with these components' digests replaced (``base`` is the base image's).

    Every other character stays. Raises BadInput for a component without a ``digest`` line.
    """
    document = read_marked(text)
    lines = text.splitlines(keepends=True)
    for name, digest in digests.items():
        path: tuple[str, ...] = ("base", "digest") if name == "base" else ("components", name, "digest")
        if path not in document.positions:
            raise BadInput(f"The image lock has no line for {'.'.join(path)}.", next_step=f"add digest: null to {name}")
        mark = document.positions[path].value
        line = lines[mark.line - 1]
        lines[mark.line - 1] = line[: mark.column - 1] + re.sub(r"^[^\s#]+", digest, line[mark.column - 1 :])
    return "".join(lines)

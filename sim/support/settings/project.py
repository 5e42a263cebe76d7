"""A project's settings: ``sim.toml``, or ``[tool.sim]`` in ``pyproject.toml``, in this folder or the nearest above."""

from __future__ import annotations

import os
import re
import tomllib
import unicodedata
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta, Struct, field

from sim.errors import BadInput
from sim.nesting import TooDeepError
from sim.support.decoding import UndecodableError, decode_text
from sim.support.settings.deployments import NamedDeployment, parse_deployments
from sim.support.settings.image_build import Build, parse_builds
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.settings.journeys import Journey
from sim.support.settings.keys import (
    Key,
    Text,
    Texts,
    keys_of,
    local_path,
    local_paths,
    read_fields,
)
from sim.support.settings.load_settings import LoadSettings, parse_load
from sim.support.settings.objectives import Objective, parse_objectives
from sim.support.settings.supply_settings import SupplySettings, parse_supply
from sim.support.settings.syncs import Sync, parse_syncs
from sim.support.settings.target_settings import TargetSettings, parse_target
from sim.support.settings.toml_lines import KeyPath, suggested
from sim.support.settings.toml_parsing import parse_toml

FILE, PYPROJECT = "sim.toml", "pyproject.toml"
STACK_VARIABLE = "SIM_STACK"
FILE_VARIABLE = "SIM_PROJECT"
"""Names the settings' file; empty for no settings."""
_MENTIONS_SIM = r"(?m)^\s*\[\s*tool\s*\.\s*sim\b"
_HttpUrl = Annotated[str, Meta(pattern="^http://")]


class Project(Struct, frozen=True):
    """Paths are usable from the current folder. ``services`` are for ``--only``, ``ports`` for ``--port``."""

    file: Path | None = None
    deployments: Annotated[
        Mapping[str, NamedDeployment],
        Key(
            dict[str, NamedDeployment],
            '{production = {paths = ["k8s/overlays/production"]}}',
            "What you deploy, by name. Commands and pytest take such a name in place of a PATH.",
            parse=parse_deployments,
        ),
    ] = {}
    """The default is first."""
    target: Annotated[
        TargetSettings | None,
        Key(
            str | TargetSettings,
            '"production.json"',
            "The cluster that you deploy to: a saved `kubectl get`, or a table. Step 1 of `sim verify` then says"
            " whether the pods fit there, and what applying would change.",
            parse=parse_target,
        ),
    ] = None
    topology: Annotated[
        Path | None,
        Key(
            Text,
            '"topology.yaml"',
            "The topology file for all commands and the pytest fixtures, like `--topology`. Default: the packaged one.",
            convert=local_path,
        ),
    ] = None
    stack: Annotated[
        str,
        Key(
            Text,
            '"shop"',
            "The name that `sim up` gives the stack and that the other commands use, like `--stack`."
            " `SIM_STACK` takes precedence.",
        ),
    ] = ""
    services: Annotated[
        tuple[str, ...],
        Key(
            Texts,
            '["gateway", "products"]',
            "The services and servers that `sim up` starts, together with what they need, like `--only`. Default: all.",
        ),
    ] = ()
    ports: Annotated[
        Mapping[str, int],
        Key(
            dict[str, int],
            "{gateway = 8080}",
            "The ports of 127.0.0.1 on which `sim up` publishes servers, like `--port`. A key is a server's name, or"
            ' `"NAME:PORTNAME"` for one of its other ports. Default: any free port.',
        ),
    ] = {}
    verify: Annotated[
        tuple[Path, ...],
        Key(
            Texts,
            '["k8s/overlays/production"]',
            "The manifests, kustomizations, charts or repositories that `sim verify` checks when it is given no PATH,"
            " and there are no `deployments`.",
            convert=local_paths,
        ),
    ] = ()
    units: Annotated[
        tuple[str, ...],
        Key(
            Texts,
            '["k8s/overlays/production", "k8s/overlays/staging"]',
            "The units that `sim verify` checks when it is given no PATH, like `--unit`. The live steps run on the"
            " first. Default: all that it finds.",
            convert=_local_units,
        ),
    ] = ()
    compare: Annotated[
        bool,
        Key(
            bool,
            "false",
            "With `false`, `sim verify` compares the manifests with a topology only if it is given `--topology` or"
            " `--env`. Default: `true`.",
        ),
    ] = True
    pull: Annotated[
        bool,
        Key(
            bool,
            "true",
            "With `true`, `sim verify` may pull and run any image that the manifests name, and fetch the dependencies"
            " of charts, like `--pull`. Default: `false`, which pulls only official images.",
        ),
    ] = False
    build: Annotated[
        Mapping[str, Build],
        Key(
            dict[str, str | Build],
            '{"example.org/web" = "services/web", worker = {context = ".", dockerfile = "worker.Dockerfile"}}',
            "How `sim verify --build` builds your images. A key is an image, with or without its tag, or the name of a"
            " workload for its first container. A value is a folder with a Dockerfile, or a table.",
            parse=_builds,
        ),
    ] = {}
    sync: Annotated[
        tuple[Sync, ...],
        Key(
            list[Sync],
            '[{into = "web", path = "src", target = "/app/src", restart = true}]',
            "The files that `sim up --watch` copies into containers, instead of building their image again.",
            parse=parse_syncs,
        ),
    ] = ()
    objectives: Annotated[
        Mapping[str, Objective],
        Key(
            dict[str, Objective],
            "{db = {p99_ms = 50, rate_per_s = 100, error_share = 0.01}}",
            "The response times and error rates that step 6 of `sim verify` and the throughput scenarios of `sim run`"
            " require. A key is the name of a server's workload, of a Service or of a journey,"
            ' `"NAMESPACE/NAME"`, or `"*"` for all other servers and for `--url`. `sim run` also takes `checkout`, and'
            " a kind of server such as `mysql`.",
            parse=_objectives,
        ),
    ] = {}
    load: Annotated[
        LoadSettings,
        Key(
            LoadSettings,
            "{max_rate_per_s = 50, soak_s = 1800}",
            "The load that step 6 of `sim verify` sends through your applications.",
            parse=_load,
        ),
    ] = field(default_factory=LoadSettings)
    urls: Annotated[
        tuple[str, ...],
        Key(
            list[_HttpUrl],
            '["http://web.shop/products?page=2"]',
            "URLs that must work, and that `sim verify` requests during its drills. Each begins with `http://`, and its"
            " host is a Service of the manifests, or a host of one of their Ingresses or HTTPRoutes.",
        ),
    ] = ()
    journeys: Annotated[
        tuple[Journey, ...],
        Key(
            list[Journey],
            '[{name = "order", write = {url = "http://web.shop/orders", json = {note = "{id}"}}}]',
            "Writes that `sim verify` sends through your application during every drill, and counts afterwards.",
            parse=_journeys,
        ),
    ] = ()
    supply: Annotated[
        SupplySettings,
        Key(
            SupplySettings,
            '{env_file = ".env.test"}',
            "The values and servers from outside the manifests, which `sim verify` otherwise guesses.",
            parse=parse_supply,
        ),
    ] = field(default_factory=SupplySettings)
    trusted_provisioners: Annotated[
        tuple[str, ...],
        Key(
            Texts,
            '["nfs.csi.k8s.io"]',
            "The provisioners that `sim verify --deploy` may use although it does not know them or one of their"
            " parameters. Name one only if it creates a new, empty volume for every PVC. Parameters that fix or reuse"
            " a path are still refused.",
        ),
    ] = ()

    @property
    def is_for_manifests(self) -> bool:
        """Whether its journeys and objectives may name what only its manifests have."""
        return bool(self.verify or self.deployments) and not self.topology

    def target_of(self, deployment: str) -> TargetSettings | None:
        """The deployment's own target, else that of the project."""
        named = self.deployments.get(deployment)
        return (named and named.target) or self.target


def find_project(start: Path | None = None) -> Project:
    """Empty without settings. The search ends at the root of a Git repository. Raises BadInput for wrong settings."""
    if (named := os.environ.get(FILE_VARIABLE)) is not None:
        return (read_project(Path(named)) or Project(Path(named))) if named else Project()
    here = (start or Path()).resolve()
    for folder in (here, *here.parents):
        for file in (folder / FILE, folder / PYPROJECT):
            if os.path.isfile(file) and (project := read_project(file)):  # noqa: PTH113 - never raises
                return project
        if os.path.exists(folder / ".git"):  # noqa: PTH110 - likewise
            break
    return Project()


def other_manifests(folder: Path) -> Path | None:
    """Returns those that the project's settings name, or that are in a usual place; None if it has a topology."""
    project = find_project(folder)
    usual = (folder / name for name in ("k8s", "kubernetes", "manifests", "helm", "chart", "charts", "overlays"))
    return None if project.topology else next(iter((*project.verify, *filter(os.path.isdir, usual))), None)


def default_stack() -> str:
    """The stack that is meant without ``--stack``; empty when nothing names one."""
    return os.environ.get(STACK_VARIABLE, "").strip() or find_project().stack


def _repair(text: str) -> str:
    """Says how to undo what an editor or a web page has done to the text; empty if there is no sign of that."""
    if re.search(r"\r(?!\n)", text):
        return "save it with LF or CRLF line ends: it has a lone CR"
    for number, line in enumerate(text.split("\n"), 1):
        outside_strings = re.sub(r""""[^"]*"|'[^']*'|#.*""", "", line)
        if line.lstrip().startswith("```"):
            return f"remove line {number}, which is a Markdown code fence"
        if odd := re.search(r"[^\x00-\x7f]", outside_strings):
            return f"retype the {unicodedata.name(odd[0], 'character').lower()} (U+{ord(odd[0]):04X}) in line {number}"
    return ""


def read_project(file: Path) -> Project | None:
    """None for a ``pyproject.toml`` that has no settings."""
    text = ""
    try:
        text = decode_text(file.read_bytes())
        document = parse_toml(text, file)
    except OSError as error:
        raise BadInput(f"{file}: cannot be read: {error.strerror}.") from error
    except (UndecodableError, tomllib.TOMLDecodeError, TooDeepError) as error:
        if file.name == PYPROJECT and not re.search(_MENTIONS_SIM, text):
            return None  # it is some other tool's problem
        if isinstance(error, TooDeepError):
            raise
        raise BadInput(
            f"{file}: not valid TOML: {getattr(error, 'message', error)}.", next_step=_repair(text)
        ) from error
    tool = document.get("tool")
    nested = tool.get("sim") if isinstance(tool, dict) else None
    if nested is not None:
        return _project(KeyPath(file, text, ("tool", "sim")), nested)
    return None if file.name == PYPROJECT else _project(KeyPath(file, text), document)


def _project(where: KeyPath, settings: Any) -> Project:
    file = where.file
    if not isinstance(settings, dict):
        raise BadInput(f"{file}: tool.sim is not a table.", next_step="[tool.sim], with the settings below it")
    keys = keys_of(Project)
    for name in settings:
        if name not in keys:
            raise BadInput(f"{where.at(name).place}: sim has no setting {name!r}.", next_step=suggested(name, keys))
    return Project(file=file, **read_fields(Project, settings, where))


def _local_units(names: list[str], where: KeyPath) -> tuple[str, ...]:
    units = []
    for name in names:
        path, colon, variant = name.partition(":")
        units.append(f"{where.beside(path)}{colon}{variant}")
    return tuple(units)


def _journeys(given: object, where: KeyPath) -> tuple[Journey, ...]:
    return parse_journeys(given, where.file)


def _builds(given: object, where: KeyPath) -> dict[str, Build]:
    with _rejected_as_a_whole(given, where):
        return parse_builds(given, where)


def _objectives(given: object, where: KeyPath) -> dict[str, Objective]:
    with _rejected_as_a_whole(given, where, "; only p99_ms is required, and rate_per_s is 5 to 2000"):
        return parse_objectives(given, where)


def _load(given: object, where: KeyPath) -> LoadSettings:
    with _rejected_as_a_whole(given, where, "; max_rate_per_s is 0, or 1 to 2000, and soak_s is 10 to 86400"):
        return parse_load(given, where)


@contextmanager
def _rejected_as_a_whole(given: object, where: KeyPath, ranges: str = "") -> Iterator[None]:
    """Reports a mistake within a short setting with all of its value, and a complete example."""
    try:
        yield
    except BadInput:
        name = str(where.keys[-1])
        raise where.error(f"cannot be {given!r}", f"{name} = {keys_of(Project)[name].example}{ranges}") from None

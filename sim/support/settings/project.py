"""A project's settings: ``sim.toml``, or ``[tool.sim]`` in ``pyproject.toml``, in this folder or the nearest above."""

from __future__ import annotations

import difflib
import os
import re
import tomllib
import unicodedata
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from sim.errors import BadInput
from sim.nesting import TooDeepError
from sim.support.decoding import UndecodableError, decode_text
from sim.support.settings import image_build
from sim.support.settings.deployments import DEPLOYMENT_KEYS, NamedDeployment, parse_deployments
from sim.support.settings.image_build import BUILD_KEYS
from sim.support.settings.journey_parsing import parse_journeys
from sim.support.settings.journeys import JOURNEYS_SCHEMA, Journey
from sim.support.settings.keys import TEXT, TEXTS, Key, table_of
from sim.support.settings.load_settings import LOAD_HINT, LOAD_KEYS, LoadSettings
from sim.support.settings.objectives import OBJECTIVE_KEYS, OBJECTIVES_HINT, Objective
from sim.support.settings.supply_settings import SUPPLY_KEYS, SupplySettings, parse_supply
from sim.support.settings.syncs import SYNCS_SCHEMA, Sync, parse_syncs
from sim.support.settings.target_settings import TARGET, TargetSettings, parse_target
from sim.support.settings.toml_lines import KeyPath
from sim.support.settings.toml_parsing import parse_toml

FILE, PYPROJECT = "sim.toml", "pyproject.toml"
STACK_VARIABLE = "SIM_STACK"
FILE_VARIABLE = "SIM_PROJECT"
"""Names the settings' file; empty for no settings."""
_MENTIONS_SIM = re.compile(r"^\s*\[\s*tool\s*\.\s*sim\b", re.MULTILINE)
SETTINGS: Mapping[str, Key] = {
    "deployments": Key(
        {"type": "object", "additionalProperties": table_of(DEPLOYMENT_KEYS)},
        '{production = {paths = ["k8s/overlays/production"]}}',
        "What you deploy, by name. Commands and pytest take such a name in place of a PATH.",
    ),
    "target": TARGET,
    "topology": Key(
        TEXT,
        '"topology.yaml"',
        "The topology file for all commands and the pytest fixtures, like `--topology`. Default: the packaged one.",
    ),
    "stack": Key(
        TEXT,
        '"shop"',
        "The name that `sim up` gives the stack and that the other commands use, like `--stack`."
        " `SIM_STACK` takes precedence.",
    ),
    "services": Key(
        TEXTS,
        '["gateway", "products"]',
        "The services and servers that `sim up` starts, together with what they need, like `--only`. Default: all.",
    ),
    "ports": Key(
        {"type": "object", "additionalProperties": {"type": "integer"}},
        "{gateway = 8080}",
        "The ports of 127.0.0.1 on which `sim up` publishes servers, like `--port`. A key is a server's name, or"
        ' `"NAME:PORTNAME"` for one of its other ports. Default: any free port.',
    ),
    "verify": Key(
        TEXTS,
        '["k8s/overlays/production"]',
        "The manifests, kustomizations, charts or repositories that `sim verify` checks when it is given no PATH,"
        " and there are no `deployments`.",
    ),
    "units": Key(
        TEXTS,
        '["k8s/overlays/production", "k8s/overlays/staging"]',
        "The units that `sim verify` checks when it is given no PATH, like `--unit`. The live steps run on the first."
        " Default: all that it finds.",
    ),
    "compare": Key(
        {"type": "boolean"},
        "false",
        "With `false`, `sim verify` compares the manifests with a topology only if it is given `--topology` or"
        " `--env`. Default: `true`.",
    ),
    "pull": Key(
        {"type": "boolean"},
        "true",
        "With `true`, `sim verify` may pull and run any image that the manifests name, and fetch the dependencies of"
        " charts, like `--pull`. Default: `false`, which pulls only official images.",
    ),
    "build": Key(
        {"type": "object", "additionalProperties": {**table_of(BUILD_KEYS), "type": ["string", "object"]}},
        '{"example.org/web" = "services/web", worker = {context = ".", dockerfile = "worker.Dockerfile"}}',
        "How `sim verify --build` builds your images. A key is an image, with or without its tag, or the name of a"
        " workload for its first container. A value is a folder with a Dockerfile, or a table.",
    ),
    "sync": Key(
        SYNCS_SCHEMA,
        '[{into = "web", path = "src", target = "/app/src", restart = true}]',
        "The files that `sim up --watch` copies into containers, instead of building their image again.",
    ),
    "objectives": Key(
        {"type": "object", "additionalProperties": {**table_of(OBJECTIVE_KEYS), "required": ["p99_ms"]}},
        "{db = {p99_ms = 50, rate_per_s = 100, error_share = 0.01}}",
        "The response times and error rates that step 6 of `sim verify` requires. A key is the name of a server's"
        ' workload, of a Service or of a journey, `"NAMESPACE/NAME"`, or `"*"` for all other servers and for `--url`.',
    ),
    "load": Key(
        table_of(LOAD_KEYS),
        "{max_rate_per_s = 50, soak_s = 1800}",
        "The load that step 6 of `sim verify` sends through your applications.",
    ),
    "urls": Key(
        {"type": "array", "items": {"type": "string", "pattern": "^http://"}},
        '["http://web.shop/products?page=2"]',
        "URLs that must work, and that `sim verify` requests during its drills. Each begins with `http://`, and its"
        " host is a Service of the manifests.",
    ),
    "journeys": Key(
        JOURNEYS_SCHEMA,
        '[{name = "order", write = {url = "http://web.shop/orders", json = {note = "{id}"}}}]',
        "Writes that `sim verify` sends through your application during every drill, and counts afterwards.",
    ),
    "supply": Key(
        table_of(SUPPLY_KEYS),
        '{env_file = ".env.test"}',
        "The values and servers from outside the manifests, which `sim verify` otherwise guesses.",
    ),
    "trusted_provisioners": Key(
        TEXTS,
        '["nfs.csi.k8s.io"]',
        "The provisioners that `sim verify --deploy` may use although it does not know them or one of their parameters."
        " Name one only if it creates a new, empty volume for every PVC. Parameters that fix or reuse a path are still"
        " refused.",
    ),
}
_PARSED = frozenset({"deployments", "journeys", "supply", "sync", "target"})
"""Their parsers say what is wrong, without quoting a password."""


@dataclass(frozen=True, slots=True)
class Project:
    """Paths are usable from the current folder. ``services`` are for ``--only``, ``ports`` for ``--port``."""

    file: Path | None = None
    topology: Path | None = None
    stack: str = ""
    services: tuple[str, ...] = ()
    ports: Mapping[str, int] = field(default_factory=dict)
    verify: tuple[Path, ...] = ()
    units: tuple[str, ...] = ()
    compare: bool = True
    pull: bool = False
    build: Mapping[str, image_build.Build] = field(default_factory=dict)
    objectives: Mapping[str, Objective] = field(default_factory=dict)
    load: LoadSettings = field(default_factory=LoadSettings)
    urls: tuple[str, ...] = ()
    journeys: tuple[Journey, ...] = ()
    trusted_provisioners: tuple[str, ...] = ()
    supply: SupplySettings = field(default_factory=SupplySettings)
    deployments: Mapping[str, NamedDeployment] = field(default_factory=dict)
    """The default is first."""
    sync: tuple[Sync, ...] = ()
    target: TargetSettings | None = None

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
        if file.name == PYPROJECT and not _MENTIONS_SIM.search(text):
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
    for key, value in settings.items():
        if key not in SETTINGS:
            near = difflib.get_close_matches(key, SETTINGS, n=1) or SETTINGS
            raise BadInput(f"{where.at(key).place}: sim has no setting {key!r}.", next_step=", ".join(near))
        is_valid = key in _PARSED or SETTINGS[key].admits(value)
        if not is_valid or (key == "load" and 0 < value.get("max_rate_per_s", 0) < 1):
            hint = {"objectives": OBJECTIVES_HINT, "load": LOAD_HINT}.get(key, "")
            example = f"{key} = {SETTINGS[key].example}{hint}"
            raise BadInput(f"{where.at(key).place}: {key} cannot be {value!r}.", next_step=example)

    beside = where.beside

    def unit_beside(name: str) -> str:
        path, colon, variant = name.partition(":")
        return f"{beside(path)}{colon}{variant}"

    return Project(
        file=file,
        deployments=parse_deployments(settings.get("deployments", {}), where.at("deployments")),
        topology=beside(settings["topology"]) if "topology" in settings else None,
        stack=settings.get("stack", ""),
        objectives={name: Objective(**each) for name, each in settings.get("objectives", {}).items()},
        load=LoadSettings(**settings.get("load", {})),
        services=tuple(settings.get("services", ())),
        ports=settings.get("ports", {}),
        compare=settings.get("compare", True),
        pull=settings.get("pull", False),
        build={name: image_build.build_of(each, beside(".")) for name, each in settings.get("build", {}).items()},
        units=tuple(map(unit_beside, settings.get("units", ()))),
        verify=tuple(map(beside, settings.get("verify", ()))),
        sync=parse_syncs(settings.get("sync", []), where.at("sync")),
        urls=tuple(settings.get("urls", ())),
        journeys=parse_journeys(settings.get("journeys", []), file),
        trusted_provisioners=tuple(settings.get("trusted_provisioners", ())),
        supply=parse_supply(settings.get("supply", {}), where.at("supply")),
        target=parse_target(settings.get("target"), where.at("target")),
    )

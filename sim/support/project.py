"""A project's settings: ``sim.toml``, or ``[tool.sim]`` in ``pyproject.toml``, in this folder or the nearest above."""

from __future__ import annotations

import difflib
import os
import re
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from sim.errors import BadInput
from sim.support import image_build
from sim.support.decoding import UndecodableError, decode_text
from sim.support.objectives import OBJECTIVES_EXAMPLE, Objective, are_objectives

FILE, PYPROJECT = "sim.toml", "pyproject.toml"
STACK_VARIABLE = "SIM_STACK"
FILE_VARIABLE = "SIM_PROJECT"
"""Names the settings' file; empty for no settings."""
_MENTIONS_SIM = re.compile(r"^\s*\[\s*tool\s*\.\s*sim\b", re.MULTILINE)
_EXAMPLES = {
    "topology": '"topology.yaml"',
    "stack": '"shop"',
    "objectives": OBJECTIVES_EXAMPLE,
    "services": '["gateway", "products"]',
    "ports": "{gateway = 8080}",
    "compare": "false",
    "pull": "true",
    "build": image_build.EXAMPLE,
    "units": '["k8s/overlays/production", "k8s/overlays/staging"]',
    "verify": '["k8s/overlays/production"]',
    "urls": '["http://web.shop/products?page=2"]',
}
_CHECKS: Mapping[str, Callable[[object], bool]] = {
    "objectives": are_objectives,
    "build": image_build.are_builds,
    **dict.fromkeys(("compare", "pull"), lambda value: isinstance(value, bool)),
}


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
    urls: tuple[str, ...] = ()


def find_project(start: Path | None = None) -> Project:
    """Empty without settings. The search ends at the root of a Git repository. Raises BadInput for wrong settings."""
    if (named := os.environ.get(FILE_VARIABLE)) is not None:
        return _project(Path(named), _settings(Path(named)) or {}) if named else Project()
    here = (start or Path()).resolve()
    for folder in (here, *here.parents):
        for file in (folder / FILE, folder / PYPROJECT):
            if os.path.isfile(file) and (settings := _settings(file)) is not None:  # noqa: PTH113 - never raises
                return _project(file, settings)
        if os.path.exists(folder / ".git"):  # noqa: PTH110 - likewise
            break
    return Project()


def default_stack() -> str:
    """The stack that is meant without ``--stack``; empty when nothing names one."""
    return os.environ.get(STACK_VARIABLE, "").strip() or find_project().stack


def _settings(file: Path) -> Any:
    """None for a ``pyproject.toml`` that has none."""
    text = ""
    try:
        text = decode_text(file.read_bytes())
        document = tomllib.loads(text)
    except OSError as error:
        raise BadInput(f"{file}: cannot be read: {error.strerror}.") from error
    except (UndecodableError, tomllib.TOMLDecodeError, RecursionError) as error:
        if file.name == PYPROJECT and not _MENTIONS_SIM.search(text):
            return None  # it is some other tool's problem
        raise BadInput(f"{file}: not valid TOML: {getattr(error, 'message', error)}.") from error
    tool = document.get("tool")
    nested = tool.get("sim") if isinstance(tool, dict) else None
    return nested if file.name == PYPROJECT or nested is not None else document


def _project(file: Path, settings: Any) -> Project:
    if not isinstance(settings, dict):
        raise BadInput(f"{file}: tool.sim is not a table.", next_step="[tool.sim], with the settings below it")
    for key, value in settings.items():
        if key not in _EXAMPLES:
            near = difflib.get_close_matches(key, _EXAMPLES, n=1) or _EXAMPLES
            raise BadInput(f"{file}: sim has no setting {key!r}.", next_step=", ".join(near))
        if not _is_valid(key, value):
            raise BadInput(f"{file}: {key} cannot be {value!r}.", next_step=f"{key} = {_EXAMPLES[key]}")

    def beside(path: str) -> Path:
        return Path(os.path.relpath(file.parent / path))

    def unit_beside(name: str) -> str:
        path, colon, variant = name.partition(":")
        return f"{beside(path)}{colon}{variant}"

    return Project(
        file=file,
        topology=beside(settings["topology"]) if "topology" in settings else None,
        stack=settings.get("stack", ""),
        objectives={name: Objective(**each) for name, each in settings.get("objectives", {}).items()},
        services=tuple(settings.get("services", ())),
        ports=settings.get("ports", {}),
        compare=settings.get("compare", True),
        pull=settings.get("pull", False),
        build={name: image_build.build_of(each, beside(".")) for name, each in settings.get("build", {}).items()},
        units=tuple(map(unit_beside, settings.get("units", ()))),
        verify=tuple(map(beside, settings.get("verify", ()))),
        urls=tuple(settings.get("urls", ())),
    )


def _is_valid(key: str, value: object) -> bool:
    if key in _CHECKS:
        return _CHECKS[key](value)
    if key == "ports":
        return isinstance(value, dict) and all(type(port) is int for port in value.values())
    if key == "urls":
        return isinstance(value, list) and all(_is_text(each) and each.startswith("http://") for each in value)
    if key in {"services", "verify", "units"}:
        return isinstance(value, list) and all(map(_is_text, value))
    return _is_text(value)


def _is_text(value: object) -> bool:
    return isinstance(value, str) and bool(value.strip()) and "\0" not in value

"""How an image of the user's is built, as Compose and the project's settings say it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from sim.support.settings.keys import Key

_STRING = {"type": "string"}
BUILD_KEYS: Mapping[str, Key] = {
    "context": Key(_STRING, '"services/web"', "The folder of the build context. Default: the folder of this file."),
    "dockerfile": Key(
        _STRING, '"docker/web.Dockerfile"', "The path of the Dockerfile, relative to `context`. Default: `Dockerfile`."
    ),
    "target": Key(_STRING, '"runtime"', "The stage of a multi-stage Dockerfile to build. Default: the last."),
    "args": Key(
        {"type": "object", "additionalProperties": _STRING},
        '{MODE = "test"}',
        "Values for the Dockerfile's `ARG` instructions. Put numbers in quotes.",
    ),
}


@dataclass(frozen=True, slots=True)
class Build:
    """``dockerfile`` is relative to ``folder``."""

    folder: Path
    dockerfile: str = "Dockerfile"
    arguments: Mapping[str, str] = field(default_factory=dict)
    target: str = ""


def build_of(setting: str | Mapping[str, Any], folder: Path) -> Build:
    given: Mapping[str, Any] = {"context": setting} if isinstance(setting, str) else setting
    dockerfile, target = given.get("dockerfile", "Dockerfile"), given.get("target", "")
    return Build(folder / given.get("context", "."), dockerfile, dict(given.get("args", {})), target)

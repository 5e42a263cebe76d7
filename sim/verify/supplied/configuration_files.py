"""The settings in a container's mounted files, named as variables would be: ``host`` under ``db`` is ``DB_HOST``."""

from __future__ import annotations

import configparser
import re
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from io import StringIO
from pathlib import PurePosixPath
from typing import Any

from dotenv import dotenv_values

from sim.manifests.read.chart_values import document_in
from sim.servers.discovered.container import Container, Value, text_of
from sim.support.plain import walk
from sim.verify.supplied.names import plain_name, words_of

_MAX_LENGTH = 2**18
_NAMES_A_HOST = re.compile(
    r"""(?:host(?:_?name)?|addr(?:ess)?|server)["']?\s*[:=]\s*["']?[a-z0-9-]+\.[a-z0-9]""", re.IGNORECASE
)
_ONLY_FOR_NESTING = frozenset({"CONFIG", "ARGS", "OPTIONS", "PARAMS", "SETTINGS"})
_VARIABLE = re.compile(r"""\$(?:__env)?\{(\w+)(?::[^}]*)?\}|\$(\w+)|\{\{-? *(?:\.Env\.|getenv ")(\w+)"? *-?\}\}""")


def with_settings_of_files(container: Container) -> Iterator[Container]:
    """Yields it once for each file that names a host, with that file's settings as its only variables.

    Their values have no source, so that nothing takes a single setting for the whole file.
    """
    variables = {plain_name(name): text_of(value) for name, value in container.variables.items()}
    for path, file in container.files.items():
        if settings := _settings_in(PurePosixPath(path).suffix, text_of(file)):
            values = {name: Value(_in_effect(name, text, variables)) for name, text in settings.items()}
            overriding = {name: Value(text) for name, text in _overrides_beside(settings, variables)}
            yield replace(container, variables=overriding | values, words=(), files={})


def _in_effect(name: str, text: str, variables: Mapping[str, str]) -> str:
    """A variable such as ``APP_DB_HOST`` overrides the file, and ``${NAME}`` in the file is a variable's value."""
    if "_" in name:
        for variable, value in variables.items():
            if variable == name or variable.partition("_")[2] == name:
                return value
    return _VARIABLE.sub(lambda found: variables.get(plain_name(found[found.lastindex or 0]), found[0]), text)


def _overrides_beside(settings: Mapping[str, str], variables: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Those that complete a section of the file: a password is often left out there."""
    sections = {name.rpartition("_")[0] for name in settings} - {""}
    for variable, text in variables.items():
        for name in (variable, variable.partition("_")[2]):
            if name.endswith(("_USER", "_USERNAME", "_PASSWORD")) and name.rpartition("_")[0] in sections:
                yield name, text


@lru_cache(maxsize=256)  # the connections are looked for several times
def _settings_in(suffix: str, text: str) -> dict[str, str]:
    """As far as the file can be parsed. Of two settings with one name, the first counts."""
    if len(text) > _MAX_LENGTH or not _NAMES_A_HOST.search(text):
        return {}
    settings: dict[str, str] = {}
    with suppress(configparser.Error, ValueError, RecursionError):
        for path, value in walk(_parsed(suffix, text)):
            if isinstance(value, str | int):
                words = (word for key in path for word in words_of(str(key)) if word not in _ONLY_FOR_NESTING)
                settings.setdefault("_".join(words), str(value))
    return settings


def _parsed(suffix: str, text: str) -> Any:
    match suffix:
        case ".yaml" | ".yml" | ".json":
            return document_in(text).data
        case ".toml":
            return tomllib.loads(text)
        case ".properties" | ".env":
            return dict(dotenv_values(stream=StringIO(text), interpolate=False))
        case ".ini" | ".cfg":
            parser = configparser.ConfigParser(interpolation=None, strict=False, allow_no_value=True)
            parser.read_string(f"[settings]\n{text}")
            return {section: dict(parser[section]) for section in parser.sections()}
    return None

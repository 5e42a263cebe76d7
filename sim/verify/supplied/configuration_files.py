"""The settings in a container's mounted files, named as variables would be: ``host`` under ``db`` is ``DB_HOST``."""

from __future__ import annotations

import configparser
import re
import tomllib
from collections import defaultdict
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
from sim.verify.supplied.names import ConnectionPart, plain_name, read_name, words_of

_MAX_LENGTH = 2**18
_NAMES_A_HOST = re.compile(
    r"""(?:host(?:_?name)?|addr(?:ess)?|server)["']?\s*[:=]\s*["']?[a-z0-9-]+\.[a-z0-9]""", re.IGNORECASE
)
_ONLY_FOR_NESTING = frozenset({"CONFIG", "ARGS", "OPTIONS", "PARAMS", "SETTINGS"})
_OF_A_LOGIN = ("USER", "USERNAME", "PASSWORD")
_VARIABLE = re.compile(r"""\$(?:__env)?\{(\w+)(?::[^}]*)?\}|\$(\w+)|\{\{-? *(?:\.Env\.|getenv ")(\w+)"? *-?\}\}""")


def with_settings_of_files(container: Container) -> Iterator[Container]:
    """Yields it once for each section of a file that names a host, with those settings as its only variables.

    A value keeps its Secret, so that no report shows it. It has no key there: that would be the whole file's.
    """
    variables = {plain_name(name): Value(text_of(value), value.source) for name, value in container.variables.items()}
    overrides = {name.partition("_")[2]: value for name, value in variables.items()} | variables
    for path, file in container.files.items():
        for section in _sections_with_a_host(_settings_in(PurePosixPath(path).suffix, text_of(file))):
            values = {name: _expanded(Value(text, file.source), variables) for name, text in section.items()}
            # APP_DB_HOST overrides DB_HOST, and a password is often left out of the file.
            prefix = next(iter(section)).rpartition("_")[0]
            for name in (*section, *(f"{prefix}_{ending}" for ending in _OF_A_LOGIN)):
                if "_" in name and name in overrides:
                    values[name] = overrides[name]
            yield replace(container, variables=values, words=(), files={})


def _sections_with_a_host(settings: Mapping[str, str]) -> Iterator[dict[str, str]]:
    """The first setting of each is a host."""
    sections: dict[tuple[str, ...], dict[str, str]] = defaultdict(dict)
    for name, text in settings.items():
        read = read_name(name)
        sections[read.prefix if read.role else read.prefix[:-1]][name] = text
    for section in sections.values():
        if hosts := {name: text for name, text in section.items() if read_name(name).role is ConnectionPart.HOST}:
            yield hosts | section


def _expanded(setting: Value, variables: Mapping[str, Value]) -> Value:
    """Replaces ``${NAME}`` and the like. A name that is no variable stays."""
    source = setting.source

    def text_for(reference: re.Match[str]) -> str:
        nonlocal source
        name = next(filter(None, reference.groups()))
        variable = variables.get(plain_name(name), Value(reference[0]))
        if variable.from_secret:
            source = variable.source
        return text_of(variable)

    text = _VARIABLE.sub(text_for, text_of(setting))
    return Value(text, source)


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

"""Reads a server's credentials from its variables, command and files, as its usual images do."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.manifests.discover.model import Credentials, ServerKind, Value
from sim.manifests.read.values import entries, mapping

_SHELL_VARIABLE = re.compile(r"\$\{?(\w+)\}?")


def credentials_of(
    kind: ServerKind,
    variables: Mapping[str, Value],
    words: Sequence[Value] = (),
    files: Mapping[str, Value] | None = None,
) -> Credentials:
    """``words`` are the command with its arguments; ``files`` those that are mounted, by path."""
    mounted = files or {}

    def variable(*names: str, default: str | None = None) -> Value | None:
        for name in names:
            if name in variables and variables[name].text != "":
                return variables[name]
            if (path := variables.get(f"{name}_FILE")) is not None:
                file = mounted.get(path.text or "", Value(None))
                return replace(file, text=file.text and file.text.rstrip("\n"))
        return None if default is None else Value(default)

    match kind:
        case ServerKind.MYSQL:
            empty = variable("MYSQL_ALLOW_EMPTY_PASSWORD", "MARIADB_ALLOW_EMPTY_ROOT_PASSWORD", "ALLOW_EMPTY_PASSWORD")
            return Credentials(
                variable("MYSQL_USER", "MARIADB_USER"),
                variable("MYSQL_PASSWORD", "MARIADB_PASSWORD"),
                variable("MYSQL_DATABASE", "MARIADB_DATABASE"),
                variable("MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD", default="" if empty else None),
            )
        case ServerKind.RABBITMQ:
            return _defined_administrator(mounted) or Credentials(
                variable("RABBITMQ_DEFAULT_USER", "RABBITMQ_USERNAME")
                or setting("default_user", mounted)
                or Value("guest"),
                variable("RABBITMQ_DEFAULT_PASS", "RABBITMQ_PASSWORD")
                or setting("default_pass", mounted)
                or Value("guest"),
                variable("RABBITMQ_DEFAULT_VHOST", "RABBITMQ_VHOST") or setting("default_vhost", mounted) or Value("/"),
            )
        case ServerKind.REDIS:
            given = option("requirepass", words, variables) or setting("requirepass", mounted)
            # The official image ignores REDIS_PASSWORD; images that start through a script of their own read it.
            scripted = not any("-server" in (word.text or "") or (word.text or "").startswith("--") for word in words)
            unread = next((file for file in mounted.values() if file.text is None and file.from_secret), None)
            return Credentials(password=given or (variable("REDIS_PASSWORD") if scripted else None) or unread)
        case ServerKind.OBJECT_STORE:
            return Credentials(
                variable("MINIO_ROOT_USER", "MINIO_ACCESS_KEY", "ROOT_ACCESS_KEY", default="minioadmin"),
                variable("MINIO_ROOT_PASSWORD", "MINIO_SECRET_KEY", "ROOT_SECRET_KEY", default="minioadmin"),
            )


def option(name: str, words: Sequence[Value], variables: Mapping[str, Value]) -> Value | None:
    """The value of ``--name value`` or ``--name=value``, also inside a shell's command line."""
    for at, word in enumerate(words):
        if word.text == f"--{name}" and at + 1 < len(words):
            return words[at + 1]
        if found := re.search(rf"""(?:^|\s)--{name}[= ]+("[^"]*"|'[^']*'|\S+)""", word.text or ""):
            text = found[1].strip("\"'")
            named = _SHELL_VARIABLE.fullmatch(text)
            return variables.get(named[1], Value(None)) if named else replace(word, text=text)
    return None


def setting(name: str, files: Mapping[str, Value]) -> Value | None:
    """The value of ``name value`` or ``name = value`` in a configuration file."""
    for path, file in files.items():
        line = rf"^[ \t]*{name}(?:[ \t]*=[ \t]*|[ \t]+)(\S[^\n]*)"
        if path.endswith((".conf", ".cnf")) and (found := re.findall(line, file.text or "", re.MULTILINE)):
            return replace(file, text=found[-1].strip().strip("\"'"))
    return None


def _defined_administrator(files: Mapping[str, Value]) -> Credentials | None:
    """RabbitMQ creates no default user when it imports definitions."""
    for path, file in files.items():
        if not path.endswith(".json") or not file.text:
            continue
        try:
            definitions = mapping(json.loads(file.text))
        except (ValueError, RecursionError):
            continue
        for user in map(mapping, entries(definitions.get("users"))):
            rights = map(mapping, entries(definitions.get("permissions")))
            vhost = next((each.get("vhost") for each in rights if each.get("user") == user.get("name")), None)
            if "administrator" in str(user.get("tags")) and user.get("password") and vhost:
                name, password = (replace(file, text=str(user.get(key))) for key in ("name", "password"))
                return Credentials(name, password, replace(file, text=str(vhost)))
    return None

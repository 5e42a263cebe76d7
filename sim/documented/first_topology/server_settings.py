"""A server's own settings: those that a topology keeps, and a description of the others that shows no secret."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence

from sim.documented.servers.redis.arguments import Arguments
from sim.manifests.compose.part import PlatformPart, Variable
from sim.support.quantities import format_memory

_HIDDEN = "…"
_MAY_BE_SECRET = re.compile(
    r"pass|pwd|pw$|secret|token|credential|salt|cookie|auth(?!entication.plugin|.method)|licen[cs]e|acl|rename|conninfo"
    r"|key(?![a-z]|.buffer)|user$|^-[apPuw]$",
    re.IGNORECASE,
)
_FLAG = re.compile(r"--[A-Za-z][\w.-]*|-[A-Za-z]|-[a-oq-z][a-z_-]+|\+[A-Za-z]{1,6}")
_ASSIGNMENT = re.compile(r"((?:--)?[A-Za-z][\w.-]*)=([^=].*)", re.DOTALL)
_PLAIN = re.compile(r"[\w./,+*%-]{0,80}(?::\d+)?|\$[({]?[A-Z_]+[)}]?")
_RANDOM = re.compile(r"(?=[A-Za-z]*\d)(?=\d*[A-Za-z])[A-Za-z\d]{12}")
_NO_VALUE = re.compile(r"/[a-z\d_./{}-]+|exec|server|[a-z]+-server|mysqld|mariadbd|minio|postgres|mongod")
_OPERATORS = frozenset({"&&", "||", ";", "|", ">", ">>", "<<"})
_KEPT_FOR_REDIS = re.compile(
    r"maxmemory(?:-policy|-samples)?|save|appendonly|appendfsync|databases|timeout|maxclients|notify-keyspace-events"
)
"""The others may need files, peers or accounts that sim's Redis does not have."""


def split_redis_arguments(server: PlatformPart) -> tuple[list[str], list[str]]:
    """The arguments that ``cache.args`` can take, and the rest of its command."""
    words = [*server.command, *server.args]
    arguments = Arguments.of([word for word in words if word.strip() != "--"])
    if any(not word.endswith(".conf") for word in arguments.ignored):  # a script decides what Redis gets
        return [], words
    kept: list[str] = []
    rest = list(arguments.ignored)
    for name, values in arguments.directives:
        is_kept = _KEPT_FOR_REDIS.fullmatch(name) and re.fullmatch(r"[\w -]*", "".join(values))
        (kept if is_kept else rest).extend((f"--{name}", *values))
    return kept, rest


def skipped_settings(server: PlatformPart, words: Sequence[str]) -> Iterator[str]:
    """One line for each kind of setting that it has. ``words`` are those of its command that are not kept."""
    if words:
        yield f"{server.name}'s arguments: {without_secrets(words)}"
    if server.variables:
        described = (_variable(name, variable) for name, variable in server.variables.items())
        yield f"{server.name}'s variables: {', '.join(described)}"
    others = list(server.not_taken)
    if server.memory_bytes:
        others.append(f"memory limit of {format_memory(server.memory_bytes)}")
    if others:
        yield f"{server.name}'s {', '.join(others)}"


def without_secrets(words: Sequence[str], flag: str = "") -> str:
    """A command line with its flags, and those of their values that are plain. ``flag`` stands before it."""
    shown: list[str] = []
    is_first_value = True
    for word in words:
        is_secret = bool(_MAY_BE_SECRET.search(flag))
        is_flag = bool(_FLAG.fullmatch(word))
        if is_secret and not word.startswith("--") and (is_first_value or not (is_flag or word in _OPERATORS)):
            shown.append(_HIDDEN)
            is_flag = False
        elif is_flag or word in _OPERATORS:
            shown.append(word)
            flag = word if is_flag else ""
        elif assignment := _ASSIGNMENT.fullmatch(word):
            shown.append(f"{assignment[1]}={_value(assignment[1], assignment[2])}")
            flag = ""
        elif len(word.split()) > 1:
            shown.append(f"'{_script(word)}'")
        elif _is_plain(word) and (flag or not shown or _NO_VALUE.fullmatch(word)):
            shown.append(word or '""')
            flag = word if _MAY_BE_SECRET.search(word) else flag
        else:
            shown.append(_HIDDEN)
            flag = ""
        is_first_value = is_flag
    return " ".join(shown)


def _script(text: str) -> str:
    """Several words in one: a shell's script, or the arguments in a variable."""
    if re.fullmatch(r"[\d ]+", text):
        return text
    lexer = shlex.shlex(text.replace("\\\n", " ").strip().replace("\n", "\n; "), posix=True, punctuation_chars=";&|")
    lexer.whitespace_split = True
    try:
        words = list(lexer)
    except ValueError:
        return _HIDDEN
    return without_secrets(words) if len(words) > 1 else _HIDDEN


def _variable(name: str, variable: Variable) -> str:
    if variable.private or variable.text is None:
        return name
    return f"{name}={_value(name, variable.text)}".removesuffix(f"={_HIDDEN}")


def _value(name: str, text: str) -> str:
    if _MAY_BE_SECRET.search(name):
        return _HIDDEN
    return without_secrets([text], name)


def _is_plain(word: str) -> bool:
    return bool(_PLAIN.fullmatch(word)) and not _RANDOM.search(word) and not re.match(r"-\D", word)

"""The logins that a running server may accept, from the variables, command and files that it really has."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from sim.manifests.discover.embedded import passwords_in, secrets_inside
from sim.manifests.discover.secret_names import names_a_secret
from sim.servers.discovered.container import Container, Value, text_of
from sim.servers.discovered.login import Credentials
from sim.verify.cluster.server_processes import RunningServer

MatchFiles = Callable[[Sequence[str]], Mapping[str, str]]
"""From glob patterns to the text of each file in the container that matches."""

_MAX_PASSWORDS = 12
_MAX_INCLUDE_DEPTH = 3
_NAMED_FILE = re.compile(r"(?<![\w$}./-])/[\w./*-]+\.(?:conf|cnf|acl|json|sh)\b")
_COMMENT = re.compile(r"^[ \t]*#.*", re.MULTILINE)
_ALTERNATIVES = re.compile(r"\{([^{}]*)\}")
_WORD = re.compile(r"\S{1,256}")


@dataclass(frozen=True, slots=True)
class Candidates:
    """``secrets``: what may be a password among the things that were read, and is not the whole of a Secret's key."""

    accounts: Sequence[Credentials] = field(repr=False)
    secrets: frozenset[str] = field(repr=False)


def candidates_for(running: RunningServer, match_files: MatchFiles = lambda _patterns: {}) -> Candidates:
    """Raises SimError."""
    server, store = running.guess, running.guess.store
    container = _as_it_runs(running, match_files)
    passwords = _passwords_of([container, *server.workload.containers])
    named = store.credentials(container)
    more = store.inspection.accounts(named, container, passwords[:_MAX_PASSWORDS]) if store.inspection else ()
    read = (*passwords, named.password, named.root_password)
    return Candidates([named, *more], frozenset(text_of(value) for value in read if value and not value.source) - {""})


def _as_it_runs(running: RunningServer, match_files: MatchFiles) -> Container:
    """The container with what its image, its init containers and its start script have added."""
    container, process, state = running.guess.container, running.process, running.state
    variables = {**state.variables, **(process.variables if process else {})}
    words = (*map(Value, state.words), *map(Value, process.words if process else ()))
    container = replace(
        container,
        variables=_updated(container.variables, variables),
        words=words if state.words else (*container.words, *words),
    )
    return replace(container, files=_updated(container.files, _read_files(running, container, match_files)))


def _updated(declared: Mapping[str, Value], found: Mapping[str, str]) -> dict[str, Value]:
    """A value that is as declared keeps its source."""
    changed = {name: Value(text) for name, text in found.items() if text_of(declared.get(name)) != text}
    return {**declared, **changed}


def _read_files(running: RunningServer, container: Container, match_files: MatchFiles) -> dict[str, str]:
    """Those that its kind reads by default, those that its command and variables name, and those that these name."""
    inspection, variables = running.guess.store.inspection, container.variables
    patterns = {pattern for usual in (inspection.files if inspection else ()) for pattern in _without_braces(usual)}
    patterns |= {text_of(value) for name, value in variables.items() if name.endswith("_FILE") and _is_password(name)}
    if running.process and (directory := running.process.working_directory):
        patterns |= {f"{directory.rstrip('/')}/{word.text}" for word in container.words if _is_relative_file(word)}
    texts = [container.command_line, *map(text_of, variables.values())]
    files: dict[str, str] = {}
    for _ in range(_MAX_INCLUDE_DEPTH):
        patterns |= {path for text in texts for path in _NAMED_FILE.findall(_COMMENT.sub("", text))}
        if not (unread := sorted(path for path in patterns - files.keys() if path.startswith("/"))):
            break
        read = match_files(unread)
        files |= read
        texts, patterns = list(read.values()), set()
    return files


def _is_relative_file(word: Value) -> bool:
    return bool(_NAMED_FILE.fullmatch(f"/{text_of(word)}")) and not text_of(word).startswith("/")


def _without_braces(pattern: str) -> list[str]:
    """``a.{b,c}`` is ``a.b`` and ``a.c``."""
    if not (braces := _ALTERNATIVES.search(pattern)):
        return [pattern]
    variants = (pattern[: braces.start()] + choice + pattern[braces.end() :] for choice in braces[1].split(","))
    return [expanded for variant in variants for expanded in _without_braces(variant)]


def _is_password(variable: str) -> bool:
    name = variable.removesuffix("_FILE")
    return names_a_secret(name) or name.endswith("_AUTH")


def _passwords_of(containers: Sequence[Container]) -> list[Value]:
    """Each text once. A variable with a path names a file or a directory, as ``PWD`` does."""
    found: dict[str, Value] = {}
    for value in (password for container in containers for password in _passwords_in(container)):
        text = text_of(value)
        is_path = text.startswith("/") and not value.from_secret
        if text and not is_path and (text not in found or not found[text].source):
            found[text] = value
    return list(found.values())


def _passwords_in(container: Container) -> Iterator[Value]:
    names = (name.removesuffix("_FILE") for name in container.variables if _is_password(name))
    yield from filter(None, map(container.variable, names))
    yield from map(Value, passwords_in(container.command_line))
    for path, file in container.files.items():
        text = text_of(file).strip()
        if file.from_secret and _WORD.fullmatch(text):
            yield replace(file, text=text)
        text = _COMMENT.sub("", text)
        inside = passwords_in(text) if path.endswith(".sh") else secrets_inside(text, is_secret=False)
        yield from map(Value, sorted(inside))

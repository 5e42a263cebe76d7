"""The persistence settings with which Redis starts, read in its own order: the last one wins.

That is its configuration file, then its flags, each with the files that it includes. The flags may be in a script.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from sim.servers.discovered.container import Container, parse_image
from sim.servers.discovered.tuning import with_all_flags

APPEND_ONLY_FIX = "Start it with --appendonly yes; to keep its keys, run CONFIG SET appendonly yes before that."
_NAMES = "appendonly|appendfsync|save|shutdown-on-sigterm|dir|dbfilename|include"
_PATHS = frozenset({"dir", "dbfilename"})
_FLAG = re.compile(rf"""(?<![\w-])--({_NAMES})(?![\w-])["']?[ \t]*(?:["']?(?!--)([^\s"');&|]*))""")
_LINE = re.compile(rf"""^[ \t]*({_NAMES})[ \t]+["']?([^\n"']*)""", re.MULTILINE | re.IGNORECASE)
_CONFIGURATION_FILE = re.compile(
    r"""-server["']?[ \t]+["']?(/[^\s"';]+|[^\s"';-][^\s"';]*\.conf|\$\{?[A-Za-z_]+\}?(?=["'\s]|$))"""
    r"""|(?:^|entrypoint\S*[ \t]+)(\S+\.conf)(?!\S)"""
)
_SCRIPT = re.compile(r"[\w./-]+\.sh\b")
_COMMENT = re.compile(r"^[ \t]*#.*", re.MULTILINE)
_CONTINUATION = re.compile(r"\\\n|\)\s*\w+\+=\(")
"""What separates two words of one command: an escaped line break, or the next addition to a bash array."""
_VARIABLE = re.compile(r"\$\{?(\w+)\}?")
_MAX_DEPTH = 5


@dataclass(slots=True)
class Directives:
    """``values`` has those that nothing unread can override. If it ``is_complete``, the others have their defaults."""

    values: dict[str, str] = field(default_factory=dict)
    is_complete: bool = True

    def apply(self, name: str, value: str | None) -> None:
        """None is a value that only the running pod knows."""
        if value is None:
            self.values.pop(name, None)
            self.is_complete = False
        else:
            self.values[name] = value if name in _PATHS else value.lower()

    def apply_unread_file(self) -> None:
        self.values.clear()
        self.is_complete = False


def is_official(container: Container) -> bool:
    """Also from a registry that mirrors the Docker Official Images."""
    repository = parse_image(container.image).repository.removeprefix("docker.io/")
    return repository == "redis" or f"/{repository}".endswith("/library/redis")


def directives_of(container: Container) -> Directives:
    container = with_all_flags(container)
    directives = Directives()
    command = _with_scripts(container.command_line, container, directives)
    command = _CONTINUATION.sub(" ", command).replace('\\"', '"')
    flags = [(name, _expanded(value, container)) for name, value in _FLAG.findall(command)]

    files = _configuration_files(command, container)
    names_no_file = not files and all(name != "include" for name, _ in flags)
    if names_no_file and directives.is_complete:
        files = list(_files_of_the_image(container))
    for path in files:
        _include(path, command, container, directives)
    for name, value in flags:
        if name == "include":
            _include(value, command, container, directives)
        else:
            directives.apply(name, value)
    return directives


def _with_scripts(command: str, container: Container, directives: Directives, depth: int = 0) -> str:
    """The command, with each script's text in place of its name."""

    def text_of_script(name: re.Match[str]) -> str:
        text = _file_named(name[0], container, is_copied=not name[0].startswith("/"))
        if text is not None and depth < _MAX_DEPTH:
            return _with_scripts(_COMMENT.sub("", text).strip(), container, directives, depth + 1)
        if "entrypoint" not in name[0]:
            directives.is_complete = False
        return name[0]

    return _SCRIPT.sub(text_of_script, command)


def _configuration_files(command: str, container: Container) -> list[str | None]:
    """The files that the server gets as its first argument. A variable in that place may also hold flags."""
    arguments = (after_server or first_word for after_server, first_word in _CONFIGURATION_FILE.findall(command))
    paths = (_expanded(argument, container) for argument in arguments)
    return [path for path in paths if path is None or path.startswith("/") or path.endswith(".conf")]


def _files_of_the_image(container: Container) -> Iterator[str]:
    """The mounted files that the image or a script may choose by itself. The official image alone reads none."""
    if not is_official(container) or container.starts_through_a_shell:
        yield from (path for path in container.files_in_use if path.endswith(".conf"))


def _include(path: str | None, command: str, container: Container, directives: Directives, depth: int = 0) -> None:
    text = None
    if path is not None and depth < _MAX_DEPTH:
        text = _file_named(path, container, is_copied=_is_copied(path, command, container))
    if text is None:
        directives.apply_unread_file()
        return
    for name, value in _LINE.findall(text):
        if name.lower() == "include":
            _include(value.strip(), command, container, directives, depth + 1)
        else:
            directives.apply(name.lower(), value.strip())


def _is_copied(path: str, command: str, container: Container) -> bool:
    """Whether the command copies a mounted file to that path, and does not write to it otherwise."""
    if re.search(rf"""(?:>|\bsed\b.*\s)[ \t]*["']?{re.escape(path)}""", command):
        return False
    return any(re.search(rf"\bcp\b.*{re.escape(mounted)}", command) for mounted in _namesakes(path, container))


def _namesakes(path: str, container: Container) -> list[str]:
    return [mounted for mounted in container.files if PurePosixPath(mounted).name == PurePosixPath(path).name]


def _file_named(path: str, container: Container, *, is_copied: bool) -> str | None:
    """The text of the file that is mounted there, or from which it ``is_copied``. None if sim does not have it."""
    if path in container.files:
        return container.files[path].text
    namesakes = _namesakes(path, container)
    if is_copied and len(namesakes) == 1:
        return container.files[namesakes[0]].text
    return None


def _expanded(text: str, container: Container) -> str | None:
    """The text with the container's variables filled in. None if it needs another."""
    values: Mapping[str, str] = {
        name: value.text for name, value in container.variables.items() if value.text is not None
    }
    expanded = _VARIABLE.sub(lambda variable: values.get(variable[1], "$"), text)
    return None if "$" in expanded else expanded

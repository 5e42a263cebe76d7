"""How a running server is known by its process, and what that shows: the ``INSPECTION`` of its ``inspection.py``.

It imports no driver.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.servers.discovered.container import Container, Value
from sim.servers.discovered.login import Credentials


@dataclass(frozen=True, slots=True, kw_only=True)
class Process:
    """A process as the kernel shows it. What sim was not allowed to read is empty.

    Redis overwrites its ``words`` and ``variables`` with a title.
    """

    name: str
    executable: str = ""
    words: tuple[str, ...] = field(default=(), repr=False)
    variables: Mapping[str, str] = field(default_factory=dict, repr=False)
    working_directory: str = ""
    open_files: tuple[str, ...] = ()
    mount_points: tuple[str, ...] = ()
    ports: tuple[int, ...] = ()
    """The TCP ports on which it listens for other pods. Those of its whole pod, if its sockets cannot be read."""
    ports_of_pod: tuple[int, ...] = ()

    @property
    def command_line(self) -> str:
        return " ".join(self.words)


@dataclass(frozen=True, slots=True, kw_only=True)
class Inspection:
    programs: tuple[str, ...]
    """The names that its process may have."""
    is_server: Callable[[Process], bool] = lambda _: True
    """False where that program has another role."""
    data_directory: Callable[[Process], str] = lambda process: process.working_directory
    """Empty if the process does not show it. Most servers make it their working directory."""
    files: tuple[str, ...] = ()
    """Glob patterns of the files with accounts that it reads without being told to."""
    accounts: Callable[[Credentials, Container, Sequence[Value]], Iterable[Credentials]]
    """The logins to try, the likeliest first: from the one that the container names, and the passwords in its pod."""

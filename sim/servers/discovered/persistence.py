"""What a running server says about its data: where it is, and what a crash or a new pod would lose of it.

Each kind answers in its folder's ``persistence.py``, for ``LedgerAccess.persistence``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from sim.errors import Refused, SimError
from sim.servers.discovered.container import Container
from sim.servers.endpoint import Endpoint

UNEXPECTED = "UNEXPECTED"
"""The code of a refusal for an answer that sim does not understand."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RunningPod:
    """The pod of the server that is asked.

    ``container`` has only what the cluster itself has shown: the pod's spec and its Secrets, and no ConfigMap.
    ``keeps_hostname``: its successor gets the same. ``shutdown_s``: the least time from SIGTERM to SIGKILL.
    """

    hostname: str
    address: str
    keeps_hostname: bool
    shutdown_s: float
    container: Container
    endpoint_at: Callable[[int], Endpoint]
    """The way to one of its ports."""


@dataclass(frozen=True, slots=True)
class Risk:
    """A way to lose data even on a PVC. With a ``fix`` the loss is certain; without one, sim cannot rule it out.

    ``is_by_design``: the application has chosen storage that is not meant to last, such as a transient queue.
    """

    why: str
    fix: str = ""
    is_by_design: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Persistence:
    """``directories`` are absolute, the data directory first. ``settings`` are quoted as evidence, and no secret."""

    directories: tuple[str, ...]
    settings: str
    in_crash: Risk | None = None
    with_pod: Risk | None = None

    def __post_init__(self) -> None:
        if not self.directories or not all(directory.startswith("/") for directory in self.directories):
            raise ValueError(f"no absolute data directory: {self.directories}")


@contextmanager
def expecting_known_answers(server: str) -> Iterator[None]:
    """Turns whatever a strange answer raises, in a driver or in the code that reads it, into Refused.

    Any program may listen on the port that sim takes for a server's.
    """
    try:
        yield
    except SimError:
        raise
    except Exception as error:
        evidence = f"{type(error).__name__}: {error}"
        raise Refused(f"{server} gave an unexpected answer.", UNEXPECTED, evidence=evidence) from error

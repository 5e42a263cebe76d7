"""Errors that are shown to the user: each says what failed, where, after how long, with evidence and the next step.

Exit codes are part of the command line's contract: 1 the platform failed, 2 bad input, 3 sim could not tell, 130
interrupted.
"""

from __future__ import annotations

EXIT_PASS = 0
EXIT_PLATFORM_FAILED = 1
EXIT_BAD_INPUT = 2
EXIT_UNKNOWN = 3
EXIT_INTERRUPTED = 130


class SimError(Exception):
    """An error that is shown to the user as one message, without a traceback.

    ``what`` is a sentence; ``evidence`` is the last observation (end of a log, a server's answer); ``next_step`` is a
    command or an action.
    """

    exit_code = EXIT_UNKNOWN

    def __init__(self, what: str, *, evidence: str = "", next_step: str = "") -> None:
        super().__init__(what)
        self.what = what
        self.evidence = evidence.strip()
        self.next_step = next_step.strip()

    def __str__(self) -> str:
        lines = [self.what]
        if self.evidence:
            lines.append(f"Last evidence: {self.evidence}")
        if self.next_step:
            lines.append(f"Try: {self.next_step}")
        return "\n".join(lines)


class BadInput(SimError):  # noqa: N818 - named for what the user gave, not for a failure of sim
    """The user's file, option or name is wrong; nothing was started or changed."""

    exit_code = EXIT_BAD_INPUT


class RigError(SimError):
    """sim itself could not do its work: engine, image, network, disk. Never counted against the platform."""

    exit_code = EXIT_UNKNOWN


class OwnScenarioError(SimError):
    """The code of a scenario that the user wrote has an error. The message begins with its file and line."""

    exit_code = EXIT_UNKNOWN


class NotReady(SimError):  # noqa: N818 - the Kubernetes term
    """A server did not become ready in time. ``server`` names it; ``waited_s`` is the time waited."""

    exit_code = EXIT_UNKNOWN

    def __init__(self, server: str, waited_s: float, state: str, *, evidence: str = "", next_step: str = "") -> None:
        super().__init__(
            f"{server} not ready after {waited_s:.0f} s ({state}).", evidence=evidence, next_step=next_step
        )
        self.server = server
        self.waited_s = waited_s
        self.state = state


class MigrationFailed(RigError):  # noqa: N818 - as NotReady
    """The migration that runs before ``server`` has not succeeded."""

    def __init__(self, server: str, what: str, *, evidence: str = "", next_step: str = "") -> None:
        super().__init__(what, evidence=evidence, next_step=next_step)
        self.server = server


class ServiceFailed(SimError):  # noqa: N818 - a verdict, not an error of sim
    """A service of the user's has failed before any scenario could run."""

    exit_code = EXIT_PLATFORM_FAILED


class Unreachable(SimError):  # noqa: N818 - more an observation than an error
    """No answer from a server: refused, reset, timed out. Evidence that it is down, never that it is blocked."""

    exit_code = EXIT_UNKNOWN


class Refused(SimError):  # noqa: N818 - more an observation than an error
    """A server rejected a request that had to succeed. ``code`` is the protocol's error code."""

    exit_code = EXIT_UNKNOWN

    def __init__(self, what: str, code: str, *, evidence: str = "", next_step: str = "") -> None:
        super().__init__(what, evidence=evidence, next_step=next_step)
        self.code = code


class NeedsDocumentedPlatform(BadInput):
    """The stack runs the user's own manifests. The command line adds the nearest alternative."""

"""A failure, and what its own words say about the things that can explain it."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from sim.support.log_excerpts import error_lines
from sim.verify.events.common import NotReady

OF_THE_PROGRAM = frozenset({"CrashLoopBackOff", "Unhealthy", "NotListening", "NotReady", "BackoffLimitExceeded"})
_CRASHES = frozenset({"CrashLoopBackOff", "BackoffLimitExceeded"})
NOT_PULLED = frozenset({"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull"})
NOT_PERMITTED = re.compile(r"not permitted|permission denied|read-only|\bE(?:PERM|ACCES|ROFS)\b", re.IGNORECASE)
NO_FILE = re.compile(r"no such file|not found|ENOENT|does not exist", re.IGNORECASE)
NO_SCHEMA = re.compile(r"does ?n.t exist|no such table|unknown (?:database|table|column)|migrat", re.IGNORECASE)
NAME_NOT_FOUND = re.compile(
    r"no such host|unknown ?(?:\w+ server )?host|resol(?:ve|ution)|getaddrinfo|not known|ENOTFOUND|translate host",
    re.IGNORECASE,
)
UNTRUSTED_CERTIFICATE = re.compile(
    r"certificate.{0,40}(?:verif|unknown|invalid|reject|chain)|(?:verif|self.signed|issuer|peer).{0,30}cert"
    r"|PKIX|unknown.?(?:ca\b|issuer)|trust anchor",
    re.IGNORECASE,
)
TLS_ERROR = re.compile(r"\b(?:ssl|tls)|handshake", re.IGNORECASE)
FROM_A_SERVER = re.compile(
    r"sql|postg|psyc|\bpg|maria|redis|amqp|rabbit|pika|jdbc|pdo|database|\bdb\b|driver|dialect|extension|schema|table"
    r"|relation|\brows?\b|record|queue|exchange|vhost|auth|login|password|access.(?:denied|refused)|privilege|protocol"
    r"|kafka|broker|topic|smtp|bucket|\bs3\b|nosuchkey|(?:get|head|put).?object",
    re.IGNORECASE,
)
_BROKEN_COMMAND = re.compile(
    r"can.t open file|could not open input file|command not found|executable file not found|sh: .*: not found"
    r"|no module named|cannot find module|load main class|unable to access jarfile"
    r"|(?:unrecognized|no such) (?:option|arg)"
    r"|unknown (?:flag|option)|read-only file system|SyntaxError: invalid syntax|\b(?:Name|Indentation)Error",
    re.IGNORECASE,
)
_VARIABLE = r"[A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+"
_MISSING_VARIABLE = re.compile(
    rf"""KeyError: '[A-Z][A-Z0-9_]+'|key not found: "{_VARIABLE}|\b{_VARIABLE}\W{{1,3}}(?:environment variable )?"""
    r"(?:is not set|is required|must be set|is missing|unbound variable|parameter not set)"
)
_REFUSED_PROBE = re.compile(r"probe failed.*:(\d+): connect: connection refused")


@dataclass(frozen=True, slots=True, kw_only=True)
class Failure:
    """``reason`` and ``message`` are Kubernetes'. A wrong answer counts as a probe that fails."""

    subject: str
    reason: str = "Unhealthy"
    message: str = ""
    log: str = ""
    container: str = ""
    is_specific: bool = False
    """The log has what it missed. A program that only hangs may be waiting for anything."""
    is_definite: bool = True

    @classmethod
    def of_start(cls, subject: str, cause: NotReady) -> Failure:
        return cls(
            subject=subject,
            reason=cause.reason,
            message=cause.message,
            log=f"{cause.log}\n{cause.evidence}",
            container=cause.container,
            is_specific=cause.reason in _CRASHES and cause.definite,
            is_definite=cause.definite,
        )

    @property
    def is_of_the_program(self) -> bool:
        return self.reason in OF_THE_PROGRAM

    @property
    def last_error(self) -> str:
        return "".join((error_lines(self.log) or self.log.strip().splitlines())[-1:])

    @property
    def lacks_a_variable(self) -> bool:
        return self.is_specific and bool(_MISSING_VARIABLE.search(self.last_error))

    @property
    def has_broken_command(self) -> bool:
        return self.is_specific and bool(_BROKEN_COMMAND.search(self.last_error))

    @property
    def probes_unknown_path(self) -> bool:
        return "statuscode: 404" in self.message

    def probes_another_port(self, declared: Collection[int]) -> bool:
        """Whether it says that it listens on a declared port, and its probe asks one that nothing mentions."""
        refused = _REFUSED_PROBE.search(self.message)
        if refused is None or int(refused[1]) in declared or refused[1] in self.log:
            return False
        return any(re.search(rf"(?i)(?:listen|serving|running|started).*\b{port}\b", self.log) for port in declared)

    def says(self, *patterns: re.Pattern[str]) -> bool:
        return any(pattern.search(self.log) for pattern in patterns)

    def may_mean(self, *patterns: re.Pattern[str]) -> bool:
        return not self.is_specific or self.says(*patterns)

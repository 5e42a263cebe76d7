"""Finds probes that can stop the official RabbitMQ image from starting, by creating its Erlang cookie as root."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.facts import Facts
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.audit.rules.probes import PROBES
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import texts
from sim.servers.discovered.container import Container, parse_image

_OFFICIAL = re.compile(r"(?:docker\.io/|(?:.*/)?library/)?rabbitmq")
_CLI = re.compile(r"\brabbitmq(?:ctl|-diagnostics|-queues|-plugins|-upgrade)\b")
_ANOTHER_USER = re.compile(r"\b(?:gosu|su-exec|setpriv|runuser|su)\b")
_COOKIE = ".erlang.cookie"
_COOKIE_WRITTEN_S = 10
"""The server writes it within its first seconds, also on a busy node."""


def _runs_as_root(workload: Workload, container: Container) -> bool:
    """The image names no user: its entrypoint leaves root, and a probe does not pass through that."""
    users = (at(spec, "securityContext", "runAsUser") for spec in (container.spec, workload.spec))
    return next((user for user in users if user is not None), 0) == 0


def _is_given_a_cookie(workload: Workload, container: Container) -> bool:
    """Whether it gets an Erlang cookie in a variable, as a mounted file, or by a command of the pod."""
    words = [word.text or "" for container in workload.containers for word in container.words]
    paths = [*container.files, *(mount.path for mount in container.mounts)]
    return "RABBITMQ_ERLANG_COOKIE" in container.variables or any(_COOKIE in text for text in (*words, *paths))


def _early_probe(audited: Audited) -> Iterator[Remark]:
    for workload, container in audited.containers():
        if not _OFFICIAL.fullmatch(parse_image(container.image).repository):
            continue
        if not _runs_as_root(workload, container) or _is_given_a_cookie(workload, container):
            continue
        for key in PROBES[:1] if container.spec.get(PROBES[0]) else PROBES[1:]:  # the others wait for a startupProbe
            command = " ".join(texts(at(container.spec, key, "exec", "command")))
            delay_s = at(container.spec, key, "initialDelaySeconds")
            delay_s = delay_s if isinstance(delay_s, int) else 0
            if (tool := _CLI.search(command)) and not _ANOTHER_USER.search(command) and delay_s < _COOKIE_WRITTEN_S:
                message = f"{key} runs {tool[0]} as root, {delay_s} s after container {container.name} starts"
                facts = Facts(container=container.name, probe=key, values=(tool[0], str(delay_s)))
                yield Remark(workload.id, message, (*container.path, key), facts=facts)


RULES = (
    AuditRule(
        "probe-creates-erlang-cookie",
        Severity.WARNING,
        "An early probe as root can crash RabbitMQ's first start",
        finds="An exec probe runs one of RabbitMQ's CLI tools as root shortly after the container starts. sim's own "
        "build of the image writes the cookie first, so a local run does not show this.",
        reason=f"The tools create `{_COOKIE}` when it is missing. If the probe gets there first, the file belongs to "
        f"root, and the server exits with `{_COOKIE}: eacces`.",
        fix="Set runAsUser: 999 (with fsGroup: 999 for the volume), or use a tcpSocket probe on the AMQP port.",
        check=_early_probe,
    ),
)

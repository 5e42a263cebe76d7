"""The secret values in manifests, which no report may contain."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.manifests.discover.containers import content_of
from sim.manifests.discover.embedded import names_a_secret, passwords_in, secrets_inside
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import Objects

__all__ = ["names_a_secret", "passwords_in", "secret_values", "secrets_in_text"]

_ASSIGNMENT = re.compile(r"(?<![\w.-])([\w.-]+)(?:: +|=)(\S.*)")
_NAMES_AN_OBJECT = re.compile(r"[sS]ecretName$|^existing\w*Secret$")
_LITERALS = re.compile(r"literal sources \[(.*?)\]: ")  # as kustomize lists those of a generator


def secret_values(objects: Objects, workloads: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    """What Secrets hold, unless the manifests show it anyway; and passwords that are written elsewhere."""
    shown = set(_plain_values(workloads))
    for known, data in objects.items():
        if known.kind in {"Secret", "ConfigMap"}:
            for key, text in content_of(known.kind, data).items():
                if names_a_secret(key) or (known.kind == "Secret" and text not in shown):
                    yield from (text, text.strip())
                yield from secrets_inside(text, is_secret=known.kind == "Secret") - shown | set(passwords_in(text))
    for container in (container for workload in workloads for container in workload.containers):
        for name, value in container.variables.items():
            yield from [value.text or ""] if names_a_secret(name) else ()
            yield from () if value.from_secret else secrets_inside(value.text or "", is_secret=False)
        yield from passwords_in(" ".join(word.text or "" for word in container.words))
    for server in servers:
        yield from (
            password.text or ""
            for password in (server.credentials.password, server.credentials.root_password)
            if password
        )


def secrets_in_text(text: str) -> Iterator[str]:
    """What looks like a secret in a file that did not parse or build, or in the message that says so and quotes it."""
    yield from passwords_in(text)
    for listed in _LITERALS.findall(text):
        yield from (word.partition("=")[2] or word for word in listed.split())
    in_secret = False
    for line in text.splitlines():
        in_secret = line.startswith(("data:", "stringData:")) or (in_secret and line[:1] in " \t#")
        for name, value in _ASSIGNMENT.findall(line):
            if in_secret or (names_a_secret(name) and not _NAMES_AN_OBJECT.search(name)):
                yield from (value.strip("\"'"), value.strip("\"'*!&").partition(" ")[0].removesuffix(":"))


def _plain_values(workloads: Sequence[Workload]) -> Iterator[str]:
    for workload in workloads:
        for container in workload.containers:
            for name, variable in container.variables.items():
                if variable.text is not None and not variable.from_secret and not names_a_secret(name):
                    yield variable.text

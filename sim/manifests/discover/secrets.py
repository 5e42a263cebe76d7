"""The secret values in manifests, which no report may contain."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.manifests.discover.containers import content_of
from sim.manifests.discover.model import Server, Workload
from sim.manifests.read.objects import Objects

_SECRET_NAME = re.compile(r"PASSWORD|PASSWD|(?<![A-Z])PASS$|PWD|SECRET|TOKEN|COOKIE|CREDENTIAL|(?:^|[_.-])KEY$")
_ABOUT_A_SECRET = re.compile(
    r"[_.-](?:FILE|PATH|DIR|NAME|TTL|URL|URI|LENGTH|ENABLED|LIFETIME|TIMEOUT|HEADER)$|ALLOW|RANDOM"
)
_IN_URL = re.compile(r"://[^/:@\s]*:([^/@\s]+)@")
_ASSIGNMENT = re.compile(r"(?<![\w.-])([\w.-]+)(?:: +|=)(\S.*)")
_LITERALS = re.compile(r"literal sources \[(.*?)\]: ")  # as kustomize lists those of a generator
_IN_COMMAND = re.compile(
    r"""(?:--(?:requirepass|masterauth|password)[= ]+|\bmysql\w*\b[^\n|;&]*?\s-p|\bredis-cli\b[^\n|;&]*?\s-a\s+"""
    r"""|\bmc\s+(?:alias\s+set|config\s+host\s+add)\s+\S+\s+\S+\s+\S+\s+|IDENTIFIED\s+(?:WITH\s+\w+\s+)?BY\s+)"""
    r"""["']?([^\s"'$;\\-][^\s"';\\]*)"""
)


def names_a_secret(name: str) -> bool:
    """Whether a variable or a key of this name holds a password or its like."""
    return bool(_SECRET_NAME.search(name.upper())) and not _ABOUT_A_SECRET.search(name.upper())


def passwords_in(text: str) -> list[str]:
    """The passwords that are written out in URLs and in the command lines of the usual clients."""
    return [found for found in (*_IN_URL.findall(text), *_IN_COMMAND.findall(text)) if not found.startswith("$")]


def secret_values(objects: Objects, workloads: Sequence[Workload], servers: Sequence[Server]) -> Iterator[str]:
    """What Secrets hold, unless the manifests show it anyway; and passwords that are written elsewhere."""
    shown = {
        value.text
        for workload in workloads
        for container in workload.containers
        for name, value in container.variables.items()
        if not value.from_secret and not names_a_secret(name)
    }
    for known, data in objects.items():
        if known.kind in {"Secret", "ConfigMap"}:
            for key, text in content_of(known.kind, data).items():
                if names_a_secret(key) or (known.kind == "Secret" and text not in shown):
                    yield from (text, text.strip())
                yield from passwords_in(text)
    for container in (each for workload in workloads for each in workload.containers):
        for name, value in container.variables.items():
            yield from [value.text or ""] if names_a_secret(name) else passwords_in(value.text or "")
        yield from passwords_in(" ".join(word.text or "" for word in container.words))
    for server in servers:
        yield from (each.text or "" for each in (server.credentials.password, server.credentials.root_password) if each)


def secrets_in_text(text: str) -> Iterator[str]:
    """What looks like a secret in a file that did not parse or build, or in the message that says so and quotes it."""
    yield from passwords_in(text)
    for listed in _LITERALS.findall(text):
        yield from (each.partition("=")[2] or each for each in listed.split())
    in_secret = False
    for line in text.splitlines():
        in_secret = line.startswith(("data:", "stringData:")) or (in_secret and line[:1] in " \t#")
        for name, value in _ASSIGNMENT.findall(line):
            if in_secret or names_a_secret(name):
                yield from (value.strip("\"'"), value.strip("\"'*!&").partition(" ")[0].removesuffix(":"))
